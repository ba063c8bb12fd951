import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, QueueBench, resultOf, sampleOutgoing, to } from '../../../support/queue-bench.ts';

const takeTrace = ({ events }: QueueBench): string[] =>
  events
    .splice(0)
    .filter(({ kind }) => kind !== 'accepted')
    .map(({ kind, detail }) => [kind, detail['to'] ?? detail['addresses'], detail['code']].join(' ').trim());

void test('the trace names the recipients of each outcome and of each reply', () => {
  const queue = new QueueBench({ inDoubt: 'drop' });
  queue.send(['a@x', 'b@x', 'c@x', 'd@x', 'e@x', 'f@x', 'g@x', 'h@x']);
  const work = queue.begin();
  const outcomes = {
    'a@x': 'delivered',
    'b@x': 'delivered',
    'c@x': 'failed',
    'd@x': 'failed',
    'g@x': 'inDoubt',
    'h@x': 'inDoubt',
  } as const;
  const result = resultOf(work.jobs[0]!, outcomes);
  queue.finish(work, [{ ...result, recipients: result.recipients.with(3, { ...result.recipients[3]!, code: 553 }) }]);
  assert.deepEqual(takeTrace(queue), [
    'queued a@x, b@x, c@x, d@x, e@x, f@x, g@x, h@x',
    'delivered a@x, b@x 250',
    'failed c@x 550',
    'failed d@x 553',
    'deferred e@x, f@x 451',
    'inDoubt g@x, h@x',
    'dropped g@x, h@x',
  ]);
  queue.advance(61 * minuteMs);
  queue.tryAll('deferred');
  assert.equal(takeTrace(queue).at(-1), 'expired e@x, f@x 451');
});

void test('recipients that belong to different domain admins share no event', () => {
  const queue = new QueueBench();
  const recipients = [to('a@x'), to('b@x', { via: 'b@example.org' }), to('c@x')];
  queue.ask({ kind: 'enqueue', message: sampleOutgoing(), recipients });
  queue.ask({ kind: 'control', action: 'drop', filter: {}, preview: false });
  assert.deepEqual(takeTrace(queue), ['queued a@x, c@x', 'queued b@x', 'dropped a@x, c@x', 'dropped b@x']);
});
