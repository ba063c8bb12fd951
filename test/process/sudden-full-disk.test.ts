/** Disks that fill up in one step. The cluster tests take minutes, and run only in the long run. */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fillDisk, nearlyFullBytes } from '../../drill/cluster/disk-full.ts';
import { type ProcessCluster, startCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, listMailbox, testPassword } from '../../drill/harness/process-mailboxes.ts';
import { formatAnswer, isReply } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { until } from '../../drill/harness/wait.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import { ImapClient } from '../support/imap-client.ts';
import { atEnd, fewShards, requiresMount, smallDisk, tempDir } from '../support/process-place.ts';
import { onlyInLongRun } from '../support/long-run.ts';

const mebibyte = 1024 * 1024;
const waitMsMax = 60_000;
const long = { ...onlyInLongRun, ...requiresMount() };
const users = ['ann', 'bob', 'cy', 'di', 'eve', 'flo'].map((name) => `${name}@example.org`);
const ann = users[0]!;

async function clusterOnSmallDisks(t: TestContext, nodes: number, accounts = users, witness?: string) {
  const directory = tempDir(t);
  const disks = new Map<string, string>();
  for (let number = 1; number <= nodes; number++) {
    const disk = smallDisk(t, 1024 * mebibyte);
    disks.set(`n${number}`, disk);
    symlinkSync(disk, join(directory, `n${number}`));
  }
  const spec = {
    nodes,
    shards: fewShards,
    directory,
    proxies: false,
    listeners: ['imap'],
    ...(witness === undefined ? {} : { witness }),
  };
  const cluster = await startCluster(spec);
  atEnd(t, () => cluster.close());
  const n1 = cluster.node('n1');
  expectDone(await n1.cli(['domain', 'add', 'example.org']), 'domain add');
  for (const user of accounts) await addAccount(n1.life, user);
  for (const disk of disks.values()) await until('space is reserved', () => existsSync(join(disk, 'spare')), waitMsMax);
  // The turn that creates the file goes on to fill the reserve. A node answers only after that turn.
  for (const node of cluster.nodes) await node.report();
  return { cluster, fill: ({ id }: ClusterNode, freeBytes: number) => fillDisk(disks.get(id)!, freeBytes) };
}

/** Returns the reply to one message. */
async function send(node: ClusterNode, to: string, bytes = 3_000): Promise<string> {
  const lines = randomBytes(bytes).toString('base64').replace(/.{76}/g, '$&\r\n');
  const client = new SmtpClient({ port: node.smtpPort });
  const hello = await client.hello();
  const mail = Buffer.from(`Subject: test\r\n\r\n${lines}\r\n`);
  const answer = isReply(hello, 250) ? (await deliver(client, { from: '', to: [to] }, mail)).answer : hello;
  client.hangUp();
  return formatAnswer(answer);
}

async function imap(node: ClusterNode, user: string, commands: readonly string[]): Promise<void> {
  const client = new ImapClient(node.portOf('imap'));
  await client.until(/\* OK/);
  await client.startTls();
  for (const command of [`LOGIN ${user} "${testPassword}"`, ...commands])
    match(await client.ask(command), /^t OK/m, command);
  client.hangUp();
}

const expunge = (range: string): string[] => ['SELECT INBOX', `STORE ${range} +FLAGS.SILENT (\\Deleted)`, 'EXPUNGE'];

async function problemsOf(node: ClusterNode): Promise<string[]> {
  const { stdout } = await node.cli(['status', '--json']);
  const { problems } = JSON.parse(stdout.toString()) as { problems: { code: string; nodes?: string[] }[] };
  return problems.filter(({ nodes }) => nodes?.includes(node.id) ?? true).map(({ code }) => code);
}

const untilFull = (node: ClusterNode): Promise<number> =>
  until(`${node.id} is full`, async () => (await problemsOf(node)).includes('diskFull'), waitMsMax, 250);

async function shardsLedBy({ id }: ClusterNode, through: ClusterNode): Promise<number> {
  return (await through.report())!.claims.filter(({ node }) => node === id).length;
}

async function metadataLeader(cluster: ProcessCluster): Promise<ClusterNode> {
  const { groups, shardCount } = (await cluster.node('n1').report())!;
  return cluster.node(groups.find(({ shard }) => shard === shardCount)!.leader!);
}

async function untilCopies(through: ClusterNode, copies: RegExp): Promise<void> {
  for (const user of users)
    await until(`${user} gets mail`, async () => copies.test(await send(through, user)), waitMsMax, 250);
}

void test(
  'a single node with no free space restarts, deletes mail, and resumes by itself',
  requiresMount(),
  async (t) => {
    const { cluster, fill } = await clusterOnSmallDisks(t, 1, users.slice(0, 2));
    const n1 = cluster.node('n1');
    for (let count = 0; count < 3; count++) match(await send(n1, ann), /^250/);
    await imap(n1, ann, ['CREATE Old', 'SELECT INBOX', 'COPY 1 Old']);
    expectDone(await n1.cli(['rule', 'add', 'review', '--to', users[1]!, '--quarantine']), 'rule add');
    const quarantined = async (): Promise<{ id: string }[]> =>
      JSON.parse(String((await n1.cli(['quarantine', 'list', '--json'])).stdout));
    await until(
      'the rule applies',
      () => send(n1, users[1]!).then(async () => (await quarantined()).length > 0),
      waitMsMax,
      100,
    );
    fill(n1, 0);
    await n1.kill();
    const restore = fill(n1, 0);
    await n1.spawn();
    await n1.waitListening();
    const answers = async (): Promise<boolean> => (await send(n1, ann).catch(() => '')).startsWith('452');
    await until('the node has started and refuses mail', answers, waitMsMax, 100);
    await imap(n1, ann, [...expunge('1'), 'STORE 1 +FLAGS (\\Deleted)', 'CLOSE', 'DELETE Old']);
    // Ann is the postmaster, so she may also have the notice about the quarantine.
    const left = (await listMailbox(n1.life, ann)).filter(({ subject }) => subject === 'test');
    deepEqual(
      left.map(({ uid }) => uid),
      [3],
    );
    const { id } = (await quarantined())[0]!;
    expectDone(await n1.cli(['quarantine', 'reject', id]), 'quarantine reject');
    match(String((await n1.cli(['quarantine', 'purge', id])).stdout), /Erased 1 message/);
    expectDone(await n1.cli(['account', 'remove', users[1]!, '--yes']), 'account remove');
    match(String((await n1.cli(['mailbox', 'purge-deleted', users[1]!, '--removed'])).stdout), /from 1 mailbox/);
    deepEqual(await problemsOf(n1), ['lowSpace', 'diskFull']);
    match(String((await n1.cli(['status'])).stdout), /accepts only deletions\n.*enlarge the disk, or delete data\n/);
    match((await n1.cli(['rebuild'])).stderr, /rebuildNeedsReplicas/);
    restore();
    await until('mail is accepted again', async () => (await send(n1, ann)).startsWith('250'), waitMsMax, 100);
  },
);

for (const freeBytes of [nearlyFullBytes, 0]) {
  void test(
    `the metadata leader hands over everything at ${freeBytes / mebibyte} MiB, and catches up later`,
    long,
    async (t) => {
      const { cluster, fill } = await clusterOnSmallDisks(t, 3);
      const victim = await metadataLeader(cluster);
      const healthy = cluster.nodes.find((node) => node !== victim)!;
      const restore = fill(victim, freeBytes);
      const filledMs = systemClock.monotonicMs();
      await until('it leads nothing', async () => (await shardsLedBy(victim, healthy)) === 0, waitMsMax, 100);
      t.diagnostic(`handed over after ${Math.round(systemClock.monotonicMs() - filledMs)} ms`);
      // Far more than the full node could store.
      for (let count = 0; count < 120; count++)
        match(await send(healthy, users[count % 6]!, 750_000), /^250 .*copies=2\/3/);
      await imap(victim, ann, expunge('1:10'));
      await victim.kill();
      await victim.spawn();
      await victim.waitListening();
      await untilFull(victim);
      equal(await shardsLedBy(victim, healthy), 0);
      restore();
      await healthy.kill();
      await untilCopies(victim, /^250 .*copies=2\/3/);
      equal((await listMailbox(victim.life, ann)).length, 11);
    },
  );

  void test(`rebuild brings back a follower with ${freeBytes / mebibyte} MiB free`, long, async (t) => {
    const { cluster, fill } = await clusterOnSmallDisks(t, 3);
    const [n1, n2, n3] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
    for (let count = 0; count < 204; count++) match(await send(n1, users[count % 6]!, 750_000), /^250/);
    match((await n3.cli(['rebuild'])).stderr, /rebuildNotNeeded/);
    fill(n3, 0);
    await untilFull(n3);
    await until('n3 leads nothing', async () => (await shardsLedBy(n3, n1)) === 0, waitMsMax, 250);
    await n2.kill();
    match((await n3.cli(['rebuild'])).stderr, /rebuildUnsafe/);
    await n2.start();
    await cluster.waitServed();
    // Only now: while n2 was down, n3 was needed for a majority and would have received the deletions.
    for (const user of users) await imap(n1, user, expunge('4:*'));
    expectDone(await n1.cli(['mailbox', 'purge-deleted', '--all']), 'purge-deleted');
    fill(n3, freeBytes);
    const sizeOfStore = (): number => statSync(join(n3.dir, 'store.lmdb')).size;
    const before = sizeOfStore();
    t.diagnostic(expectDone(await n3.cli(['rebuild'], '', 4 * waitMsMax), 'rebuild').toString());
    t.diagnostic(`store file: ${before} bytes before, ${sizeOfStore()} after`);
    await n1.kill();
    await untilCopies(n2, /^250 .*copies=2\/3/);
    for (const user of users) ok((await listMailbox(n3.life, user)).length >= 4);
  });
}

void test('when all nodes are full, mail is refused and deletions work', long, async (t) => {
  const { cluster, fill } = await clusterOnSmallDisks(t, 3);
  const n1 = cluster.node('n1');
  for (const user of users) match(await send(n1, user), /^250/);
  for (const node of cluster.nodes.slice(1)) fill(node, 0);
  for (const node of cluster.nodes.slice(1)) await untilFull(node);
  await until('the healthy node refuses mail', async () => (await send(n1, ann)).startsWith('452'), waitMsMax, 250);
  await imap(n1, ann, expunge('1:*'));
  fill(n1, 0);
  await untilFull(n1);
  for (const user of users.slice(1)) await imap(n1, user, expunge('1:*'));
  for (const user of users) deepEqual(await listMailbox(n1.life, user), []);
  expectDone(await n1.cli(['account', 'remove', ann, '--yes']), 'account remove');
});

void test('one node and a witness keep accepting mail while the other node is full', long, async (t) => {
  const { cluster, fill } = await clusterOnSmallDisks(t, 3, users, 'n3');
  const [n1, n2] = cluster.nodes as [ClusterNode, ClusterNode];
  fill(n2, 0);
  await untilFull(n2);
  await until('n2 leads nothing', async () => (await shardsLedBy(n2, n1)) === 0, waitMsMax, 250);
  for (const user of users) match(await send(n1, user), /^250 .*copies=1\/2/);
});
