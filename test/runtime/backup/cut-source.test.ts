/** The parts of `cutSource` that need no engine. `../actor/cut/` and `test/sim/backup/` test the cut itself. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CutCore, cutSource } from '../../../runtime/backup/cut-source.ts';
import { refused, tryLater } from '../../../runtime/base/errors.ts';
import { bodyReadBytesMax } from '../../../runtime/store/body-rows.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const unexpected = (): never => assert.fail('unexpected call');
const nextTurn = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

function sourceOver(parts: Partial<CutCore>, clock = new FakeClock()) {
  const core = { shardCount: 4, ask: unexpected, query: unexpected, inspect: unexpected, readBody: unexpected };
  return cutSource({ ...core, ...parts }, clock);
}

void test('bodies come complete and in order, with a bounded number read ahead', async () => {
  const sizes = [0, bodyReadBytesMax, 3 * bodyReadBytesMax + 1, ...Array.from({ length: 60 }, (_, i) => i)];
  const bodies = new Map(sizes.map((size, i) => [`h${i}`, Buffer.alloc(size, `body ${i}.`)]));
  let [reading, readingMax] = [0, 0];
  const source = sourceOver({
    async readBody(hash, range) {
      readingMax = Math.max(readingMax, ++reading);
      for (let turns = bodies.get(hash)!.length % 3; turns >= 0; turns--) await nextTurn();
      reading--;
      return bodies.get(hash)!.subarray(range!.offset, range!.offset + range!.length);
    },
  });
  const read = await Array.fromAsync(source.readBodies([...bodies.keys()]));
  assert.deepEqual(
    read,
    [...bodies].map(([hash, bytes]) => ({ hash, bytes })),
  );
  assert.equal(readingMax, 16);
});

void test('a body counts as lost only if no node has it, not while a node is unreachable', async () => {
  const errors = new Map([
    ['missing', refused('bodyMissing', 'missing')],
    ['corrupt', refused('bodyDamaged', 'corrupt')],
    ['elsewhere', tryLater('bodyElsewhere', 'unreachable')],
  ]);
  const source = sourceOver({ readBody: (hash) => Promise.reject(errors.get(hash)) });
  const read = await Array.fromAsync(source.readBodies(['missing', 'corrupt']));
  assert.deepEqual(
    read.map(({ bytes }) => bytes),
    [null, null],
  );
  await assert.rejects(Array.fromAsync(source.readBodies(['elsewhere', 'elsewhere'])), { transient: true });
});

void test('a lost or corrupt object is reported as lost, and an unavailable object store stops the read', async () => {
  const source = sourceOver({ readBody: (code) => Promise.reject(tryLater(code, 'from the object store')) });
  const read = await Array.fromAsync(source.readBodies(['objectMissing', 'objectCorrupt']));
  assert.deepEqual(
    read.map(({ bytes }) => bytes),
    [null, null],
  );
  await assert.rejects(Array.fromAsync(source.readBodies(['objectStoreDown'])), { code: 'objectStoreDown' });
});

void test('no shard is touched while a node is too old for backups', async () => {
  const clock = new FakeClock();
  const source = sourceOver({ inspect: () => Promise.reject(tryLater('featureOff', 'upgrade n2')) }, clock);
  const refusal = assert.rejects(source.begin('c'), { code: 'featureOff', transient: false, message: 'upgrade n2' });
  for (let second = 0; second < 10; second++) {
    await nextTurn();
    clock.advance(1_000);
  }
  await refusal;
});
