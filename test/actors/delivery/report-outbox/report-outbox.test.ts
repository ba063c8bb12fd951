import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CountedResult } from '../../../../actors/delivery/report-outbox/protocol.ts';
import { outboxLimits, reportOutboxKind } from '../../../../actors/delivery/report-outbox/report-outbox.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const hourMs = 3_600_000;
const midnightMs = Date.UTC(2027, 0, 5);
const result: CountedResult = { type: 'dmarc', domain: 'a.example', policy: 'old', row: 'r', rowId: 'r', count: 1 };

function outbox() {
  const bench = new ActorBench(reportOutboxKind, { nowMs: midnightMs });
  return {
    bench,
    add: (results: CountedResult[], periodMs = hourMs) => bench.ask({ kind: 'add', periodMs, results }).dropped,
    claim: (submitter = 'example.org') => bench.ask({ kind: 'claim', submitter }).report,
  };
}

void test('a claimed report keeps its content and submitter, and is offered again until it is finished', () => {
  const { bench, add, claim } = outbox();
  add([result, { ...result, policy: 'new' }]);
  assert.equal(claim(), null);
  bench.advance(1.2 * hourMs);
  const report = claim() ?? assert.fail();
  assert.deepEqual([report.policy, claim()], ['new', null]);
  add([result], 24 * hourMs);
  bench.advance(hourMs);
  assert.deepEqual(claim('example.net'), report);
  assert.deepEqual(bench.query({ kind: 'rows', report }), [{ row: 'r', count: 2 }]);
  bench.ask({ kind: 'finish', report });
  bench.advance(30 * hourMs);
  const next = claim();
  assert.deepEqual([next?.beginMs, next?.endMs, claim()], [report.endMs, midnightMs + 24 * hourMs, null]);
});

void test('the number of domains is bounded for each type', () => {
  const { add } = outbox();
  const batch = (n: number) => Array.from({ length: 1_000 }, (_, i) => ({ ...result, domain: `${n}-${i}.example` }));
  for (let n = 0; n < outboxLimits.domainsMax / 1_000; n++) assert.equal(add(batch(n)), 0);
  assert.equal(add([result]), 1);
  assert.equal(
    add([
      { ...result, type: 'tls' },
      { ...result, domain: '0-0.example' },
    ]),
    0,
  );
});

void test('reports that are never sent expire', () => {
  const { bench, add } = outbox();
  add([result, { ...result, domain: 'b.example' }]);
  bench.advance(hourMs + outboxLimits.unsentMsMax);
  assert.deepEqual([bench.rows().map(({ key }) => key), bench.timers.size], [[['p']], 0]);
});
