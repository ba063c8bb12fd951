/** A node that must not start reports the problem and the fix, and exits with status 1 or 2. */
// Tier: long
import { equal, match, ok, rejects } from 'node:assert/strict';
import {
  closeSync,
  copyFileSync,
  cpSync,
  existsSync,
  ftruncateSync,
  openSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { until } from '../../drill/harness/wait.ts';
import { dataFileOf } from '../support/process-damage.ts';
import { listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { formatExit, type NodeSpec, RingpostNode } from '../../drill/harness/process-node.ts';
import { ann, nodeFor, ownedBy, tempDir } from '../support/process-place.ts';
import { expectReply } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';

/** Starts, expects an end with `code`, and returns what was said. */
async function refusalOf(t: TestContext, spec: NodeSpec, code: number): Promise<string> {
  const before = logSize(spec.dataDir);
  const node = ownedBy(t, await RingpostNode.spawn(spec));
  // No message of our own: it would stand in place of what the node said.
  await rejects(node.ready());
  const exit = await node.ended();
  const said = node.log.slice(before);
  equal(exit.code, code, `${formatExit(exit)}\n${said}`);
  ok(!/^\s+at .*\(.*:\d+:\d+\)$/m.test(said), `an operator is not shown a stack: ${said}`);
  return said;
}

function logSize(dataDir: string): number {
  try {
    return readFileSync(`${dataDir}.log`, 'utf8').length;
  } catch {
    return 0;
  }
}

/** With one mail. */
async function stop(node: RingpostNode): Promise<void> {
  const client = new SmtpClient({ port: node.smtpPort });
  expectReply(await client.hello(), 250);
  const mail = Buffer.from('Subject: kept\r\nMessage-ID: <kept@client.example>\r\n\r\ntext\r\n');
  equal((await deliver(client, { from: '', to: [ann] }, mail)).outcome, 'accepted');
  await client.quit();
  equal((await node.stop()).code, 0, node.lastWords);
}

function halve(path: string): void {
  const file = openSync(path, 'r+');
  ftruncateSync(file, Math.floor(statSync(path).size / 2));
  closeSync(file);
}

void test('start: beside a node that runs, and with what it left', async (t) => {
  const node = await nodeFor(t);

  await t.test('a second node on the same data directory is refused, with the fix, and harms nothing', async (each) => {
    const said = await refusalOf(each, { dataDir: node.spec.dataDir, words: ['start'] }, 1);
    match(said, /Fix: .*\[dataDirectoryInUse\]/);
    equal((await listMailbox(node, ann)).length, 0, 'the first one still answers');
  });

  await t.test('an address that is in use is refused, by key and with the fix', async (each) => {
    const { smtpPort } = node;
    const dataDir = join(tempDir(each), 'node');
    const smtp = await refusalOf(each, { dataDir, words: ['start'], smtpPort }, 1);
    match(smtp, new RegExp(`127\\.0\\.0\\.1:${smtpPort}\\b.*--set smtp\\.listen=.*\\[addressTaken\\]`));
    // Workers that share a port would share it with another node's too.
    const shared = { dataDir, words: ['start'], smtpPort, sets: ['smtp.threads=2'] };
    match(await refusalOf(each, shared, 1), /smtp\.listen.*\[addressTaken\]/);
    // Found out by the core itself, when half of it is there: a process that stayed would look like a node that nobody can reach.
    const mesh = { dataDir, words: ['start'], sets: [`mesh.listen=127.0.0.1:${smtpPort}`] };
    match(await refusalOf(each, mesh, 1), /\[meshListenFailed\]/);
  });

  await stop(node);
  const other = await nodeFor(t);
  await stop(other);
  const damages: readonly (readonly [string, (path: string) => void, RegExp])[] = [
    [
      'garbage in place of the data file',
      (path) => writeFileSync(path, Buffer.alloc(1 << 20, 'garbage ')),
      /\[dataFileDamaged\]/,
    ],
    ['a truncated data file', halve, /\[dataFileDamaged\]/],
    ['an empty data file', (path) => writeFileSync(path, ''), /\[data(FileDamaged|Missing)\]/],
    ["another node's data file", (path) => copyFileSync(dataFileOf(other.spec.dataDir), path), /\[dataForeign\]/],
  ];
  for (const [what, damage, said] of damages) {
    await t.test(`${what} is refused`, async (each) => {
      const dataDir = join(tempDir(each), 'node');
      cpSync(node.spec.dataDir, dataDir, { recursive: true });
      damage(dataFileOf(dataDir));
      match(await refusalOf(each, { dataDir, words: ['start'] }, 1), said);
    });
  }
  await t.test(
    'a copy that nobody has damaged starts, so that none of this was refused for being one',
    async (each) => {
      const dataDir = join(tempDir(each), 'node');
      cpSync(node.spec.dataDir, dataDir, { recursive: true });
      const copy = ownedBy(each, await RingpostNode.start({ dataDir, words: ['start'] }));
      equal((await listMailbox(copy, ann)).length, 1);
    },
  );
});

void test('start: an unknown key and a bad value are wrong, by name', async (t) => {
  const dataDir = join(tempDir(t), 'node');
  const words = ['quickstart', ann];
  const unknownKey = await refusalOf(t, { dataDir, words, sets: ['smtp.listne=127.0.0.1:1'] }, 1);
  match(unknownKey, /smtp\.listne/);
  match(unknownKey, /smtp\.listen/, 'it names the nearest key');
  match(await refusalOf(t, { dataDir, words, sets: ['smtp.threads=many'] }, 1), /smtp\.threads/);
});

void test('start: an unknown key in the configuration file is refused, by name', async (t) => {
  const dataDir = join(tempDir(t), 'node');
  const file = `${dataDir}.toml`;
  writeFileSync(file, 'hostname = "mx.example.org"\n[smtp]\nthreds = 2\n');
  const said = await refusalOf(t, { dataDir, words: ['quickstart', ann, '--config', file] }, 1);
  match(said, /smtp\.threds/);
  match(said, /smtp\.threads/, 'it names the nearest key');
});

void test('start: SIGTERM while it starts ends it with status 0, and the next start goes on', async (t) => {
  const spec = { dataDir: join(tempDir(t), 'node') };
  const node = ownedBy(t, await RingpostNode.spawn(spec));
  await until('the first stage is up', () => /\bname\W+core\b.*\btookMs\b/.test(node.log), 25_000);
  node.signal('SIGTERM');
  equal((await node.ended()).code, 0, node.lastWords);
  ownedBy(t, await node.restart());
});

void test('quickstart: what it was given is kept, also when it is killed as soon as there is a node', async (t) => {
  const dataDir = join(tempDir(t), 'node');
  const node = ownedBy(t, await RingpostNode.spawn({ dataDir, words: ['quickstart', ann], sets: ['smtp.threads=1'] }));
  await until('there is a node', () => existsSync(join(dataDir, 'ringpost-data.json')), 60_000, 1);
  await node.kill();
  match(readFileSync(join(dataDir, 'ringpost.toml'), 'utf8'), /threads = "1"/);
});
