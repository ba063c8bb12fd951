import { deepEqual, equal, notEqual, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { KeyRing } from '../../../../actors/operations/object-storage/key-ring.ts';
import { keyHolders } from '../../../../actors/operations/object-storage/protocol.ts';
import { shardOf } from '../../../../runtime/actor/shard.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { BenchCore } from '../../../support/bench-core.ts';

const url = 's3://bucket';

function nodeCore(): BenchCore {
  const core = new BenchCore();
  for (const holder of keyHolders) core.bench(holder).principal = { kind: 'node', id: 'n1' };
  return core;
}

const ringOf = (core: BenchCore): KeyRing => new KeyRing(core, systemRandom);

void test('the holders are on different shards', () => {
  equal(new Set(keyHolders.map(({ kind, key }) => shardOf(kind, key, 256))).size, keyHolders.length);
});

void test('nodes share a key, and each URL and generation has its own', async () => {
  const core = nodeCore();
  const key = await ringOf(core).current(url, 1);
  deepEqual(await ringOf(core).current(url, 1), key);
  for (const other of [await ringOf(core).current(url, 2), await ringOf(core).current('s3://other', 1)]) {
    notEqual(other.id, key.id);
    notEqual(other.secret, key.secret);
  }
});

void test('one surviving holder keeps a key readable, and repairs the others', async () => {
  const key = await ringOf(nodeCore()).current(url, 1);
  const core = nodeCore();
  await core.ask(keyHolders.at(-1)!, { kind: 'add', keys: [key] } as { kind: string });
  deepEqual(await ringOf(core).byId(key.id), key);
  await ringOf(core).current(url, 2);
  for (const holder of keyHolders) equal(core.bench(holder).query({ kind: 'keys' }).length, 2);
});

void test('a key is not used before it is stored, and an unreadable one is a temporary error', async () => {
  const core = nodeCore();
  const ring = ringOf(core);
  const ask = core.ask.bind(core);
  core.ask = (...args) => ((core.isDown = true), ask(...args));
  await rejects(ring.current(url, 1), { code: 'noLeader' });
  await rejects(ring.byId('other'), { code: 'objectKeyMissing', transient: true });
  [core.ask, core.isDown] = [ask, false];
  const key = await ring.current(url, 1);
  deepEqual(await ringOf(core).all(), [key]);
});

void test('only a node reads or adds keys, and a stored key never changes', () => {
  const bench = nodeCore().bench(keyHolders[0]!);
  const key = { id: 'k', secret: 'first', url, generation: 1 };
  bench.ask({ kind: 'add', keys: [key, { ...key, secret: 'second' }] });
  deepEqual(bench.query({ kind: 'keys' }), [key]);
  bench.principal = { kind: 'operator', id: 'admin' };
  throws(() => bench.query({ kind: 'keys' }), { code: 'objectKeysDenied' });
  throws(() => bench.ask({ kind: 'add', keys: [] }), { code: 'objectKeysDenied' });
});
