/** One post to a list of 10,000 members on three nodes. The node that sends it is killed three times. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fanOutOf } from '../../actors/delivery/fan-out/protocol.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import { listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { until } from '../../drill/harness/wait.ts';
import { untilQueuesAreEmpty } from '../../drill/outbound/outbound-reading.ts';
import { Sink } from '../../drill/sink/sink.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { startFakeDns } from '../../drill/harness/fake-dns.ts';
import { atEnd, fewShards, tempDir } from '../support/process-place.ts';

const list = 'all@example.org';
const waitMs = 300_000;
const half = Number(process.env['GROUP_MEMBERS'] ?? 10_000) / 2;
/** Local and outside members alternate in the order of the fan-out. */
const names = Array.from({ length: half }, (_, at) => `m${String(at).padStart(6, '0')}`);
const local = names.map((name) => `${name}@example.org`);
const outside = names.map((name, at) => `${name}@d${at % 10}.far.example`);
const message = `From: me@example.net\r\nTo: ${list}\r\nDate: ${new Date().toUTCString()}\r\nSubject: No Message-ID, so no mailbox can hide a second copy\r\n\r\nhi\r\n`;

const inParts = <Item>(items: readonly Item[], size: number): Item[][] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));

async function prepare({ life }: ClusterNode, sinkPort: number): Promise<void> {
  const settings = { relay: `127.0.0.1:${sinkPort}`, 'queue.attemptTimeout': '10s', 'queue.retry': '1s 1s 2s' };
  for (const [key, value] of Object.entries(settings)) await life.admin('settings-set', { key, value });
  await life.admin('domain-add', { domain: 'example.org', policy: {} });
  for (const part of inParts(local, 500))
    await life.admin('account-import', { accounts: part.map((address) => ({ address })) }, waitMs);
  await life.admin('group-create', { address: list, posting: 'anyone', isList: true });
  for (const add of inParts([...local, ...outside], 500))
    await life.admin('group-change-members', { address: list, add }, waitMs);
}

void test('under kills each local member has the post once, and an outside duplicate is in doubt', async (t) => {
  const arrived: string[] = [];
  const sink = await Sink.start({ onMail: ({ to }) => void arrived.push(...to) });
  atEnd(t, () => sink.close());
  const dns = await startFakeDns();
  atEnd(t, () => dns.stop());
  const sets = [`dns.servers=${dns.address}`];
  const cluster = await startCluster({ nodes: 3, shards: fewShards, directory: tempDir(t), proxies: false, sets });
  atEnd(t, () => cluster.close());
  const first = cluster.node('n1');
  const note = (what: string): void => t.diagnostic(`${Math.round(process.uptime())} s: ${what}`);
  note('the cluster has formed');
  await prepare(first, sink.port);
  note('the list has its members');

  const client = new SmtpClient({ port: first.smtpPort });
  await client.hello();
  const { outcome, answer } = await deliver(client, { from: 'me@example.net', to: [list] }, Buffer.from(message));
  client.hangUp();
  assert.equal(outcome, 'accepted', JSON.stringify(answer));
  const copiesOf = (address: string) => listMailbox(first.life, address).catch(() => []);
  const untilReached = (at: number) =>
    until(`member ${at} has the post`, async () => (await copiesOf(local[at]!)).length > 0, waitMs, 100);
  await untilReached(0);
  const [{ mailId }] = (await copiesOf(local[0]!)) as unknown as [{ readonly mailId: string }];
  const shard = shardOf('fan-out', fanOutOf(mailId).key, fewShards);

  const wasUnfinished: boolean[] = [];
  for (const share of [0.04, 0.3, 0.6]) {
    await untilReached(Math.floor(share * half));
    const leaderOf = async () => (await cluster.leaders()).find((row) => row.shard === shard)!.leader;
    await until('the fan-out has a leader', async () => (await leaderOf()) !== null, waitMs);
    const leader = cluster.node((await leaderOf()) ?? 'n1');
    wasUnfinished.push((await copiesOf(local.at(-1)!)).length === 0);
    await leader.kill();
    note(`killed ${leader.id} ${wasUnfinished.at(-1) ? 'during' : 'after'} the fan-out, at ${arrived.length} arrivals`);
    await leader.start();
  }
  await untilReached(local.length - 1);
  await cluster.waitServed({ timeoutMs: waitMs });
  const isDrained = await untilQueuesAreEmpty(first.life);
  note(`${arrived.length} outside copies have arrived`);

  const wrong: string[] = [];
  for (const part of inParts(local, 50)) {
    const counts = await Promise.all(part.map(async (address) => (await listMailbox(first.life, address)).length));
    wrong.push(...part.flatMap((address, at) => (counts[at] === 1 ? [] : `${address} has ${counts[at]} copies`)));
  }
  const ledger = await first.ask<{ readonly recipients: readonly string[] }[]>(['queue', 'in-doubt']);
  const doubts = Map.groupBy(
    ledger.flatMap(({ recipients }) => recipients),
    String,
  );
  const arrivals = Map.groupBy(arrived, String);
  for (const address of outside) {
    const count = arrivals.get(address)?.length ?? 0;
    if (count < 1 || count > 1 + (doubts.get(address)?.length ?? 0)) wrong.push(`${address} got ${count} copies`);
  }
  note(`${doubts.size} recipients were in doubt`);
  assert.deepEqual(wrong.slice(0, 20), []);
  assert.deepEqual([isDrained, arrivals.size, wasUnfinished[0]], [true, outside.length, true]);
});
