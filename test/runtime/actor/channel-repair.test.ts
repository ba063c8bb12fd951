/** Two shards that went back to different moments: the ends of the channel between them are made to fit again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { repairedChannels } from '../../../runtime/actor/channel-repair.ts';
import { decodeRow, encodeRow } from '../../../runtime/codec/row.ts';
import { keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { LayeredStore } from '../../../runtime/store/layered-store.ts';
import { MemoryDisk, MemoryStore } from '../../../runtime/store/memory-store.ts';

const [source, target, shardCount] = [1, 2, 4];
const row = (key: readonly (string | number)[], value: unknown) => ({ key: rowKey(key), value: encodeRow(1, value) });

interface Ends {
  readonly sent: number;
  readonly kept: readonly number[];
  readonly taken: number;
}

function storeOf({ sent, kept, taken }: Ends): LayeredStore {
  const store = new LayeredStore(new MemoryStore({ disk: new MemoryDisk(), settle: (apply) => apply() }));
  store.apply([
    ...(sent === 0 ? [] : [row([keyspace.outboxHead, source, target], sent)]),
    ...(taken === 0 ? [] : [row([keyspace.inbox, target, source], taken)]),
    ...kept.map((seq) => row([keyspace.outbox, source, target, seq], { bodies: [] })),
    // Of another pair, which fits.
    row([keyspace.outboxHead, 3, 0], 5),
    row([keyspace.inbox, 0, 3], 5),
  ]);
  return store;
}

/** @returns where both ends are afterwards */
function mended(ends: Ends): readonly [sent: number, taken: number] {
  const rows = repairedChannels(storeOf(ends), shardCount);
  const value = (shard: number, space: string, otherwise: number): number => {
    const found = rows.get(shard as never) ?? [];
    assert.ok(found.length <= 1);
    if (found[0] === undefined) return otherwise;
    assert.ok(found[0].key.startsWith(`${space}\0`));
    return decodeRow(found[0].value!).value as number;
  };
  assert.deepEqual(
    [...rows.keys()].filter((shard) => shard !== (source as never) && shard !== (target as never)),
    [],
    'ends that fit are left alone',
  );
  return [value(source, keyspace.outboxHead, ends.sent), value(target, keyspace.inbox, ends.taken)];
}

void test('channels that fit stay as they are, with and without notices on their way', () => {
  assert.deepEqual(mended({ sent: 9, kept: [], taken: 9 }), [9, 9]);
  assert.deepEqual(mended({ sent: 9, kept: [8, 9], taken: 7 }), [9, 7]);
  assert.deepEqual(mended({ sent: 9, kept: [7, 8, 9], taken: 8 }), [9, 8]);
});

void test('a source that forgot what it sent goes on behind what the target took: else the next would pass for a repetition', () => {
  assert.deepEqual(mended({ sent: 5, kept: [], taken: 9 }), [9, 9]);
  assert.deepEqual(mended({ sent: 5, kept: [4, 5], taken: 9 }), [9, 9]);
  assert.deepEqual(mended({ sent: 0, kept: [], taken: 3 }), [3, 3]);
});

void test('a target that forgot what it took waits for nothing that is gone: else no notice would pass again', () => {
  assert.deepEqual(mended({ sent: 9, kept: [], taken: 4 }), [9, 9]);
  assert.deepEqual(mended({ sent: 9, kept: [8, 9], taken: 4 }), [9, 7]);
});

void test('a second recovery finds the gap that the first one left behind the kept notices: else none would pass it', () => {
  assert.deepEqual(mended({ sent: 9, kept: [4, 5], taken: 0 }), [9, 9]);
  assert.deepEqual(mended({ sent: 11, kept: [4, 5, 10, 11], taken: 0 }), [11, 9]);
});
