/** Shares, private events, free/busy, links, rooms and the organisation's address book. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { applyPerson } from '../../../../actors/people/provisioning/people.ts';
import { scimResources } from '../../../../actors/directory/scim/protocol.ts';
import { calendarLinkApp } from '../../../../actors/edge/http/calendar-link-app.ts';
import type { CollectionContext } from '../../../../actors/edge/jmap/calendar/context.ts';
import { queryFreeBusy, queryRooms } from '../../../../actors/edge/jmap/calendar/find-time.ts';
import { freeBusyOf } from '../../../../actors/user-data/collection-access/free-busy.ts';
import { handleOf, homeOf, setHidden, setProperties } from '../../../../actors/user-data/collection-access/home.ts';
import { changesOf, getItems, listItems } from '../../../../actors/user-data/collection-access/items.ts';
import { mayBook } from '../../../../actors/user-data/collection-access/membership.ts';
import { searchPeople } from '../../../../actors/user-data/collection-access/organisation.ts';
import { type AccessContext, roomOf, type User } from '../../../../actors/user-data/collection-access/people.ts';
import { displayName, titleOf } from '../../../../actors/user-data/collection-access/properties.ts';
import { share, sharesOf } from '../../../../actors/user-data/collection-access/sharing.ts';
import { tryLater } from '../../../../runtime/base/errors.ts';
import { type AdminWorld, adminWorld } from '../../admin/admin-world.ts';
import { calendarText, eventAt, officeIn } from './office.ts';

let world: AdminWorld;
before(async () => (world = await adminWorld()));
after(() => world.stop());

const everything = { after: null, withText: true };
const day = { startMs: Date.UTC(2027, 2, 1), endMs: Date.UTC(2027, 2, 2) };
const organisation = { type: 'addressBook', name: 'shared.organisation' } as const;

/** Returns the context of another thread, in which the actors with that key are unavailable. */
function without(context: AccessContext, key: string): AccessContext {
  const { core } = context;
  const query: typeof core.query = (ref, ...rest) =>
    ref.key === key ? Promise.reject(tryLater('noLeader', 'No leader.')) : core.query(ref, ...rest);
  return {
    ...context,
    core: new Proxy(core, { get: (target, name) => (name === 'query' ? query : Reflect.get(target, name)) }),
  };
}

async function busyHours(context: AccessContext, user: User, { address }: User): Promise<string> {
  const answer = await freeBusyOf(context, user, `MAILTO:${address}`, day);
  return answer.status === 'known'
    ? answer.periods.map(({ startMs }) => new Date(startMs).getUTCHours()).join()
    : answer.status;
}

void test('a share gives its level to one account, and ends at once', async () => {
  const { context, run, cli, ann, bob, cy, foreign, put } = await officeIn(world);
  await run('calendar share ann@ bob@ read');
  const [reading] = await foreign(bob);
  await assert.rejects(put(reading!, eventAt(10)), { code: 'notPermitted' });
  assert.equal(await handleOf(context, cy, reading!), null);
  await assert.rejects(homeOf(without(context, ann.mailboxId), bob), { code: 'noLeader' });

  await run('calendar share ann@ bob@ write');
  const [writing] = await foreign(bob);
  await put(writing!, eventAt(10));
  await assert.rejects(share(context, writing!, cy.address, 'read'), { code: 'notPermitted' });
  assert.match((await cli('calendar list ann@')).text, /bob@\S+ \(write\)/);

  await run('contacts share ann@ bob@ read');
  await run('calendar unshare ann@ bob@');
  assert.deepEqual(await foreign(bob), []);
  await assert.rejects(listItems(context, writing!, everything), { code: 'notPermitted' });
  assert.equal((await run('contacts list bob@'))[1].owner, ann.address);
  assert.match((await cli('calendar unshare ann@ bob@')).err, /nothing was changed/);
  assert.match((await cli('contacts share ann@ bob@ busy')).err, /one of read, write/);
  assert.match((await cli('calendar share ann@ bob@ read --calendar inbox')).err, /has no calendar "inbox"/);
});

void test('a share with a group follows its members, also through nested groups', async () => {
  const { run, bob, cy, rightsOf } = await officeIn(world);
  for (const line of ['create team@', 'create inner@', 'add-member team@ bob@ inner@']) await run(`group ${line}`);
  const steps = [
    ['calendar share ann@ team@ read', 'read/'],
    ['calendar share ann@ bob@ write', 'write/'],
    ['calendar unshare ann@ bob@', 'read/'],
    ['group add-member inner@ cy@', 'read/read'],
    ['group remove-member team@ bob@', '/read'],
    ['group remove-member team@ inner@', '/'],
    ['group add-member team@ @', 'read/read'],
    ['group remove team@', '/'],
    ['group create team@', '/'],
    ['group add-member team@ bob@', '/'],
    ['calendar share ann@ @ write', 'write/write'],
  ] as const;
  for (const [line, rights] of steps) {
    await run(line);
    assert.equal(`${await rightsOf(bob)}/${await rightsOf(cy)}`, rights, line);
  }
});

void test('each viewer names and hides a calendar alone, and can get it back', async () => {
  const { context, run, ann, bob, cy, foreign, calendarOf } = await officeIn(world);
  await run('calendar share ann@ @ write');
  const [shared] = await foreign(bob);
  await setProperties(context, bob, shared!, { [displayName]: 'R&amp;D' });
  await setHidden(context, bob, shared!, true);
  assert.deepEqual(await foreign(bob), []);
  assert.deepEqual((await foreign(cy)).map(titleOf), [ann.address]);
  assert.deepEqual((await calendarOf(ann)).properties, {});

  await run('calendar unhide bob@ ann@');
  assert.deepEqual((await foreign(bob)).map(titleOf), ['R&D']);
});

void test('a share follows a rename, and gives nothing to a reused address or a new domain', async () => {
  const { context, run, ann, bob, userAt, rightsOf, calendarOf } = await officeIn(world);
  const other = await officeIn(world);
  await assert.rejects(share(context, await calendarOf(ann), other.bob.address, 'read'), { code: 'noSuchSharee' });
  assert.equal(await busyHours(context, other.bob, ann), 'unknownUser');

  await share(context, await calendarOf(ann), bob.address, 'read');
  for (const line of ['account rename bob@ rob@', 'address remove bob@', 'account add bob@']) await run(line);
  assert.equal(await rightsOf(await userAt('rob')), 'read');
  assert.equal(await rightsOf(await userAt('bob')), '');

  await run('calendar share ann@ @ read');
  await run('account remove rob@');
  await run(`account rename ann@ anna@${other.domain}`);
  assert.deepEqual((await calendarOf(ann)).grants, [{ grantee: 'colleagues', right: 'freeBusy' }]);
});

void test("rights on a shared mailbox reach its calendar, and those on a person's mailbox do not", async () => {
  const { run, ann, bob, cy, foreign, put } = await officeIn(world);
  for (const line of [
    'create info@',
    'grant info@ ann@ write',
    'grant info@ bob@ read',
    'grant ann@ cy@ write',
    'grant info@ cy@ write --folder INBOX',
  ])
    await run(`shared ${line}`);
  await put((await foreign(ann))[0]!, eventAt(10));
  await assert.rejects(put((await foreign(bob))[0]!, eventAt(12)), { code: 'notPermitted' });
  assert.deepEqual(await foreign(cy), []);

  await run('shared revoke info@ ann@');
  assert.deepEqual(await foreign(ann), []);
});

void test('a private series shows only its times, also in a changed occurrence', async () => {
  const { context, run, ann, bob, foreign, put, calendarOf } = await officeIn(world);
  const text = calendarText(
    ['UID:s', 'DTSTART:20270301T100000Z', 'RRULE:FREQ=DAILY', 'CLASS:CONFIDENTIAL', 'SUMMARY:secret'],
    ['UID:s', 'RECURRENCE-ID:20270302T100000Z', 'DTSTART:20270302T150000Z', 'SUMMARY:secret', 'X-NOTE:secret'],
  );
  await put(await calendarOf(ann), text);
  await run('calendar share ann@ bob@ write');

  const shared = (await foreign(bob))[0]!;
  for (const answer of [
    await listItems(context, shared, everything),
    await getItems(context, shared, ['s.ics'], true),
    await changesOf(context, shared, { since: null, withText: true }),
  ]) {
    assert.match(JSON.stringify(answer), /20270302T150000Z/);
    assert.doesNotMatch(JSON.stringify(answer), /secret/);
  }
  await assert.rejects(put(shared, text), { code: 'notPermitted' });
});

void test('colleagues see busy times, and neither a failure nor a missing right reads as free', async () => {
  const { context, domain, run, ann, bob, cy, put, calendarOf } = await officeIn(world);
  const declined = (local: string): string => `ATTENDEE;PARTSTAT=DECLINED:mailto:${local}@${domain}`;
  await run('address add boss@ --to ann@');
  for (const text of [
    eventAt(10, 'CLASS:PRIVATE'),
    eventAt(12, 'TRANSP:TRANSPARENT'),
    eventAt(14, declined('boss')),
    eventAt(16, declined('cy')),
  ])
    await put(await calendarOf(ann), text);
  assert.equal(await busyHours(context, bob, ann), '10,16');
  assert.equal(await busyHours(without(context, ann.mailboxId), bob, ann), 'unavailable');

  await run('calendar unshare ann@ @');
  await run('calendar share ann@ cy@ busy');
  assert.equal(await busyHours(context, bob, ann), 'unknownUser');
  assert.equal(await busyHours(context, cy, ann), '10,16');
});

void test('a secret link serves the events until it is replaced or revoked', async () => {
  const { context, run, ann, put, calendarOf } = await officeIn(world);
  const app = calendarLinkApp({ ...context, bug: (_what, error) => assert.ifError(error) });
  const textAt = async (url: string): Promise<string> => await (await app.request(url)).text();
  await put(await calendarOf(ann), eventAt(10, 'SUMMARY:Fair', 'BEGIN:VALARM', 'TRIGGER:-PT5M', 'END:VALARM'));

  const { url } = await run('calendar link ann@');
  const headers = { 'if-none-match': (await app.request(url)).headers.get('etag')! };
  assert.equal((await app.request(url, { headers })).status, 304);
  await put(await calendarOf(ann), eventAt(12, 'SUMMARY:Doctor', 'CLASS:PRIVATE'));
  assert.deepEqual((await textAt(url)).match(/SUMMARY:\w+|VALARM/g)!.sort(), ['SUMMARY:Busy', 'SUMMARY:Fair']);

  const busy = (await run('calendar link ann@ --busy')).url;
  assert.equal((await app.request(url, { headers })).status, 404);
  assert.deepEqual((await textAt(busy)).match(/SUMMARY:\w+/g), ['SUMMARY:Busy', 'SUMMARY:Busy']);
  for (const [line, status] of [
    ['account disable ann@', 404],
    ['account enable ann@', 200],
    ['calendar unlink ann@', 404],
  ] as const) {
    await run(line);
    assert.equal((await app.request(busy)).status, status, line);
  }
});

void test('a room has bookers and limits, and shows colleagues only its times', async () => {
  const { context, run, cli, ann, bob, userAt, foreign, put, calendarOf } = await officeIn(world);
  await run('room add hall@ --name Hall --capacity 12 --max-duration 4h');
  const hall = await userAt('hall');
  const books = async (user: User) => await mayBook(context, user, (await roomOf(context, hall))!);
  assert.equal(await books(ann), true);
  assert.equal(await books({ ...ann, address: 'ann@other.example' }), false);

  await run('room set hall@ --bookers bob@,cy@ --recurring off');
  assert.match((await cli('room list')).text, /Hall +12 +bob@\S+, cy@\S+ +4 hours long, no series/);
  assert.deepEqual([await books(ann), await books(bob)], [false, true]);
  for (const line of ['account remove bob@', 'account remove cy@', 'account add bob@']) await run(line);
  assert.equal(await books(await userAt('bob')), false);

  await put(await calendarOf(hall), eventAt(10, 'SUMMARY:Merger'));
  assert.deepEqual(await foreign(ann), []);
  await run('calendar unhide ann@ hall@');
  assert.match((await listItems(context, (await foreign(ann))[0]!, everything)).items[0]!.text!, /SUMMARY:Busy/);

  for (const verb of ['set', 'remove']) assert.match((await cli(`room ${verb} ann@`)).err, /is not a room/);
  assert.match((await cli('room set hall@ --capacity many')).err, /a number such as 12/);
  assert.match((await cli('room set hall@ --max-duration 4')).err, /--max-duration cannot be "4".*4h/);
  assert.match((await cli('calendar link hall@ --calendar Calender')).err, /check the spelling/);
  await run('calendar link hall@ --calendar Calendar');
  await run('room remove hall@');
  assert.deepEqual(await foreign(ann), []);
});

void test("the organisation's book has the domain's people, rooms and groups, and syncs only changes", async () => {
  const { context, domain, run, ann, bob, cy, expireCaches } = await officeIn(world);
  const sync = async (since: string | null, thread: AccessContext = context) => {
    expireCaches();
    return await changesOf(thread, (await handleOf(thread, ann, organisation))!, { since, withText: true });
  };
  const dan = { source: 'ldap', id: 'dan', address: `dan@${domain}`, displayName: 'Dän', isEnabled: true } as const;
  await applyPerson(world.context, { ...dan, profile: { phone: '+1 555', department: 'R;D\nEND:VCARD' } });
  await applyPerson(world.context, { ...dan, id: 'spy', address: `spy@${domain}`, profile: { isHidden: true } });

  const lock = { name: 'eve', holder: 'test' };
  const attributes = {
    PhoneNumbers: [
      { type: 'home', value: '111' },
      { type: 'mobile', value: '222' },
    ],
  };
  const resource = { id: 'eve', attributes, domains: [domain], mapped: { address: null }, isDraft: false };
  await context.core.ask(scimResources, { kind: 'lock', lock }, context.options);
  await context.core.ask(
    scimResources,
    { kind: 'save', type: 'User', lock, resource, oldKeys: [], newKeys: [] },
    context.options,
  );
  await applyPerson(world.context, { source: 'scim', id: 'eve', address: `eve@${domain}`, isEnabled: true });
  for (const line of ['room add hall@', 'group create team@', 'address add boss@ --to ann@']) await run(line);

  const first = await sync(null);
  const cards = first.items.map(({ text }) => text).join('');
  assert.equal(
    cards
      .match(/(?<=^EMAIL.*:)\w+/gm)!
      .sort()
      .join(),
    'ann,bob,cy,dan,eve,hall,team',
  );
  assert.deepEqual(cards.match(/^(?:TEL|ORG).*/gm)!.sort(), [
    'ORG:;R\\;D END:VCARD',
    'TEL;TYPE=CELL:222',
    'TEL;TYPE=WORK,VOICE:+1 555',
  ]);
  assert.deepEqual(
    (await searchPeople(context, ann, 'DÄN')).map(({ address }) => address),
    [dan.address],
  );
  assert.equal((await sync(first.syncToken, without(context, bob.accountId))).syncToken, first.syncToken);

  await run('account disable cy@');
  await applyPerson(world.context, { ...dan, profile: { phone: '+1 666' } });
  const second = await sync(first.syncToken);
  assert.deepEqual(second.removed, [`${cy.accountId}.vcf`]);
  assert.deepEqual(
    second.items.map(({ text }) => text!.includes('+1 666')),
    [true],
  );
});

void test('unrelated customers in one domain see neither each other nor busy times', async (t) => {
  const { context, run, ann, bob, calendarOf } = await officeIn(world);
  await run('account set bob@ --name Hidden');
  await share(context, await calendarOf(ann), bob.address, 'read');
  const namesIn = async (thread: AccessContext) =>
    (await sharesOf(thread, ann, await calendarOf(ann))).map((each) => each.displayName).join('');
  assert.equal(await namesIn(context), 'Hidden');
  await run('set webmail.directory false');
  t.after(() => run('set webmail.directory true'));

  const thread = without(context, '');
  assert.equal(await handleOf(thread, ann, organisation), null);
  assert.deepEqual(await searchPeople(thread, ann, ''), []);
  assert.equal(await busyHours(thread, ann, bob), 'unknownUser');
  assert.equal(await namesIn(thread), '');
});

void test('Find a time leaves out only the edited occurrence, and only for its organiser', async () => {
  const { context, ann, bob, cy, put, calendarOf } = await officeIn(world);
  const calendar = await calendarOf(bob);
  await put(calendar, eventAt(10, `ORGANIZER:mailto:${ann.address}`, 'RRULE:FREQ=DAILY'));
  await put(calendar, eventAt(12, `ATTENDEE;PARTSTAT=DECLINED:mailto:${bob.address}`));
  await put(await calendarOf(cy), calendarText(['UID:away', 'DTSTART;VALUE=DATE:20270302']));

  const except = {
    collectionId: 'default',
    uid: 'at10',
    startMs: Date.UTC(2027, 2, 1, 10),
    endMs: Date.UTC(2027, 2, 1, 11),
  };
  const args = { ...day, endMs: Date.UTC(2027, 2, 3), timeZone: 'Australia/Sydney', except };
  const starts = async (user: User, email: string, from: AccessContext = context) => {
    const { list } = await queryFreeBusy({ ...from, user } as CollectionContext, { ...args, emails: [email] });
    return list[0]!.busy?.map(({ startMs }) => new Date(startMs).toISOString().slice(8, 13)).join() ?? 'unknown';
  };
  assert.equal(await starts(ann, bob.address), '02T10');
  assert.equal(await starts(cy, bob.address), '01T10,02T10');
  assert.equal(await starts(ann, cy.address), '01T13');
  assert.equal(await starts(ann, 'zoe@example.net'), 'unknown');
  assert.equal(await starts(ann, bob.address, without(context, bob.mailboxId)), 'unknown');

  await put(calendar, eventAt(10).replace('at10', 'other'));
  assert.equal(await starts(ann, bob.address), '01T10,02T10');
});

void test('the editor offers only the rooms that the user may book', async () => {
  const { context, run, ann, bob } = await officeIn(world);
  await run('room add board@ --name Board');
  await run('room add hall@ --name Hall');
  await run('room set board@ --bookers ann@');

  const namesFor = async (user: User) =>
    (await queryRooms({ ...context, user } as CollectionContext, {})).list.map(({ name }) => name);
  assert.deepEqual(await namesFor(ann), ['Board', 'Hall']);
  assert.deepEqual(await namesFor(bob), ['Hall']);
});
