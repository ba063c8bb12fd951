/** Three of five nodes are gone for good: neither of the two that are left has all shards, and some shards nobody has. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../drill/harness/wait.ts';
import type { PromotionPlan } from '../../cluster/admin/quorum-recovery/plan.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
import { shardId } from '../../runtime/base/ids.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { ProcessCluster } from '../../drill/harness/process-cluster.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, showMail, untilListed } from '../../drill/harness/process-mailboxes.ts';
import { atEnd, tempDir } from '../support/process-place.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { wording } from '../support/wording.ts';

const mails = 10;
const msMax = 60_000;
/** With 256, most of the time would go into spreading them. */
const shardCount = 32;

async function form(cluster: ProcessCluster): Promise<void> {
  const [first, ...others] = cluster.nodes as [ClusterNode, ...ClusterNode[]];
  await first.make(['init']);
  await first.start();
  await Promise.all(others.map((node) => cluster.join(node, first)));
  await cluster.waitServed({ isAtGoal: true, timeoutMs: 5 * msMax });
}

/** To several, so that each goes from shard to shard. */
async function send({ smtpPort }: ClusterNode, to: string[], subject: string): Promise<void> {
  const client = new SmtpClient({ port: smtpPort });
  await client.hello('me.example.net');
  for (let count = 0; count < mails; count++) {
    const mail = Buffer.from(`Message-ID: <${subject}${count}@example.net>\r\nSubject: ${subject}\r\n\r\nhi\r\n`);
    const isAccepted = async (): Promise<boolean> =>
      (await deliver(client, { from: 'me@example.net', to }, mail)).outcome === 'accepted';
    await until('it is accepted', isAccepted, msMax);
  }
  client.hangUp();
}

void test('promote: two of five go on with all mail that either has, though both are killed amid it', async (t) => {
  const cluster = await ProcessCluster.lay({ nodes: 5, shards: shardCount, directory: tempDir(t), proxies: false });
  atEnd(t, () => cluster.close());
  await form(cluster);
  // The replica sets depend on the order in which the nodes joined, so three fixed nodes may have no shard in common.
  const voters = (await cluster.nodes[0]!.report())!.placement!.voters[0]!;
  const lost = voters.map((id) => cluster.node(id));
  const [first, second] = cluster.nodes.filter((node) => !lost.includes(node)) as [ClusterNode, ClusterNode];
  expectDone(await first.cli(['domain', 'add', 'example.org']), 'domain add');
  const boxes = new Map<string, string>();
  for (const name of 'abcdefghijkl')
    boxes.set(`${name}@example.org`, await addAccount(first.life, `${name}@example.org`));
  await send(first, [...boxes.keys()], 'before');
  for (const address of boxes.keys()) await untilListed(first.life, address, mails, msMax);
  const isEverywhere = async (): Promise<boolean> => {
    const reports = await Promise.all(cluster.nodes.map((node) => node.report()));
    return reports.every((report) => report!.groups.every(({ behind }) => behind.length === 0));
  };
  await until('all copies have all', isEverywhere, msMax);
  await Promise.all(lost.map((node) => node.kill()));
  for (const node of [first, second]) {
    const isKnown = async (): Promise<boolean> =>
      (await cluster.status(node)).nodes.filter(({ alive }) => alive).length === 2;
    await until('three are missed', isKnown, msMax);
  }

  const { shards } = (await first.life.admin<PromotionPlan>('cluster-promote', { isDryRun: true }))!;
  const lacking = shards.filter(({ kept }) => kept === 'none' || kept === 'older').map(({ shard }) => shard);
  assert.ok(lacking.includes(shardId(0)));
  const refused = await first.cli(['promote', '--yes']);
  assert.match(refused.stdout.toString('utf8'), wording.emptyShards);
  assert.match(refused.stderr, new RegExp(`--accept-loss ${lacking.length} `));
  await first.life.admin('cluster-promote', { isDryRun: false, fellows: [second.id], lacking: lacking.length });
  // One does not know yet that it is decided, and the other is at its logs.
  await second.kill();
  await until(
    'the first carries it out',
    () => new RegExp(`\\bsurvivors\\W+${first.id}\\b`).test(first.life.log),
    msMax,
  );
  await first.kill();
  await first.start();
  const [again] = await Promise.all([
    first.cli(['promote', '--yes', '--accept-loss', `${lacking.length}`], '', 2 * msMax),
    second.start(),
  ]);
  assert.match(
    expectDone(again, 'promote').toString('utf8'),
    new RegExp(`${first.id}, ${second.id} .*generation 2\\b.* 32 shards`),
  );

  const isKept = (kind: string, key: string): boolean => !lacking.includes(shardOf(kind, key, shardCount));
  const kept = [...boxes.keys()].filter(
    (address) => isKept('address', address) && isKept('mailbox', boxes.get(address)!),
  );
  assert.ok(kept.length > 1);
  await cluster.waitServed({ through: [first, second], isAtGoal: true });
  const repeated = await second.cli(['promote', '--yes', '--accept-loss', `${lacking.length}`]);
  assert.match(expectDone(repeated, 'promote after its end').toString('utf8'), /generation 2\b/);
  assert.match(repeated.stderr, wording.alreadyPromoted);
  await send(second, kept, 'after');
  for (const address of kept) {
    const listed = await untilListed(second.life, address, 2 * mails, msMax);
    const before = listed.filter(({ subject, uid }) => subject === 'before' && uid <= mails);
    const after = listed.filter(({ subject, uid }) => subject === 'after' && uid > 1_000_000);
    assert.deepEqual([before.length, after.length, listed.length], [mails, mails, 2 * mails], address);
  }
  assert.match((await showMail(second.life, kept[0]!, 1)).toString('utf8'), /Subject: before\r\n\r\nhi/);
  const old = lost[0]!;
  // It may end before it is ready.
  await old.start().catch(() => undefined);
  await until('an old disk stays out', () => old.life.exit !== undefined, msMax);
  assert.match(old.life.log, /generationOver/);
});
