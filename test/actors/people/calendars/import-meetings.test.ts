/** `calendar import` of meetings: who organises them afterwards, and whether their rooms are booked. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { receive } from '../../../../actors/delivery/scheduling/receive.ts';
import { importBatch } from '../../../../actors/people/calendars/import-meetings.ts';
import { zipOf } from '../../../support/attached-files.ts';
import { ann, bob } from '../../admin/recover/impact/slip.ts';
import { openCalendars, room } from './office.ts';
import { event } from './support.ts';

const pat = 'pat@far.example';
const old = 'ann@old.example';
const projects = 'ORGANIZER;CN=Projects:mailto:c_01@group.calendar.google.com';
const accepted = (address: string, more = ''): string => `ATTENDEE;PARTSTAT=ACCEPTED${more}:mailto:${address}`;
const named = (name: string, text: string): string => text.replace('PRODID:test', `$&\r\nX-WR-CALNAME:${name}`);

void test("a second Google calendar's meeting becomes the importer's, and a colleague's copy follows its changes", async (t) => {
  const { office, importFile, textOf, change } = await openCalendars(t);
  const review = event('review', 'Review', projects, accepted(ann), accepted(bob), accepted(room, ';CUTYPE=ROOM'));
  const takeout = zipOf({ [`${ann}.ics`]: named(ann, review), 'Projects.ics': named('Projects', review) });

  assert.match(await importFile(ann, takeout, '--dry-run'), /would be the organiser of 1 meeting\.\nRooms to book: 1/);
  assert.equal(await textOf(room), '');

  const report = await importFile(ann, takeout);
  assert.match(report, /is now the organiser of 1 meeting\.\nRooms booked: 1/);
  assert.doesNotMatch(report, /decide/);
  assert.match(await textOf(ann), /ORGANIZER:mailto:ann@[^]*ACCEPTED;CUTYPE=ROOM[^]*SEQUENCE:1/);
  assert.match(await textOf(room), /UID:review/);
  assert.match(await importFile(ann, takeout), /1 unchanged/);

  // The calendar is shared, so Bob's export has it too.
  assert.match(await importFile(bob, zipOf({ 'Projects.ics': named('Projects', review) })), /ann@\S+ organises it/);
  assert.deepEqual([...(await office.subjects(ann)), ...(await office.subjects(bob))], []);

  await change(ann, 'review', (text) => text.replace('T100000Z', 'T140000Z'));
  for (const address of [bob, room]) assert.match(await textOf(address), /T140000Z[^]*ORGANIZER\S*:mailto:ann@/);
});

void test("a meeting that may be the importer's is listed with the command that takes it over", async (t) => {
  const { importFile, textOf } = await openCalendars(t);
  const file = [
    event('old', 'Old', `ORGANIZER:mailto:${old}`, accepted(old), accepted(pat)),
    event('invited', 'Invited', `ORGANIZER:mailto:${pat}`, accepted(ann), accepted(bob)),
    event('colleague', 'Colleague', `ORGANIZER:mailto:${bob}`, accepted(pat)),
    event('path', 'Path', 'ORGANIZER;CN=A:/123/principal/', 'ATTENDEE;CN=A:/123/principal/', accepted(pat)),
    event('past', 'Past', 'ORGANIZER:mailto:past@old.example', accepted(pat)).replace(/DTSTART:\d{4}/, 'DTSTART:2001'),
    named('Projects', event('public', 'Public', projects, accepted(pat))),
  ].join('');

  assert.deepEqual((await importFile(ann, file)).match(/(?<=calendar import .*--organiser )\S+/g), [
    old,
    '/123/principal/',
    'c_01@group.calendar.google.com',
  ]);
  assert.doesNotMatch(await textOf(ann), /ORGANIZER:mailto:ann@example/);

  const claims = [old.toUpperCase(), '/123/principal/', bob].flatMap((each) => ['--organiser', each]);
  assert.match(await importFile(ann, file, ...claims), /"Colleague": It stays with bob@[^]*organiser of 2 meetings/);
  for (const uid of ['old', 'path'])
    assert.match(await textOf(ann, uid), /ORGANIZER:mailto:ann@example.org\r\nATTENDEE\S*:mailto:ann@example.org/);
  assert.match(await textOf(ann, 'colleague'), /ORGANIZER:mailto:bob@/);
});

void test("iCloud's paths become addresses", async (t) => {
  const { importFile, textOf } = await openCalendars(t);
  const chair = `ATTENDEE;ROLE=CHAIR;EMAIL=${ann}:/aB1/principal/`;
  const guest = `ATTENDEE;CN=${pat}:urn:uuid:7`;
  const report = await importFile(ann, event('a', 'A', 'ORGANIZER;CN=Ann:/aB1/principal/', chair, guest));
  assert.match(report, /^1 imported/);
  assert.deepEqual(
    (await textOf(ann)).match(/mailto:\S+|principal|urn:/g),
    [ann, ann, pat].map((each) => `mailto:${each}`),
  );
});

void test('a room is shown as booked only if it is', async (t) => {
  const { office, importFile, textOf, change } = await openCalendars(t);
  const booking = (uid: string, organiser: string, ...more: string[]): string =>
    event(uid, uid, `ORGANIZER:mailto:${organiser}`, accepted(room, ';CUTYPE=ROOM'), ...more);
  const google = accepted('c_9@resource.calendar.google.com', ';CUTYPE=RESOURCE;CN=Loft');
  const file = booking('first', ann) + booking('second', ann, google) + booking('third', bob, accepted(ann));

  const report = await importFile(ann, file);
  assert.match(
    report,
    /"second": The room room@\S+ is not booked.*already booked.*\n.*"second": The room Loft is not booked/,
  );
  assert.deepEqual((await textOf(ann, 'second')).match(/(?<=PARTSTAT=)[\w-]+/g), ['DECLINED', 'NEEDS-ACTION']);
  assert.match(await textOf(ann, 'third'), /NEEDS-ACTION;CUTYPE=ROOM/);
  assert.deepEqual((await textOf(room)).match(/UID:\w+/g), ['UID:first']);
  assert.deepEqual(await office.subjects(ann), []);

  await change(ann, 'first', () => null);
  await importFile(ann, booking('second', ann, google));
  assert.match(await textOf(ann, 'second'), /ACCEPTED;CUTYPE=ROOM/);
  assert.deepEqual((await textOf(room)).match(/UID:\w+/g), ['UID:second']);
});

void test("a user's claim does not reach a copy that its organiser maintains by mail", async (t) => {
  const { scheduling, accountOf, textOf, change } = await openCalendars(t);
  const text = event('deal', 'Deal', `ORGANIZER:mailto:${pat}`, accepted(bob));
  const message = { method: 'REQUEST', sender: pat, text } as const;
  await receive(scheduling, await accountOf(bob), {
    id: '1',
    message,
    isDirect: false,
    mayCreate: true,
    isQuiet: false,
  });

  const batch = { type: 'calendar', into: 'default', color: null, replace: false, dryRun: false } as const;
  const importer = { mailboxId: (await accountOf(ann)).mailboxId, isByOperator: false };
  await importBatch(scheduling, importer, { ...batch, texts: [text], organisers: [pat] });
  await change(ann, 'deal', (own) => own.replace('T100000Z', 'T140000Z'));
  assert.match(await textOf(bob), /T100000Z[^]*ORGANIZER:mailto:pat@/);
});
