import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loginFailuresKind } from '../../../../actors/directory/login-failures/login-failures.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const windowMs = 900_000;

function counts() {
  const bench = new ActorBench(loginFailuresKind);
  return {
    bench,
    fail: (client: string) => bench.ask({ kind: 'failed', client, windowMs }),
    succeed: (client: string) => bench.ask({ kind: 'succeeded', client }),
    facts: (client: string) => bench.query({ kind: 'facts', client }),
  };
}

void test('failures are counted for one window, and then leave nothing behind', () => {
  const { bench, fail, facts } = counts();
  fail('a');
  bench.advance(1_000);
  fail('b');
  assert.deepEqual(facts('a'), { all: { count: 2, leftMs: windowMs - 1_000 }, known: null });
  bench.advance(windowMs);
  assert.deepEqual([facts('a').all.count, bench.rows()], [0, []]);
});

void test('a login resets no count', () => {
  const { fail, succeed, facts } = counts();
  succeed('office');
  fail('office');
  fail('elsewhere');
  succeed('office');
  assert.deepEqual([facts('office').all.count, facts('office').known?.count], [2, 1]);
});

void test('the 32 latest clients are remembered for 30 days', () => {
  const { bench, succeed, facts } = counts();
  for (let i = 0; i <= 32; i++) succeed(`client ${i}`);
  assert.deepEqual([facts('client 0').known, facts('client 1').known?.count], [null, 0]);
  bench.advance(31 * 24 * 3_600_000);
  assert.deepEqual(bench.rows(), []);
});
