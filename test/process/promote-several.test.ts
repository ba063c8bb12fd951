/** Three of five nodes are gone for good: neither of the two that are left has all shards, and some shards nobody has. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../drill/harness/wait.ts';
import type { PromotionPlan } from '../../cluster/admin/quorum-recovery/plan.ts';
import { shardOf } from '../../runtime/actor/shard.ts';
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
  const header = join(first.dir, 'ringpost-data.json');
  writeFileSync(header, JSON.stringify({ ...(JSON.parse(readFileSync(header, 'utf8')) as object), shardCount }));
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
  const cluster = await ProcessCluster.lay({ nodes: 5, directory: tempDir(t), proxies: false });
  atEnd(t, () => cluster.close());
  await form(cluster);
  const [n1, n2, ...lost] = cluster.nodes as [ClusterNode, ClusterNode, ...ClusterNode[]];
  expectDone(await n1.cli(['domain', 'add', 'example.org']), 'domain add');
  const boxes = new Map<string, string>();
  for (const name of 'abcdefghijkl') boxes.set(`${name}@example.org`, await addAccount(n1.life, `${name}@example.org`));
  await send(n1, [...boxes.keys()], 'before');
  for (const address of boxes.keys()) await untilListed(n1.life, address, mails, msMax);
  const isEverywhere = async (): Promise<boolean> => {
    const reports = await Promise.all(cluster.nodes.map((node) => node.report()));
    return reports.every((report) => report!.groups.every(({ behind }) => behind.length === 0));
  };
  await until('all copies have all', isEverywhere, msMax);
  await Promise.all(lost.map((node) => node.kill()));
  for (const node of [n1, n2]) {
    const isKnown = async (): Promise<boolean> =>
      (await cluster.status(node)).nodes.filter(({ alive }) => alive).length === 2;
    await until('three are missed', isKnown, msMax);
  }

  const { shards } = (await n1.life.admin<PromotionPlan>('cluster-promote', { isDryRun: true }))!;
  const lacking = shards.filter(({ kept }) => kept === 'none' || kept === 'older').map(({ shard }) => shard);
  const refused = await n1.cli(['promote', '--yes']);
  assert.match(refused.stdout.toString('utf8'), wording.emptyShards);
  assert.match(refused.stderr, new RegExp(`--accept-loss ${lacking.length} `));
  await n1.life.admin('cluster-promote', { isDryRun: false, fellows: ['n2'], lacking: lacking.length });
  // One does not know yet that it is decided, and the other is at its logs.
  await n2.kill();
  await until('n1 carries it out', () => /\bsurvivors\W+n1\b/.test(n1.life.log), msMax);
  await n1.kill();
  await n1.start();
  const [again] = await Promise.all([
    n1.cli(['promote', '--yes', '--accept-loss', `${lacking.length}`], '', 2 * msMax),
    n2.start(),
  ]);
  assert.match(expectDone(again, 'promote').toString('utf8'), /n1\b.*n2 .*generation 2\b.* 32 shards/);

  const isKept = (kind: string, key: string): boolean => !lacking.includes(shardOf(kind, key, shardCount));
  const kept = [...boxes.keys()].filter(
    (address) => isKept('address', address) && isKept('mailbox', boxes.get(address)!),
  );
  assert.ok(kept.length > 1);
  await cluster.waitServed({ through: [n1, n2], isAtGoal: true });
  const repeated = await n2.cli(['promote', '--yes', '--accept-loss', `${lacking.length}`]);
  assert.match(expectDone(repeated, 'promote after its end').toString('utf8'), /generation 2\b/);
  assert.match(repeated.stderr, wording.alreadyPromoted);
  await send(n2, kept, 'after');
  for (const address of kept) {
    const listed = await untilListed(n2.life, address, 2 * mails, msMax);
    const before = listed.filter(({ subject, uid }) => subject === 'before' && uid <= mails);
    const after = listed.filter(({ subject, uid }) => subject === 'after' && uid > 1_000_000);
    assert.deepEqual([before.length, after.length, listed.length], [mails, mails, 2 * mails], address);
  }
  assert.match((await showMail(n2.life, kept[0]!, 1)).toString('utf8'), /Subject: before\r\n\r\nhi/);
  const old = lost[0]!;
  // It may end before it is ready.
  await old.start().catch(() => undefined);
  await until('an old disk stays out', () => old.life.exit !== undefined, msMax);
  assert.match(old.life.log, /generationOver/);
});
