import assert from 'node:assert/strict';
import { test } from 'node:test';
import { abandonedRecords } from '../../../../actors/operations/audit/log-line.ts';
import { auditLogKind, openMsMax } from '../../../../actors/operations/audit-log/audit-log.ts';
import type { AuditFilter, AuditRecord } from '../../../../actors/operations/audit-log/protocol.ts';
import { timeOrderedId } from '../../../../runtime/base/ids.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const dayMs = 24 * 3_600_000;
const eve = {
  kind: 'operator',
  name: 'eve',
  roles: [],
  via: 'token',
  credentialId: null,
  clientAddress: '192.0.2.1',
} as const;

function world() {
  const bench = new ActorBench(auditLogKind);
  const store = (record: AuditRecord, keepMs: number | null = null) =>
    bench.ask({ kind: 'store', records: [record], keepMs });
  function add(changes: Partial<AuditRecord> = {}, keepMs: number | null = null): AuditRecord {
    bench.advance(1);
    const record: AuditRecord = {
      id: timeOrderedId(bench.nowMs, systemRandom),
      atMs: bench.nowMs,
      actor: eve,
      action: 'account-add',
      target: null,
      domains: [],
      details: {},
      outcome: 'ok',
      errorCode: null,
      count: 1,
      ...changes,
    };
    store(record, keepMs);
    return record;
  }
  const find = (filter: AuditFilter = {}, within: readonly string[] | null = null) =>
    bench.query({ kind: 'search', filter, within, after: null, limit: 100 }).records;
  return { bench, store, add, find };
}

void test('each filter selects its records, newest first', () => {
  const { add, find } = world();
  const first = add({ target: 'Ann@example.org', domains: ['example.org'] });
  const second = add({ action: 'accounting', actor: { ...eve, name: 'sam', clientAddress: null }, outcome: 'denied' });
  const third = add({ action: 'sign-in', details: { forward: ['Bob@example.net'] } });
  const cases: [AuditFilter, AuditRecord[]][] = [
    [{}, [third, second, first]],
    [{ sinceMs: second.atMs }, [third, second]],
    [{ untilMs: second.atMs }, [second, first]],
    [{ sinceMs: third.atMs, untilMs: first.atMs }, []],
    [{ actor: 'SAM' }, [second]],
    [{ action: 'account' }, [first]],
    [{ action: 'sign in' }, [third]],
    [{ target: 'ann@example.org' }, [first]],
    [{ domain: 'example.org' }, [first]],
    [{ outcome: 'denied' }, [second]],
    [{ clientAddress: '192.0.2.1' }, [third, first]],
    [{ text: 'bob@' }, [third]],
  ];
  for (const [filter, expected] of cases) assert.deepEqual(find(filter), expected, JSON.stringify(filter));
});

void test('a domain limit hides the records of the cluster and those that also concern another domain', () => {
  const { add, find } = world();
  const own = add({ domains: ['a.example'] });
  for (const domains of [[], ['b.example'], ['a.example', 'b.example']]) add({ domains });
  assert.deepEqual(find({}, ['a.example']), [own]);
  assert.deepEqual(find({ domain: 'b.example' }, ['a.example']), []);
  assert.deepEqual(find({}, []), []);
});

void test('a late or repeated write changes neither the outcome nor the facts of a record', () => {
  const { bench, store, add, find } = world();
  const started = add({ outcome: 'started' });
  store({ ...started, outcome: 'ok', count: 3, action: 'another' });
  store(started);
  store({ ...started, outcome: 'ok' });
  bench.advance(openMsMax);
  assert.deepEqual(find(), [{ ...started, outcome: 'ok', count: 3 }]);
  assert.deepEqual(bench.events, []);
});

void test('a request whose node crashed becomes unknown and is logged once', () => {
  const { bench, add, find } = world();
  const started = add({ outcome: 'started' });
  bench.advance(openMsMax - 1);
  assert.deepEqual(find(), [started]);
  bench.advance(dayMs);
  assert.deepEqual(find(), [{ ...started, outcome: 'unknown' }]);
  assert.deepEqual(abandonedRecords({ kind: auditLogKind.kind, atMs: 0, events: bench.events }), find());
});

void test('records expire by the latest retention, also while nothing is written', () => {
  const { bench, add, find } = world();
  for (let i = 0; i < 450; i++) add({}, 30 * dayMs);
  bench.advance(20 * dayMs);
  assert.equal(bench.rows('r').length, 450);
  const recent = add({}, 7 * dayMs);
  bench.advance(7 * dayMs - 1);
  assert.deepEqual(find(), [recent]);
  bench.advance(1);
  assert.deepEqual([find(), bench.timers.size], [[], 0]);
});

void test('a jump of the clock removes no record until it is confirmed', () => {
  const { bench, add } = world();
  add({}, 30 * dayMs);
  bench.jump(365 * dayMs);
  bench.advance(3_600_000);
  assert.equal(bench.rows('r').length, 1);
  bench.confirmTime();
  bench.advance(600_000);
  assert.equal(bench.rows('r').length, 0);
});
