/** A drained node closes its IMAP sessions gradually. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closeGradually } from '../../../../actors/edge/imap/gradual-close.ts';
import { FakeClock, LoopClock } from '../../../support/fake-clock.ts';
import { ImapWorld } from '../../../support/imap-world.ts';

function closing(count: number) {
  const clock = new FakeClock();
  const open = new Set<{ letGo(): void }>();
  for (let i = 0; i < count; i++) {
    const session = { letGo: (): void => void open.delete(session) };
    open.add(session);
  }
  const cancel = closeGradually(open, clock, 30_000);
  const openAfter = (ms: number): number => {
    clock.advance(ms);
    return open.size;
  };
  return { cancel, openAfter };
}

void test('IMAP drain: sessions close evenly over the period, and at least ten in a second', () => {
  assert.deepEqual([0, 10_000, 10_000, 10_000].map(closing(3_000).openAfter), [3_000, 2_000, 1_000, 0]);
  assert.deepEqual([1_000, 1_000].map(closing(15).openAfter), [5, 0]);
});

void test('IMAP drain: the end of the drain spares the sessions that are left', () => {
  const { cancel, openAfter } = closing(3_000);
  openAfter(10_000);
  cancel();
  assert.equal(openAfter(60_000), 2_000);
});

void test('IMAP drain: IDLE gets BYE, and an APPEND in progress is stored first', async (t) => {
  const clock = new LoopClock();
  const world = await ImapWorld.start({ clock, drainMs: 30_000 });
  t.after(() => world.stop());
  const { address } = await world.newAccount();
  const [idling, appending] = [await world.client(address), await world.client(address)];
  idling.write('i IDLE\r\n');
  await idling.until(/\+ /);
  const message = 'Subject: late\r\n\r\nHello\r\n';
  appending.write(`a APPEND INBOX {${message.length}}\r\n`);
  await appending.until(/\+ /);
  world.setDrained(true);
  clock.advance(200);
  assert.match(await idling.ended(), /^\* BYE /);
  appending.write(`${message}\r\n`);
  assert.match(await appending.ended(), /^a OK \[APPENDUID .*\r\n\* BYE /m);
  assert.deepEqual(world.complaints, []);
});
