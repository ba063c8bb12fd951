/** The methods of the calendar page, on the real actors. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { TaskPayload } from '../../../../../actors/delivery/scheduling/message.ts';
import { runTasks } from '../../../../../actors/delivery/scheduling/run-tasks.ts';
import { saveItem } from '../../../../../actors/delivery/scheduling/save.ts';
import type { Write } from '../../../../../actors/delivery/scheduling/stored.ts';
import {
  collectionDirectory,
  sharesChangedTopic,
} from '../../../../../actors/directory/collection-directory/protocol.ts';
import { requireHandle } from '../../../../../actors/edge/jmap/calendar/context.ts';
import { SearchIndex } from '../../../../../actors/edge/jmap/calendar/search-index.ts';
import type {
  EventChange,
  EventDetails,
  EventOccurrence,
  Scope,
} from '../../../../../actors/edge/jmap/calendar/shapes.ts';
import { CollectionFollower } from '../../../../../actors/edge/jmap/push/collection-follower.ts';
import { singleCall } from '../../../../../actors/edge/jmap/request.ts';
import { setShare } from '../../../../../actors/user-data/collection-access/sharing.ts';
import {
  collectionsChangedTopic,
  collectionsOf,
  type Right,
} from '../../../../../actors/user-data/collections/protocol.ts';
import { tryLater } from '../../../../../runtime/base/errors.ts';
import { calendar, hour, type Lines, time } from '../../../delivery/scheduling/meetings.ts';
import { type JmapUser, jmapUser } from '../jmap-world.ts';
import { pushWorld } from '../push/push-world.ts';

const world = await pushWorld();
after(() => world.stop());

const { services } = world;
const timeZone = 'Europe/Berlin';
const collection = { type: 'calendar', name: 'default' } as const;
const weekly = { frequency: 'weekly', count: 4 };
let serial = 0;

/** @param when the month, day and hour in 2099, as in `05-04T10`. That day is a Monday. */
const at = (when: string) => ({ start: `2099-${when}:00:00`, end: `2099-${when}:30:00`, timeZone, isAllDay: false });

function pageOf(user: JmapUser) {
  const { facts } = user.caller;
  const context = { ...services, options: user.options };
  const set = (args: object): Promise<EventChange> => user.call('Event/set', args);
  const list = async (args: object = {}): Promise<EventOccurrence[]> =>
    (await user.call('Event/query', { start: '2099-05-01', end: '2099-06-01', timeZone, ...args })).list;
  const open = async (index = 0): Promise<EventDetails> =>
    (await user.call('Event/get', { ref: (await list())[index]!.ref, timeZone })).event;
  const save = (base: EventDetails, scope: Scope, fields: object, more = {}) =>
    set({ action: 'update', ref: base.ref, scope, fields, base, ...more });
  return {
    ...user,
    context,
    facts,
    guest: { email: facts.address, name: '' },
    list,
    open,
    save,
    agenda: async (): Promise<string> =>
      (await list())
        .filter((each) => !each.isCancelled)
        .map((each) => `${each.start.slice(8, 13)} ${each.title}`)
        .join(', '),
    create: (fields: object, uid = `e${serial++}`) =>
      set({ action: 'create', collectionId: 'default', uid, fields: { title: 'A', time: at('05-04T10'), ...fields } }),
    edit: async (index: number, scope: Scope, fields: object, more = {}) =>
      save(await open(index), scope, fields, more),
    remove: async (index: number, scope: Scope) => set({ action: 'remove', ref: (await open(index)).ref, scope }),
    answer: async (index: number, scope: Scope, answer: string) =>
      set({ action: 'answer', ref: (await open(index)).ref, scope, answer }),
    undo: ({ undo }: EventChange) => set({ action: 'undo', undo }),
    search: async (text: string): Promise<string[]> =>
      (await user.call('Event/search', { text, timeZone })).list.map((each: EventOccurrence) => each.title),
    put: (...events: Lines[]) =>
      saveItem(context, {
        owner: facts.mailboxId,
        viewer: 'owner',
        collection,
        name: 'm.ics',
        text: calendar('m', ...events),
      }),
    grant: ({ caller }: JmapUser, right: Right) =>
      setShare(context, facts, collection, {
        grantee: `account:${caller.facts.accountId}`,
        address: caller.facts.address,
        right,
      }),
  };
}

type Page = ReturnType<typeof pageOf>;

const person = async (): Promise<Page> =>
  pageOf(jmapUser(services, (await world.addUser(`u${serial++}@example.org`)).caller));

async function answersIn(page: Page, field: 'guests' | 'rooms' = 'guests'): Promise<string> {
  const events = await Promise.all((await page.list()).map((_, index) => page.open(index)));
  return events.map((event) => event[field][0]!.answer![0]).join('');
}

/** Returns the page on another node, which calls `before` ahead of each write. */
function interrupted(page: Page, before: (count: number, command: Write) => unknown): Page {
  let count = 0;
  const ask = async (ref: never, command: Write & { kind: string }, options: never): Promise<unknown> => {
    if (command.kind === 'write') await before(++count, command);
    return await (world.core.ask as any)(ref, command, options);
  };
  const get = (core: any, name: string): unknown => (name === 'ask' ? ask : (core[name]?.bind?.(core) ?? core[name]));
  return pageOf(jmapUser({ ...services, core: new Proxy(world.core, { get }) }, page.caller));
}

void test('a weekly meeting follows the clock changes of Berlin, New York and Sydney, and a day keeps its date', async () => {
  const ann = await person();
  await ann.create({
    time: { ...at(''), start: '2027-03-08T09:00:00', end: '2027-03-08T10:00:00' },
    repetition: { frequency: 'weekly' },
  });
  await ann.create({ time: { start: '2027-03-28', end: '2027-03-29', timeZone: null, isAllDay: true } });

  const days = ['03-08', '03-15', '03-29', '04-05', '10-04', '11-01', '11-08'];
  const expected = {
    'Europe/Berlin': '09+01 09+01 09+02 09+02 09+02 09+01 09+01',
    'America/New_York': '03-05 04-04 03-04 03-04 03-04 04-04 03-05',
    'Australia/Sydney': '19+11 19+11 18+11 17+10 18+11 19+11 19+11',
  };
  for (const [zone, hours] of Object.entries(expected)) {
    const between = (start: string, end: string) =>
      ann.list({ start: `2027-${start}`, end: `2027-${end}`, timeZone: zone });
    const starts = (await between('03-01', '12-01'))
      .map(({ start }) => start)
      .filter((start) => days.includes(start.slice(5, 10)));
    assert.equal(starts.map((start) => start.slice(11, 13) + start.slice(19, 22)).join(' '), hours);

    assert.deepEqual(
      (await between('03-28', '03-29')).map(({ start, end }) => [start, end]),
      [['2027-03-28', '2027-03-29']],
    );
    assert.ok(
      ![...(await between('03-27', '03-28')), ...(await between('03-29', '03-30'))].some((each) => each.isAllDay),
    );
  }
});

void test('a new event has all its fields, and creating it again later adds nothing and can be undone', async () => {
  const ann = await person();
  const fields = {
    title: 'a; b, <i>c</i>',
    place: 'C:\\new',
    description: '<b>One</b>\nEND:VEVENT',
    link: 'https://example.org/?a=1,2',
    time: at('05-12T10'),
    reminders: [
      { by: 'mail', minutesBefore: 1_440 },
      { by: 'notification', minutesBefore: -540 },
    ],
    isPrivate: true,
    isBusy: false,
    repetition: { frequency: 'monthly', interval: 2, weekdays: [], weekOfMonth: 2, count: null, until: '2099-12-01' },
  };
  await ann.create(fields, 'once');
  await world.admin.pass(5_000);
  const again = await ann.create(fields, 'once');
  assert.partialDeepStrictEqual(await ann.open(), { ...fields, ref: again.ref });
  assert.equal((await ann.edit(0, 'all', fields)).undo, null);

  await ann.undo(again);
  assert.equal(await ann.agenda(), '');
});

void test('each change of a series keeps its exceptions and its count, and can be undone', async () => {
  const ann = await person();
  await ann.create({ repetition: weekly });
  await ann.remove(2, 'this');
  await ann.edit(2, 'this', { title: 'X' });

  const day = { start: '2099-05-11', end: '2099-05-12', timeZone: null, isAllDay: true };
  const dragged = { ...at(''), start: '2099-05-11T09:00:00-04:00', end: '2099-05-11T14:00:00Z' };
  const cases: [Scope, object | null, string][] = [
    ['this', { time: dragged }, '04T10 A, 11T15 A, 25T10 X'],
    ['following', { title: 'B', time: at('05-12T11') }, '04T10 A, 12T11 B, 26T11 X'],
    ['all', { title: 'B', time: at('05-10T08') }, '03T08 B, 10T08 B, 24T08 X'],
    ['all', { time: day }, '04 A, 11 A, 25 X'],
    ['all', { time: { ...at('05-11T10'), timeZone: 'America/New_York' } }, '04T16 A, 11T16 A, 25T16 X'],
    ['all', { repetition: null }, '11T10 A'],
    ['all', { repetition: { frequency: 'weekly', until: '2099-05-11' } }, '04T10 A, 11T10 A'],
    ['all', { repetition: { ...weekly, weekdays: ['TU', 'FR'] } }, '05T10 A, 08T10 A, 12T10 A, 15T10 A'],
    ['following', { repetition: { frequency: 'daily', count: 3 } }, '04T10 A, 11T10 A, 12T10 A'],
    ['this', null, '04T10 A, 25T10 X'],
    ['following', null, '04T10 A'],
    ['all', null, ''],
  ];
  for (const [scope, fields, expected] of cases) {
    const change = await (fields ? ann.edit(1, scope, fields) : ann.remove(1, scope));
    assert.equal(await ann.agenda(), expected);
    if (fields) assert.notEqual((await ann.call('Event/get', { ref: change.ref, timeZone })).event, null);

    await ann.undo(change);
    assert.equal(await ann.agenda(), '04T10 A, 11T10 A, 25T10 X', `after ${expected}`);
  }

  await ann.remove(0, 'this');
  await ann.edit(0, 'following', { time: at('05-12T10') });
  assert.equal(await ann.agenda(), '12T10 A, 26T10 X');
});

void test('an event or the rest of a series moves to another calendar, and back', async () => {
  const ann = await person();
  const work = {
    kind: 'create',
    viewer: 'owner',
    collection: { ...collection, name: 'work' },
    itemTypes: ['VEVENT'],
    properties: {},
  } as const;
  await world.core.ask(collectionsOf(ann.facts.mailboxId), work, ann.options);
  await ann.create({ repetition: weekly });

  const places = async (): Promise<string> => (await ann.list()).map(({ ref }) => ref.collectionId[0]).join('');
  for (const [scope, expected] of [
    ['all', 'wwww'],
    ['following', 'ddww'],
  ] as const) {
    const change = await ann.edit(2, scope, {}, { moveTo: 'work' });
    assert.equal(await places(), expected);
    await ann.undo(change);
    assert.equal(await places(), 'dddd');
  }
});

void test('rules and ranges of other programs survive', async () => {
  const ann = await person();
  await ann.put(
    [hour('04T10'), 'SUMMARY:A', 'RRULE:FREQ=MONTHLY;BYMONTHDAY=4,6,8,10'],
    [time('RECURRENCE-ID;RANGE=THISANDFUTURE', '06T10'), hour('06T12'), 'SUMMARY:B'],
  );
  assert.equal((await ann.open()).repetition, 'notUnderstood');
  await assert.rejects(ann.edit(0, 'all', { time: at('05-05T10') }), /ruleNotUnderstood/);

  await ann.edit(1, 'this', { title: 'C' });
  await ann.edit(3, 'following', { place: 'Hall' });
  assert.equal(await ann.agenda(), '04T10 A, 06T12 C, 08T12 B, 10T12 B');
});

void test('edits of two devices merge by field, and a conflict returns both values', async () => {
  const ann = await person();
  await ann.create({ repetition: weekly });
  const seen = await ann.open(1);
  const reminders = [5, 10].map((minutesBefore) => ({ by: 'notification', minutesBefore }));
  const slow = interrupted(
    ann,
    (count) => count === 1 && ann.save(seen, 'all', { time: at('05-11T12'), reminders: [reminders[0]] }),
  );

  const renamed = await slow.save(seen, 'all', { ...seen, title: 'B', reminders: [reminders[1]] });
  assert.partialDeepStrictEqual(await ann.open(1), { title: 'B', time: at('05-11T12'), reminders });

  assert.deepEqual((await ann.save(seen, 'all', { title: 'C', place: 'Hall' })).conflicts, [
    { field: 'title', mine: 'C', theirs: 'B' },
  ]);
  assert.equal((await ann.open()).place, '');

  const placed = await ann.edit(0, 'all', { place: 'Hall' });
  await ann.undo(renamed);
  assert.partialDeepStrictEqual(await ann.open(), { title: 'A', place: 'Hall' });
  await ann.edit(0, 'all', { place: 'Roof' });
  await assert.rejects(ann.undo(placed), /cannotUndo/);
});

void test('a split and its Undo need only their first write, which also stores the invitations in order', async () => {
  const ann = await person();
  const bob = await person();
  const failing = () => interrupted(ann, (count) => count > 1 && Promise.reject(tryLater('noLeader', 'No leader.')));
  await ann.create({ repetition: weekly });
  await failing().undo(await failing().edit(2, 'following', { title: 'B' }));
  assert.equal(await ann.agenda(), '04T10 A, 11T10 A, 18T10 A, 25T10 A');

  await ann.edit(0, 'all', { guests: [bob.guest] });
  await failing().edit(2, 'following', { title: 'B' });
  assert.equal(await ann.agenda(), '04T10 A, 11T10 A, 18T10 B, 25T10 B');

  const actor = collectionsOf(ann.facts.mailboxId);
  const tasks = await world.core.query(actor, { kind: 'tasks' }, ann.options);
  const [ending, invitation] = tasks.filter(({ isTimed }) => !isTimed).slice(-2);
  assert.equal(await world.core.ask(actor, { kind: 'claimTask', queue: invitation!.queue }, ann.options), null);
  await world.core.ask(actor, { kind: 'finishTask', id: ending!.id }, ann.options);
  await runTasks(ann.context, ann.facts.mailboxId);
  assert.match(await bob.agenda(), /18T10 B.*25T10 B/);
});

void test('a split that is overtaken, or interrupted between two accounts and repeated, doubles no occurrence', async () => {
  const ann = await person();
  const bob = await person();
  await ann.create({ repetition: weekly });
  await interrupted(ann, (count) => count === 1 && ann.remove(0, 'this')).edit(2, 'following', { title: 'B' });
  assert.equal(await ann.agenda(), '11T10 A, 18T10 B, 25T10 B');

  await ann.grant(bob, 'write');
  const seen = await bob.open(2);
  const move = (page: Page) => page.save(seen, 'following', { title: 'C' }, { moveTo: 'default' });
  const failing = interrupted(bob, (count) => count === 2 && Promise.reject(tryLater('noLeader', 'No leader.')));
  await assert.rejects(move(failing), /serverPartialFail/);
  assert.equal(await ann.agenda(), '11T10 A, 18T10 B, 25T10 B');
  await move(bob);
  assert.equal(await bob.agenda(), '11T10 A, 18T10 B, 25T10 C');
});

void test('the parts of a split in the calendar of a room must not overlap', async () => {
  const ann = await person();
  const room = await person();
  await room.create({ repetition: weekly });
  await room.grant(ann, 'write');
  await world.core.ask(
    collectionDirectory,
    { kind: 'setRoom', room: { accountId: room.facts.accountId, domain: 'example.org' } },
    ann.options,
  );

  await assert.rejects(ann.edit(2, 'following', { time: at('05-11T10') }), /roomTaken/);
  await ann.undo(await ann.edit(2, 'following', { title: 'B' }));
  assert.equal(await room.agenda(), '04T10 A, 11T10 A, 18T10 A, 25T10 A');
});

void test('the guests of a split meeting keep all occurrences wherever it is interrupted', async () => {
  for (let failsFrom = 1, isDone = false; !isDone; failsFrom++) {
    const ann = await person();
    const bob = await person();
    await ann.create({ repetition: weekly, guests: [bob.guest] });
    const seen = await ann.open(2);

    // Only the user's writes fail, so that the tasks need no second attempt.
    let saves = 0;
    const failing = interrupted(ann, (_count, { tasks = [] }) => {
      if (tasks.some(({ payload }) => (payload as TaskPayload).kind === 'deliver') && ++saves >= failsFrom)
        throw tryLater('noLeader', 'No leader.');
    });
    const [outcome] = await Promise.allSettled([failing.save(seen, 'following', { title: 'B' })]);
    isDone = outcome.status === 'fulfilled';
    assert.match(await bob.agenda(), /18T10.*25T10/);

    if (!isDone) await ann.save(seen, 'following', { title: 'B' });
    assert.equal(await bob.agenda(), '04T10 A, 11T10 A, 18T10 B, 25T10 B');
  }
});

void test('a refused split or move leaves no private event in the calendar of another', async () => {
  const ann = await person();
  const bob = await person();
  await ann.grant(bob, 'write');
  await ann.create({ repetition: weekly });
  await bob.create({ title: 'Secret', time: at('05-01T10'), isPrivate: true });
  const before = await ann.agenda();

  const moveTo = (await bob.open(1)).ref.collectionId;
  await assert.rejects(bob.edit(3, 'following', { isPrivate: true }), /notPermitted/);
  await assert.rejects(bob.edit(0, 'all', { place: 'Hall' }, { moveTo }), /notPermitted/);
  assert.equal(await ann.agenda(), before);
});

void test('answers for this, the following and all reach the organiser, and so does their Undo', async () => {
  for (const repetition of [weekly, { frequency: 'weekly' }]) {
    const ann = await person();
    const bob = await person();
    await ann.create({ repetition, guests: [bob.guest] });
    await assert.rejects(bob.edit(0, 'all', { title: 'B' }), /organiserOnly/);
    await bob.undo(await bob.answer(0, 'all', 'declined'));
    assert.equal(await answersIn(ann), 'nnnn');
    await bob.answer(0, 'all', 'accepted');

    const cases: [() => Promise<EventChange>, string][] = [
      [() => bob.answer(1, 'this', 'tentative'), 'ataa'],
      [() => bob.answer(2, 'following', 'declined'), 'aadd'],
      [() => bob.remove(1, 'this'), 'adaa'],
      [() => bob.remove(3, 'following'), 'aaad'],
      [() => bob.remove(0, 'all'), 'dddd'],
    ];
    for (const [act, expected] of cases) {
      const change = await act();
      assert.equal(await answersIn(ann), expected);
      await bob.undo(change);
      assert.deepEqual([await answersIn(ann), await answersIn(bob)], ['aaaa', 'aaaa'], `after ${expected}`);
    }
  }
});

void test('guests and rooms follow each change of the organiser, and its Undo', async () => {
  const ann = await person();
  const bob = await person();
  const room = await person();
  await world.core.ask(
    collectionDirectory,
    { kind: 'setRoom', room: { accountId: room.facts.accountId, domain: 'example.org', aheadMsMax: null } },
    ann.options,
  );
  await ann.create({ repetition: weekly, guests: [bob.guest], rooms: [room.guest] });
  const first = await ann.agenda();

  const check = async (what: string): Promise<void> => {
    assert.equal(await bob.agenda(), await ann.agenda(), what);
    assert.match(await answersIn(ann, 'rooms'), /^a*$/, what);
  };
  for (const scope of ['this', 'following', 'all'] as const) {
    for (const fields of [{ title: 'B' }, { time: at('05-12T11') }, null]) {
      const what = JSON.stringify([scope, fields]);
      const change = await (fields ? ann.edit(1, scope, fields) : ann.remove(1, scope));
      await check(what);
      await ann.undo(change);
      await check(`Undo of ${what}`);
      assert.equal(await ann.agenda(), first);
    }
  }
});

void test('a room takes the free dates on request, and counts as booked only while its calendar agrees', async () => {
  const [ann, bob, room] = [await person(), await person(), await person()];
  const { accountId, mailboxId } = room.facts;
  const { core, options } = room.context;
  await core.ask(collectionDirectory, { kind: 'setRoom', room: { accountId, domain: 'example.org' } }, options);
  await bob.create({ time: at('05-11T10'), rooms: [room.guest] });
  const { ref } = await ann.create({ repetition: weekly, rooms: [room.guest] });
  assert.equal(await answersIn(ann, 'rooms'), 'dddd');
  assert.equal((await ann.open()).mayBookFreeDates, true);

  await ann.call('Event/set', { action: 'bookFreeDates', ref });
  assert.equal(await answersIn(ann, 'rooms'), 'adaa');
  assert.equal((await ann.open(1)).mayBookFreeDates, false);
  await ann.edit(0, 'all', { title: 'B' });
  assert.equal(await answersIn(ann, 'rooms'), 'adaa');

  const changes = [{ kind: 'remove', collection, name: (await room.open()).ref.name }] as const;
  await core.ask(collectionsOf(mailboxId), { kind: 'write', viewer: 'owner', changes }, options);
  assert.equal(await answersIn(ann, 'rooms'), 'dddd');
  assert.equal(await answersIn(bob, 'rooms'), 'a');
  await world.admin.json(['account', 'remove', room.facts.address, '--yes']);
  assert.equal(await answersIn(bob, 'rooms'), 'd');
});

void test('a room that was invited like a guest stays booked through a split and its Undo', async () => {
  const ann = await person();
  const { facts, guest } = await person();
  const room = { accountId: facts.accountId, domain: 'example.org', aheadMsMax: null };
  await world.core.ask(collectionDirectory, { kind: 'setRoom', room }, ann.options);
  await ann.create({ repetition: weekly, guests: [guest] });

  const change = await ann.edit(2, 'following', { title: 'B' });
  assert.equal(await answersIn(ann, 'rooms'), 'aaaa');
  await ann.undo(change);
  assert.equal(await answersIn(ann, 'rooms'), 'aaaa');
});

void test('each change says who gets a message, and one without notice can be followed by the invitation', async () => {
  const [ann, bob] = [await person(), await person()];
  const outside = 'cy@example.net';
  const both = [bob.guest.email, outside];
  const untold = async () => (await ann.open()).guests.filter((each) => each.isUntold).map((each) => each.email);
  const fields = { title: 'A', time: at('05-04T10'), guests: [bob.guest, { email: outside }] };
  const quietly = { action: 'create', collectionId: 'default', uid: 'quiet', fields, sendsNoMail: true };

  assert.deepEqual((await ann.call('Event/set', quietly)).told, { notified: [], untold: both, failed: [], held: [] });
  assert.equal(await bob.agenda(), '04T10 A');
  assert.deepEqual(await untold(), [outside]);
  const { ref } = await ann.open();
  assert.deepEqual((await ann.call('Event/set', { action: 'invite', ref })).told.notified, [outside]);
  assert.deepEqual(await untold(), []);
  assert.equal(await bob.error('Event/set', { action: 'invite', ref: (await bob.open()).ref }), 'organiserOnly');

  assert.deepEqual((await bob.answer(0, 'all', 'accepted')).told!.notified, [ann.guest.email]);
  assert.deepEqual((await ann.edit(0, 'all', { isBusy: false })).told!.notified, []);
  const moved = await ann.edit(0, 'all', { time: at('05-05T10') });
  for (const { told } of [moved, await ann.undo(moved)]) assert.deepEqual(told!.notified, both);

  await ann.edit(0, 'all', { time: at('05-06T10') }, { sendsNoMail: true });
  assert.deepEqual(await untold(), [outside], 'the guest has the former time');

  const removed = await ann.call('Event/set', { action: 'remove', ref, scope: 'all', sendsNoMail: true });
  for (const { told } of [removed, await ann.undo(removed)]) assert.deepEqual([told.notified, told.untold], [[], both]);
});

void test('a guest whose calendar refuses the invitation is not reported as notified', async () => {
  const [ann, bob] = [await person(), await person()];
  await bob.create({ guests: [{ email: 'cy@example.net' }] }, 'taken');

  const { told } = await ann.create({ guests: [bob.guest] }, 'taken');
  assert.deepEqual([told!.notified, told!.failed], [[], [bob.guest.email]]);
});

void test('the guests of a meeting that another organises are marked and reported as not told', async () => {
  const ann = await person();
  await ann.put([hour('04T10'), 'ORGANIZER:mailto:old@example.com', 'ATTENDEE:mailto:cy@example.net']);

  assert.partialDeepStrictEqual(await ann.open(), { guests: [{ isUntold: true }], mayInvite: false });
  assert.deepEqual((await ann.edit(0, 'all', { time: at('05-05T10') })).told!.untold, ['cy@example.net']);
});

void test('a file reaches the guests, stays private, and fits neither beyond the limit nor into a series', async () => {
  const [ann, bob, cy] = [await person(), await person(), await person()];
  const bytes = (kib: number): string => Buffer.alloc(kib << 10).toString('base64');
  const file = (kib: number) => ({ name: 'a.bin', type: '', url: null, data: bytes(kib) });
  await ann.grant(cy, 'read');
  await ann.create({ attachments: [file(500)], guests: [bob.guest], isPrivate: true });

  assert.deepEqual((await bob.open()).attachments, [file(500)]);
  assert.deepEqual((await cy.open()).attachments, []);
  await assert.rejects(ann.edit(0, 'all', { attachments: [file(500), file(1)] }), /limit is 512000/);
  await ann.undo(await ann.edit(0, 'all', { attachments: [] }));
  assert.equal((await bob.open()).attachments!.length, 1);

  await cy.create({ time: at('05-01T10'), repetition: weekly });
  await assert.rejects(cy.edit(0, 'all', { attachments: [file(1)] }), /entire series/);
  await cy.edit(0, 'this', { attachments: [file(1)] });
  assert.deepEqual((await cy.open()).attachments, [file(1)]);
});

void test('search follows changes, and a colleague neither finds, reads nor changes a private event', async () => {
  const ann = await person();
  const bob = await person();
  await ann.grant(bob, 'write');
  await ann.create({ title: 'Zahnärztin', description: '歯医者の予約', repetition: weekly });
  await ann.edit(2, 'this', { title: 'Surgery' });
  assert.deepEqual(await bob.search('ZAHNAR 予約'), ['Zahnärztin']);
  assert.deepEqual(await bob.search('su'), ['Surgery']);

  await ann.edit(0, 'this', { isPrivate: true });
  assert.deepEqual(await ann.search('surg'), ['Surgery']);
  assert.deepEqual([await bob.search('surg'), await bob.search('busy')], [[], []]);
  assert.doesNotMatch(JSON.stringify([await bob.list(), await bob.open(2)]), /Zahn|Surgery|予約/);
  await assert.rejects(bob.edit(0, 'all', { title: 'B' }), /notPermitted/);

  await ann.remove(0, 'all');
  assert.deepEqual(await ann.search('surg'), []);
});

void test('the index reads each item once, and finds the same if it has no space', async () => {
  const ann = await person();
  const call = singleCall(services, ann.caller, { isAbandoned: () => false, confirm: () => Promise.resolve() });
  const context = { ...ann.context, call, user: ann.facts };
  for (const title of ['Apple', 'Apricot', 'Pear']) await ann.create({ title });

  for (const [bytesMax, expected] of [
    [1_000_000, 3],
    [2_000, 6],
  ] as const) {
    let reads = 0;
    const index = new SearchIndex(({ text }) => ({ texts: [text], value: ++reads }), bytesMax);
    const handle = await requireHandle(context, 'calendar', 'default');
    const found = await Promise.all(['ap', 'pear'].map((text) => index.find(context, handle, text)));
    assert.deepEqual([...found.map(({ length }) => length), reads], [2, 1, expected]);
  }
});

void test('push reports own and shared changes, outlasts a failover, and ends with its last listener', async () => {
  const ann = await person();
  const bob = await person();
  const states: string[] = [];
  const stop = new CollectionFollower(world.edge).follow(bob.facts, (state) => void states.push(state));
  const countAfter = async (topic: string, { facts }: Page): Promise<number> => {
    await world.publish(topic, facts.mailboxId);
    await world.pass(6_000);
    return states.length;
  };
  assert.equal(await countAfter(collectionsChangedTopic, ann), 1);
  await bob.create({});
  assert.equal(await countAfter(collectionsChangedTopic, bob), 2);
  await ann.grant(bob, 'read');
  assert.equal(await countAfter(sharesChangedTopic, ann), 3);

  await ann.create({});
  world.link.isDown = true;
  assert.equal(await countAfter(collectionsChangedTopic, ann), 3);
  world.link.isDown = false;
  await world.pass(6_000);
  assert.equal(states.length, 4);

  stop();
  assert.deepEqual(
    world.topics().filter((topic) => topic.startsWith('collection')),
    [],
  );
});

void test('bad input, a password for mail only and calendars that are off are refused', async () => {
  const ann = await person();
  await assert.rejects(ann.create({ time: { ...at('05-04T10'), end: '2099-05-04T09:00:00' } }), /invalidTime/);
  await assert.rejects(ann.create({ repetition: { frequency: 'daily', until: '2099-05-03' } }), /invalidTime/);
  await assert.rejects(ann.create({ guests: [{ email: 'bob' }] }), /invalidGuest/);
  await assert.rejects(ann.create({ time: at('02-30T10') }), /invalidArguments/);
  await assert.rejects(ann.list({ timeZone: 'Mars/Olympus' }), /invalidArguments/);
  await assert.rejects(ann.list({ end: '2199-01-01' }), /invalidArguments/);
  assert.equal(await ann.error('Event/set', { action: 'undo', undo: '{' }), 'invalidArguments');
  assert.equal(await ann.agenda(), '');

  assert.equal(await jmapUser(services, { ...ann.caller, scopes: ['mail'] }).error('Collection/get'), 'forbidden');
  await world.admin.json(['set', 'dav.enabled', 'false']);
  assert.equal(await ann.error('Collection/get'), 'forbidden');
});
