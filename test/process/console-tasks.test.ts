/** The size limit, and requested backups and restores, on three real nodes. */
// Tier: long
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Task } from '../../actors/operations/backup/protocol.ts';
import { ImapClient } from '../../drill/harness/imap-client.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import { addAccount, listMailbox, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { until } from '../../drill/harness/wait.ts';
import { say } from '../actors/admin/admin-world.ts';
import { FakeS3 } from '../support/fake-s3.ts';
import { atEnd, tempDir } from '../support/process-place.ts';

type Nodes = readonly [ClusterNode, ClusterNode, ClusterNode];

const ann = 'ann@example.org';
const key = 'limits.messageBytesMax';
const mebibyte = 2 ** 20;
const messageOf = (mebibytes: number): Buffer =>
  Buffer.from(
    `From: ${ann}\r\nTo: ${ann}\r\nSubject: Plans\r\n\r\n${`${'x'.repeat(126)}\r\n`.repeat(mebibytes * 8192)}`,
  );

async function greeted(port: number) {
  const client = new SmtpClient({ port });
  await client.read();
  return { client, size: Number(/SIZE (\d+)/.exec(JSON.stringify(await client.ask('EHLO client.example')))![1]) };
}

function announces(port: number, mebibytes: number): Promise<void> {
  const isAnnounced = async (): Promise<boolean> => {
    const { client, size } = await greeted(port);
    await client.quit();
    return size === mebibytes * mebibyte;
  };
  return until(`SIZE is ${mebibytes} MiB`, isAnnounced, 30_000);
}

async function checkSizeLimit([first, second, small]: Nodes, imap: ImapClient): Promise<void> {
  const post = async (): Promise<number> => {
    const headers = { authorization: `Basic ${btoa(`${ann}:${testPassword}`)}`, 'content-type': 'message/rfc822' };
    const url = `http://127.0.0.1:${second.httpPort}/v1/messages`;
    return (await fetch(url, { method: 'POST', headers, body: messageOf(1).toString() })).status;
  };
  match((await small.cli(['set', key, '50MB'])).stderr, /too little memory/);

  await first.ask(['set', key, '50MB']);
  await announces(second.smtpPort, 50);
  await announces(second.submissionPort, 50);
  await announces(small.smtpPort, 40);
  match(JSON.stringify(await small.ask(['status'])), /sizeLimitCapped/);
  match((await imap.run('CAPABILITY')).text(), /APPENDLIMIT=52428800/);
  const { client } = await greeted(second.smtpPort);
  equal((await deliver(client, { from: 'bob@remote.example', to: [ann] }, messageOf(45))).outcome, 'accepted');
  await client.quit();

  await first.ask(['set', key, '1MB']);
  await announces(second.smtpPort, 1);
  equal(await post(), 413);
  await rejects(imap.run('APPEND INBOX', messageOf(1)), { code: 'TOOBIG' });
  for (const line of ['CREATE --from', 'SELECT INBOX', 'MOVE 1 --from']) await imap.run(line);
}

async function checkRestore(t: TestContext, [first, second, third]: Nodes, imap: ImapClient): Promise<void> {
  const s3 = await FakeS3.start(t);
  const keyFile = join(tempDir(t), 'key');
  await say(['backup', 'keygen', keyFile]);
  const settings = {
    keyFile,
    every: 'none',
    node: third.id,
    's3.endpoint': s3.endpoint,
    's3.accessKey': 'far',
    's3.secretKey': 'far',
    target: 's3://bucket/mail',
  };
  for (const [name, value] of Object.entries(settings))
    await first.life.admin('settings-set', { key: `backup.${name}`, value });

  const start = async (endpoint: string, args: object) =>
    (await first.life.admin<Task>(endpoint, { which: 'first', ...args }))!;
  const read = async ({ id }: Task) =>
    (await first.life.admin<{ tasks: Task[] }>('backup-task-list').catch(() => null))?.tasks.find(
      (task) => task.id === id,
    );
  async function outcomeOf(task: Task) {
    await until('the task ends', async () => (await read(task))?.outcome != null, 180_000, 250);
    const outcome = (await read(task))!.outcome!;
    equal(outcome.error, null);
    return outcome;
  }

  await first.ask(['set', 'backup.rate', '5M']);
  const backup = await start('backup-task-start', { kind: 'create' });
  await until('it reports progress', async () => (await read(backup))?.progress != null, 60_000, 250);
  await outcomeOf(backup);
  const { backups } = await outcomeOf(await start('backup-task-start', { kind: 'list' }));
  await imap.run('DELETE --from');

  const terms = {
    address: ann,
    backupId: backups![0]!.id,
    folder: '--from',
    into: null,
    isDryRun: false,
    isSameOwner: false,
  };
  const restore = await start('backup-restore-mailbox', terms);
  await until('the restore runs', async () => (await read(restore))?.attempts === 1, 60_000);
  await third.kill();
  await first.ask(['set', 'backup.node', second.id]);
  await outcomeOf(restore);

  const { summary } = await outcomeOf(await start('backup-restore-mailbox', terms));
  deepEqual([summary!.restored, summary!.alreadyPresent], [0, 1]);
  equal((await listMailbox(first.life, ann)).filter(({ subject }) => subject === 'Plans').length, 1);
}

void test('the size limit applies on all nodes, and a larger message returns once from encrypted S3 although a node is killed', async (t) => {
  const cluster = await startCluster({
    nodes: 3,
    shards: 16,
    directory: tempDir(t),
    proxies: false,
    listeners: ['imap'],
    sets: ['limits.dataBufferBytesMax=128MB', 'imap.allowClearAuth=true'],
    setsOf: { n3: ['limits.dataBufferBytesMax=80MB'] },
  });
  atEnd(t, () => cluster.close());
  const nodes = cluster.nodes as Nodes;
  await nodes[0].ask(['domain', 'add', 'example.org']);
  await addAccount(nodes[0].life, ann);
  const imap = await ImapClient.logIn(nodes[1].portOf('imap'), ann, testPassword);
  atEnd(t, () => imap.close());

  await checkSizeLimit(nodes, imap);
  await checkRestore(t, nodes, imap);
});
