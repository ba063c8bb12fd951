/** Who has a place to be given a copy, by what is sent: four at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SnapshotSender, type SnapshotSenderOptions } from '../../../cluster/replication/snapshot/snapshot-sender.ts';
import type { BulkRead } from '../../../cluster/replication/snapshot/bulk-scheduler.ts';
import type { HostedGroup } from '../../../cluster/replication/hosted-group.ts';
import { nodeId } from '../../../runtime/base/ids.ts';
import { rowKey } from '../../../runtime/store/keys.ts';
import type { StoredRow } from '../../../runtime/store/store.ts';

const [b, c] = [nodeId('b'), nodeId('c')];

/** Empty shards that this node leads; `known` runs what waits for the bodies' references. */
function sending(isKnown = true, rows: readonly StoredRow[] = []) {
  const sentTo: string[] = [];
  const waiting: (() => void)[] = [];
  const options = {
    store: { range: () => rows },
    metadataShard: 256,
    scheduler: { read: ({ read, done }: BulkRead<unknown>) => done(read()), spend: () => undefined },
    shardBodies: {
      isKnown: true,
      whenKnown: (then: () => void) => void (isKnown ? then() : waiting.push(then)),
      next: () => null,
    },
    outgoing: { send: (to: string) => void sentTo.push(to) },
    clock: { monotonicMs: () => 0 },
    rotten: () => false,
  } as unknown as SnapshotSenderOptions;
  const led = (shard: number, replicas = 1) =>
    ({
      shard,
      raft: { role: 'leader', others: Array.from({ length: replicas - 1 }, () => ({ isVoter: true, isAlive: true })) },
      applied: { index: 9 },
    }) as unknown as HostedGroup & { raft: { role: string } };
  const known = (): void => {
    for (const then of waiting.splice(0)) then();
  };
  return { copies: new SnapshotSender(options), led, sentTo, known };
}

void test('a copy that another leader goes on with leaves its place to the next', () => {
  const { copies, led, sentTo } = sending();
  const groups = [1, 2, 3, 4, 5].map((shard) => led(shard));
  for (const group of groups.slice(0, 4)) copies.wanted(group, b, 0, null);
  copies.wanted(groups[4]!, c, 0, null);
  assert.deepEqual(sentTo, [b, b, b, b]);
  Object.assign(groups[0]!.raft, { role: 'follower' });
  copies.wanted(groups[4]!, c, 0, null);
  assert.deepEqual(sentTo, [b, b, b, b, c]);
});

void test('nothing is sent for a copy that lost its place while it waited, and one part however often it was asked for', () => {
  const { copies, led, sentTo, known } = sending(false);
  const groups = [1, 2, 3].map((shard) => led(shard));
  for (const group of groups.slice(0, 2)) copies.wanted(group, b, 0, null);
  copies.missed(b);
  for (let i = 0; i < 5; i++) copies.wanted(groups[2]!, c, 0, null);
  known();
  assert.deepEqual(sentTo, [c]);
});

void test('a slot goes to the metadata shard, then to the shard with the fewest replicas, even before a snapshot ends', () => {
  const { copies, led, sentTo } = sending();
  const running = [1, 2, 3, 4].map((shard) => led(shard, 2));
  for (const group of running) copies.wanted(group, b, 0, null);
  const single = led(6, 1);
  copies.wanted(led(5, 2), nodeId('equal'), 0, null);
  copies.wanted(single, nodeId('single'), 0, null);
  copies.wanted(led(256, 4), nodeId('metadata'), 0, null);
  sentTo.length = 0;

  copies.ended(running[0]!, b);
  copies.wanted(running[1]!, b, 0, 'b');
  assert.deepEqual(sentTo.splice(0), ['metadata', 'single']);

  copies.wanted(running[2]!, b, 0, 'b');
  copies.ended(single, nodeId('single'));
  copies.ended(running[3]!, b);
  assert.deepEqual(sentTo, [b, b, 'equal']);
});

void test('thousands that wait for shards of other leaders are passed over', () => {
  const { copies, led, sentTo } = sending();
  const groups = Array.from({ length: 10_000 }, (_, shard) => led(shard));
  for (const group of groups) copies.wanted(group, b, 0, null);
  for (const group of groups.slice(4)) Object.assign(group.raft, { role: 'follower' });
  copies.ended(groups[0]!, b);
  assert.deepEqual(sentTo, [b, b, b, b]);
});

void test('a rotten row is kept back for a leader that is served soon, not for one that needs just this copy for it', () => {
  const { copies, sentTo } = sending(true, [{ key: rowKey(['s']), value: new Uint8Array(20) }]);
  const member = { isVoter: true, isWitness: false, isAlive: true, isInstalling: false, counts: 9 };
  const [whole, installing] = [member, { ...member, node: b, isInstalling: true, counts: 0 }];
  const group = (shard: number, isAlive: boolean) => {
    const others = [whole, installing, { ...member, isAlive }, { ...member, isAlive: false }];
    const raft = { role: 'leader', serves: false, majority: 3, others };
    return { shard, raft, applied: { index: 9 } } as unknown as HostedGroup;
  };
  copies.wanted(group(1, true), b, 0, null);
  assert.deepEqual(sentTo, []);
  copies.wanted(group(2, false), b, 0, null);
  assert.deepEqual(sentTo, [b]);
});
