import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { standbyReadings } from '../../../cluster/node/readings.ts';
import { LagMonitor } from '../../../cluster/standby/lag-monitor.ts';
import { type PointsFile, pointsFile, type SavedPoints } from '../../../cluster/standby/points-file.ts';
import { hopsMax, RecoveryPoints } from '../../../cluster/standby/recovery-points.ts';
import { FrameFields } from '../../../cluster/rpc/frame-fields.ts';
import type { PeerCalls, Serve } from '../../../cluster/rpc/peer-calls.ts';
import { logIndex, nodeId, shardId, term } from '../../../runtime/base/ids.ts';
import { keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { LayeredStore } from '../../../runtime/store/layered-store.ts';
import { MemoryStore } from '../../../runtime/store/memory-store.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { tempDir } from '../../support/process-place.ts';
import { mapOf } from '../placement/maps.ts';

const shardCount = 2;
const [leader, standby] = [nodeId('n1'), nodeId('s1')];
const plain = mapOf({ nodes: ['n1', 's1'], shardCount });
const map = { ...plain, nodes: plain.nodes.map((node) => ({ ...node, isStandby: node.id === standby })) };

/** A leader of all shards and a standby, whose monitors call each other directly. */
class Pair {
  readonly clock = new FakeClock();
  readonly store = new LayeredStore(new MemoryStore());
  readonly indexes = { [leader]: [5, 5, 5], [standby]: [5, 5, 5] };
  isLinked = true;
  isConfirmed = true;
  saved: SavedPoints | null = null;
  monitor: LagMonitor;
  #serve: Serve | undefined;

  constructor() {
    this.#monitorOf(leader).mapChanged(map);
    this.monitor = this.#monitorOf(standby);
    this.monitor.mapChanged(map);
  }

  get lagMs(): number | null {
    const { nowMs, recoveryPointMs } = this.monitor.report()!;
    return recoveryPointMs === null ? null : nowMs - recoveryPointMs;
  }

  async pass(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      await new Promise(setImmediate);
      this.clock.advance(100);
    }
  }

  async restart(generation = map.generation): Promise<void> {
    await this.monitor.stop();
    this.monitor = this.#monitorOf(standby);
    this.monitor.mapChanged({ ...map, generation });
    await this.pass(100);
  }

  setNotice(seq: number, isPending: boolean): void {
    this.store.apply([{ key: rowKey([keyspace.outbox, 0, 1, seq]), value: isPending ? new Uint8Array(1) : null }]);
  }

  #monitorOf(self: typeof leader): LagMonitor {
    const indexOf = (shard: number) => logIndex(this.indexes[self]![shard]!);
    const call: PeerCalls['call'] = (_to, _kind, fields, _wait, ended) => {
      const reply = (value: Parameters<Parameters<Serve>[0]['reply']>[0]): void => ended({ kind: 'answered', value });
      this.#serve!({ from: self, id: 1, fields: new FrameFields(fields), reply });
    };
    const file: PointsFile = {
      read: () => Promise.resolve(this.saved),
      write: (saved) => Promise.resolve(void (this.saved = saved)),
    };
    return new LagMonitor({
      parts: { self, shardCount, clock: this.clock, store: this.store },
      file,
      log: { warn: (_fields, text) => assert.fail(text) },
      cluster: {
        leaderOf: () => leader,
        desired: { goal: () => ({ voters: [leader], learners: [standby], assigned: leader }) },
        calls: { call, isLinked: () => this.isLinked, serve: (_kind, serve) => void (this.#serve ??= serve) },
        host: {
          confirm: (_shard, done) => done(this.isConfirmed),
          committedIndex: indexOf,
          holds: () => true,
          readableEnd: (shard) => ({ index: indexOf(shard), term: term(1) }),
        },
      },
    });
  }
}

const assertCurrent = ({ lagMs }: Pair): void => assert.ok(lagMs !== null && lagMs <= 2_500, `lag ${lagMs}`);

void test('standby lag: stays small on idle shards, and grows while one entry is missing', async () => {
  const pair = new Pair();
  await pair.pass(1_000);
  assert.equal(pair.lagMs, null);
  await pair.pass(10_000);
  assertCurrent(pair);
  pair.indexes[leader]![1] = 7;
  await pair.pass(10_000);
  assert.ok(pair.lagMs! >= 10_000);
  assert.equal(pair.monitor.report()!.lagEntries, 2);
  pair.indexes[standby]![1] = 7;
  assertCurrent(pair);
});

void test('standby metrics: the lag is absent without a recovery point, and grows when the leaders are gone', async () => {
  assert.deepEqual(standbyReadings(null), {});
  const pair = new Pair();
  await pair.pass(500);
  assert.deepEqual(standbyReadings(pair.monitor.report()), {
    ringpost_standby_lag_seconds: null,
    ringpost_standby_lag_entries: 0,
    ringpost_standby_shards_without_recovery_point: 3,
  });
  await pair.pass(3_000);
  const lagMs = pair.lagMs!;
  pair.isLinked = false;
  await pair.pass(5_000);
  assert.deepEqual(standbyReadings(pair.monitor.report()), {
    ringpost_standby_lag_seconds: (lagMs + 5_000) / 1_000,
    ringpost_standby_lag_entries: 0,
    ringpost_standby_shards_without_recovery_point: 0,
  });
});

void test('standby lag: a leader that cannot confirm its leadership does not advance the point', async () => {
  const pair = new Pair();
  await pair.pass(3_000);
  pair.isConfirmed = false;
  await pair.pass(5_000);
  assert.ok(pair.lagMs! >= 5_000);
});

void test('standby lag: the point waits for an undelivered notice and for its delivery, but not for later notices', async () => {
  const pair = new Pair();
  await pair.pass(3_000);
  const acceptedMs = pair.clock.nowMs();
  pair.setNotice(1, true);
  await pair.pass(6_000);
  assert.equal(pair.monitor.report()!.shardsWithNotices, 1);
  // The target shard takes the notice, and the standby receives only its deletion at the source.
  pair.indexes[leader] = [6, 6, 5];
  pair.indexes[standby] = [6, 5, 5];
  for (let seq = 1; seq < 60; seq++) {
    pair.setNotice(seq + 1, true);
    pair.setNotice(seq, false);
    await pair.pass(100);
    assert.ok(pair.monitor.report()!.recoveryPointMs! <= acceptedMs);
  }
  pair.indexes[standby] = [6, 6, 5];
  assertCurrent(pair);
});

void test('standby lag: a restart without leaders keeps the point, unless the log or the generation differs', async () => {
  const pair = new Pair();
  await pair.pass(3_000);
  pair.isLinked = false;
  const { recoveryPointMs } = pair.monitor.report()!;
  await pair.pass(6_000);
  await pair.restart();
  assert.notEqual(recoveryPointMs, null);
  assert.equal(pair.monitor.report()!.recoveryPointMs, recoveryPointMs);
  pair.indexes[standby]![0] = 4;
  assert.equal(pair.lagMs, null);
  pair.indexes[standby]![0] = 5;
  await pair.restart(map.generation + 1);
  assert.equal(pair.lagMs, null);
});

void test('standby lag: a node that is no longer a standby reports nothing and has no timer', async () => {
  const pair = new Pair();
  await pair.pass(1_000);
  pair.monitor.mapChanged(plain);
  assert.equal(pair.monitor.report(), null);
  assert.equal(pair.clock.alarms, 0);
});

void test('recovery points: a replica that is thousands of rounds behind still makes progress', () => {
  const points = new RecoveryPoints([]);
  for (let round = 0; round < 5_000; round++) points.add({ startedMs: round, indexes: [round] });
  for (const index of [2_000, 4_000, 4_900]) {
    const { atMs } = points.advance(shardId(0), index)!;
    assert.ok(atMs <= index - hopsMax && 5_000 - atMs < 1.5 * (5_000 - index), `${atMs} at ${index}`);
  }
});

void test('standby.json: is read back, and a missing or malformed file means no point', async (t) => {
  const directory = tempDir(t);
  const file = pointsFile(directory);
  assert.equal(await file.read(), null);
  const saved: SavedPoints = { generation: 1, points: [[shardId(3), { index: 9, atMs: 1_000 }]] };
  await file.write(saved);
  assert.deepEqual(await file.read(), saved);
  for (const text of ['{"generation":1,"poi', 'null', '{"generation":1,"points":[[3,9]]}']) {
    writeFileSync(join(directory, 'standby.json'), text);
    assert.equal(await file.read(), null, text);
  }
});
