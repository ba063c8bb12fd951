import assert from 'node:assert/strict';
import { test } from 'node:test';
import { entriesMax, greylist } from '../../../../actors/inbound/greylist/greylist.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const delayMs = 300_000;
const dayMs = 86_400_000;

function start() {
  const bench = new ActorBench(greylist, { nowMs: 1_800_000_000_000 });
  const record = (client: string, triplet: string) => bench.ask({ kind: 'record', client, triplet, delayMs });
  return { bench, record };
}

void test('greylist: an early retry does not restart the delay, and a later one makes the client known', () => {
  const { bench, record } = start();
  assert.deepEqual(record('c', 't'), { state: 'new', waitMs: delayMs });
  bench.advance(delayMs - 1_000);
  assert.equal(record('c', 't').state, 'early');
  bench.advance(1_000);
  const states = [record('c', 'u'), record('c', 't'), record('c', 'v'), record('d', 'w')].map(({ state }) => state);
  assert.deepEqual(states, ['new', 'retried', 'known', 'new']);
});

void test('greylist: a client stays known while it sends, and all rows expire', () => {
  const { bench, record } = start();
  record('c', 't');
  record('d', 'u');
  bench.advance(delayMs);
  record('c', 't');
  for (let month = 0; month < 2; month++) {
    bench.advance(31 * dayMs);
    assert.deepEqual(record('c', 'v'), { state: 'known', isStale: true });
  }
  assert.equal(record('d', 'u').state, 'new');
  bench.advance(36 * dayMs);
  assert.deepEqual(bench.rows(), []);
});

void test('greylist: a flood neither grows it without limit nor displaces an attempt', () => {
  const { bench, record } = start();
  for (let i = 0; i < entriesMax; i++) record('flood', `t${i}`);
  assert.equal(record('c', 'late').state, 'full');
  bench.advance(delayMs);
  assert.equal(record('flood', 't0').state, 'retried');
  bench.advance(36 * dayMs);
  assert.deepEqual(bench.rows(), []);
});

void test('greylist: an attempt at a time when the clock was ahead waits for the regular delay', () => {
  const { bench, record } = start();
  bench.jump(365 * dayMs);
  record('c', 't');
  bench.jump(-365 * dayMs);
  bench.advance(delayMs);
  assert.equal(record('c', 't').state, 'retried');
});
