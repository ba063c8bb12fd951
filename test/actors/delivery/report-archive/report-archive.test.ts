import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReportFacts } from '../../../../actors/delivery/report-archive/protocol.ts';
import { archiveLimits, reportArchive } from '../../../../actors/delivery/report-archive/report-archive.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const dayMs = 24 * 3_600_000;

function archive() {
  const bench = new ActorBench(reportArchive);
  const store = (id: string, changes: Partial<ReportFacts> = {}, rows = '[]') => {
    bench.advance(1);
    const facts = { id, reporter: 'big.example', trust: 'verified', ...changes } as ReportFacts;
    return bench.ask({ kind: 'store', facts, rows, keepMs: 10 * dayMs }).outcome;
  };
  return { bench, store, ids: () => bench.query({ kind: 'list', after: null }).map(({ id }) => id) };
}

void test('reports are stored once, listed newest first, and removed after their time', () => {
  const { bench, store, ids } = archive();
  store('a');
  bench.advance(dayMs);
  assert.deepEqual([store('b'), store('a'), ids()], ['stored', 'duplicate', ['b', 'a']]);
  bench.advance(9 * dayMs);
  assert.deepEqual([ids(), bench.query({ kind: 'get', id: 'a' })], [['b'], null]);
  bench.advance(dayMs);
  assert.deepEqual(bench.rows(), []);
});

void test('a reporter over its daily quota does not keep out others or imports', () => {
  const { bench, store } = archive();
  for (let i = 0; i < archiveLimits.reportsPerReporterAndDayMax; i++) store(`r${i}`);
  const outcomes = [store('x'), store('y', { reporter: 'other.example' }), store('z', { trust: 'imported' })];
  bench.advance(dayMs);
  assert.deepEqual([...outcomes, store('x')], ['overQuota', 'stored', 'stored', 'stored']);
});

void test('a full archive removes its oldest reports', () => {
  const { store, ids } = archive();
  const rows = ' '.repeat(1024 * 1024);
  for (let i = 0; i < 65; i++) store(`r${i}`, { trust: 'imported' }, rows);
  assert.deepEqual([ids().length, ids().at(-1)], [63, 'r2']);
});
