/** Shared collections and the organisation's address book, as clients see them. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { collectionDirectory } from '../../../../actors/directory/collection-directory/protocol.ts';
import { documentOf } from '../../../../actors/edge/dav/xml.ts';
import { storedHomeOf } from '../../../../actors/user-data/collection-access/home.ts';
import { createLink } from '../../../../actors/user-data/collection-access/links.ts';
import { mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { davClient, type DavUser, type DavWorld, davWorld, prop, sampleCard, sampleEvent } from './support.ts';
import { alarm, calendar, daily, hour, people, time } from '../../delivery/scheduling/meetings.ts';
import { assertAtRest } from '../../admin/admin-world.ts';

let world: DavWorld;
before(async () => (world = await davWorld()));
after(() => world.stop());

const grant = (url: string, access = 'read'): string => `<cs:set><d:href>${url}</d:href><cs:${access}/></cs:set>`;
const post = (user: DavUser, url: string, changes: string) => user.send('POST', url, documentOf('cs:share', changes));
const sharedIn = async (user: DavUser, home: string) =>
  (await user.propfind(home, 1, 'd:resourcetype', 'cs:invite')).filter(({ name }) => name.startsWith('shared.'));

void test("a calendar that Apple's client shares appears in the sharee's one home, and the owner gets a notice", async () => {
  const ann = await world.addDavUser();
  const bob = await world.addDavUser();
  const mailto = `mailto:${bob.facts.address}`;
  const posted = await post(ann, ann.calendar, grant('mailto:x@outside.test') + grant(bob.principal, 'read-write'));
  assert.deepEqual(
    posted.rows.map(({ url, status }) => `${url} ${status}`),
    ['mailto:x@outside.test 403'],
  );
  assert.equal(
    (await ann.context.core.query(mailboxes.ref(ann.facts.mailboxId), { kind: 'summary' }, ann.options)).messages,
    1,
  );

  const [own] = await ann.propfind(ann.calendar, 0, 'cs:invite');
  assert.equal(own!.values['cs:invite']!.replace(/ .* /, ' '), `${mailto} cs:read-write`);
  const { url, values } = (await sharedIn(bob, bob.calendars))[0]!;
  assert.equal(values['d:resourcetype'], 'd:collection cal:calendar cs:shared');
  await bob.put(`${url}a.ics`, sampleEvent('a'));
  assert.equal((await post(bob, url, grant('mailto:ann@example.org'))).status, 403);

  assert.equal((await bob.send('DELETE', url)).status, 204);
  assert.deepEqual(await sharedIn(bob, bob.calendars), []);
  assert.equal((await ann.send('GET', `${ann.calendar}a.ics`)).status, 200);

  const removal = `<cs:remove><d:href>${mailto}</d:href></cs:remove>`;
  await post(ann, ann.calendar, removal + grant(mailto, 'read-write'));
  assert.equal((await sharedIn(bob, bob.calendars)).length, 1);
  assert.equal((await post(ann, ann.calendar, removal)).status, 200);
  assert.equal((await bob.send('GET', `${url}a.ics`)).status, 404);
});

void test("a sharee's client neither gets nor changes the owner's alarms, and only a writer's page shows them", async () => {
  const ann = await world.addDavUser();
  const bob = await world.addDavUser();
  const triggersAt = async (user: DavUser, url: string) =>
    (await user.send('GET', `${url}a.ics`)).text.match(/^TRIGGER.*/gm) ?? [];
  await ann.put(`${ann.calendar}a.ics`, calendar('a', [hour('04T10'), daily, alarm(720)]));

  for (const [access, onPage] of [
    ['read', 0],
    ['read-write', 1],
  ] as const) {
    await post(ann, ann.calendar, grant(bob.principal, access));
    const { url, name } = (await sharedIn(bob, bob.calendars))[0]!;
    assert.deepEqual(await triggersAt(bob, url), []);
    assert.doesNotMatch((await bob.sync(url, '', prop('cal:calendar-data'))).text, /VALARM/);

    const ref = { collectionId: name, name: 'a.ics', recurrenceId: null };
    assert.equal((await bob.call('Event/get', { ref, timeZone: 'UTC' })).event.reminders.length, onPage);
  }

  const { url } = (await sharedIn(bob, bob.calendars))[0]!;
  const moved = [time('RECURRENCE-ID', '05T10'), hour('05T12'), alarm(5)];
  assert.equal(await bob.put(`${url}a.ics`, calendar('a', [hour('04T10'), daily], moved)), '');
  assert.deepEqual(await triggersAt(ann, ann.calendar), ['TRIGGER:-PT720M', 'TRIGGER:-PT720M']);
});

void test('a sharee gets neither the title that the owner has replaced nor a guest that they have removed', async () => {
  const ann = await world.addDavUser();
  const bob = await world.addDavUser();
  const invited = people('pat@far.example', ann.facts.address);
  for (const title of ['Interview', 'Dentist'])
    await ann.put(`${ann.calendar}a.ics`, sampleEvent('a', `SUMMARY:${title}`, ...invited));
  for (const guests of [['rival@far.example'], []])
    await ann.put(`${ann.calendar}b.ics`, sampleEvent('b', ...people(ann.facts.address, ...guests)));
  await post(ann, ann.calendar, grant(bob.principal));

  const wordsAt = async (user: DavUser, url: string) =>
    (await user.sync(url, '', prop('cal:calendar-data'))).text.match(/Interview|Dentist|rival/g)?.sort();
  assert.deepEqual(await wordsAt(ann, ann.calendar), ['Dentist', 'Interview', 'rival']);
  assert.deepEqual(await wordsAt(bob, (await sharedIn(bob, bob.calendars))[0]!.url), ['Dentist']);
});

void test('no filter, copy or move reveals a private event to a sharee', async () => {
  const ann = await world.addDavUser();
  const bob = await world.addDavUser();
  await ann.put(`${ann.calendar}open.ics`, sampleEvent('open', 'SUMMARY:Doctor'));
  await ann.put(`${ann.calendar}private.ics`, sampleEvent('private', 'SUMMARY:Doctor', 'CLASS:PRIVATE'));
  await post(ann, ann.calendar, grant(bob.principal, 'read-write'));
  const { url } = (await sharedIn(bob, bob.calendars))[0]!;

  const filter = `<cal:filter><cal:comp-filter name="VCALENDAR"><cal:comp-filter name="VEVENT"><cal:prop-filter name="SUMMARY">
    <cal:text-match>doc</cal:text-match></cal:prop-filter></cal:comp-filter></cal:comp-filter></cal:filter>`;
  const { rows } = await bob.report(url, 'cal:calendar-query', prop('d:getetag') + filter);
  assert.deepEqual(
    rows.map(({ name }) => name),
    ['open.ics'],
  );

  for (const method of ['MOVE', 'COPY', 'DELETE'])
    await bob.send(method, `${url}private.ics`, null, { destination: `${bob.calendar}taken.ics` });
  assert.doesNotMatch((await bob.sync(bob.calendar, '', prop('cal:calendar-data'))).text, /Doctor/);
  assert.match((await ann.send('GET', `${ann.calendar}private.ics`)).text, /Doctor/);
});

void test("the organisation's book is read-only, never hides the user's on macOS, and can be hidden", async () => {
  const ann = await world.addDavUser();
  const booksFor = async (agent: string) =>
    (await ann.send('PROPFIND', ann.books, null, { depth: '1', 'user-agent': agent })).rows
      .slice(1)
      .map(({ name }) => name);
  const phone = 'iOS/18.1 (22B83) dataaccessd/1.0';
  assert.deepEqual(await booksFor(phone), ['default', 'shared.organisation']);
  assert.deepEqual(await booksFor('macOS/15.1 (24B83) AddressBookCore/2695'), ['default']);

  const url = `${ann.books}shared.organisation/`;
  assert.equal((await ann.send('PUT', `${url}a.vcf`, sampleCard('a'), { 'content-type': 'text/vcard' })).status, 403);
  assert.equal((await ann.send('DELETE', url)).status, 204);
  assert.deepEqual(await booksFor(phone), ['default']);
});

void test('the listener serves a secret link without a sign-in, and only for reading', async () => {
  const { context, facts, calendar, put } = await world.addDavUser();
  await put(`${calendar}a.ics`, sampleEvent('a', 'SUMMARY:Fair'));
  const path = await createLink(context, facts, (await storedHomeOf(context, facts)).collections[0]!, 'read');

  const { send } = davClient(world.base, {});
  assert.match((await send('GET', path)).text, /SUMMARY:Fair/);
  assert.equal((await send('DELETE', path)).status, 404);
  assert.equal((await send('GET', path.replace(/\w{40}/, '0'.repeat(40)))).status, 404);
});

void test('deleting a calendar frees the rooms of its meetings, and leaves the meetings to their guests', async () => {
  const ann = await world.addDavUser();
  const bob = await world.addDavUser();
  const room = await world.addDavUser();
  const command = { kind: 'setRoom', room: { accountId: room.facts.accountId, domain: 'example.org' } } as const;
  await room.context.core.ask(collectionDirectory, command, room.options);
  const textOf = async (user: DavUser) => (await user.sync(user.calendar, '', prop('cal:calendar-data'))).text;
  const hasMeetings = async (user: DavUser, uids: string) =>
    (await textOf(user))
      .match(/(?<=UID:)\w+/g)
      ?.sort()
      .join() === uids;

  const project = `${ann.calendars}project/`;
  const guests = [bob, room].map(({ facts }) => `ATTENDEE:mailto:${facts.address}`);
  const people = [`ORGANIZER:mailto:${ann.facts.address}`, ...guests];
  await ann.send('MKCALENDAR', project);
  await ann.put(`${project}a.ics`, sampleEvent('a', ...people));
  await ann.put(`${ann.calendar}b.ics`, sampleEvent('b', 'DTSTART:20400306T100000Z', 'DURATION:PT1H', ...people));
  for (const guest of [bob, room]) await assertAtRest(() => hasMeetings(guest, 'a,b'), 'both are delivered');

  assert.equal((await ann.send('DELETE', ann.calendar)).status, 403);
  assert.equal((await ann.send('DELETE', project)).status, 204);
  await assertAtRest(() => hasMeetings(room, 'b'), 'the room is free');
  assert.ok(await hasMeetings(bob, 'a,b'));
  assert.doesNotMatch(await textOf(bob), /CANCELLED/);
});
