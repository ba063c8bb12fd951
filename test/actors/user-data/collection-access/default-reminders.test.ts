/** The default reminders of a calendar, between the page, CalDAV clients and invitations. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { answerInvitation } from '../../../../actors/delivery/scheduling/answer.ts';
import { receive } from '../../../../actors/delivery/scheduling/receive.ts';
import { listItems } from '../../../../actors/user-data/collection-access/items.ts';
import { handleOf } from '../../../../actors/user-data/collection-access/home.ts';
import { accountAt } from '../../../../actors/user-data/collection-access/people.ts';
import { alarm, calendar, hour, people } from '../../delivery/scheduling/meetings.ts';
import { type DavUser, type DavWorld, davWorld, set } from '../../edge/dav/support.ts';

let world: DavWorld;
before(async () => (world = await davWorld()));
after(() => world.stop());

const main = { type: 'calendar', id: 'default' };
const timedName = 'cal:default-alarm-vevent-datetime';
const timed = [{ by: 'notification', minutesBefore: 10 }];
const allDay = [{ by: 'mail', minutesBefore: 900 }];

const defaultsOf = async (user: DavUser): Promise<any[]> =>
  (await user.call('Collection/get', { type: 'calendar' })).list.map((each: any) => each.defaultReminders);

/** Lists the UID and the triggers of each event. */
async function triggersOf(context: DavUser['context'], address: string): Promise<string[]> {
  const handle = await handleOf(context, (await accountAt(context, address))!, { type: 'calendar', name: 'default' });
  const { items } = await listItems(context, handle!, { after: null, withText: true });
  return items.map(({ facts, text }) => [facts.uid, ...(text!.match(/(?<=^TRIGGER:).*/gm) ?? [])].join(' ')).sort();
}

void test("the page and Apple's clients read each other's defaults, and a calendar overrides its home", async () => {
  const ann = await world.addDavUser();
  assert.deepEqual(await defaultsOf(ann), [{ timed: [], allDay: [] }]);

  const none = ['BEGIN:VALARM', 'ACTION:NONE', 'TRIGGER;VALUE=DATE-TIME:19760401T005545Z', 'END:VALARM'];
  for (const [lines, expected] of [
    [['no alarm'], []],
    [none, []],
    [alarm(10), timed],
  ] as const) {
    await ann.proppatch(ann.calendars, set(`<${timedName}>${lines.join('&#13;\n')}</${timedName}>`));
    assert.deepEqual(await defaultsOf(ann), [{ timed: expected, allDay: [] }]);
  }

  await ann.call('Collection/set', { ...main, defaultReminders: { timed: [], allDay } });
  assert.deepEqual(await defaultsOf(ann), [{ timed: [], allDay }]);
  const [row] = await ann.propfind(ann.calendar, 0, 'cal:default-alarm-vevent-date');
  assert.match(row!.values['cal:default-alarm-vevent-date']!, /^BEGIN:VALARM\r\nACTION:EMAIL\r\nTRIGGER:-PT900M\r\n/);
});

void test("a writer gets the owner's defaults for new events, and cannot change them", async () => {
  const ann = await world.addDavUser();
  const bob = await world.addDavUser();
  await ann.call('Collection/set', { ...main, defaultReminders: { timed } });
  for (const [level, expected] of [
    ['read', undefined],
    ['write', { timed, allDay: [] }],
  ] as const) {
    await ann.call('Collection/share', { ...main, change: { email: bob.facts.address, level } });
    assert.deepEqual((await defaultsOf(bob))[1], expected);
  }

  const { id } = (await bob.call('Collection/get', { type: 'calendar' })).list[1];
  assert.equal(await bob.error('Collection/set', { ...main, id, defaultReminders: { timed } }), 'invalidArguments');
});

void test("a new invitation gets the defaults once, and a client's own event or a room's booking gets none", async () => {
  const ann = await world.addDavUser();
  const bob = await world.addDavUser();
  const { context, facts: account } = ann;
  const { address } = account;
  await ann.call('Collection/set', { ...main, defaultReminders: { timed, allDay } });
  await world.admin.json(['room', 'add', 'attic@example.org']);

  const invited = people(bob.facts.address, address, 'attic@example.org');
  const invite = (when: string) => bob.put(`${bob.calendar}a.ics`, calendar('direct', [hour(when), invited]));
  await invite('04T10');
  await invite('04T11');
  await ann.put(`${ann.calendar}own.ics`, calendar('own', [hour('04T10')]));

  const sender = 'eve@far.example';
  const text = calendar('mailed', ['DTSTART;VALUE=DATE:20990505', people(sender, address), alarm(1)]);
  const message = { method: 'REQUEST', sender, text } as const;
  await receive(context, account, { id: 'mailed', message, isDirect: false, mayCreate: true, isQuiet: false });
  const card = calendar('card', [hour('06T10'), people(sender, address)]);
  for (const answer of ['TENTATIVE', 'ACCEPTED'] as const)
    await answerInvitation(context, { account, address, answer, text: card });

  assert.deepEqual(await triggersOf(context, address), ['card -PT10M', 'direct -PT10M', 'mailed -PT900M', 'own']);
  for (const other of [bob.facts.address, 'attic@example.org'])
    assert.deepEqual(await triggersOf(context, other), ['direct']);

  await ann.call('Collection/set', { ...main, defaultReminders: { timed: allDay } });
  await invite('04T12');
  assert.ok((await triggersOf(context, address)).includes('direct -PT10M'));
});
