/** Scheduling between the calendars of colleagues and rooms, on the real actors. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { answerInvitation } from '../../../../actors/delivery/scheduling/answer.ts';
import { handOverMeetings } from '../../../../actors/delivery/scheduling/hand-over.ts';
import type { SchedulingContext } from '../../../../actors/delivery/scheduling/message.ts';
import { runTasks } from '../../../../actors/delivery/scheduling/run-tasks.ts';
import { moveItem, removeItem } from '../../../../actors/delivery/scheduling/save.ts';
import { accountAt } from '../../../../actors/user-data/collection-access/people.ts';
import { collectionsOf } from '../../../../actors/user-data/collections/protocol.ts';
import { fallback, tryLater } from '../../../../runtime/base/errors.ts';
import { options } from '../filter/filter-world.ts';
import { agendaOf, alarm, calendar, daily, guest, hour, type Lines, people, time } from './meetings.ts';
import { expectAtRest } from '../../admin/admin-world.ts';
import { type Account, openCalendarWorld } from './calendar-world.ts';

const {
  agenda,
  append,
  context,
  core,
  homeOf,
  inboxCount,
  invite,
  itemOf,
  mailCount,
  newRoom,
  person,
  placeOf,
  reply,
  run,
  save,
  share,
  tasksOf,
  textOf,
  trio,
  world,
} = await openCalendarWorld();

function coreWith(replaced: Partial<typeof core>): typeof core {
  const get = (_: unknown, name: keyof typeof core): unknown => {
    const value: unknown = Reflect.get(name in replaced ? replaced : core, name);
    return typeof value === 'function' ? value.bind(core) : value;
  };
  return new Proxy(core, { get });
}

/** Returns the context of another thread. It dies after `commandsMax` commands, and gets no answer to the last. */
function thread(commandsMax = Infinity): SchedulingContext & { hasDied(): boolean } {
  let count = 0;
  const ask: typeof core.ask = async (...call) => {
    const own = ++count;
    const answer = own <= commandsMax ? await core.ask(...call) : null;
    if (own >= commandsMax) throw tryLater('deadlinePassed', 'The node is down.');
    return answer as never;
  };
  return { ...context, core: coreWith({ ask }), hasDied: () => count >= commandsMax };
}

/** Lets the claims end, and runs the tasks as two nodes at once do after a failover. */
async function recover(...accounts: Account[]): Promise<void> {
  await world.admin.pass(21_000);
  await Promise.all([...accounts, ...accounts].map(({ mailboxId }) => runTasks(thread(), mailboxId)));
  assert.deepEqual((await Promise.all(accounts.map(tasksOf))).flat(), []);
}

void test('an update does not bring back what a guest of single occurrences has deleted', async () => {
  const [ann, bob] = await trio();
  const single = (when: string): Lines => [time('RECURRENCE-ID', when), hour(when), invite(ann, bob)];
  const series = [hour('04T10'), daily, invite(ann)];
  await save(ann, [series, single('05T10'), single('06T10')]);
  await save(bob, [single('06T10')]);

  await save(ann, [series, single('05T10'), [...single('06T10'), 'SUMMARY:New']]);
  assert.deepEqual(await agenda(bob), ['06T10 NEEDS-ACTION']);

  await save(ann, [series, single('05T10')]);
  assert.deepEqual(await agenda(bob), ['05T10 DECLINED']);
});

void test('an occurrence stays moved if the client of a guest leaves it out, and can still be deleted', async () => {
  const [ann, bob] = await trio();
  const series = [hour('04T10'), daily, invite(ann, bob)];
  await save(ann, [series, [time('RECURRENCE-ID', '05T10'), hour('05T15'), invite(ann, bob)]]);

  const accepted = [hour('04T10'), daily, invite(ann), guest(bob.address, 'ACCEPTED')];
  await save(bob, [accepted]);
  for (const who of [ann, bob])
    assert.deepEqual(await agenda(who, bob), ['04T10 ACCEPTED', '05T15 NEEDS-ACTION', '06T10 ACCEPTED']);

  await save(bob, [[...accepted, time('EXDATE', '05T10')]]);
  assert.deepEqual(await agenda(bob), ['04T10 ACCEPTED', '06T10 ACCEPTED']);
});

void test('a colleague gets the meeting and one message, and another domain gets only the message', async () => {
  const [ann, bob, cat] = await trio();
  await run('domain add other.example');
  await run('account add dan@other.example');
  const dan = (await accountAt(context, 'dan@other.example'))!;
  const saved = await save(ann, [[hour('04T10'), invite(ann, bob, cat, dan), alarm(15)]]);
  assert.deepEqual([await agenda(bob), await inboxCount(bob), await agenda(dan)], [['04T10 NEEDS-ACTION'], 1, []]);
  assert.deepEqual((await textOf(ann)).match(/(?<=SCHEDULE-STATUS=)[\d.]+/g), ['1.2', '1.2', '1.1']);
  assert.doesNotMatch(await textOf(bob), /VALARM|SCHEDULE-|METHOD/);

  await reply(bob, 'ACCEPTED');
  assert.deepEqual([await agenda(ann, bob), await agenda(cat, bob)], [['04T10 ACCEPTED'], ['04T10 ACCEPTED']]);
  assert.deepEqual([saved.etag, saved.scheduleTag], [null, (await itemOf(ann))!.scheduleTag]);
  await expectAtRest(() => Promise.all([ann, bob, cat, dan].map(mailCount)), [1, 1, 1, 1]);

  await removeItem(context, await placeOf(cat));
  assert.deepEqual(await agenda(ann, cat), ['04T10 DECLINED']);
  await removeItem(context, await placeOf(ann));
  assert.deepEqual([await agenda(bob), await agenda(cat)], [['04T10 CANCELLED'], []]);
});

void test('dismissing an alarm sends nothing', async () => {
  const [ann, bob] = await trio();
  await save(ann, [[hour('04T10'), invite(ann, bob), alarm(15)]]);
  await reply(bob, 'ACCEPTED');
  for (const [who, other] of [
    [ann, bob],
    [bob, ann],
  ] as const) {
    const { state } = await homeOf(other);
    const { etag } = await append(who, 'X-MOZ-LASTACK:20990504T074500Z', 'LAST-MODIFIED:20990504T074500Z');
    assert.deepEqual(
      [etag, (await homeOf(other)).state, await mailCount(other)],
      [(await itemOf(who))!.etag, state, 1],
    );
  }
});

void test('an update keeps the answers that its client has not seen, and the alarms of attendees; a move asks again', async () => {
  const [ann, bob] = await trio();
  const ifScheduleTag = (await save(ann, [[hour('04T10'), daily, invite(ann, bob)]])).scheduleTag!;
  await reply(bob, 'ACCEPTED');
  await append(bob, time('EXDATE', '05T10'), ...alarm(7));

  await save(ann, [[hour('04T10'), daily, invite(ann, bob), 'SUMMARY:New', alarm(15)]], { ifScheduleTag });
  assert.deepEqual(await agenda(ann, bob), ['04T10 ACCEPTED', '05T10 DECLINED', '06T10 ACCEPTED']);
  assert.deepEqual(await agenda(bob), ['04T10 ACCEPTED', '06T10 ACCEPTED']);
  assert.equal(await inboxCount(ann), 2);
  await assert.rejects(save(ann, [hour('04T10')], { ifScheduleTag }), { code: 'itemChanged' });

  await save(ann, [[hour('04T12'), invite(ann), guest(bob.address, 'ACCEPTED')]]);
  assert.deepEqual([await agenda(ann, bob), await agenda(bob)], [['04T12 NEEDS-ACTION'], ['04T12 NEEDS-ACTION']]);
  assert.deepEqual((await textOf(bob)).match(/SEQUENCE.*|TRIGGER.*/g), ['SEQUENCE:1', 'TRIGGER:-PT7M']);
});

void test('an answer that Thunderbird saves before it has synced reaches the organiser, and leaves one copy', async () => {
  const [ann, bob] = await trio();
  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  const lines = [`ORGANIZER;SCHEDULE-AGENT=CLIENT:mailto:${ann.address}`, guest(bob.address, 'ACCEPTED')];
  await assert.rejects(save(bob, [[hour('04T09'), lines]], { name: 'm.ics', ifEtag: null }), { code: 'organiserOnly' });
  await save(bob, [[hour('04T10'), lines]], { name: 'm.ics', ifEtag: null });
  assert.deepEqual([await agenda(ann, bob), (await itemOf(bob))!.name], [['04T10 ACCEPTED'], 'm.ics']);
});

void test('aliases and MAILTO: match in any case', async () => {
  const [ann, bob] = await trio();
  await run(`address add boss@example.org --to ${ann.address}`);
  await run(`address add bobby@example.org --to ${bob.address}`);
  const organiser = 'ORGANIZER:MAILTO:Boss@Example.ORG';
  await save(ann, [[hour('04T10'), organiser, 'ATTENDEE:MailTo:BOBBY@example.org', guest(ann.address, 'ACCEPTED')]]);
  await reply(bob, 'ACCEPTED', 'bobby@example.org');
  assert.deepEqual(
    [agendaOf(await textOf(ann), 'bobby@example.org'), await agenda(ann)],
    [['04T10 ACCEPTED'], ['04T10 ACCEPTED']],
  );

  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  assert.deepEqual(await agenda(bob), ['04T10 NEEDS-ACTION']);
  assert.doesNotMatch(await textOf(bob), /boss|bobby/i);
});

void test("a colleague can neither take over a meeting by its UID nor invite in another's name", async () => {
  const [ann, bob, eve] = await trio();
  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  const before = [await textOf(ann), await textOf(bob)];
  await save(eve, [[hour('09T10'), invite(eve, ann, bob), 'SEQUENCE:9']]);
  assert.match(await textOf(eve), /SCHEDULE-STATUS=3\.8/);
  await removeItem(context, await placeOf(eve));
  await save(eve, [[hour('09T10'), invite(ann, bob), guest(eve.address, 'ACCEPTED'), 'SEQUENCE:9']]);
  assert.deepEqual([await textOf(ann), await textOf(bob)], before);
});

void test('the members of a group are invited and uninvited with it, and those of a list stay hidden', async () => {
  const [ann, bob, cat] = await trio();
  await run(`group create team@example.org ${bob.address} ${ann.address}`);
  await run(`group create news@example.org ${cat.address} --list`);
  await save(ann, [[hour('04T10'), people(ann.address, 'team@example.org', 'news@example.org')]]);
  await reply(bob, 'TENTATIVE');
  assert.deepEqual([await agenda(ann, bob), (await textOf(ann)).includes(cat.address)], [['04T10 TENTATIVE'], false]);

  await save(ann, [], { text: (await textOf(ann)).replace(/ATTENDEE.*:mailto:team@example.org\r\n/, '') });
  assert.deepEqual(await agenda(bob), ['04T10 CANCELLED']);
});

void test('a writer of a shared calendar invites for its owner, and a reader cannot', async () => {
  const [ann, bob, aide] = await trio();
  const events = [[hour('04T10'), invite(aide, bob)]];
  await assert.rejects(save(ann, events, await share(ann, aide, 'read')), { code: 'notPermitted' });
  const writer = await share(ann, aide, 'write');
  await save(ann, events, writer);
  assert.match(await textOf(bob), new RegExp(`ORGANIZER;SENT-BY="mailto:${aide.address}".*:mailto:${ann.address}`));

  const move = { from: { ...(await placeOf(ann)), ...writer }, to: await placeOf(aide), overwrites: true };
  await assert.rejects(moveItem(context, move), { code: 'notPermitted' });
});

void test('a meeting moves between calendars without a message, and answers follow it', async () => {
  const [ann, bob] = await trio();
  const work = { type: 'calendar', name: 'work' } as const;
  await core.ask(
    collectionsOf(ann.mailboxId),
    { kind: 'create', viewer: 'owner', collection: work, itemTypes: ['VEVENT'], properties: {} },
    options,
  );
  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  await assert.rejects(save(ann, [], { text: await textOf(ann), collection: work }), { code: 'meetingExists' });

  const from = await placeOf(ann);
  await moveItem(context, { from, to: { ...from, collection: work }, overwrites: false });
  await reply(bob, 'ACCEPTED');
  assert.deepEqual([await agenda(ann, bob), await inboxCount(bob)], [['04T10 ACCEPTED'], 1]);
});

void test('a writer by membership moves an item within the account, and a reader does not', async () => {
  const owner = await person();
  await save(owner, [hour('04T10')]);
  const move = async (atLeast: 'read' | 'write') => {
    const from = { ...(await placeOf(owner)), viewer: { grantees: [], atLeast } };
    await moveItem(context, { from, to: { ...from, name: 'moved.ics' }, overwrites: false });
  };

  await assert.rejects(move('read'), { code: 'notPermitted' });
  await move('write');
  assert.equal((await itemOf(owner))?.name, 'moved.ics');
});

void test('too many attendees or exceptions are refused, and a past meeting is not mailed', async () => {
  const ann = await person();
  const crowd = Array.from({ length: 501 }, (_, at) => `p${at}@crowd.example`);
  await assert.rejects(save(ann, [[hour('04T10'), people(ann.address, ...crowd)]]), { code: 'tooManyAttendees' });

  const days = Array.from({ length: 1_001 }, (_, at) => `${2100 + at}0504T080000Z`);
  const series = [hour('04T10'), 'RRULE:FREQ=YEARLY', invite(ann)];
  const ownLists = days.slice(0, 100).map((day, at) => [`RECURRENCE-ID:${day}`, guest(crowd[at]!)]);
  for (const events of [[[...series, `EXDATE:${days.join()}`]], [series, ...ownLists]])
    await assert.rejects(save(ann, events), { code: 'tooManyOccurrences' });

  const past = ['DTSTART:20200101T100000Z', invite(ann), guest(crowd[0]!, 'ACCEPTED')];
  await save(ann, [past]);
  assert.deepEqual([await textOf(ann), await world.queued('crowd.example')], [calendar('m', past), []]);
});

void test('an invitation from a message is filed and answered once, unless it is outdated', async () => {
  const [ann, bob] = await trio();
  const answer = (text: string) =>
    answerInvitation(context, { account: bob, text, address: bob.address, answer: 'ACCEPTED' });
  const outside = calendar('far', [hour('04T10'), people('eve@far.example', 'list@far.example')]);
  await answer(outside);
  await answer(outside);
  assert.deepEqual(await agenda(bob, bob, 'far'), ['04T10 ACCEPTED']);
  await expectAtRest(() => world.queued('far.example'), ['eve@far.example']);

  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  const invitation = await textOf(bob);
  await removeItem(context, await placeOf(ann));
  await removeItem(context, await placeOf(bob));
  await assert.rejects(answer(invitation), { code: 'invitationOutdated' });
});

void test('a room is checked again when a meeting or one occurrence moves', async () => {
  const [ann, bob] = await trio();
  const room = await newRoom();
  await save(bob, [[hour('05T12'), invite(bob, room), 'TRANSP:TRANSPARENT']], { uid: 'b' });
  const series = [hour('04T11'), daily, invite(ann, room)];
  await save(ann, [series]);
  await save(ann, [series, [time('RECURRENCE-ID', '05T11'), hour('05T12'), invite(ann, room)]]);
  assert.deepEqual(await agenda(ann, room), ['04T11 ACCEPTED', '05T12 DECLINED', '06T11 ACCEPTED']);

  // The occurrence returns to a time that has been taken meanwhile.
  await save(bob, [[hour('05T11'), invite(bob, room)]], { uid: 'b' });
  await save(ann, [series]);
  assert.deepEqual(await agenda(ann, room), ['04T11 ACCEPTED', '05T11 DECLINED', '06T11 ACCEPTED']);
  assert.deepEqual(await agenda(room), ['04T11 ACCEPTED', '06T11 ACCEPTED']);

  await save(bob, [[hour('06T11'), invite(bob, room)]], { uid: 'b' });
  assert.deepEqual([await agenda(bob, room, 'b'), await agenda(room, room, 'b')], [['06T11 DECLINED'], []]);
  await expectAtRest(
    async () => (await world.sources(bob.address)).map((text) => text.includes('already booked')),
    [true],
  );
  await removeItem(context, await placeOf(ann));
  assert.deepEqual([await agenda(room), await mailCount(room)], [[], 0]);
});

void test('a room applies its policy, and sees endless series, whole days and direct writes', async () => {
  const [ann, bob] = await trio();
  let count = 0;
  const accepts = async (room: Account, ...lines: Lines): Promise<boolean> => {
    const uid = `r${++count}`;
    await save(ann, [[...lines, invite(ann, room)]], { uid });
    return /PARTSTAT=(ACCEPTED|DECLINED)/.exec(await textOf(ann, uid))![1] === 'ACCEPTED';
  };
  for (const policy of [
    { bookers: [`account:${bob.accountId}`] },
    { durationMsMax: 60_000 },
    { aheadMsMax: 60_000 },
    { allowsRecurring: false },
  ] as const)
    assert.equal(await accepts(await newRoom(policy), hour('04T10'), daily), false);

  const room = await newRoom();
  assert.equal(await accepts(room, hour('04T10'), 'RRULE:FREQ=MINUTELY'), false);
  assert.equal(await accepts(room, hour('04T00'), 'RRULE:FREQ=WEEKLY'), true);
  assert.equal(await accepts(room, hour('05T00'), 'RRULE:FREQ=MONTHLY'), false);
  assert.equal(await accepts(room, 'DTSTART;VALUE=DATE:20990511'), false);
  assert.equal(await accepts(room, 'DTSTART;VALUE=DATE:20990510'), true);

  const writer = await share(room, bob, 'write');
  await assert.rejects(save(room, [hour('18T00')], writer), { code: 'roomTaken' });
  await save(bob, [hour('18T00')]);
  await assert.rejects(
    moveItem(context, { from: await placeOf(bob), to: { ...(await placeOf(room)), ...writer }, overwrites: false }),
    { code: 'roomTaken' },
  );
  await save(room, [hour('18T01')], writer);
  assert.equal(await accepts(room, hour('18T01')), false);
});

void test('one of many threads that book a room at once gets it', async () => {
  const ann = await person();
  const room = await newRoom();
  const uids = Array.from({ length: 12 }, (_, at) => `u${at}`);
  await Promise.all(uids.map((uid) => save(ann, [[hour('04T10'), invite(ann, room)]], { uid, via: thread() })));
  const answers = await Promise.all(uids.map((uid) => agenda(ann, room, uid)));
  assert.deepEqual(answers.flat().sort(), ['04T10 ACCEPTED', ...uids.slice(1).map(() => '04T10 DECLINED')]);
});

void test('an invitation arrives exactly once, after whichever command its thread dies', async () => {
  const [ann, bob] = await trio();
  const room = await newRoom();
  for (let count = 1; ; count++) {
    const via = thread(count);
    const uid = `cut${count}`;
    const when = `${String(count).padStart(2, '0')}T10`;
    await save(ann, [[hour(when), invite(ann, bob, room), guest('eve@cut.example')]], { uid, via }).catch(
      fallback(null, 'deadlinePassed'),
    );
    await recover(ann, room);

    for (const who of [ann, bob, room]) assert.deepEqual(await agenda(who, room, uid), [`${when} ACCEPTED`]);
    const counts = async () => [
      await inboxCount(ann),
      await inboxCount(bob),
      await mailCount(bob),
      (await world.queued('cut.example')).length,
    ];
    await expectAtRest(counts, [count, count, count, count]);
    if (!via.hasDied()) return assert.ok(count > 10);
  }
});

void test('later changes wait for an interrupted one', async () => {
  const [ann, bob] = await trio();
  await save(ann, [[hour('04T10'), invite(ann, bob)]], { via: thread(2) });
  await removeItem(context, await placeOf(ann));
  assert.equal((await tasksOf(ann)).length, 2);

  await recover(ann);
  assert.deepEqual(await agenda(bob), ['04T10 CANCELLED']);
});

void test('failed and discarded tasks are counted, and the user hears of each lost change', async () => {
  const [ann, bob] = await trio();
  const ref = collectionsOf(ann.mailboxId);
  await save(ann, [[hour('04T10'), invite(ann, bob)]], { via: thread(2) });
  const tasks = [{ id: 'in', queue: 'in', payload: { kind: 'incoming', author: 'guest@outside.test' } }];
  await core.ask(ref, { kind: 'write', viewer: 'owner', changes: [], tasks }, options);

  const counted: string[] = [];
  const count = (name: string): void => void counted.push(name);
  const askInVain = () => Promise.reject(tryLater('deadlinePassed', 'The node is down.'));
  const askAfterManyAttempts: typeof core.ask = async (...call) => {
    const answer: any = await core.ask(...call);
    return answer?.attempts === undefined ? answer : { ...answer, attempts: 721 };
  };
  await world.admin.pass(21_000);
  for (const ask of [askInVain, askAfterManyAttempts])
    await runTasks({ ...context, core: coreWith({ ask, count }), log: undefined }, ann.mailboxId);

  assert.deepEqual(await tasksOf(ann), []);
  const notices = (await world.sources(ann.address)).join();
  assert.match(notices, /A change in your calendar was not sent/);
  assert.match(notices, /Your calendar may lack a change/);
  assert.deepEqual(
    counted.flatMap((name) => /^ringpost_scheduling_(.*)_total/.exec(name)?.[1] ?? []),
    ['task_failures', 'tasks_discarded', 'tasks_discarded'],
  );
});

void test("a leaver's meeting passes on with its answers and room, even if the hand-over is interrupted", async () => {
  for (const commandsMax of [1, 2, Infinity]) {
    const [ann, bob, cat] = await trio();
    const room = await newRoom();
    await save(ann, [[hour('04T10'), invite(ann, bob, room)]]);
    await save(ann, [[hour('09T10'), invite(ann, bob), 'CLASS:PRIVATE']], { uid: 'private' });
    await reply(bob, 'ACCEPTED');
    await handOverMeetings(thread(commandsMax), { from: ann, to: cat }).catch(fallback(0, 'deadlinePassed'));
    await handOverMeetings(context, { from: ann, to: cat });
    await recover(cat, room);

    await removeItem(context, await placeOf(ann));
    assert.deepEqual(
      [await agenda(cat, bob), await agenda(room), await inboxCount(bob)],
      [['04T10 ACCEPTED'], ['04T10 ACCEPTED'], 3],
    );
    assert.equal(await textOf(cat, 'private'), '');
    assert.equal((await handOverMeetings(context, { from: cat, to: null })).count, 1);
    assert.deepEqual([await agenda(bob), await agenda(room)], [['04T10 CANCELLED'], []]);
  }
});

void test("a successor in another domain becomes the organiser for the leaver's colleagues", async () => {
  const [ann, bob] = await trio();
  await run('domain add sister.example');
  await run('account add sue@sister.example');
  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  await handOverMeetings(context, { from: ann, to: await accountAt(context, 'sue@sister.example') });
  assert.match(await textOf(bob), /ORGANIZER.*sue@sister/);
});
