/** Which rows an activation keeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Activation } from '../../../runtime/actor/activation.ts';
import { logIndex, shardId } from '../../../runtime/base/ids.ts';
import { rowKey } from '../../../runtime/store/keys.ts';

const kind = { kind: 'box', rowVersion: 1, command: () => null, query: () => null };
const activate = (): Activation => new Activation(kind, 'ann', shardId(0), rowKey(['s']), 0);

void test('activation: a row that was only written goes with its commit and no sooner; one that was read stays', () => {
  const activation = activate();
  activation.remember(rowKey(['head']), 0, logIndex(0));
  for (const index of [1, 2]) {
    for (const name of [`mail ${index}`, 'head']) activation.wrote(rowKey([name]), index, logIndex(index));
  }
  activation.trim(logIndex(1));
  assert.deepEqual([...activation.rows.keys()], ['mail 2', 'head']);
  activation.trim(logIndex(2));
  assert.deepEqual([...activation.rows.keys()], ['head']);
});

void test('activation: of many rows the last that were read stay, and all that are not committed', () => {
  const activation = activate();
  for (let row = 0; row < 100; row++) activation.remember(rowKey([row]), row, logIndex(0));
  activation.wrote(rowKey(['on its way']), -1, logIndex(1));
  activation.trim(logIndex(0));
  const values = [...activation.rows.values()].map(({ value }) => value);
  assert.deepEqual([values.length, values[0], values.at(-1)], [12, 89, -1]);
});

void test('activation: bulk work keeps every uncommitted row, and none after the last commit', () => {
  const activation = activate();
  const keysOf = (index) => Array.from({ length: 300 }, (_, at) => rowKey([index, at]));
  for (let index = 1; index <= 20; index++) {
    for (const key of keysOf(index)) activation.wrote(key, index, logIndex(index));
    activation.uncommittedEntries = 1;
    activation.trim(logIndex(index - 1));
    assert.ok(keysOf(index).every((key) => activation.rows.get(key).value === index));
    assert.ok(activation.rows.size <= 900);
  }

  activation.uncommittedEntries = 0;
  activation.trim(logIndex(20));
  assert.equal(activation.rows.size, 0);
});
