/** What the calendar page shows of a guest after an import, and after the removal of the guest's account. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { EventDetails } from '../../../../actors/edge/jmap/calendar/shapes.ts';
import { ann, bob } from '../../admin/recover/impact/slip.ts';
import { openCalendars } from './office.ts';
import { event, meeting } from './support.ts';

const timeZone = 'UTC';

async function openPage(t: TestContext) {
  const calendars = await openCalendars(t);
  const call = (method: string, args: object): Promise<any> =>
    calendars.office.world.office.jmap(ann, (user) => user.call(method, args));
  const open = async (): Promise<EventDetails> => {
    const { list } = await call('Event/search', { text: 'review', timeZone });
    return (await call('Event/get', { ref: list[0].ref, timeZone })).event;
  };
  return { ...calendars, call, open };
}

void test('a colleague who has accepted on the former server and has no copy is marked, and can be invited', async (t) => {
  const { office, importFile, textOf, call, open } = await openPage(t);
  const old = 'ann@old.example';
  const importer = 'cy@example.org';
  const decliner = 'dee@example.org';
  for (const address of [importer, decliner]) await office.run(`account add ${address}`);
  const accepted = [old, bob, importer, 'pat@far.example'].map((each) => `ATTENDEE;PARTSTAT=ACCEPTED:mailto:${each}`);
  const file = event(
    'review',
    'review',
    `ORGANIZER:mailto:${old}`,
    ...accepted,
    `ATTENDEE;PARTSTAT=DECLINED:mailto:${decliner}`,
  );
  await importFile(ann, file, '--organiser', old);
  await importFile(importer, file);
  const untold = async () => (await open()).guests.filter(({ isUntold }) => isUntold).map(({ email }) => email);

  const { ref, mayInvite } = await open();
  assert.deepEqual([await untold(), mayInvite], [[bob], true]);

  assert.deepEqual((await call('Event/set', { action: 'invite', ref })).told.notified, [bob]);
  assert.match(await textOf(bob), /UID:review/);
  assert.deepEqual(await untold(), []);
});

void test('a guest whose account was removed is unreachable at once, and is not offered an invitation', async (t) => {
  const { office, change, open } = await openPage(t);
  await change(ann, 'review', () => meeting('review', ann, bob));
  await office.run(`account remove ${bob}`);
  assert.partialDeepStrictEqual(await open(), { guests: [{ isUnreachable: true }], mayInvite: false });

  await office.run(`account undelete ${bob}`);
  assert.partialDeepStrictEqual(await open(), { guests: [{ email: bob, isUnreachable: false }] });
});
