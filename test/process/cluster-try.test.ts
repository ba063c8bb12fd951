/** `npm run cluster` as somebody types it: three nodes, one is killed, mail goes on; Ctrl-C stops all; it starts again. */
// Tier: long
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { until } from '../../drill/harness/wait.ts';
import { nodeProgram, repositoryRoot } from '../../drill/harness/child.ts';
import { layoutOf, type TrialNode } from '../../app/local-cluster/layout.ts';
import { programPath } from '../../drill/harness/process-node.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { atEnd, tempDir } from '../support/process-place.ts';
import { steadyOffset } from '../../drill/harness/process-ports.ts';
import { formatAnswer, isReply } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { wording } from '../support/wording.ts';

const you = 'you@localhost.localdomain';
const readyMsMax = 120_000;
const statusMsMax = 20_000;
const lastLines = 25;
const mailsOfSession = 15;

const portsOf = ({ smtpPort, submissionPort, imapPort, httpPort, meshPort }: TrialNode): readonly number[] => [
  smtpPort,
  submissionPort,
  imapPort,
  httpPort,
  meshPort,
];

interface RunningTrial {
  readonly text: () => string;
  readonly child: ChildProcess;
  /** Of the nodes. */
  readonly pids: readonly number[];
}

async function startTrial(t: TestContext, directory: string, offset: number): Promise<RunningTrial> {
  const words = [join(repositoryRoot, 'app/local-cluster/main.ts'), '--data', directory, '--offset', String(offset)];
  const child = spawn(nodeProgram(), words, { cwd: repositoryRoot, stdio: ['ignore', 'pipe', 'pipe'] });
  let text = '';
  child.stdout.setEncoding('utf8').on('data', (part: string) => {
    text += part;
  });
  child.stderr.setEncoding('utf8').on('data', (part: string) => {
    text += part;
  });
  // SIGTERM, so that it takes its nodes along.
  atEnd(t, async () => {
    if (child.exitCode === null && child.signalCode === null) child.kill('SIGTERM');
    await until('the trial ends', () => child.exitCode !== null || child.signalCode !== null, 30_000);
  });
  const isReady = (): boolean => {
    if (child.exitCode !== null) throw new Error(`it ended:\n${text}`);
    return wording.localClusterReady.test(text);
  };
  await until('three nodes with three copies', isReady, readyMsMax).catch(async (error: unknown) => {
    const seen = await Promise.all(layoutOf({ directory, offset }).map(seenOf));
    throw new Error([text, ...seen].join('\n'), { cause: error });
  });
  const pids = [...text.matchAll(wording.localClusterPids)].map(([, pid]) => Number(pid));
  return { text: () => text, child, pids };
}

/** What a node says of itself and of the others, for who has to find out why they do not come together. */
async function seenOf({ id, dataDirectory, logPath }: TrialNode): Promise<string> {
  const log = existsSync(logPath) ? readFileSync(logPath, 'utf8').trimEnd().split('\n') : ['none'];
  const words = [programPath, 'cluster', 'status', '--data', dataDirectory];
  const { stdout, stderr } = await runCommand(nodeProgram(), words, '', { timeoutMs: statusMsMax });
  return [
    `---- ${id}: the end of its log`,
    ...log.slice(-lastLines),
    `---- ${id}: status`,
    stdout.toString('utf8') + stderr,
  ].join('\n');
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    // ESRCH: there is none.
    return false;
  }
}

/** An honest client: what is not accepted is sent again. Its node lives, so it hears nothing worse than 4xx. */
async function send(port: number, subject: string): Promise<void> {
  const mail = Buffer.from(
    `From: me@example.net\r\nMessage-ID: <${subject}@example.net>\r\nSubject: ${subject}\r\n\r\nhi\r\n`,
  );
  const isAccepted = async (): Promise<boolean> => {
    const client = new SmtpClient({ port });
    try {
      const hello = await client.hello('me.example.net');
      assert.match(formatAnswer(hello), /^[24]/);
      if (!isReply(hello, 250)) return false;
      const { outcome, answer } = await deliver(client, { from: 'me@example.net', to: [you] }, mail);
      assert.match(formatAnswer(answer), /^[24]/);
      return outcome === 'accepted';
    } finally {
      client.hangUp();
    }
  };
  await until(`${subject} is accepted`, isAccepted, 30_000);
}

/** Some sessions send without a rest; `amid` is done when a third is accepted, with others on their way. @returns all subjects, sorted */
async function load(port: number, amid: () => void): Promise<string[]> {
  const accepted: string[] = [];
  const session = async (name: string): Promise<void> => {
    for (let i = 0; i < mailsOfSession; i++) {
      await send(port, `${name}-${i}`);
      if (accepted.push(`${name}-${i}`) === mailsOfSession) amid();
    }
  };
  await Promise.all(['a', 'b', 'c'].map(session));
  return accepted.sort();
}

async function subjects(dataDirectory: string): Promise<string[]> {
  const words = [programPath, 'mailbox', 'list', you, '--json', '--data', dataDirectory];
  const said = expectDone(await runCommand(nodeProgram(), words), 'mailbox list');
  return (JSON.parse(said.toString('utf8')) as { readonly subject: string }[]).map(({ subject }) => subject).sort();
}

void test('npm run cluster: three nodes; one is killed and mail goes on; Ctrl-C stops all; a second run has it all', async (t) => {
  const directory = join(tempDir(t), 'data');
  const offset = await steadyOffset(layoutOf({ directory, offset: 0 }).flatMap(portsOf));
  const smtpPort = 2_525 + offset;
  const first = await startTrial(t, directory, offset);
  assert.match(first.text(), wording.newPassword);
  assert.equal(first.pids.length, 3);

  const [, victim] = /^ {2}kill -9 (\d+)$/m.exec(first.text()) ?? [];
  // It names n2, unless n3 leads the mailbox: then the two change parts.
  const reader = Number(victim) === first.pids[1] ? 'n3' : 'n2';
  const accepted = await load(smtpPort, () => process.kill(Number(victim), 'SIGKILL'));
  await until('its end is said', () => wording.localNodeKilled.test(first.text()), 60_000);
  assert.deepEqual(await subjects(join(directory, reader)), accepted);

  first.child.kill('SIGINT');
  await until('it stops', () => first.child.exitCode !== null, 30_000);
  assert.equal(first.child.exitCode, 0);
  assert.deepEqual(first.pids.filter(isRunning), []);

  const second = await startTrial(t, directory, offset);
  assert.match(second.text(), wording.passwordUnchanged);
  for (const node of ['n1', 'n2', 'n3']) assert.deepEqual(await subjects(join(directory, node)), accepted, node);
});
