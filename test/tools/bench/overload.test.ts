/** The open-loop generator against a scripted SMTP server, and the verdicts of `cluster-overload`. */
// Tier: long
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { type OpenLoopOptions, type OpenLoopResult, runOpenLoop } from '../../../bench/load/open-loop.ts';
import { newestLeaders } from '../../../bench/peers/cluster-shape.ts';
import { overloadReport } from '../../../bench/scenarios/cluster-overload.ts';

/** @param replyTo overrides the reply to `greeting`, a verb or `.`; null sends none, and `close` drops the connection */
async function offerTo(
  t: TestContext,
  replyTo: (step: string) => string | null | undefined,
  options: Partial<OpenLoopOptions> = {},
): Promise<OpenLoopResult> {
  const server = createServer((socket) => {
    let isInData = false;
    const answer = (step: string): void => {
      const reply = replyTo(step);
      isInData = step === 'DATA' && reply === undefined;
      if (reply === 'close') socket.destroy();
      else if (reply !== null) socket.write(`${reply ?? (isInData ? '354 Go on' : '250 Ok')}\r\n`);
    };
    createInterface({ input: socket, crlfDelay: Number.POSITIVE_INFINITY })
      .on('error', () => {})
      .on('line', (line) => {
        if (!isInData || line === '.') answer(line.slice(0, 4));
      });
    answer('greeting');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return runOpenLoop({
    ...{ ports: [(server.address() as AddressInfo).port], perSecond: 200, seconds: 0.1, drainSeconds: 60 },
    ...{ sessionsMax: 100, sizeBytes: 1024, recipients: ['ann@bench.example'], ...options },
  });
}

void test('open loop: a 4xx at any step sheds one message, and the other messages are accepted', async (t) => {
  const refusals = new Map([
    ['greeting', '421 4.3.2 Busy'],
    ['MAIL', '451 4.3.2 Busy'],
    ['RCPT', '421 Closing'],
    ['DATA', '452 4.3.1 Full'],
    ['.', '451 4.3.0 Later'],
  ]);
  const result = await offerTo(t, (step) => {
    const reply = refusals.get(step);
    refusals.delete(step);
    return reply;
  });
  assert.deepEqual(result.refusals.map(({ reply, step, count }) => `${count} ${reply} ${step}`).sort(), [
    ...['1 421 4.3.2 greeting', '1 421 rcpt', '1 451 4.3.0 dot', '1 451 4.3.2 mail', '1 452 4.3.1 data'],
  ]);
  assert.equal(result.offered + result.notOffered, 20);
  assert.deepEqual([result.accepted, result.disconnected, result.unanswered], [result.offered - 5, 0, 0]);
});

void test('open loop: a silent server gets new sessions up to the limit, and the rest is not offered', async (t) => {
  const result = await offerTo(t, (step) => (step === '.' ? null : undefined), { sessionsMax: 7, drainSeconds: 0 });
  assert.deepEqual([result.offered, result.unanswered, result.sessionsPeak, result.notOffered], [7, 7, 7, 13]);
});

void test('open loop: a dropped connection is neither accepted nor refused', async (t) => {
  const result = await offerTo(t, (step) => (step === 'RCPT' ? 'close' : undefined));
  assert.ok(result.offered > 0);
  assert.deepEqual([result.disconnected, result.accepted, result.refusals], [result.offered, 0, []]);
});

void test('overload: the offer, the accepted share within the offer, and the elections each have a verdict', () => {
  const latency = { count: 0, p50Ms: 0, p99Ms: 0, maxMs: 0 };
  const held = (
    offered: number,
    acceptedBySecond: number[],
    elections: number,
    peakMeanwhile = 100,
    failed = 0,
  ): boolean[] => {
    const offer = {
      ...{ offered, notOffered: 0, accepted: offered, acceptedBySecond, refusals: [], disconnected: 0, unanswered: 0 },
      ...{ acceptLatency: latency, refusalLatency: latency, sessionsPeak: 9, loadCores: 0.1 },
    };
    const overload = { cpuShare: 0.25, closedLoop: [], peakPerSecond: 100, seconds: 2, rssAnonMibMax: 1 };
    const people = { calm: [], overloaded: [{ ...latency, action: 'submission', failed }] };
    const reference = { perSecond: peakMeanwhile, latePerSecond: peakMeanwhile };
    const measured = { offer, elections, reference, people, threadCpuMs: {} };
    const report = overloadReport({ name: 'ringpost', version: '1' }, { ...overload, ...measured });
    return report.verdicts.map(({ holds }) => holds);
  };
  assert.deepEqual(held(600, [90, 70], 0), [true, true, true, true]);
  assert.deepEqual(held(560, [90, 69], 1), [false, false, false, true]);
  assert.deepEqual(held(600, [90, 70], 0, 101, 1), [true, false, true, false]);
});

void test('leaders: the view with the highest term wins, and an unknown term loses', () => {
  const view = (leader: string, term: number | null) => [{ shard: 0, leader, term }];
  assert.deepEqual(newestLeaders([view('n1', null), view('n3', 4), view('n2', 3)]), view('n3', 4));
});
