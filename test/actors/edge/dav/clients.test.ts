/** What particular clients need in order to keep syncing, and to plan meetings. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { CollectionContext } from '../../../../actors/edge/jmap/calendar/context.ts';
import { queryFreeBusy } from '../../../../actors/edge/jmap/calendar/find-time.ts';
import { getWorkingHours, setWorkingHours } from '../../../../actors/edge/jmap/calendar/working-hours.ts';
import { setShare } from '../../../../actors/user-data/collection-access/sharing.ts';
import { collectionsOf } from '../../../../actors/user-data/collections/protocol.ts';
import { calendarOf, type DavUser, davWorld, freeBusyRequest, sampleCard, sampleEvent, set } from './support.ts';

const world = await davWorld();
after(() => world.stop());

const invitation = (organiser: DavUser, guest: DavUser): string =>
  sampleEvent('m', `ORGANIZER:mailto:${organiser.facts.address}`, `ATTENDEE:mailto:${guest.facts.address}`);

async function busyLines(asker: DavUser, request: string): Promise<string[]> {
  const { text } = await asker.send('POST', `${asker.calendars}outbox/`, request);
  assert.match(text, /2\.0;Success/);
  return text.match(/(?<=FBTYPE=)[^&]+/g) ?? [];
}

void test('a guest who moves a meeting lacks a privilege, so that DAVx5 continues', async () => {
  const [ann, bob] = [await world.addDavUser(), await world.addDavUser()];
  await ann.put(`${ann.calendar}m.ics`, invitation(ann, bob));
  const { url } = (await bob.propfind(bob.calendar, 1, 'd:getetag'))[1]!;
  const reply = await bob.send('PUT', url, (await bob.send('GET', url)).text.replace('T100000Z', 'T090000Z'));
  assert.equal(reply.outcome, '403 cal:allowed-attendee-scheduling-object-change d:need-privileges');
});

void test('a photo of the announced size fits, and a larger one is named as the cause', async () => {
  const ann = await world.addDavUser();
  const [book] = await ann.propfind(ann.book, 0, 'card:max-image-size');
  const cardWith = (name: string, bytes: number): string =>
    sampleCard(
      'c',
      'C',
      `${name}:${Buffer.alloc(bytes)
        .toString('base64')
        .replace(/.{74}(?=.)/g, '$&\r\n ')}`,
    );
  await ann.put(`${ann.book}c.vcf`, cardWith('PHOTO;ENCODING=b', Number(book!.values['card:max-image-size'])));

  for (const name of ['item1.PHOTO;ENCODING=b', 'NOTE']) {
    const { outcome, text } = await ann.send('PUT', `${ann.book}c.vcf`, cardWith(name, 900_000));
    assert.equal(outcome, '413 card:max-resource-size');
    assert.equal(text.includes('The photo makes'), name !== 'NOTE');
  }
});

void test("Apple's clients are told that they can search for people", async () => {
  const ann = await world.addDavUser();
  assert.match((await ann.send('OPTIONS', '/dav/')).headers.get('dav')!, /calendarserver-principal-property-search/);
});

void test('a meeting is no conflict with itself, but only for those who may edit it', async () => {
  const [ann, bob, cy] = [await world.addDavUser(), await world.addDavUser(), await world.addDavUser()];
  await ann.put(`${ann.calendar}m.ics`, invitation(ann, bob));
  const request = freeBusyRequest(ann.facts.address, bob.facts.address).replace(
    'UID:question',
    '$&\r\nX-CALENDARSERVER-MASK-UID:m',
  );
  assert.deepEqual(await busyLines(ann, request), []);
  assert.deepEqual(await busyLines(cy, request), ['BUSY:20400305T100000Z/20400305T110000Z']);

  const grant = { grantee: `account:${cy.facts.accountId}`, address: cy.facts.address, right: 'write' } as const;
  await setShare(ann.context, ann.facts, { type: 'calendar', name: 'default' }, grant);
  assert.deepEqual(await busyLines(cy, request), []);
});

const pageOf = ({ context, facts }: DavUser) =>
  ({ ...context, user: facts, call: { recheck: async () => {} } }) as unknown as CollectionContext;

void test('the page and clients share working hours, which count in free/busy only once they are set', async () => {
  const [ann, bob] = [await world.addDavUser(), await world.addDavUser()];
  const inbox = `${ann.calendars}inbox/`;
  const unavailable = async () =>
    (await busyLines(bob, freeBusyRequest(bob.facts.address, ann.facts.address))).slice(0, 2);
  const { core, options } = ann.context;
  await core.ask(collectionsOf(ann.facts.mailboxId), { kind: 'setReminderZone', zone: 'Asia/Tokyo' }, options);
  assert.deepEqual(await unavailable(), []);

  // 1 March 2040 is a Thursday.
  await setWorkingHours(pageOf(ann), {
    hours: { days: ['FR'], start: '22:00', end: '06:00', timeZone: 'Europe/Berlin' },
  });
  assert.deepEqual(await unavailable(), [
    'BUSY-UNAVAILABLE:20400301T000000Z/20400302T210000Z',
    'BUSY-UNAVAILABLE:20400303T050000Z/20400309T210000Z',
  ]);
  const [row] = await ann.propfind(inbox, 0, 'cs:calendar-availability');
  assert.match(row!.values['cs:calendar-availability']!, /BEGIN:VTIMEZONE.*BYDAY=FR\r\nEND:AVAILABLE/s);

  const times = ['DTSTART;TZID=Asia/Tokyo:20200106T080000', 'DURATION:PT4H', 'RRULE:FREQ=WEEKLY;BYDAY=MO,TH'];
  const text = calendarOf('BEGIN:VAVAILABILITY', 'BEGIN:AVAILABLE', ...times, 'END:AVAILABLE', 'END:VAVAILABILITY');
  await ann.proppatch(inbox, set(`<cs:calendar-availability>${text}</cs:calendar-availability>`));
  assert.deepEqual(await getWorkingHours(pageOf(ann), {}), {
    hours: { days: ['MO', 'TH'], start: '08:00', end: '12:00', timeZone: 'Asia/Tokyo' },
  });

  await setWorkingHours(pageOf(ann), { hours: null });
  assert.deepEqual(await unavailable(), []);
  const day = { startMs: Date.UTC(2040, 2, 1), endMs: Date.UTC(2040, 2, 2) };
  const emails = [ann.facts.address, bob.facts.address];
  const { list } = await queryFreeBusy(pageOf(bob), { ...day, emails, timeZone: 'UTC' });
  assert.deepEqual(
    list.map(({ offHours }) => offHours),
    [{ periods: [{ ...day, startMs: Date.UTC(2040, 2, 1, 8) }], isSet: false, timeZone: 'Asia/Tokyo' }, null],
  );
  for (const wrong of [{ days: [] }, { start: '24:00' }, { timeZone: 'Mars' }]) {
    const hours = { days: ['MO'], start: '09:00', end: '17:00', timeZone: 'UTC', ...wrong };
    await assert.rejects(setWorkingHours(pageOf(ann), { hours }), new RegExp(Object.keys(wrong)[0]!));
  }
});
