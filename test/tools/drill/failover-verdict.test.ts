// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeFailover, type Recipient, type Round } from '../../../drill/outbound/failover/verdict.ts';

const at = (fault: Round['fault'], unconfirmed = 1): Round[] => [{ fault, atMs: 20_000, unconfirmed }];
const arriving = (...arrivalsMs: number[]): Recipient[] => [
  { address: 'a@b', acceptedMs: 0, arrivalsMs, isInDoubt: false },
];

void test('only a kill between the dot and its result excuses a second copy', () => {
  assert.equal(judgeFailover(at('sigterm'), arriving(18_000, 90_000)).duplicates, 1);
  assert.equal(judgeFailover(at('kill'), arriving(1_000, 90_000)).duplicates, 1);
  const excused = judgeFailover(at('kill'), arriving(18_000, 90_000));
  assert.deepEqual([excused.duplicatesAfterKill, excused.faults], [1, []]);
});

void test('a message that was not sent at a kill must arrive within 10 s', () => {
  assert.deepEqual(judgeFailover(at('kill'), arriving(30_000)).faults, []);
  assert.match(judgeFailover(at('kill'), arriving(30_001)).faults.join(), /^late/);
});

void test('a fault that never hit an unanswered dot proves nothing', () => {
  assert.match(judgeFailover(at('pause', 0), arriving(1_000)).faults.join(), /^not tested/);
});
