import assert from 'node:assert/strict';
import { test } from 'node:test';
import { domainOf, laneKey } from '../../../../actors/delivery/delivery-domain/lanes.ts';
import type { DeliveryDomainNotice, DeliveryPolicy } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import { minuteMs, QueueBench, resultOf, sampleOutgoing, samplePolicy, to } from '../../../support/queue-bench.ts';

/** As couriers have it for a lane: its limits are its site's. */
const laneLimits = { concurrency: 1_000, perMinute: 0, lanes: 1 } as const;

/** A domain with its lanes; what they tell each other arrives at once. */
class Lanes {
  readonly queues = new Map<string, QueueBench>();
  readonly site: QueueBench;

  constructor(policy: Partial<DeliveryPolicy> & { readonly lanes: number }) {
    for (let lane = 1; lane <= policy.lanes; lane++) {
      const key = laneKey('example.net', lane);
      this.queues.set(key, new QueueBench(lane === 1 ? policy : { ...policy, ...laneLimits }, key));
    }
    this.site = this.queues.get('example.net')!;
    // The queue knows the policy from whoever asked last.
    this.site.begin(1);
  }

  get others(): readonly (readonly [string, QueueBench])[] {
    return [...this.queues].slice(1);
  }

  carry(): void {
    for (const queue of this.queues.values())
      for (const { key, notice } of queue.takeTold()) this.queues.get(key)!.notify(notice as DeliveryDomainNotice);
  }

  advance(byMs: number): void {
    for (const queue of this.queues.values()) queue.advance(byMs);
    this.carry();
  }
}

void test('mail for a domain with lanes is spread over them, with its body, and each of it is in one', () => {
  const lanes = new Lanes({ lanes: 4 });
  for (let i = 0; i < 400; i++) lanes.site.send([`bob${i}@example.net`]);
  const handedOn = lanes.site.told.length;
  assert.ok(lanes.site.told.every(({ bodies }) => bodies.length === 1));
  lanes.carry();
  const counts = [...lanes.queues.values()].map((queue) => queue.summary().items);
  assert.equal(handedOn, 400 - counts[0]!);
  assert.ok(
    counts.every((count) => count > 50 && count < 150),
    counts.join(' '),
  );
  const addresses = [...lanes.queues.values()].flatMap((queue) =>
    queue.items().flatMap(({ recipients }) => recipients),
  );
  assert.equal(new Set(addresses).size, 400);
  assert.equal(addresses.length, 400);
  const events = lanes.others.flatMap(([, queue]) => queue.events);
  assert.deepEqual(
    new Set(events.map(({ kind, detail }) => `${kind} ${detail['domain']}`)),
    new Set(['queued example.net']),
  );
});

void test('a resend is known whichever lane has the mail', () => {
  const lanes = new Lanes({ lanes: 4 });
  const message = sampleOutgoing();
  const recipients = Array.from({ length: 500 }, (_, i) => to(`bob${i}@example.net`, { fingerprint: `f${i}` }));
  const send = () => lanes.site.ask({ kind: 'enqueue', message, recipients });
  assert.equal(send().resend, false);
  lanes.carry();
  assert.equal(send().resend, true);
  lanes.carry();
  const counts = [...lanes.queues.values()].map((queue) => queue.summary().items);
  assert.equal(
    counts.reduce((sum, count) => sum + count, 0),
    5,
  );
});

void test('a mail that was refused in a lane is taken when it comes again', () => {
  const lanes = new Lanes({ lanes: 4 });
  const message = sampleOutgoing();
  const recipients = Array.from({ length: 500 }, (_, i) => to(`bob${i}@example.net`, { fingerprint: `f${i}` }));
  const send = () => lanes.site.ask({ kind: 'enqueue', message, recipients }).resend;
  send();
  lanes.carry();
  for (const queue of lanes.queues.values()) queue.tryAll('failed');
  lanes.carry();
  assert.equal(send(), false);
  lanes.carry();
  const waiting = [...lanes.queues.values()].flatMap((queue) => queue.items().flatMap((item) => item.recipients));
  assert.equal(waiting.length, 500);
  assert.equal(send(), true);
});

void test('places are shared: who is refused hears of it when one is free, who waited longest first', () => {
  const site = new QueueBench({ concurrency: 2 });
  for (let i = 0; i < 2; i++) site.send();
  const own = site.begin(1);
  const lent = site.lend('b', 5);
  assert.deepEqual([typeof lent.place, lent.mails], ['string', 5]);
  assert.equal(site.lend('c', 5).place, null);
  assert.equal(site.lend('d', 5).place, null);
  assert.equal(site.begin(1).dialogue, null, 'its own mail waits like that of the others');
  assert.equal(site.lend('b', 5, lent.place).place, lent.place, 'a dialogue that goes on keeps its place');
  assert.deepEqual(site.takeTold(), []);
  const told = () => site.takeTold().map(({ key, notice }) => `${notice.kind} ${key}`);
  assert.equal(site.lend('b', 0, lent.place).place, null);
  assert.deepEqual(told(), ['look c']);
  site.finish(own, [resultOf(own.jobs[0]!, 'delivered')]);
  assert.deepEqual(told(), ['look d']);
});

void test('a lane that is told to look says that it has mail, and one without says nothing', () => {
  const queue = new QueueBench(laneLimits, 'example.net/2');
  queue.notify({ kind: 'look' });
  assert.equal(queue.announcements, 0);
  queue.notify({ kind: 'enqueue', message: sampleOutgoing(), recipients: [to('bob@example.net')] });
  const said = queue.announcements;
  queue.notify({ kind: 'look' });
  assert.equal(queue.announcements, said + 1);
});

void test('a place that nobody gives back is free when its time is up, and whoever waits hears of it', () => {
  const lanes = new Lanes({ lanes: 3, concurrency: 1, attemptTimeoutMs: minuteMs });
  const { site } = lanes;
  const lost = site.lend('example.net/2', 5);
  assert.equal(site.lend('example.net/3', 5).place, null);
  site.advance(minuteMs - 1);
  assert.deepEqual(site.takeTold(), []);
  site.advance(10_000);
  assert.deepEqual(
    site.takeTold().map(({ key }) => key),
    ['example.net/3'],
  );
  assert.notEqual(site.lend('example.net/3', 5).place, null);
  // Whoever had it comes back: there is one place, and another has it.
  assert.equal(site.lend('example.net/2', 5, lost.place).place, null);
});

void test('a paused domain lends nothing; a dialogue that has a place keeps it until its mail is through', () => {
  const { site } = new Lanes({ lanes: 2 });
  const lent = site.lend('example.net/2', 5);
  site.ask({ kind: 'pause' });
  assert.deepEqual(site.lend('example.net/2', 5, lent.place), { place: lent.place, mails: 0 });
  assert.equal(site.lend('example.net/2', 5).place, null);
  site.lend('example.net/2', 0, lent.place);
  site.advance(60 * minuteMs);
  assert.deepEqual(site.takeTold(), []);
  site.ask({ kind: 'resume' });
  assert.deepEqual(
    site.takeTold().map(({ key, notice }) => [key, notice.kind]),
    [['example.net/2', 'look']],
  );
});

void test('the rate of a domain with lanes is exact over ten minutes, also where permits come back', () => {
  const perMinute = 60;
  const lanes = new Lanes({ lanes: 3, perMinute, concurrency: 50 });
  const begun: number[] = [];
  const untilMs = lanes.site.nowMs + 10 * minuteMs;
  for (let sent = 0; lanes.site.nowMs < untilMs; lanes.advance(1_000)) {
    // No more than the rate, so that lanes have less mail than they are lent permits for.
    lanes.site.send([`bob${sent++}@example.net`]);
    lanes.carry();
    for (const [key, queue] of lanes.queues) {
      const lent = key === 'example.net' ? null : lanes.site.lend(key, 5);
      const work = queue.begin(lent?.mails ?? 5);
      for (const _ of work.jobs) begun.push(queue.nowMs);
      const results = work.jobs.map((job) => resultOf(job, 'delivered'));
      if (work.dialogue !== null) queue.finish(work, results);
      if (lent?.place != null) lanes.site.lend(key, 0, lent.place, lent.mails - work.jobs.length);
    }
  }
  assert.ok(Math.abs(begun.length - perMinute * 10) <= 5, `${begun.length}`);
  for (const at of begun) {
    const within = begun.filter((other) => other >= at && other < at + minuteMs).length;
    assert.ok(within <= perMinute + 2, `${within} in a minute`);
  }
});

void test('whoever may ask for no mail still gets the reports, and leaves no trace without one', () => {
  const queue = new QueueBench(laneLimits, 'example.net/2');
  queue.notify({ kind: 'enqueue', message: sampleOutgoing(), recipients: [to('bob@example.net')] });
  const work = queue.begin(0);
  assert.deepEqual([work.dialogue, work.jobs.length, queue.rowsWritten], [null, 0, 1]);
  // Its timer has said it again: whoever cannot take mail does not make it begin anew with short waits.
  queue.advance(1_500);
  queue.begin(0);
  assert.equal(queue.rowsWritten, 0);
  const tried = queue.begin(1);
  queue.finish(tried, [resultOf(tried.jobs[0]!, 'failed')]);
  queue.advance(minuteMs);
  assert.equal(queue.begin(0).reports.length, 1);
});

void test('the domain of a queue, also of an address literal', () => {
  for (const domain of ['example.net', '[IPv6:2001:db8::1]']) {
    for (const lane of [1, 2, 16]) assert.equal(domainOf(laneKey(domain, lane)), domain);
  }
  assert.equal(samplePolicy.lanes, 1);
});
