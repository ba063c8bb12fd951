/** Which reads of a turn reach the store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Activation } from '../../../runtime/actor/activation.ts';
import { ActorTurn } from '../../../runtime/actor/turn.ts';
import { logIndex, shardId } from '../../../runtime/base/ids.ts';
import { exactTime } from '../../../runtime/base/time-range.ts';
import { encodeRow } from '../../../runtime/codec/row.ts';
import { rowKey } from '../../../runtime/store/keys.ts';
import type { ReadableStore } from '../../../runtime/store/layered-store.ts';

const beginTurn = (activation: Activation, get: ReadableStore['get']): ActorTurn =>
  new ActorTurn({
    activation,
    store: { get, range: () => [] } as unknown as ReadableStore,
    committed: logIndex(0),
    time: { ...exactTime(0), entryMs: 0 },
    uptimeMs: 0,
    principal: { kind: 'node', id: 'n1' },
    trace: '',
    commandId: null,
    newId: () => '',
    rowsReadMax: 10,
  });

void test('turn: a missing row is looked up once, and is found as soon as it is written', () => {
  const kind = { kind: 'box', rowVersion: 1, command: () => null, query: () => null };
  const activation = new Activation(kind, 'ann', shardId(0), rowKey(['s']), 0);
  let reads = 0;
  const begin = (): ActorTurn => beginTurn(activation, () => void reads++);
  const turn = begin();
  for (const key of [['filter'], ['thread', 'a'], ['thread', 'a']]) assert.equal(turn.get(key), undefined);
  assert.equal(begin().get(['filter']), undefined);
  assert.deepEqual([reads, activation.rows.size], [2, 1]);

  turn.put(['thread', 'a'], 1);
  turn.put(['filter'], 2);
  assert.deepEqual([turn.get(['thread', 'a']), turn.get(['filter'])], [1, 2]);
  for (const [key, value] of turn.puts) activation.wrote(key, value, logIndex(1));
  assert.equal(begin().get(['filter']), 2);
});

void test('turn: an opened row is upgraded and checked, and every read sees its uncommitted change', () => {
  const upgradeRow = (row: unknown): unknown => ({ ...(row as object), isUpgraded: true });
  const kind = { kind: 'box', rowVersion: 2, upgradeRow, command: () => null, query: () => null };
  const activation = new Activation(kind, 'ann', shardId(0), rowKey(['s']), 0);
  const increment = (turn: ActorTurn): ActorTurn => {
    const row = turn.open<{ count: number }>(['m', 1], ['count'])!;
    row.put({ count: row.fields.count + 1 });
    return turn;
  };
  const corrupt = encodeRow(2, { count: 1 }).fill(0, 0, 4);
  assert.throws(() => increment(beginTurn(activation, () => corrupt)), { code: 'rowDamaged' });

  const begin = (): ActorTurn => beginTurn(activation, () => encodeRow(1, { count: 1 }));
  const turn = increment(increment(begin()));
  for (const [key, value] of turn.puts) activation.wrote(key, value, logIndex(1));
  for (const reader of [turn, begin()]) {
    assert.deepEqual(reader.get(['m', 1]), { count: 3, isUpgraded: true });
    assert.deepEqual(reader.range({ prefix: ['m'], limit: 1 })[0]!.value, { count: 3, isUpgraded: true });
  }
  assert.deepEqual(increment(begin()).get(['m', 1]), { count: 4, isUpgraded: true });
});
