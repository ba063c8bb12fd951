/** How long a drain or a shutdown waits for clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientDrain } from '../../../actors/edge/client-drain.ts';
import { flatName } from '../../../runtime/observe/flat-counts.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

const usual = { delayMs: 5_000, imapMs: 30_000, graceMs: 60_000 };

/** Returns the seconds until the wait ends, while the sessions stay open. */
async function secondsOf(
  wait: 'drain' | 'stop',
  sessions: Record<string, number>,
  times = usual,
  nodeCount = 3,
): Promise<number> {
  const clock = new FakeClock();
  const stats = async (worker: string) => ({ [flatName('ringpost_sessions', '')]: sessions[worker] ?? 0 });
  const drain = new ClientDrain({ stats }, clock, times);
  drain.setDrained(true);
  let hasStopped = false;
  if (wait === 'stop') void drain.beforeStop(nodeCount).then(() => (hasStopped = true));
  for (let seconds = 0; seconds < 100; seconds++) {
    await nextTurn();
    if (wait === 'stop' ? hasStopped : (await drain.progress()).isDone) return seconds;
    clock.advance(1_000);
    // A repeated order does not extend the wait.
    drain.setDrained(true);
  }
  return Number.POSITIVE_INFINITY;
}

void test('client drain: it waits for the balancer, then for a bounded time for open sessions', async () => {
  for (const wait of ['drain', 'stop'] as const) {
    assert.equal(await secondsOf(wait, {}), 5);
    assert.equal(await secondsOf(wait, { smtp: 1 }), 15);
    assert.equal(await secondsOf(wait, { imap: 1 }), 45);
    assert.equal(await secondsOf(wait, { imap: 1 }, { ...usual, imapMs: 0 }), 5);
  }
  assert.equal(await secondsOf('stop', { imap: 1 }, { ...usual, graceMs: 20_000 }), 20);
});

void test('client drain: without a balancer, a shutdown does not wait and a drain waits only for IMAP', async () => {
  const direct = { ...usual, delayMs: 0 };
  assert.equal(await secondsOf('stop', { smtp: 1, imap: 1 }, direct), 0);
  assert.equal(await secondsOf('drain', { smtp: 1 }, direct), 0);
  assert.equal(await secondsOf('drain', { imap: 1 }, direct), 40);
});

void test('client drain: the only node stops at once, because its clients have nowhere to move', async () => {
  assert.equal(await secondsOf('stop', { smtp: 1, imap: 1 }, usual, 1), 0);
});
