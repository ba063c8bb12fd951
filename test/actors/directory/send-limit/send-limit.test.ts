import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sendLimit } from '../../../../actors/directory/send-limit/send-limit.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const minuteMs = 60_000;

function account(limits = { hour: 10, day: 25 }) {
  const bench = new ActorBench(sendLimit, { nowMs: 1_800_000_000_000 });
  const charge = (recipients: number, fingerprint: string | null = null) =>
    bench.ask({ kind: 'charge', recipients, fingerprint, limits });
  return { bench, charge };
}

void test('a message that would exceed the hourly limit is not counted, and passes after the time given', () => {
  const { bench, charge } = account();
  charge(4);
  bench.advance(30 * minuteMs);
  assert.equal(charge(6).exceeded, null);
  assert.deepEqual(charge(4), { exceeded: 'hour', retryAfterMs: 35 * minuteMs });
  assert.deepEqual(bench.query({ kind: 'usage' }), { hour: 10, day: 10 });
  bench.advance(35 * minuteMs - 1);
  assert.equal(charge(4).exceeded, 'hour');
  bench.advance(1);
  assert.equal(charge(4).exceeded, null);
});

void test('the daily limit holds across hours, and nothing is stored after a quiet day', () => {
  const { bench, charge } = account();
  const results = [10, 10, 10, 5].map((recipients) => (bench.advance(120 * minuteMs), charge(recipients).exceeded));
  assert.deepEqual(results, [null, null, 'day', null]);
  bench.advance(25 * 60 * minuteMs);
  assert.deepEqual(bench.rows(), []);
});

void test('a retry is free even at the limit, and a reset lifts the limit', () => {
  const { bench, charge } = account();
  const results = [charge(10, 'a'), charge(10, 'a'), charge(1, 'b')].map(({ exceeded }) => exceeded);
  assert.deepEqual(results, [null, null, 'hour']);
  bench.ask({ kind: 'reset' });
  assert.equal(charge(1, 'b').exceeded, null);
});

void test('a limit of 0 does not apply', () => {
  assert.equal(account({ hour: 0, day: 25 }).charge(25).exceeded, null);
});

void test('a message cannot be repeated for free without end', () => {
  const { charge } = account();
  const results = Array.from({ length: 5 }, () => charge(10, 'a').exceeded);
  assert.deepEqual(results, [null, null, null, null, 'hour']);
});

void test('a message that the queue may have forgotten is counted again', () => {
  const { bench, charge } = account();
  charge(10, 'a');
  bench.advance(20 * 60 * minuteMs);
  charge(1, 'b');
  bench.advance(20 * 60 * minuteMs);
  charge(10, 'a');
  assert.equal(bench.query({ kind: 'usage' }).hour, 10);
});
