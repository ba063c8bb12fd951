/** Two of three nodes are gone for good: the one that is left goes on alone, with all that it had. */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../drill/harness/wait.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { copiesEveryMs, ProcessCluster } from '../../drill/harness/process-cluster.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount, listMailbox } from '../../drill/harness/process-mailboxes.ts';
import { ann, atEnd, tempDir } from '../support/process-place.ts';
import { names, sendUntilAccepted } from '../support/process-senders.ts';

const mails = 200;
const msMax = 60_000;

void test('promote: refused while a majority lives; then mail is taken again, a new node joins, and the old ones stay out', async (t) => {
  const cluster = await ProcessCluster.lay({ nodes: 4, directory: tempDir(t), proxies: false });
  atEnd(t, () => cluster.close());
  const [survivor, second, third, late] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode, ClusterNode];
  await survivor.make(['init']);
  await survivor.start();
  for (const node of [second, third]) await cluster.join(node, survivor);
  const three = [survivor, second, third];
  const isWhole = async (through: ClusterNode, copies: number): Promise<boolean> => {
    const { shards } = await cluster.status(through);
    return shards.atGoal === shards.total && shards.served === shards.total && shards.copies[copies] === shards.total;
  };
  await until('there are three copies', () => isWhole(survivor, 3), 5 * msMax, copiesEveryMs);
  expectDone(await survivor.cli(['domain', 'add', 'example.org']), 'domain add');
  await addAccount(survivor.life, ann);
  const ports = three.map(({ smtpPort }) => smtpPort);
  const before = names('before', (count) => count < mails);
  const accepted = (await Promise.all([0, 1, 2, 3].map(() => sendUntilAccepted(t, ports, before)))).flat();
  // What two others have committed reaches the third a moment later.
  const hasAll = async (): Promise<boolean> => {
    const reports = await Promise.all(three.map((node) => node.report()));
    const led = reports.flatMap((report) => report!.groups.filter(({ role }) => role === 'leader'));
    return led.every(({ behind }) => behind.length === 0);
  };
  await until('the third has all', hasAll, msMax);

  await second.kill();
  const isMissed = async (): Promise<boolean> =>
    (await cluster.status(survivor)).nodes.filter(({ alive }) => alive).length === 2;
  await until('the second is missed', isMissed, msMax);
  const early = await survivor.cli(['promote', '--yes']);
  assert.equal(early.status, 1);
  assert.match(early.stderr, /2 of 3 .*\[promotionRefused\]/s);
  await third.kill();
  await until('it is alone', async () => (await cluster.status(survivor)).shards.served === 0, msMax);
  const plan = await survivor.ask<{ shards: unknown[]; refusal: unknown }>(['promote', '--dry-run']);
  assert.deepEqual([plan.shards.length, plan.refusal], [257, null]);
  const unasked = await survivor.cli(['promote']);
  assert.equal(unasked.status, 2);
  assert.match(unasked.stderr, /--yes/);

  const said = expectDone(await survivor.cli(['promote', '--yes']), 'promote').toString('utf8');
  assert.match(said, /n1 .*generation 2\b.* 256 shards/);
  const after = await sendUntilAccepted(
    t,
    [survivor.smtpPort],
    names('after', (count) => count < 20),
  );
  const subjects = async (node: ClusterNode): Promise<string[]> =>
    (await listMailbox(node.life, ann)).map(({ subject }) => subject).sort();
  assert.deepEqual(await subjects(survivor), [...accepted, ...after].sort());

  // Both of the old ones, which would be a majority of what they know.
  const ends = [second, third].map(async (node) => {
    await node.start().catch(() => undefined);
    await until(`${node.id} stays out`, () => node.life.exit !== undefined, msMax);
    assert.match(node.life.log, /generationOver/);
  });
  await Promise.all(ends);

  await cluster.join(late, survivor);
  await until('the new node has copies', () => isWhole(survivor, 2), 5 * msMax, copiesEveryMs);
  await survivor.restart();
  await until('both serve', () => isWhole(late, 2), msMax);
  assert.deepEqual(await subjects(late), [...accepted, ...after].sort());
});
