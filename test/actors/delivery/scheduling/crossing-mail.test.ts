/** Accounts on this server stay in step although the mail between them comes late, or crosses an answer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Method } from '../../../../actors/delivery/scheduling/message.ts';
import { receive } from '../../../../actors/delivery/scheduling/receive.ts';
import { runTasks } from '../../../../actors/delivery/scheduling/run-tasks.ts';
import { accountAt } from '../../../../actors/user-data/collection-access/people.ts';
import { type Account, openCalendarWorld } from './calendar-world.ts';
import { calendar, daily, guest, hour, type Lines, people, time } from './meetings.ts';

const { agenda, context, invite, itemOf, mailCount, newRoom, person, reply, run, save, trio } =
  await openCalendarWorld();

const byClient = (lines: readonly string[]): string[] =>
  lines.map((line) => line.replace(':mailto', ';SCHEDULE-AGENT=CLIENT:mailto'));

async function mailTo(to: Account, from: Account, id: string, event: Lines, method: Method = 'REQUEST'): Promise<void> {
  const message = { method, sender: from.address, text: calendar('m', event) } as const;
  await receive(context, to, { id, message, isDirect: false, mayCreate: true, isQuiet: false });
  await runTasks(context, to.mailboxId);
}

void test('a guest in another domain repeats an answer that a mailed update has crossed', async () => {
  await run('domain add second.example');
  await run('account add dee@second.example');
  const ann = await person();
  const dee = (await accountAt(context, 'dee@second.example'))!;
  const series = [hour('04T10'), daily, byClient(invite(ann, dee))];
  await save(ann, [series]);
  await mailTo(dee, ann, 'first', series);
  await reply(dee, 'ACCEPTED');

  const retitled = [time('RECURRENCE-ID', '05T10'), hour('05T10'), 'SUMMARY:Guests', byClient(invite(ann, dee))];
  await save(ann, [series, retitled]);
  const count = await mailCount(ann);
  await mailTo(dee, ann, 'second', retitled);
  assert.deepEqual(await agenda(ann, dee), ['04T10 ACCEPTED', '05T10 ACCEPTED', '06T10 ACCEPTED']);
  assert.equal(await mailCount(ann), count);
});

void test('the organiser has an answer that a client mails itself, and gets no second message', async () => {
  const [ann, bob] = await trio();
  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  await save(bob, [[hour('04T10'), byClient(people(ann.address)), guest(bob.address, 'TENTATIVE')]]);
  assert.deepEqual(await agenda(ann, bob), ['04T10 TENTATIVE']);
  assert.equal(await mailCount(ann), 0);
});

void test("a client's invitation that a change without news has overtaken still enters the calendar", async () => {
  const [ann, bob, cy] = await trio();
  const first = [hour('04T10'), 'DTSTAMP:20200101T000000Z', byClient(invite(ann, bob, cy))];
  await save(ann, [first]);
  await save(ann, [[hour('04T10'), invite(ann, bob)]], { isByServer: true });
  await mailTo(bob, ann, 'late', first);
  assert.deepEqual(await agenda(bob), ['04T10 NEEDS-ACTION']);
});

void test("a change that has waited does not take back a later one that the organiser's client has mailed", async () => {
  const [ann, bob] = await trio();
  await mailTo(bob, ann, 'later', [hour('04T15'), 'SEQUENCE:2', 'DTSTAMP:20980101T000000Z', invite(ann, bob)]);
  await save(ann, [[hour('04T10'), 'SEQUENCE:1', invite(ann, bob)]]);
  assert.deepEqual(await agenda(bob), ['04T15 NEEDS-ACTION']);
});

void test('a member whom a client has listed beside the group stays removed', async () => {
  const [ann, bob, cy] = await trio();
  await run(`group create trio@example.org ${ann.address} ${bob.address} ${cy.address}`);
  await save(ann, [[hour('04T10'), people(ann.address, 'trio@example.org', bob.address, cy.address)]]);
  await save(ann, [[hour('04T10'), people(ann.address, 'trio@example.org', bob.address)]]);
  assert.deepEqual(await agenda(cy), ['04T10 CANCELLED']);
});

void test('a client that has read the meeting can remove the last member of a group', async () => {
  const [ann, bob] = await trio();
  await run(`group create pair@example.org ${ann.address} ${bob.address}`);
  const event = [hour('04T10'), people(ann.address, 'pair@example.org')];
  await save(ann, [event]);
  await save(ann, [event], { ifEtag: (await itemOf(ann))!.etag });
  assert.deepEqual(await agenda(bob), ['04T10 CANCELLED']);
});

void test('a client that files an invitation after its cancellation gets a cancelled meeting', async () => {
  const [ann, bob] = await trio();
  await mailTo(bob, ann, 'off', [hour('04T10'), 'SEQUENCE:1', invite(ann, bob)], 'CANCEL');
  await save(bob, [[hour('04T10'), people(ann.address), guest(bob.address, 'ACCEPTED')]]);
  assert.deepEqual(await agenda(bob), ['04T10 CANCELLED']);
});

void test('a room that has become free is asked again for a meeting that a client has mailed', async () => {
  const [ann, room] = [await person(), await newRoom()];
  await save(ann, [[hour('04T10'), invite(ann, room)]], { uid: 'first' });
  await save(ann, [[hour('04T10'), byClient([...people(ann.address), guest(room.address, 'DECLINED')])]]);
  await save(ann, [[hour('04T15'), invite(ann, room)]], { uid: 'first' });
  assert.deepEqual(await agenda(ann, room), ['04T10 ACCEPTED']);
});

void test("the server mails an answer from the message although another client has mailed the guest's last one", async () => {
  const [ann, bob] = await trio();
  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  await save(bob, [[hour('04T10'), byClient(people(ann.address)), guest(bob.address, 'TENTATIVE')]]);
  await save(bob, [[hour('04T10'), people(ann.address), guest(bob.address, 'ACCEPTED')]], { name: 'own.ics' });
  assert.equal(await mailCount(ann), 1);
});
