/** Checks that a `ringpost` command, however it was installed, takes a message by SMTP, returns it by IMAP, and serves the web pages. */
import assert from 'node:assert/strict';
import { spawn, type SpawnOptions } from 'node:child_process';
import { until } from '../../../drill/harness/wait.ts';
import { ImapClient } from '../../support/imap-client.ts';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { SmtpClient } from '../../../drill/harness/smtp-client.ts';
import { deliver } from '../../../drill/harness/smtp-delivery.ts';
import { type Ending, ending } from './launch.ts';
import { assertWebFiles } from './web-files.ts';

export interface Installed {
  /** The program and its first arguments. */
  readonly command: readonly [string, ...string[]];
  /** The node keeps its data in `./data` below `cwd`. */
  readonly options: SpawnOptions;
  /** The node is killed at the end, and its clean stop is not checked. It bundles no page, because esbuild's exit sends it SIGCHLD. */
  readonly cannotHandleSignals?: boolean;
}

const address = 'ann@example.org';
const password = 'correct horse battery staple';
const body = `${'A line that is long enough to span several blocks.\r\n'.repeat(50)}.\r\nThe end.\r\n`;
const message = `From: bob@example.net\r\nSubject: hello\r\n\r\n${body}`;
const readyMsMax = 300_000;

export function run(
  { command: [program, ...first], options }: Installed,
  words: readonly string[],
  input = '',
): Promise<Ending> {
  const child = spawn(program, [...first, ...words], { ...options, stdio: 'pipe' });
  child.stdin.on('error', () => undefined).end(input);
  return ending(child);
}

export async function expectSuccess(result: Promise<Ending>): Promise<string> {
  const { code, out, errors } = await result;
  assert.equal(code, 0, `${out}${errors}`);
  return out;
}

/** @param whileRunning further checks, before the node is stopped */
export async function assertRoundTrip(installed: Installed, whileRunning?: () => Promise<unknown>): Promise<void> {
  const ports = {
    smtp: await steadyPort(),
    imap: await steadyPort(),
    http: await steadyPort(),
    mesh: await steadyPort(),
  };
  const sets = [
    ...Object.entries(ports).map(([name, port]) => `${name}.listen=127.0.0.1:${port}`),
    `dns.servers=127.0.0.1:${await steadyPort()}`,
  ];
  const [program, ...first] = installed.command;
  const words = [...first, 'quickstart', address, ...sets.flatMap((set) => ['--set', set])];
  const node = spawn(program, words, { ...installed.options, stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = ending(node);
  try {
    const isReady = async (): Promise<boolean> => {
      if (node.exitCode !== null || node.signalCode !== null) assert.fail(JSON.stringify(await ended));
      const response = await fetch(`http://127.0.0.1:${ports.http}/readyz`).catch(() => null);
      await response?.arrayBuffer();
      return response?.ok === true;
    };
    await until('the node is ready', isReady, readyMsMax);
    await expectSuccess(run(installed, ['account', 'passwd', address, '--password-stdin'], password));
    await send(ports.smtp);
    await assertReturned(ports.imap);
    const get = (path: string): Promise<Response> => fetch(`http://127.0.0.1:${ports.http}${path}`);
    if (installed.cannotHandleSignals === true) assert.match(await (await get('/console')).text(), /<script/);
    else await assertWebFiles(get);
    await whileRunning?.();
  } finally {
    node.kill(installed.cannotHandleSignals === true ? 'SIGKILL' : 'SIGTERM');
    await ended;
  }
  const { code, out, errors } = await ended;
  if (installed.cannotHandleSignals !== true) assert.equal(code, 0, errors);
  assert.match(out, new RegExp(`http://localhost:${ports.http}/console#link=\\S+`));
  assert.match(out, new RegExp(`http://localhost:${ports.http}/mail#link=\\S+`));
  assert.doesNotMatch(errors, /Warning/);
}

async function send(port: number): Promise<void> {
  const smtp = new SmtpClient({ port });
  try {
    await smtp.hello();
    const { outcome, answer } = await deliver(smtp, { from: 'bob@example.net', to: [address] }, Buffer.from(message));
    assert.equal(outcome, 'accepted', JSON.stringify(answer));
  } finally {
    smtp.hangUp();
  }
}

async function assertReturned(port: number): Promise<void> {
  const imap = new ImapClient(port);
  try {
    await imap.until(/\* OK/);
    await imap.startTls();
    assert.match(await imap.ask(`LOGIN ${address} "${password}"`), /^t OK/m);
    assert.match(await imap.ask('SELECT INBOX'), /^\* 1 EXISTS/m);
    const fetched = await imap.ask('FETCH 1 (BODYSTRUCTURE BODY.PEEK[])');
    assert.ok(fetched.includes(message), fetched);
    assert.ok(fetched.includes(` ${body.length} 52 `), `BODYSTRUCTURE has the size and the line count: ${fetched}`);
  } finally {
    imap.hangUp();
  }
}
