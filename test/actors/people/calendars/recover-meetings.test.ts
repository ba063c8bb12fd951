/** What guests and rooms get when the server itself cancels, recovers or recalls a meeting. */
// Tier: heavy
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { releaseRooms } from '../../../../actors/delivery/scheduling/hand-over.ts';
import { receive } from '../../../../actors/delivery/scheduling/receive.ts';
import { saveItem } from '../../../../actors/delivery/scheduling/save.ts';
import { localCaller } from '../../../../actors/operations/calls/caller.ts';
import { ann, bob } from '../../admin/recover/impact/slip.ts';
import { backUpTo } from '../../admin/store/backup/back-up.ts';
import { openCalendars, room } from './office.ts';
import { calendar, calendarsOf, event, meeting, work } from './support.ts';

const review = meeting('review', ann, bob, room);
const move = (text: string): string => text.replace('T100000Z', 'T140000Z');
const sequenceIn = (text: string): number => Number(/SEQUENCE:(\d+)/.exec(text)?.[1] ?? 0);

void test('a recovered meeting outranks its cancellation, and its guests and room get it back', async (t) => {
  const { office, change, textOf } = await openCalendars(t);
  await change(ann, 'review', () => review);
  await change(ann, 'review', () => null);
  const cancelled = await textOf(bob);
  assert.match(
    await office.run(`calendar undelete ${ann} --dry-run`),
    /guests of 1 cancelled meeting would be invited/,
  );
  assert.equal(await textOf(bob), cancelled);

  assert.match(await office.run(`calendar undelete ${ann}`), /guests of 1 cancelled meeting are invited again\.$/m);
  await office.run(`calendar undelete ${ann}`);
  assert.doesNotMatch(await textOf(bob), /CANCELLED/);
  assert.ok(sequenceIn(await textOf(bob)) > sequenceIn(cancelled));
  assert.match(await textOf(room), /UID:review/);
  assert.match(await textOf(ann), /ACCEPTED.*room@/);
  assert.equal((await office.subjects(bob)).length, 3);

  await change(ann, 'review', () => null);
  await change(bob, 'rival', () => meeting('rival', bob, room));
  assert.match(await office.run(`calendar undelete ${ann}`), /A room declines 1 meeting/);
  assert.match(await textOf(ann), /DECLINED.*room@/);
});

void test('a meeting from an older backup outranks the cancellation too', async (t) => {
  const { office, change, textOf } = await openCalendars(t);
  await change(ann, 'review', () => review);
  const items = [{ name: 'review', text: await textOf(ann), scheduleTag: 'old' }];
  await change(ann, 'review', move);
  await change(ann, 'review', () => null);
  const cancelled = await textOf(bob);

  const value = { ...calendar, itemTypes: [], properties: {}, grants: [], items };
  const backup = JSON.stringify([{ key: ['collection'], value }]);
  await office.call('collections-restore', { address: ann, isDryRun: false }, localCaller, backup);
  assert.match(await textOf(bob), /T100000Z/);
  assert.ok(sequenceIn(await textOf(bob)) > sequenceIn(cancelled));
});

void test('a meeting that went with its calendar books its room again, and sends no mail', async (t) => {
  const { office, scheduling, accountOf, textOf } = await openCalendars(t);
  const own = await calendarsOf(office.context, ann);
  await own.create(work);
  await saveItem(scheduling, { owner: own.mailboxId, viewer: 'owner', collection: work, name: 'a', text: review });
  await releaseRooms(scheduling, await accountOf(ann), work.name);
  await own.send({ kind: 'removeCollection', collection: work });
  assert.equal(await textOf(room), '');

  assert.doesNotMatch(await office.run(`calendar undelete ${ann}`), /invited/);
  assert.match(await textOf(room), /UID:review/);
  assert.match(await textOf(ann), /ACCEPTED.*room@/);
  assert.equal((await office.subjects(bob)).length, 1);
});

void test("a guest's recovered copy repeats its answer, and follows what has happened since", async (t) => {
  const { office, change, textOf } = await openCalendars(t);
  await change(ann, 'review', () => review);
  await change(bob, 'review', (text) =>
    text.replace(/NEEDS-ACTION(?=.*bob@)|(?<=ATTENDEE)(?=:MAILTO:bob@)/i, (old) =>
      old ? 'ACCEPTED' : ';PARTSTAT=ACCEPTED',
    ),
  );
  await change(bob, 'review', () => null);
  assert.match(await textOf(ann), /DECLINED.*bob@/);
  await change(ann, 'review', (text) => text.replace('SUMMARY:review', 'SUMMARY:renamed'));

  await office.run(`calendar undelete ${bob}`);
  assert.match(await textOf(ann), /ACCEPTED.*bob@/);
  assert.match(await textOf(bob), /SUMMARY:renamed[^]*ACCEPTED.*bob@/);

  await change(bob, 'review', () => null);
  await change(ann, 'review', () => null);
  await office.run(`calendar undelete ${bob}`);
  assert.match(await textOf(bob), /STATUS:CANCELLED/);
});

for (const way of ['undelete', 'undelete --same-owner', 'restore', 'restore --same-owner'])
  void test(`a removed guest gets no message, and after ${way} has what colleagues changed meanwhile`, async (t) => {
    const { office, change, textOf } = await openCalendars(t);
    const sam = 'sam@example.org';
    const cy = 'cy@example.org';
    const target = join(office.world.directory, 'target');
    for (const address of [sam, cy]) await office.run(`account add ${address}`);
    for (const uid of ['moved', 'cancelled', 'uninvited', 'same']) await change(ann, uid, () => meeting(uid, ann, sam));
    await change(cy, 'handed', () => meeting('handed', cy, sam));
    await backUpTo(office.world, target);
    await office.pass(60_000);

    await office.run(`account remove ${sam}`);
    await change(ann, 'moved', move);
    await change(ann, 'cancelled', () => null);
    await change(ann, 'uninvited', (text) => text.replace(/former-\w+@example.org/, bob));
    await office.run(`account offboard ${cy} --hand-to ${bob}`);
    assert.match(await textOf(ann, 'moved'), /SCHEDULE-STATUS=5\.1.*former-/);
    assert.deepEqual(await office.subjects(ann), []);

    const [verb, ...flags] = way.split(' ');
    if (flags.length > 0) await office.run(`account add ${sam}`);
    const restore = ['mailbox', 'restore', sam, '--from', target, '--key-file', 'none'];
    await office.run([...(verb === 'restore' ? restore : ['account', 'undelete', sam]), ...flags]);

    assert.match(await textOf(sam, 'moved'), /T140000Z/);
    assert.match(await textOf(ann, 'moved'), /SCHEDULE-STATUS=1\.2.*sam@/);
    assert.match(await textOf(sam, 'handed'), /ORGANIZER.*bob@/);
    for (const uid of ['cancelled', 'uninvited']) assert.match(await textOf(sam, uid), /STATUS:CANCELLED/, uid);
    for (const uid of ['moved', 'same', 'handed']) assert.doesNotMatch(await textOf(sam, uid), /CANCELLED/, uid);
    assert.deepEqual([(await office.subjects(ann)).length, (await office.subjects(sam)).length], [0, 5]);
  });

for (const [flags, expected] of [
  ['--cancel-meetings', /STATUS:CANCELLED/],
  ['--hand-to cy@example.org', /ORGANIZER.*cy@/],
] as const)
  void test(`offboarding with ${flags} tells the guests of a meeting that Outlook has sent, once`, async (t) => {
    const { office, scheduling, accountOf, change, textOf } = await openCalendars(t);
    for (const line of ['account add cy@example.org', 'account add dee@example.org']) await office.run(line);
    const text = meeting('review', ann, bob, room, 'dee@example.org');
    await change(ann, 'review', () => text.replaceAll('ATTENDEE:', 'ATTENDEE;SCHEDULE-AGENT=CLIENT:'));
    const delivery = { id: '1', isDirect: false, mayCreate: true, isQuiet: false };
    for (const guest of [bob, room])
      await receive(scheduling, await accountOf(guest), {
        ...delivery,
        message: { method: 'REQUEST', sender: ann, text },
      });
    // Her calendar refuses the message, because it has another event with that UID.
    await change('dee@example.org', 'review', () => event('review'));

    const report = await office.run(`account offboard ${ann} ${flags}`);
    assert.match(report, /Told: bob@\S+, room@\S+\. Not reached, so tell them yourself: dee@/);
    await office.run(`account offboard ${ann} ${flags}`);
    assert.match(await textOf(bob), expected);
    assert.equal((await textOf(room)).includes('UID:review'), flags !== '--cancel-meetings');
    assert.equal((await office.subjects(bob)).length, 1);
  });

void test("the recall of a colleague's invitation takes the event, sends no answer, and cannot be undeleted", async (t) => {
  const { office, change, textOf } = await openCalendars(t);
  await change(bob, 'own', () => event('own'));
  await change(ann, 'review', () => review);
  const [{ mailId }] = await office.world.json(['mailbox', 'list', bob]);
  const organised = await textOf(ann);

  assert.match(await office.run(`mailbox recall ${mailId}`), /Took the event out of 1 calendar/);
  assert.match(await office.run(`calendar undelete ${bob}`), /Restored 0 items/);
  assert.equal(await textOf(bob, 'review'), '');
  assert.equal(await textOf(ann), organised);

  await office.run(`mailbox recall ${mailId} --undo`);
  assert.match(await textOf(bob, 'review'), /SUMMARY:review/);
  assert.deepEqual(await office.subjects(ann), []);
});
