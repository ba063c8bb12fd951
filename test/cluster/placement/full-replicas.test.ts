import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ownFeatures } from '../../../cluster/membership/metadata/features.ts';
import { FullReplicas } from '../../../cluster/placement/full-replicas.ts';
import type { GroupStatus } from '../../../cluster/replication/status.ts';
import { type NodeId, shardId } from '../../../runtime/base/ids.ts';
import { mapOf } from './maps.ts';
import { n } from './shard-words.ts';

const [mail, metadata] = [shardId(0), shardId(1)];

/** The view of n1, in a cluster with one mail shard. */
function viewOf(voters: readonly number[], witness: NodeId | null = null, features = ownFeatures) {
  const told: string[] = [];
  const disk = { isFull: false, isExhausted: false };
  const replicas = new FullReplicas({
    self: n(1),
    shardCount: 1,
    isFull: () => disk.isFull,
    isExhausted: () => disk.isExhausted,
    host: () => ({
      alive: (node, isAlive, shards) =>
        void told.push(`${node} ${isAlive ? 'up' : 'down'} in ${shards?.join() ?? 'all'}`),
      statusOf: () => ({ configuration: { voters: voters.map(n), witness } }) as unknown as GroupStatus,
    }),
  });
  const setFull = (...full: readonly number[]): void => {
    const { nodes } = mapOf({ nodes: voters.map(n) });
    const flags = { isRoomLow: true, isDiskFull: true };
    replicas.mapChanged({
      features,
      nodes: nodes.map((node) => (full.map(n).includes(node.id) ? { ...node, ...flags } : node)),
    });
  };
  return { replicas, told, disk, setFull };
}

void test('a full peer counts as down in mail shards until it has space again', () => {
  const { replicas, told, setFull } = viewOf([1, 2, 3]);
  setFull(3);
  assert.equal(replicas.needsFullNode(mail), false);
  setFull();
  assert.deepEqual(told, ['n3 down in 0', 'n3 up in 0']);
});

void test('when another node fails, the full peer is resumed first and the shard accepts only deletions', () => {
  const { replicas, told, setFull } = viewOf([1, 2, 3]);
  setFull(3);
  replicas.alive(n(2), false);
  assert.equal(replicas.needsFullNode(mail), true);
  replicas.alive(n(2), true);
  assert.deepEqual(told, ['n3 down in 0', 'n3 up in 0', 'n2 down in all', 'n2 up in all', 'n3 down in 0']);
});

void test('a full peer that is down is not reported as up when the map changes', () => {
  const { replicas, told, setFull } = viewOf([1, 2, 3]);
  setFull(3);
  replicas.alive(n(3), false);
  setFull();
  assert.deepEqual(told, ['n3 down in 0', 'n3 down in all']);
});

void test('a full node accepts nothing while the others have a majority, and otherwise what deletions need', () => {
  const { replicas, disk, setFull } = viewOf([1, 2, 3]);
  assert.equal(replicas.intake(mail), 'everything');
  disk.isFull = true;
  assert.deepEqual([replicas.intake(mail), replicas.intake(metadata)], ['nothing', 'everything']);
  setFull(1, 2);
  assert.equal(replicas.intake(mail), 'entries');
  disk.isExhausted = true;
  assert.equal(replicas.intake(mail), 'entriesWithoutBodies');
});

void test('neither of two nodes is ever paused', () => {
  const { replicas, told, setFull } = viewOf([1, 2]);
  setFull(2);
  assert.deepEqual([told, replicas.needsFullNode(mail)], [[], true]);
});

void test('a full node relies on the witness only when no older version can lead', () => {
  const intakes = [[], ownFeatures].map((features) => {
    const { replicas, disk, setFull } = viewOf([1, 2, 3], n(3), features);
    disk.isFull = true;
    setFull(1);
    return replicas.intake(mail);
  });
  assert.deepEqual(intakes, ['entries', 'nothing']);
});
