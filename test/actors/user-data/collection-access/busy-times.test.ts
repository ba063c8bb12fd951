/** Free/busy answers and secret links agree on which time is blocked. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { calendarLinkApp } from '../../../../actors/edge/http/calendar-link-app.ts';
import { busyPeriodsOf } from '../../../../actors/mail/calendar/busy.ts';
import { parseCalendar } from '../../../../actors/mail/calendar/content-lines.ts';
import { freeBusyOf } from '../../../../actors/user-data/collection-access/free-busy.ts';
import { handleOfLink, linkedTextOf } from '../../../../actors/user-data/collection-access/links.ts';
import { collectionsOf } from '../../../../actors/user-data/collections/protocol.ts';
import { adminWorld } from '../../admin/admin-world.ts';
import { calendarText, eventAt, officeIn } from './office.ts';

const world = await adminWorld();
after(() => world.stop());

const week = { startMs: Date.UTC(2027, 1, 27), endMs: Date.UTC(2027, 2, 6) };
const hourOf = (ms: number): string => new Date(ms).toISOString().slice(8, 13);

async function busyIn(...question: Parameters<typeof freeBusyOf>): Promise<string[]> {
  const answer = await freeBusyOf(...question);
  assert.equal(answer.status, 'known');
  return answer.periods.map(({ startMs, endMs, type }) => `${hourOf(startMs)} ${hourOf(endMs)} ${type}`);
}

void test("an all-day event is in its owner's zone, and in the asker's only if that is unknown", async () => {
  const { context, ann, bob, put, calendarOf } = await officeIn(world);
  await put(await calendarOf(ann), calendarText(['UID:leave', 'DTSTART;VALUE=DATE:20270302']));
  const ask = () => busyIn(context, bob, ann.address, week, { floatingZone: 'Europe/Berlin' });
  assert.deepEqual(await ask(), ['01T23 02T23 BUSY']);

  await context.core.ask(
    collectionsOf(ann.mailboxId),
    { kind: 'setReminderZone', zone: 'Australia/Sydney' },
    context.options,
  );
  assert.deepEqual(await ask(), ['01T13 02T13 BUSY']);
});

void test('free/busy and a busy link leave out what is declined or free, also by the lines of Exchange', async () => {
  const { context, ann, bob, put, calendarOf, run } = await officeIn(world);
  const answer = (status: string): string => `ATTENDEE;PARTSTAT=${status}:mailto:${ann.address}`;
  const intended = ['TRANSP:OPAQUE', 'X-MICROSOFT-CDO-INTENDEDSTATUS:FREE'];
  const series = ['UID:series', 'DURATION:PT1H'];
  for (const text of [
    eventAt(10, answer('DECLINED')),
    eventAt(12, ...intended, 'X-MICROSOFT-CDO-BUSYSTATUS:TENTATIVE'),
    eventAt(14, ...intended, 'X-MICROSOFT-CDO-BUSYSTATUS:BUSY'),
    eventAt(16, answer('NEEDS-ACTION')),
    calendarText(
      [...series, 'DTSTART:20270302T100000Z', 'RRULE:FREQ=DAILY;COUNT=2', answer('ACCEPTED')],
      [...series, 'DTSTART:20270303T100000Z', 'RECURRENCE-ID:20270303T100000Z', answer('DECLINED')],
    ),
  ])
    await put(await calendarOf(ann), text);

  const expected = ['01T14 01T15 BUSY', '01T16 01T17 BUSY-TENTATIVE', '02T10 02T11 BUSY'];
  assert.deepEqual(await busyIn(context, bob, ann.address, week), expected);

  const path = /\/published\/.*/.exec((await run('calendar link ann@ --busy')).url)![0];
  const file = parseCalendar(await linkedTextOf(context, (await handleOfLink(context, path))!))!;
  const linked = file.components.flatMap((event) => busyPeriodsOf({ ...file, components: [event] }, week));
  assert.deepEqual(
    linked.map(({ startMs, endMs, type }) => `${hourOf(startMs)} ${hourOf(endMs)} ${type}`).sort(),
    expected,
  );
  assert.equal(file.components.length, 3);
});

void test('a small link is served while a large one is being built', async () => {
  const { context, ann, bob, put, calendarOf, run } = await officeIn(world);
  for (const hour of [10, 11, 12])
    await put(await calendarOf(ann), eventAt(hour, `DESCRIPTION:${'x'.repeat(900_000)}`));
  await put(await calendarOf(bob), eventAt(10));

  const isBuilding = Promise.withResolvers<void>();
  const mayFinish = Promise.withResolvers<void>();
  let buildCount = 0;
  const query = async (ref: { key: string }, question: { kind: string; after?: unknown }, options: unknown) => {
    // The first attempt finds that the calendar is large.
    if (ref.key === ann.mailboxId && question.kind === 'list' && question.after === null && ++buildCount === 2) {
      isBuilding.resolve();
      await mayFinish.promise;
    }
    return await context.core.query(ref as never, question as never, options as never);
  };
  const core = new Proxy(context.core, {
    get: (target, name) => (name === 'query' ? query : Reflect.get(target, name).bind(target)),
  });
  const app = calendarLinkApp({ ...context, core, bug: (_what, error) => assert.ifError(error) });

  const large = app.request((await run('calendar link ann@')).url);
  await isBuilding.promise;
  assert.match(await (await app.request((await run('calendar link bob@')).url)).text(), /UID:at10/);
  mayFinish.resolve();
  assert.equal((await (await large).text()).match(/^UID/gm)?.length, 3);
});
