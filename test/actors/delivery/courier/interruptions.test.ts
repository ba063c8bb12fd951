/** What a courier does when it is drained, stopped, paused or fenced, and when leadership moves to an older node. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { courierLimits } from '../../../../actors/delivery/courier/limits.ts';
import { refused, tryLater } from '../../../../runtime/base/errors.ts';
import { courierWorld } from '../../../support/courier-world.ts';
import { LoopClock } from '../../../support/fake-clock.ts';
import { loopTurns, until } from '../../../support/smtp-until.ts';

/** Time stands still unless the test moves it. `there.example` holds its reply to the dot, and `slow.example` that to RCPT. */
async function heldWorld(t: TestContext) {
  const clock = new LoopClock();
  const world = await courierWorld(t, { clock, limits: courierLimits });
  const dots: Socket[] = [];
  await world.remote('there.example', { DOT: (socket) => void dots.push(socket) }, { extensions: [] });
  const slow = await world.remote('slow.example', { RCPT: 'HANG' });
  return {
    ...world,
    clock,
    send: (domain: string) => world.core.mail(domain, { to: `bob@${domain}` }),
    dotSent: () => until(() => dots.length > 0),
    rcptSent: () => until(() => slow.lines.some((line) => line.startsWith('RCPT'))),
    answer: () => void dots.shift()!.write('250 2.0.0 taken\r\n'),
  };
}

void test('a drain hands back what has no dot, waits for the rest, and starts nothing until it ends', async (t) => {
  const { core, courier, clock, send, dotSent, rcptSent, answer } = await heldWorld(t);
  const [sent, behind, early] = [send('there.example'), send('there.example'), send('slow.example')];
  await Promise.all([dotSent(), rcptSent()]);
  core.setDrained(true);
  await until(() => core.attemptOf(early) !== undefined);
  clock.advance(courierLimits.askAgainMs);
  await until(() => core.attemptOf(behind) !== undefined);
  assert.deepEqual([core.attemptOf(early)?.recipients, core.attemptOf(behind)?.recipients], [[], []]);
  assert.equal(courier.stats().openDots, 1);
  const later = send('there.example');
  answer();
  await until(() => courier.stats().connections === 0);
  await loopTurns(20);
  assert.deepEqual([core.resultOf(sent)?.outcome, courier.stats().openDots, core.confirms.length], ['delivered', 0, 1]);
  core.setDrained(false);
  await dotSent();
  answer();
  await until(() => core.resultOf(later)?.outcome === 'delivered');
});

void test('a stop waits for the whole grace period, but only for sent dots', async (t) => {
  const { core, courier, clock, send, dotSent, answer } = await heldWorld(t);
  const sent = send('there.example');
  await dotSent();
  const stopped = courier.stop(60_000);
  clock.advance(59_000);
  await loopTurns(20);
  answer();
  await stopped;
  assert.equal(core.resultOf(sent)?.outcome, 'delivered');
});

void test('a courier that is cut off beyond its lease keeps the reply to its dot, and reports it late', async (t) => {
  const { core, clock, send, dotSent, answer } = await heldWorld(t);
  const sent = send('there.example');
  await dotSent();
  core.refuses = () => tryLater('noLeader', 'cut off');
  clock.advance(595_000);
  await loopTurns(20);
  core.refuses = () => null;
  answer();
  await until(() => core.attemptOf(sent) !== undefined);
  assert.equal(core.resultOf(sent)?.outcome, 'delivered');
});

void test('after a pause, a reply that is waiting in the socket wins over the timers', async (t) => {
  const { core, clock, send, dotSent, answer } = await heldWorld(t);
  const sent = send('there.example');
  await dotSent();
  // Leaves the poll phase, so that the loop reads its sockets before it runs what `soon` queues, as it does after real timers.
  await loopTurns(1);
  answer();
  clock.advance(3_600_000);
  await until(() => core.attemptOf(sent) !== undefined);
  assert.equal(core.resultOf(sent)?.outcome, 'delivered');
});

void test('a dialogue that the queue has closed ends without waiting for its server', async (t) => {
  const { core, clock, send, rcptSent } = await heldWorld(t);
  const job = send('slow.example');
  await rcptSent();
  core.isOpen = () => false;
  clock.advance(courierLimits.keepAliveMs);
  await until(() => core.attemptOf(job)?.recipients.length === 0);
});

for (const [queue, keepAlives] of [
  ['there.example', 0],
  ['there.example/2', 2],
] as const) {
  void test(`a finish in ${queue} postpones keepAlive unless a site needs it`, async (t) => {
    const { core, clock, dotSent, answer } = await heldWorld(t);
    const { mock } = t.mock.method(core, 'isOpen');
    const send = () => core.mail(queue, { to: 'bob@there.example' });
    const halfMs = courierLimits.keepAliveMs / 2;
    core.dialoguesMax = 1;
    send();
    await dotSent();
    const second = send();
    clock.advance(halfMs);
    answer();
    await dotSent();

    clock.advance(halfMs);
    await loopTurns(20);
    assert.equal(mock.callCount(), keepAlives);
    clock.advance(halfMs);
    await until(() => mock.callCount() > 0);
    answer();
    await until(() => core.resultOf(second)?.outcome === 'delivered');
  });
}

void test('under an older leader, only the jobs of an older leader are sent without a dot record', async (t) => {
  const { core, remote } = await courierWorld(t);
  const server = await remote('there.example');
  core.refuses = ({ kind }) =>
    kind === 'recordDot' || kind === 'keepAlive' ? refused('unknownCommand', 'older') : null;
  const fenceable = core.mail('there.example', { to: 'bob@there.example' });
  const older = core.mail('there.example', { to: 'bob@there.example', needsDotRecord: false });
  await until(() => core.resultOf(older)?.outcome === 'delivered');
  assert.deepEqual([core.attemptOf(fenceable)?.recipients, server.mails.length], [[], 1]);
});
