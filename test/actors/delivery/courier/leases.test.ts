/** Per-step timeouts and lease renewal, with the production limits and a fake clock. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { courierLimits, stepLimits } from '../../../../actors/delivery/courier/limits.ts';
import { refused, tryLater } from '../../../../runtime/base/errors.ts';
import { courierWorld } from '../../../support/courier-world.ts';
import { LoopClock } from '../../../support/fake-clock.ts';
import { loopTurns, until } from '../../../support/smtp-until.ts';

const minuteMs = 60_000;

async function slowWorld(t: TestContext) {
  const clock = new LoopClock();
  const world = await courierWorld(t, { clock, limits: courierLimits });
  /** Lets the courier talk to the core between the minutes. */
  const pass = async (minutes: number): Promise<void> => {
    for (let quarter = 0; quarter < minutes * 4; quarter++) {
      clock.advance(minuteMs / 4);
      await loopTurns(4);
    }
  };
  /** A reply that the test sends when it chooses. */
  const waiting: Socket[] = [];
  const hold = (socket: Socket): void => void waiting.push(socket);
  const answerAfter = async (minutes: number, reply: string): Promise<void> => {
    await until(() => waiting.length > 0);
    await pass(minutes);
    waiting.shift()!.write(`${reply}\r\n`);
  };
  const renewals = () => world.core.commands.filter(({ command }) => command.kind === 'renew');
  return { ...world, pass, hold, answerAfter, renewals };
}

void test('each step has its own timeout, so an attempt may outlast queue.attemptTimeout', async (t) => {
  const { core, remote, hold, answerAfter } = await slowWorld(t);
  await remote('there.example', { MAIL: hold, RCPT: hold, DATA: '354 go', DOT: hold }, { extensions: [] });
  core.fail('renew', tryLater('noLeader', 'x'), tryLater('noLeader', 'x'));
  const job = core.mail('there.example', { to: 'bob@there.example' });
  await answerAfter(4.75, '250 ok');
  await answerAfter(4.75, '250 ok');
  await answerAfter(9.75, '250 taken');
  await until(() => core.resultOf(job) !== undefined);
  assert.equal(core.resultOf(job)?.outcome, 'delivered');
});

void test('two silent hosts leave time for the third', async (t) => {
  const { core, remote, pass } = await slowWorld(t);
  const silent = [
    await remote('there.example', { MAIL: 'HANG' }, { preference: 1, extensions: [] }),
    await remote('there.example', { MAIL: 'HANG' }, { preference: 2, extensions: [] }),
  ];
  await remote('there.example');
  const job = core.mail('there.example', { to: 'bob@there.example' });
  for (const server of silent) {
    await until(() => server.lines.some((line) => line.startsWith('MAIL')));
    await pass(5);
  }
  await until(() => core.resultOf(job) !== undefined);
  assert.equal(core.resultOf(job)?.outcome, 'delivered');
});

void test('DATA has two minutes, although the step before it had five', async (t) => {
  const { core, remote, pass } = await slowWorld(t);
  const server = await remote('there.example', { DATA: 'HANG' });
  const job = core.mail('there.example', { to: 'bob@there.example' });
  await until(() => server.lines.includes('DATA'));
  await pass(2);
  await until(() => core.resultOf(job) !== undefined);
  assert.equal(core.resultOf(job)?.text, 'timed out waiting for a reply');
});

void test('a leader that cannot renew: no final dot is sent at the end of the lease', async (t) => {
  const { core, remote, hold, answerAfter, logged } = await slowWorld(t);
  const server = await remote('there.example', { MAIL: hold, RCPT: hold, DATA: '354 go' }, { extensions: [] });
  core.refuses = ({ kind }) => (kind === 'renew' ? refused('unknownCommand', 'an older leader') : null);
  const job = core.mail('there.example', { to: 'bob@there.example' });
  await answerAfter(4.75, '250 ok');
  await answerAfter(4.75, '250 ok');
  await until(() => core.resultOf(job) !== undefined);
  assert.deepEqual([core.resultOf(job)?.outcome, server.mails.length, logged], ['deferred', 0, []]);
});

void test('waiting messages and the slot lent by the site are renewed too', async (t) => {
  const { core, remote, hold, answerAfter, renewals } = await slowWorld(t);
  await remote('there.example', { MAIL: [hold, '250 ok'] }, { extensions: [] });
  const jobs = [1, 2].map(() => core.mail('there.example/2', { to: 'bob@there.example' }));
  await answerAfter(3, '250 ok');
  await until(() => jobs.every((job) => core.resultOf(job)?.outcome === 'delivered'));
  const asked = renewals().map(({ domain, command }) => [domain, command.kind === 'renew' && command.attempts.length]);
  assert.deepEqual(asked, [
    ['there.example', 0],
    ['there.example/2', 2],
  ]);
});

void test('queue.attemptTimeout caps each step, with more time for the transfer of a large message', () => {
  assert.deepEqual(stepLimits(courierLimits, 10 * minuteMs, 0), courierLimits);
  const small = stepLimits(courierLimits, 3_000, 1_000);
  assert.deepEqual([small.greetingMsMax, small.commandMsMax, small.dotMsMax], [3_000, 3_000, 3_000]);
  const large = stepLimits(courierLimits, 3_000, 25 * 1024 * 1024);
  assert.deepEqual([large.commandMsMax, large.blockMsMax, large.dotMsMax], [3_000, 3 * minuteMs, 303_000]);
});

void test('a result that waited for an earlier report is sent without waiting for a slow message', async (t) => {
  const { core, remote, hold, answerAfter, pass } = await slowWorld(t);
  const server = await remote('there.example', { MAIL: ['250 ok', hold, hold] }, { extensions: [] });
  core.refuses = ({ kind }) => (kind === 'finish' ? tryLater('noLeader', 'x') : null);
  const jobs = [1, 2, 3].map(() => core.mail('there.example', { to: 'bob@there.example' }));
  await answerAfter(0.25, '250 ok');
  await until(() => server.lines.filter((line) => line.startsWith('MAIL')).length === 3);
  await pass(0.25);
  core.refuses = () => null;
  await pass(2);
  const outcomes = jobs.map((job) => core.resultOf(job)?.outcome);
  await answerAfter(0, '250 ok');
  await until(() => jobs.every((job) => core.resultOf(job) !== undefined));
  assert.deepEqual(outcomes, ['delivered', 'delivered', undefined]);
});
