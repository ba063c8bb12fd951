/**
 * Mail in object storage on real nodes, with a real S3 server: what clients see during an outage, backups, restores and quorum
 * recovery. Run it with `npm run test:s3`. The long run adds the slow cases.
 */
// Tier: long
import { deepEqual, doesNotMatch, equal, match, notEqual } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { type Minio, startMinio } from '../../../drill/harness/minio.ts';
import { objectNames, tierBucket, useObjectStorage } from '../../../drill/harness/object-storage.ts';
import type { ClusterNode } from '../../../drill/harness/process-cluster-node.ts';
import { ProcessCluster } from '../../../drill/harness/process-cluster.ts';
import { expectDone } from '../../../drill/harness/process-command.ts';
import { addAccount, testPassword } from '../../../drill/harness/process-mailboxes.ts';
import { until } from '../../../drill/harness/wait.ts';
import { packedStructureOf } from '../../../actors/mail/mime/packed.ts';
import { ImapClient } from '../../support/imap-client.ts';
import { ann, atEnd, fewShards, tempDir } from '../../support/process-place.ts';
import { isLongRun } from '../../support/long-run.ts';
import { say } from '../../actors/admin/admin-world.ts';

function messageOf(subject: string, parts: number): string {
  const part = (index: number): string =>
    `--b\r\nContent-Type: application/pdf; name="${index}.pdf"\r\n\r\n${randomBytes(45).toString('base64')}\r\n`;
  const text = `${randomBytes(45).toString('base64')}\r\n`.repeat(6_000);
  const header = `From: eve@example.net\r\nSubject: ${subject}\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n`;
  return `${header}--b\r\n\r\n${text}${Array.from({ length: parts }, (_, index) => part(index)).join('')}--b--\r\n`;
}

/** The structure of the second is too large for its row, which then has none, like that of an early release. */
const messages = [messageOf('plain', 1), messageOf('intricate', 400)] as const;

const waitFor = (what: string, isTrue: () => boolean | Promise<boolean>): Promise<number> =>
  until(what, isTrue, 120_000, 200);

async function layCluster(t: TestContext, directory: string, nodes: number): Promise<ProcessCluster> {
  mkdirSync(directory, { recursive: true });
  const sets = ['imap.allowClearAuth=true'];
  const cluster = await ProcessCluster.lay({
    nodes,
    shards: fewShards,
    directory,
    proxies: false,
    listeners: ['imap'],
    sets,
  });
  atEnd(t, () => cluster.close());
  return cluster;
}

async function logIn(t: TestContext, node: ClusterNode): Promise<ImapClient> {
  const client = new ImapClient(node.portOf('imap'));
  atEnd(t, () => client.hangUp());
  await client.until(/\* OK/);
  match(await client.ask(`LOGIN ${ann} "${testPassword}"`), /^t OK/m);
  match(await client.ask('SELECT INBOX'), /^t OK/m);
  return client;
}

async function append(client: ImapClient, message: string): Promise<void> {
  match(await client.ask(`APPEND INBOX {${message.length}+}\r\n${message}`), /^t OK/m);
}

/** A cluster whose two messages are in the bucket. */
async function tieredCluster(t: TestContext, nodes: number) {
  const directory = tempDir(t);
  const cluster = await layCluster(t, join(directory, 'original'), nodes);
  const [minio] = await Promise.all([startMinio(join(directory, 'minio')), cluster.form()]);
  atEnd(t, () => minio.kill());
  const node = cluster.node('n1');
  await node.ask(['set', 'mailbox.keepDeleted', 'none', '--now']);
  await node.ask(['domain', 'add', 'example.org']);
  await addAccount(node.life, ann);
  const client = await logIn(t, node);
  for (const message of messages) await append(client, message);
  await useObjectStorage(node.life, minio, { grace: '1s' });
  await waitFor('both messages are in the bucket', async () => (await objectNames(minio)).length === 2);
  await waitFor('both locations are committed', async () => (await movedCount(node)) === 2);
  return { directory, cluster, node, minio, names: await objectNames(minio) };
}

async function movedCount(node: ClusterNode): Promise<number> {
  const status = await node.life.admin<{ totals: { objects: number } | null }>('objects-status');
  return status?.totals?.objects ?? 0;
}

/** Kills the server, and waits until the node has freed its copies. */
async function startOutage(node: ClusterNode, minio: Minio, client: ImapClient): Promise<void> {
  await node.life.admin('store-compact-plan');
  await minio.kill();
  await waitFor('no body can be read', async () => !(await client.ask('FETCH 1:2 BODY.PEEK[]<0.9>')).includes('{9}'));
}

async function assertReadable(client: ImapClient): Promise<void> {
  const answer = await client.ask('FETCH 1:* BODY.PEEK[]');
  const lines = answer.match(/^(\* |t ).*/gm)?.join('\n');
  for (const message of messages) equal(answer.includes(`{${message.length}}\r\n${message})`), true, lines);
}

async function deleteAll(client: ImapClient): Promise<void> {
  await client.ask('STORE 1:* +FLAGS.SILENT (\\Deleted)');
  match(await client.ask('EXPUNGE'), /^t OK/m);
}

/** Deletes all mail and waits for the cluster's own objects to go. The objects of its predecessor must remain. */
async function assertDeletesOnlyItsOwn(
  client: ImapClient,
  minio: Minio,
  earlier: string[],
  own: number,
): Promise<void> {
  const ownNames = async (): Promise<string[]> => (await objectNames(minio)).filter((name) => !earlier.includes(name));
  await waitFor('the new cluster has objects', async () => (await ownNames()).length === own);
  await deleteAll(client);
  await waitFor('it has deleted them', async () => (await ownNames()).length === 0);
  deepEqual(await objectNames(minio), earlier);
}

void test('mail in object storage, during an outage and after a restore', async (t) => {
  equal(packedStructureOf(Buffer.from(messages[1])), null);
  const { directory, node, minio, names } = await tieredCluster(t, 1);
  const target = join(directory, 'backups');
  const [{ token }] = await Promise.all([
    node.ask<{ token: string }>(['token', 'create', ann, '--scope', 'all']),
    node.life.admin('store-compact-plan').then(() => node.ask(['backup', 'create', '--to', target])),
  ]);
  const client = await logIn(t, node);
  await startOutage(node, minio, client);

  await t.test('attributes, indexed searches, SORT and THREAD need no object', async () => {
    const answer = await client.ask('FETCH 1:2 (FLAGS RFC822.SIZE ENVELOPE BODYSTRUCTURE)');
    match(answer, /^\* 1 FETCH .*"plain".*"0\.pdf".*\r\n\* 2 FETCH .*"intricate".*"399\.pdf".*\r\nt OK/);
    match(await client.ask('SEARCH SUBJECT intricate FROM eve LARGER 1000'), /^\* SEARCH 2\r\nt OK/);
    match(await client.ask('SEARCH NOT BODY absentword'), /^\* SEARCH 1 2\r\nt OK/);
    match(await client.ask('SORT (SUBJECT) UTF-8 ALL'), /^\* SORT 2 1\r\nt OK/);
    match(await client.ask('THREAD REFERENCES UTF-8 ALL'), /^\* THREAD \(1\)\(2\)\r\nt OK/);
  });

  await t.test('COPY, MOVE and EXPUNGE within the mailbox need no object', async () => {
    const other = await logIn(t, node);
    for (const command of ['COPY 1:2 Trash', 'SELECT Trash', 'MOVE 1:2 Junk', 'SELECT Junk']) {
      match(await other.ask(command), /^t OK/m);
    }
    match(await other.ask('FETCH 2 ENVELOPE'), /"intricate"/);
    await deleteAll(other);
  });

  await t.test('content fails with a temporary error, and nothing changes', async () => {
    match(await client.ask('FETCH 1 BODY[]'), /^t NO \[UNAVAILABLE\]/);
    match(await client.ask('SEARCH HEADER Content-Type multipart'), /^t NO \[UNAVAILABLE\]/);
    doesNotMatch(await client.ask('FETCH 1:2 FLAGS'), /Seen|EXPUNGE/);
    const [raw, exported] = await Promise.all([
      fetch(`http://127.0.0.1:${node.httpPort}/v1/folders/1/messages/1/raw`, {
        headers: { authorization: `Bearer ${token}` },
      }),
      node.cli(['mailbox', 'export', ann, join(directory, 'export.mbox')]),
    ]);
    deepEqual([raw.status, raw.headers.has('retry-after')], [503, true]);
    match(exported.stderr, /lacks 2 messages.*\[exportIncomplete\]/s);
  });

  await t.test('a second backup and its verification need no object', async () => {
    await node.ask(['backup', 'create', '--to', target]);
    await node.ask(['backup', 'verify', '--from', target, '--scratch', directory]);
  });

  await t.test('a restored cluster needs no object, and deletes only its own', async () => {
    const restored = (await layCluster(t, join(directory, 'restored'), 1)).node('n1');
    await restored.make(['restore', '--from', target]);
    await restored.start();
    const reader = await logIn(t, restored);
    await assertReadable(reader);
    await minio.start();
    await assertDeletesOnlyItsOwn(reader, minio, names, 2);
  });

  await t.test('the original serves its mail again, and gets deleted mail back from the backup', async () => {
    await assertReadable(client);
    await deleteAll(client);
    await node.ask(['mailbox', 'restore', ann, '--from', target]);
    await assertReadable(await logIn(t, node));
  });
});

void test('lost and corrupt objects are named, and repaired in place from a backup', async (t) => {
  const { directory, cluster, node, minio } = await tieredCluster(t, isLongRun ? 3 : 1);
  const nodes = (isLongRun ? ['n1', 'n2', 'n3'] : ['n1']).map((name) => cluster.node(name));
  const from = ['--from', join(directory, 'backups')];
  let calls = 0;
  async function run(status: number, ...words: string[]): Promise<string> {
    const said = await say([...words, '--data', nodes[calls++ % nodes.length]!.dir]);
    equal(said.status, status, said.text + said.err);
    return said.text;
  }
  /** Moves all mail, frees its local bytes, and damages every object. */
  async function damage(count: number, change: (name: string) => Promise<void>): Promise<void> {
    await run(0, 'set', 'objects.after', 'none');
    await waitFor('all mail is moved', async () => (await movedCount(node)) === count);
    await run(0, 'set', 'objects.after', '1d');
    for (const each of nodes) await each.life.admin('store-compact-plan');
    for (const name of await objectNames(minio)) await change(name);
    await waitFor('no body can be read', async () => !(await client.ask('FETCH 1:2 BODY.PEEK[]<0.9>')).includes('{9}'));
  }
  const client = await logIn(t, node);
  await run(0, 'backup', 'create', '--to', from[1]!);
  await client.ask('COPY 2 Trash');

  await damage(2, (name) => tierBucket(minio).put(name, Buffer.from('other bytes')));
  match(
    await run(1, 'objects', 'verify'),
    /Corrupt: .*\n.*ann@example\.org, folder INBOX, UID 2\n.*folder Trash, UID 1\n/,
  );
  match(await run(0, 'mailbox', 'restore', ann, ...from, '--dry-run'), /Would repair 3 messages/);
  match(await run(0, 'objects', 'verify', ...from), /2 repaired from the backups, 0 not repaired/);
  await assertReadable(client);

  await append(client, messageOf('in no backup', 1));
  await damage(3, (name) => tierBucket(minio).delete(name));
  match(
    await run(1, 'mailbox', 'restore', ann, ...from),
    /Restored 0 messages.*\nNot restored: .*folder INBOX, UID 3: .*\nRepaired 3 messages/,
  );
  await client.ask('STORE 3 +FLAGS (\\Deleted)');
  await client.ask('EXPUNGE');
  match(await client.ask('UID SEARCH ALL'), /^\* SEARCH 1 2\r\n/);
  for (const each of nodes) await each.life.admin('store-compact-plan');
  await minio.kill();
  for (const each of nodes) await assertReadable(await logIn(t, each));
});

if (isLongRun) {
  void test('a first backup fails during an outage, and lists a lost object as omitted', async (t) => {
    const { directory, node, minio, names } = await tieredCluster(t, 1);
    const target = join(directory, 'backups');
    await startOutage(node, minio, await logIn(t, node));
    const failed = await node.cli(['backup', 'create', '--to', target], '', 300_000);
    match(failed.stderr, /\[objectStoreDown\]/);
    notEqual(failed.status, 0);
    doesNotMatch((await node.cli(['backup', 'list', '--from', target, '--json'])).stdout.toString(), /"id"/);

    await minio.start();
    await tierBucket(minio).delete(names[0]!);
    const incomplete = await node.cli(['backup', 'create', '--to', target]);
    match(incomplete.stderr, /\[backupIncomplete\]/);
    equal(`${incomplete.stdout.toString()}${incomplete.stderr}`.match(/copy of the message body/g)?.length, 1);
  });

  void test('a backup contains tiered messages that are deleted while it runs', async (t) => {
    const { directory, node, minio } = await tieredCluster(t, 1);
    const client = await logIn(t, node);
    for (let index = 0; index < 60; index++) await append(client, messageOf(`more ${index}`, 1));
    await waitFor('all are moved', async () => (await movedCount(node)) === 62);
    await node.life.admin('store-compact-plan');
    const target = join(directory, 'backups');
    const words = ['backup', 'create', '--to', target, '--rate', '1M', '--progress', '--data', node.dir];
    const backup = spawn(process.execPath, [node.program, ...words], { stdio: ['ignore', 'ignore', 'pipe'] });
    const exited = once(backup, 'exit');
    let progress = '';
    backup.stderr.setEncoding('utf8').on('data', (text: string) => void (progress += text));
    await waitFor('the backup has made its cut and is copying', () => /\d ?%/.test(progress));
    await deleteAll(client);
    equal(backup.exitCode, null);
    deepEqual(await exited, [0, null]);
    await waitFor('the objects are deleted', async () => (await objectNames(minio)).length === 0);
    await node.ask(['mailbox', 'restore', ann, '--from', target]);
    const reader = await logIn(t, node);
    await assertReadable(reader);
    match(await reader.ask('STATUS INBOX (MESSAGES)'), /MESSAGES 62/);
  });

  void test('a promoted survivor reads the objects of its predecessor, and never deletes them', async (t) => {
    const { cluster, node, minio, names } = await tieredCluster(t, 3);
    await Promise.all([cluster.node('n2').kill(), cluster.node('n3').kill()]);
    await waitFor('n1 can be promoted', async () => (await node.cli(['promote', '--dry-run'])).status === 0);
    expectDone(await node.cli(['promote', '--yes'], '', 120_000), 'promote');
    const client = await logIn(t, node);
    await startOutage(node, minio, client);
    await minio.start();
    await assertReadable(client);
    await append(client, messageOf('after the promotion', 1));
    await assertDeletesOnlyItsOwn(client, minio, names, 1);
  });
}
