/** Meetings as real clients write them: with several addresses of one person, odd organisers, and overrides that copy too much. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Meeting, withAnswer } from '../../../../actors/delivery/scheduling/meeting.ts';
import { openCalendarWorld } from './calendar-world.ts';
import { calendar, daily, guest, hour, people, time } from './meetings.ts';

const { agenda, append, invite, mailCount, reply, run, save, textOf, trio } = await openCalendarWorld();

const second = time('RECURRENCE-ID', '05T10');

void test('an override may name the organiser by an alias or by no address, but not another person', async () => {
  const [ann, bob, cy] = await trio();
  await run(`address add chief@example.org --to ${ann.address}`);
  const saveWith = (organiser: string) =>
    save(ann, [
      [hour('04T10'), daily, invite(ann, bob)],
      [second, hour('05T12'), organiser, guest(bob.address)],
    ]);

  for (const organiser of ['ORGANIZER:mailto:chief@example.org', 'ORGANIZER;CN=Ann:']) {
    await saveWith(organiser);
    assert.equal((await agenda(bob))[1], '05T12 NEEDS-ACTION');
  }
  await assert.rejects(saveWith(`ORGANIZER:mailto:${cy.address}`), { code: 'mixedOrganisers' });
});

void test('a guest who is listed twice can answer by the alias', async () => {
  const [ann, bob] = await trio();
  const alias = { ...bob, address: 'robert@example.org' };
  await run(`address add ${alias.address} --to ${bob.address}`);
  await save(ann, [[hour('04T10'), invite(ann, bob, alias)]]);
  await reply(bob, 'TENTATIVE', alias.address);
  assert.deepEqual(await agenda(ann, alias), ['04T10 TENTATIVE']);
});

void test("the upload of another person's meeting whose organiser has no address invites nobody", async () => {
  const [, bob, cy] = await trio();
  await save(bob, [[hour('04T10'), 'ORGANIZER;CN=Pat:mailto:', guest(cy.address)]], { uid: 'empty' });
  await save(bob, [[hour('04T10'), people('pat', cy.address), guest(bob.address, 'ACCEPTED')]], { uid: 'name' });
  assert.equal(await mailCount(cy), 0);
});

void test('guests get an override without the rule of its series, and named in the zone of the series', async () => {
  const [ann, bob] = await trio();
  const abroad = ['RECURRENCE-ID;TZID=Asia/Tokyo:20990505T170000', 'DTSTART;TZID=Asia/Tokyo:20990505T190000'];
  await save(ann, [
    [hour('04T10'), daily, invite(ann, bob)],
    [abroad, daily, invite(ann, bob)],
  ]);
  assert.deepEqual((await textOf(bob)).match(/^(?:RRULE|RECURRENCE-ID).*/gm), [daily, second]);
});

void test('the other guests see an answer for one date', async () => {
  const [ann, bob, cy] = await trio();
  await save(ann, [[hour('04T10'), daily, invite(ann, bob, cy)]]);
  await reply(bob, 'ACCEPTED');
  await append(bob, time('EXDATE', '05T10'));
  assert.deepEqual(await agenda(cy, bob), ['04T10 ACCEPTED', '05T10 DECLINED', '06T10 ACCEPTED']);

  await reply(cy, 'TENTATIVE');
  assert.deepEqual(await agenda(ann, cy), ['04T10 TENTATIVE', '05T10 TENTATIVE', '06T10 TENTATIVE']);
});

void test('a new answer for a series leaves that of a past override', async () => {
  const [ann, bob] = await trio();
  const master = ['DTSTART:20190504T100000Z', 'RRULE:FREQ=YEARLY;INTERVAL=80;COUNT=2', invite(ann, bob)];
  const override = (year: number) => [
    `RECURRENCE-ID:${year}0504T100000Z`,
    `DTSTART:${year}0504T100000Z`,
    invite(ann, bob),
  ];
  await save(ann, [], { text: calendar('m', master, override(2019), override(2099)) });
  await reply(bob, 'ACCEPTED');

  const copy = Meeting.of(await textOf(bob));
  const { text } = copy.map((part, key) => (key === null ? withAnswer(part, bob.address, 'DECLINED') : part));
  await save(bob, [], { text });
  assert.deepEqual(await agenda(ann, bob), ['04T10 ACCEPTED', '04T10 DECLINED']);
});
