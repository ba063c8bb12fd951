/** One partition of a full event log. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventLogKind } from '../../../../actors/tracking/event-log/event-log.ts';
import { type MailFacts, partitionCount } from '../../../../actors/tracking/event-log/protocol.ts';
import { headKey, type HeadRow } from '../../../../actors/tracking/event-log/rows.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

function partition(storedMax: number) {
  const log = new ActorBench(eventLogKind, { key: '0' });
  const pause = { bouncePercentMax: 0, complaintPercentMax: 0, recipientsMin: 0 };
  const policy = { retentionMs: dayMs, eventsMax: storedMax * partitionCount, pause };
  let sent = 0;
  const send = (sender: string, length: number): void => {
    const entries = Array.from({ length }, () => ({
      atMs: log.nowMs,
      mail: { mailId: `m${++sent}`, tracking: { origin: 'api', sender } } as MailFacts,
      outcomes: [],
      accepted: { recipients: ['u@net.test'], policy },
    }));
    log.notify({ kind: 'append', entries });
    log.advance(3_000);
  };
  return { log, send, counts: (...senders: string[]) => senders.map((sender) => log.rows('s', sender).length) };
}

void test('a flood evicts only its own events, and only its readers are told of a gap', () => {
  const { log, send, counts } = partition(1_100);
  send('ann', 500);
  send('bob', 1_800);
  assert.deepEqual(counts('ann', 'bob'), [500, 600]);
  const read = { kind: 'read', after: 0, limit: 1_000 } as const;
  const gaps = ['ann', 'bob'].map((sender) => log.query({ ...read, sender }).trimmedSeq);
  assert.deepEqual([gaps, log.query(read).evicted], [[0, 1_700], 1_200]);
  assert.equal(log.ask({ kind: 'addLate', mailId: 'm1', index: 0, outcome: { type: 'complained' } }).status, 'added');
  log.advance(2 * dayMs);
  assert.deepEqual([log.rows().map(({ key }) => key), log.timers.size], [[headKey], 0]);
});

void test('large senders end with equal shares, and a log with space keeps no tally', () => {
  const { log, send, counts } = partition(22);
  send('bob', 20);
  send('ann', 2);
  assert.deepEqual(log.rows('u'), []);
  send('eve', 50);
  assert.deepEqual([counts('ann', 'bob', 'eve'), log.query({ kind: 'bounds' }).trimmedSeq], [[2, 10, 10], 10]);
});

void test('events that an earlier release has deleted no longer count against their sender', () => {
  const { log, send, counts } = partition(10);
  send('ann', 11);
  const rows = log.restoredActor();
  for (const prefix of ['e', 's']) for (const { key } of log.rows(prefix).slice(0, 8)) rows.delete(key);
  const head = log.rows<HeadRow>().find(({ key }) => key[0] === headKey[0])!.value;
  rows.put(headKey, { ...head, trimmedSeq: 9, stored: 2 });
  send('bob', 9);
  assert.deepEqual(counts('ann', 'bob'), [2, 8]);
});
