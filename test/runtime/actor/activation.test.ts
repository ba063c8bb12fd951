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
