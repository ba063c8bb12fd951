/** Reminders from the write of an event to the inbox or the push service. Events are in Berlin, two hours ahead of UTC. */
// Tier: heavy
// Alone: `timed-world.ts` stops its world after the first file that imports it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { saveItem } from '../../../../actors/delivery/scheduling/save.ts';
import { accounts } from '../../../../actors/directory/account/protocol.ts';
import { findReminders } from '../../../../actors/edge/calendar-tasks/reminders.ts';
import { collectionsRestore } from '../../../../actors/user-data/collections/restore.ts';
import { pushSubscriptions } from '../../../../actors/user-data/push-subscriptions/protocol.ts';
import { dayMs, hourMs } from '../../../../runtime/base/durations.ts';
import { startPushService } from '../../../support/push-service.ts';
import { alarm, calendar as textOf, daily, guest, hour, people, time } from '../../delivery/scheduling/meetings.ts';
import { calendar, remove } from '../../user-data/collections/collections-bench.ts';
import { jmapUser } from '../jmap/jmap-world.ts';
import { identity, run, timedUser, world } from './timed-world.ts';

type User = Awaited<ReturnType<typeof timedUser>>;

const mailAlarm = (trigger = '-PT10M'): string[] => [
  'BEGIN:VALARM',
  'ACTION:EMAIL',
  `TRIGGER:${trigger}`,
  'ATTENDEE:mailto:bob@example.org',
  'END:VALARM',
];
const add = (user: User, title: string, when: string, ...more: string[]) =>
  user.save(title, [hour(when), `SUMMARY:${title}`, more, mailAlarm()]);

/** Lists the time and the title of each reminder in the inbox. */
async function mailed({ caller }: Pick<User, 'caller'>): Promise<string[]> {
  const { call } = jmapUser(world.services, caller);
  const { ids } = await call('Email/query');
  const { list } = await call('Email/get', { ids, properties: ['subject', 'sentAt'] });
  const reminders = list.filter(({ subject }: any) => subject.startsWith('Reminder: '));
  return reminders.map(({ sentAt, subject }: any) => `${sentAt.slice(8, 16)} ${subject.slice(10)}`).sort();
}

void test('a series reminds its owner once for each occurrence, and leaves no timer', async () => {
  const user = await timedUser();
  const moved = [time('RECURRENCE-ID', '02T10'), hour('02T15'), 'SUMMARY:Moved', mailAlarm('-PT1H')];
  await user.save('a', [hour('01T10'), daily, 'SUMMARY:Daily', mailAlarm()], moved);
  await user.passUntil('01T07:51');
  await user.save('a', [hour('01T10'), daily, 'SUMMARY:Edited', mailAlarm()], moved);
  await user.passUntil('04T00:00');
  assert.deepEqual(await mailed(user), ['01T07:50 Daily', '02T12:00 Moved', '03T07:50 Edited']);
  assert.deepEqual(await mailed(world.bob), []);

  user.bench.nowMs += 40 * dayMs;
  user.bench.advance(0);
  await user.work();
  assert.equal(user.bench.advance(400 * dayMs), 0);
});

void test('events without a coming alarm cause no timer', async () => {
  const user = await timedUser();
  await user.save('plain', [hour('01T10')]);
  await user.save('old', ['DTSTART:20200101T100000Z', mailAlarm()]);
  assert.equal(user.bench.advance(dayMs), 0);
});

void test('a moved, declined, cancelled, deleted or past event does not remind, nor the alarm of an organiser', async () => {
  const user = await timedUser();
  const alias = user.address.replace('@', '+work@');
  for (const title of ['moved', 'cancelled', 'deleted']) await add(user, title, '01T10');
  await add(user, 'past', '01T02');
  await add(
    user,
    'declined',
    '01T10',
    'ORGANIZER;SCHEDULE-AGENT=CLIENT:mailto:cy@outside.test',
    guest(alias, 'DECLINED'),
  );
  const text = textOf('invited', [hour('01T10'), people('ann@example.org', user.address), mailAlarm()]);
  await saveItem(user.context, {
    owner: world.ann.caller.facts.mailboxId,
    viewer: 'owner',
    collection: calendar,
    name: 'a',
    text,
  });
  assert.equal(user.bench.list(calendar).length, 6);

  await user.passUntil('01T07:49');
  await add(user, 'moved', '01T12');
  await add(user, 'cancelled', '01T10', 'STATUS:CANCELLED');
  user.bench.write(remove(calendar, 'deleted'));
  await user.passUntil('02T00:00');
  assert.deepEqual(await mailed(user), ['01T09:50 moved']);
});

void test('an all-day event reminds in the zone of its calendar, until the user has one', async () => {
  const user = await timedUser();
  await user.save('a', ['DTSTART;VALUE=DATE:20990502', daily, 'SUMMARY:Bins', mailAlarm('-PT15H')]);
  await user.passUntil('01T01:00');
  const changes = { '{urn:ietf:params:xml:ns:caldav}calendar-timezone-id': 'Europe/Berlin' };
  user.bench.ask({ kind: 'setProperties', viewer: 'owner', collection: calendar, changes });
  await user.passUntil('01T12:00');

  assert.equal(await user.error('Reminder/setZone', { timeZone: 'Mars' }), 'invalidArguments');
  await user.call('Reminder/setZone', { timeZone: 'Australia/Sydney' });
  await user.passUntil('02T12:00');
  assert.deepEqual(await mailed(user), ['01T07:00 Bins', '01T23:00 Bins']);
});

void test('an outage delays a reminder, and a restore does not repeat it', async () => {
  for (const after of ['outage', 'restore', 'damaged restore']) {
    const user = await timedUser();
    await add(user, 'a', '01T10', daily);
    await user.passUntil('01T07:00');
    user.bench.advance(hourMs);
    if (after !== 'outage')
      await collectionsRestore(() => null).actor({
        ...user.bench.restoredActor(),
        key: user.bench.key,
        isDamaged: after !== 'restore',
      });

    await user.passUntil('02T12:00');
    assert.deepEqual(await mailed(user), [...(after === 'outage' ? ['01T08:01 a'] : []), '02T07:50 a'], after);
  }
});

void test('a reminder that was waiting in the backup is not sent again', async () => {
  const user = await timedUser();
  const { facts } = user.caller;
  await add(user, 'a', '01T10');
  await user.passUntil('01T07:00');
  user.bench.advance(hourMs);
  await findReminders(user.context, facts.mailboxId, facts);
  assert.match(JSON.stringify(user.bench.query({ kind: 'tasks' })), /"remind"/);

  await collectionsRestore(() => null).actor(user.bench.restoredActor());
  await user.passUntil('01T12:00');
  assert.deepEqual(await mailed(user), []);
});

void test('a clock that is a year ahead sends nothing, and loses nothing once it is corrected', async () => {
  for (const isConfirmed of [false, true]) {
    const user = await timedUser();
    await add(user, 'once', '01T09');
    await add(user, 'daily', '01T10', 'RRULE:FREQ=DAILY');
    await user.passUntil('01T01:00');
    user.bench.jump(365 * dayMs);
    if (isConfirmed) user.bench.confirmTime();
    user.bench.advance(0);
    await user.work();

    user.bench.jump(-365 * dayMs);
    user.bench.confirmTime();
    await user.passUntil('01T12:00');
    assert.deepEqual(await mailed(user), ['01T06:50 once', '01T07:50 daily']);
  }
});

void test('a minutely rule reminds once in an hour, and an account 200 times in a day', async () => {
  const user = await timedUser();
  await add(user, 'a', '01T10', 'RRULE:FREQ=MINUTELY');
  await user.passUntil('01T10:00');
  assert.deepEqual(await mailed(user), ['01T07:50 a', '01T08:50 a', '01T09:50 a']);

  user.bench.advance(hourMs);
  const [item] = user.bench.query({ kind: 'dueAlarms' }).items;
  const reminders = Array.from(
    { length: 200 },
    (_, atMs) => ({ kind: 'remind', uid: 'a', atMs, by: 'mail', reached: [] }) as const,
  );
  assert.deepEqual(
    user.bench.ask({ kind: 'settleAlarms', zone: null, items: [{ ...item!, nextMs: null, reminders }] }),
    { dropped: 3 },
  );
});

void test('a disabled account gets none, not even afterwards', async () => {
  const user = await timedUser();
  await add(user, 'a', '01T10', daily);
  await run(`account disable ${user.address}`);
  await user.passUntil('01T07:55');
  await run(`account enable ${user.address}`);
  await user.passUntil('02T12:00');
  assert.deepEqual(await mailed(user), ['02T07:50 a']);
});

void test('a push reaches each entitled device once, and is retried while its event stands', async (t) => {
  const service = await startPushService(identity);
  t.after(service.stop);
  const user = await timedUser();
  const { options } = user;
  const { accountId, mailboxId } = user.caller.facts;
  await run('set jmap.pushNetworks 127.0.0.1');
  for (const scope of ['all', 'mail']) await run(`token create ${user.address} --scope ${scope}`);
  const stored = await world.core.query(accounts.ref(accountId), { kind: 'credentialList' }, options);
  const credentialFor = (scope: string) =>
    ({ kind: 'credential', id: stored.find(({ scopes }) => scopes.join() === scope)!.id }) as const;

  const devices = {
    phone: {},
    slow: {},
    gone: {},
    unverified: {},
    mailClient: { types: null },
    mailOnly: { credential: credentialFor('mail') },
    signedOut: { credential: { kind: 'session', id: 'ended' } },
  } as const;
  for (const [name, own] of Object.entries(devices)) {
    const url = `https://outside.test:${service.port}/${name}`;
    const common = { accountId, mailboxId, url, deviceClientId: name, expiresMs: null, verificationCode: 'code' };
    const subscription = {
      ...common,
      credential: credentialFor('all'),
      keys: service.keys,
      types: ['Reminder'],
      ...own,
    };
    const { id } = await world.core.ask(pushSubscriptions, { kind: 'add', subscription }, options);
    await world.core.ask(
      pushSubscriptions,
      { kind: 'update', accountId, id, change: { isVerified: name !== 'unverified' } },
      options,
    );
  }

  service.refusals.set('/slow', 503).set('/gone', 410);
  for (const title of ['kept', 'deleted'])
    await user.save(title, [hour('01T10'), daily, `SUMMARY:${title}`, alarm(10)]);
  await user.passUntil('01T07:51');
  user.bench.write(remove(calendar, 'deleted'));
  service.refusals.clear();
  await user.passUntil('01T12:00');

  const lines = service.accepted.map(({ path, ttl, message }) => `${path} ${message.title} ${ttl / 60}`);
  assert.deepEqual(lines.sort(), ['/phone deleted 70', '/phone kept 70', '/slow kept 68']);
  const { ref, start } = service.accepted.at(-1)!.message;
  assert.equal(start, '2099-05-01T08:00:00.000Z');
  assert.deepEqual(ref, { collectionId: 'default', name: 'kept', recurrenceId: Date.parse(start) });
});

void test('the message for a private event has only its time', async () => {
  const user = await timedUser();
  await add(user, 'Interview', '01T10', 'CLASS:PRIVATE', 'LOCATION:Rival');
  await user.passUntil('01T08:00');

  const { call } = jmapUser(world.services, user.caller);
  const { ids } = await call('Email/query');
  const { list } = await call('Email/get', { ids, properties: ['subject', 'bodyValues'], fetchAllBodyValues: true });
  assert.doesNotMatch(JSON.stringify(list), /Interview|Rival/);
  assert.match((await mailed(user)).join(), /1 May 2099.*10:00/);
});
