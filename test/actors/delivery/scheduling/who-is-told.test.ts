/** Who gets a change of a meeting, and whose answer stands: by dates, agents, groups, forwards and mail rules. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { answerInvitation } from '../../../../actors/delivery/scheduling/answer.ts';
import { handOverMeetings } from '../../../../actors/delivery/scheduling/hand-over.ts';
import { Meeting } from '../../../../actors/delivery/scheduling/meeting.ts';
import { receive } from '../../../../actors/delivery/scheduling/receive.ts';
import { runTasks } from '../../../../actors/delivery/scheduling/run-tasks.ts';
import { removeItem } from '../../../../actors/delivery/scheduling/save.ts';
import { unfold } from '../../../../actors/mail/calendar/content-lines.ts';
import { blockScriptName, scriptOfBlocked } from '../../../../actors/mail/sieve/generated-scripts.ts';
import { accountAt } from '../../../../actors/user-data/collection-access/people.ts';
import { mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { runPosts } from '../fan-out/run-posts.ts';
import { options } from '../filter/filter-world.ts';
import { type Account, openCalendarWorld } from './calendar-world.ts';
import { calendar, daily, guest, hour, people, time } from './meetings.ts';

const {
  agenda,
  append,
  context,
  core,
  invite,
  mailCount,
  person,
  placeOf,
  reply,
  run,
  save,
  share,
  textOf,
  trio,
  world,
} = await openCalendarWorld();

const edit = async (who: Account, change: (text: string) => string, extras = {}) =>
  save(who, [], { text: change(await textOf(who)), ...extras });
const answersOf = async (who: Account, of = who): Promise<string> =>
  (await agenda(who, of)).map((each) => each[6]).join('');
const calendarIn = (raw: string): string =>
  unfold(Buffer.from(/text\/calendar.*?\r\n\r\n([^-]*)/s.exec(raw)?.[1] ?? '', 'base64').toString());

/** Delivers the mail that is on its way, applies it, and returns the calendar parts that a person has got. */
async function received(who: Account): Promise<string[]> {
  await runPosts(context);
  await runTasks(context, who.mailboxId);
  return (await world.sources(who.address)).map(calendarIn);
}

const accept = async (who: Account, text: string) =>
  answerInvitation(context, { account: who, text, address: who.address, answer: 'ACCEPTED' });

void test('the same dates in other words are no news, and answers stand for the dates that stay', async () => {
  const [ann, bob] = await trio();
  await save(ann, [[hour('04T10'), daily, invite(ann, bob)]]);
  await reply(bob, 'ACCEPTED');
  const both = async () => `${await answersOf(ann, bob)} ${await answersOf(bob)}`;

  await edit(ann, (text) => text.replace('COUNT=3', 'UNTIL=20990506T080000Z'));
  await edit(ann, (text) => text.replace(time('DTSTART', '04T10'), 'DTSTART:20990504T080000Z'));
  assert.deepEqual([await both(), (await received(bob)).length], ['AAA AAA', 1]);

  await edit(ann, (text) => text.replace('0506T08', '0505T08'));
  assert.deepEqual([await both(), (await received(bob)).length], ['AA AA', 2]);
  await edit(ann, (text) => text.replace('UNTIL=20990505T080000Z', 'COUNT=4'));
  assert.equal(await both(), 'AANN AANN');
  assert.match((await received(bob))[2]!, /PARTSTAT=NEEDS-ACTION;.*RSVP=TRUE/);

  await edit(ann, (text) => text.replace('COUNT=4', 'COUNT=60'));
  assert.equal(await answersOf(bob), 'AA'.padEnd(60, 'N'));
  assert.equal(await answersOf(ann, bob), await answersOf(bob));
});

void test('a new zone that moves later dates resets the answers', async () => {
  const [ann, bob] = await trio();
  await save(ann, [[hour('04T10'), 'RRULE:FREQ=MONTHLY', invite(ann, bob)]]);
  await reply(bob, 'ACCEPTED');
  await edit(ann, (text) => text.replace(time('DTSTART', '04T10'), 'DTSTART:20990504T080000Z'));
  assert.match(await textOf(bob), /PARTSTAT=NEEDS-ACTION/);
});

void test('the server sends for the page and for a client that has only inherited SCHEDULE-AGENT', async () => {
  const [ann, bob] = await trio();
  const byOutlook = (when: string) =>
    save(ann, [[hour(when), people(ann.address), `ATTENDEE;SCHEDULE-AGENT=CLIENT:mailto:${bob.address}`]]);
  await byOutlook('04T10');
  await byOutlook('04T11');
  assert.deepEqual(await agenda(bob), []);

  const { told } = await edit(ann, (text) => text.replace('T110000', 'T120000'), { isByServer: true });
  assert.deepEqual([await agenda(bob), told], [['04T12 NEEDS-ACTION'], { notified: [bob.address], untold: [] }]);

  await byOutlook('04T12');
  await edit(ann, (text) => text.replace('T120000', 'T130000').replace('PRODID:test', 'PRODID:phone'));
  assert.deepEqual([await agenda(bob), (await received(bob)).length], [['04T13 NEEDS-ACTION'], 2]);
});

void test('a meeting that is deleted and put again outranks its cancellation, and each message has a later stamp', async () => {
  const ann = await person();
  await save(ann, [[hour('04T10'), people(ann.address, 'pat@again.example')]]);
  const text = await textOf(ann);
  await removeItem(context, await placeOf(ann));
  await save(ann, [], { text });

  const sent = (await world.sent('again.example', 3)).map((each) => calendarIn(each.text));
  assert.deepEqual(
    sent.map((each) => Meeting.of(each).sequence),
    [0, 1, 2],
  );
  assert.equal(new Set(sent.map((each) => /DTSTAMP.*/.exec(each)![0])).size, 3);
});

void test('a member in another domain follows the meeting and is shown, and a removed member hears no more', async () => {
  const [ann, bob, cy] = await trio();
  await run('domain add second.example');
  await run('account add dee@second.example');
  const dee = (await accountAt(context, 'dee@second.example'))!;
  await run(`group create crew@example.org ${bob.address} ${cy.address} ${dee.address}`);
  await save(ann, [[hour('04T10'), people(ann.address, 'crew@example.org')]]);
  await accept(dee, (await received(dee))[0]!);
  await received(ann);
  assert.deepEqual(await agenda(ann, dee), ['04T10 ACCEPTED']);

  const withoutMember = (text: string) => text.replace(/;MEMBER="[^"]*"/g, '');
  await edit(ann, (text) => withoutMember(text).replace(new RegExp(`ATTENDEE.*:mailto:${cy.address}\r\n`), ''));
  await edit(ann, (text) => withoutMember(text).replace('T100000', 'T150000').replace('UID', 'SUMMARY:Present\r\nUID'));
  const text = calendar('m', [hour('04T15'), 'SEQUENCE:9', 'SUMMARY:Present', guest(cy.address, 'ACCEPTED')]);
  const message = { method: 'REPLY', sender: cy.address, text } as const;
  await receive(context, ann, { id: 'back', message, isDirect: false, mayCreate: true, isQuiet: false });

  assert.deepEqual([(await received(bob)).length, (await received(dee)).length], [2, 2]);
  assert.deepEqual([await agenda(bob), await agenda(dee)], [['04T15 NEEDS-ACTION'], ['04T15 NEEDS-ACTION']]);
  assert.deepEqual(
    (await received(cy)).map((each) => /METHOD:(\w+)/.exec(each)![1]),
    ['REQUEST', 'CANCEL'],
  );
  assert.ok(!Meeting.of(await textOf(ann)).attendees.has(cy.address));
});

void test('an all-staff meeting shows the answers, and its cancellation reaches those who have not answered', async () => {
  await run('domain add staff.example');
  const staff: Account[] = [];
  for (const name of ['boss', 'one', 'two']) {
    await run(`account add ${name}@staff.example`);
    staff.push((await accountAt(context, `${name}@staff.example`))!);
  }
  const [boss, one, two] = staff as [Account, Account, Account];
  await run('group create all@staff.example @staff.example');
  await save(boss, [[hour('04T10'), people(boss.address, 'all@staff.example')]]);
  await received(one);
  await reply(one, 'TENTATIVE');
  assert.deepEqual(await agenda(boss, one), ['04T10 TENTATIVE']);

  await removeItem(context, await placeOf(boss));
  assert.deepEqual([(await received(one)).length, (await received(two)).length], [2, 2]);
  assert.deepEqual([await agenda(one), await agenda(two)], [['04T10 CANCELLED'], ['04T10 CANCELLED']]);
});

void test('a colleague whom a guest adds is invited, and becomes a guest by accepting', async () => {
  const [ann, bob, cy] = await trio();
  const spy = await person();
  await save(ann, [[hour('04T10'), 'SUMMARY:Plans', invite(ann, bob)]]);
  await append(bob, guest(cy.address));
  await accept(cy, (await received(cy))[0]!);
  await accept(spy, calendar('m', [hour('04T10'), 'SUMMARY:Busy', invite(ann, spy)]));
  assert.deepEqual([...Meeting.of(await textOf(ann)).attendees.keys()], [bob.address, cy.address]);
  assert.deepEqual(await agenda(ann, cy), ['04T10 ACCEPTED']);

  await removeItem(context, await placeOf(ann));
  assert.deepEqual(await agenda(cy), ['04T10 CANCELLED']);
});

void test("an account name, a principal and an assistant stand for the calendar's owner", async () => {
  const [ann, bob, aide] = await trio();
  const hosts = ['mailto:Work account', `/dav/principals/${ann.mailboxId}/`, `mailto:${aide.address}`];
  for (const [at, host] of hosts.entries()) {
    const lines = [hour('04T10'), `ORGANIZER:${host}`, `ATTENDEE;ROLE=CHAIR:${host}`, guest(bob.address)];
    await save(ann, [lines], { uid: `m${at}`, ...(at === 2 && (await share(ann, aide, 'write'))) });
    const { organiser, attendees } = Meeting.of(await textOf(bob, `m${at}`));
    assert.deepEqual([organiser, ...attendees.keys()], [ann.address, ann.address, bob.address]);
  }
});

void test('guests without an organiser cause one notice, and a guest copy keeps its organiser', async () => {
  const [ann, bob, cy] = await trio();
  await save(cy, [[hour('04T10'), 'SUMMARY:Party', guest(bob.address)]], { uid: 'party' });
  await save(cy, [[hour('04T11'), 'SUMMARY:Party', guest(bob.address)]], { uid: 'party' });
  assert.deepEqual(
    (await world.messages(cy.address)).map(({ header }) => header.subject),
    ['Not sent: Party'],
  );

  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  await save(bob, [[hour('04T10')]]);
  await save(ann, [[hour('04T12'), invite(ann, bob)]]);
  assert.deepEqual(await agenda(bob), ['04T12 NEEDS-ACTION']);
});

void test('a blocked colleague does not reach the calendar, and does not learn of the block', async () => {
  const [ann, bob] = await trio();
  const source = scriptOfBlocked([ann.address]);
  await core.ask(mailboxes.ref(bob.mailboxId), { kind: 'putScript', name: blockScriptName, source }, options);
  await core.ask(mailboxes.ref(bob.mailboxId), { kind: 'activateScript', name: blockScriptName }, options);
  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  assert.deepEqual([(await received(bob)).length, await agenda(bob)], [1, []]);
  assert.match(await textOf(ann), /SCHEDULE-STATUS=1.2/);
});

void test('a rule stops the event with its message, and the release from the quarantine files it', async () => {
  const [ann, bob, cy] = await trio();
  await run(`rule add wall --from ${ann.address} --to ${bob.address} --reject No`);
  await run(`rule add review --from ${ann.address} --text merger --quarantine`);
  await save(ann, [[hour('04T10'), 'DESCRIPTION:Lunch', invite(ann, bob, cy)]]);
  await edit(ann, (text) => text.replace('Lunch', 'The merger'));
  await append(ann, 'X-QUIET:change');
  await received(cy);
  assert.deepEqual([await textOf(bob), /DESCRIPTION.*/.exec(await textOf(cy))![0]], ['', 'DESCRIPTION:Lunch']);
  assert.deepEqual((await textOf(ann)).match(/(?<=STATUS=)[\d.]+/g), ['5.3', '1.0']);

  const held: any = await run('quarantine list');
  await run(`quarantine release ${(held.messages ?? held)[0].id}`);
  await received(cy);
  assert.match(await textOf(cy), /The merger/);
  assert.deepEqual((await textOf(ann)).match(/(?<=STATUS=)[\d.]+/g), ['5.3', '1.2']);
});

void test('the archive gets a change that is saved without notice', async () => {
  const [ann, bob, vault] = await trio();
  await run(`rule add journal --from ${ann.address} --archive ${vault.address}`);
  await save(ann, [[hour('04T10'), invite(ann, bob)]]);
  await save(ann, [[hour('04T12'), invite(ann, bob)]], { sendsNoMail: true });
  await received(vault);
  assert.deepEqual([await agenda(bob), await mailCount(bob), await mailCount(vault)], [['04T12 NEEDS-ACTION'], 1, 2]);
});

void test('an outside guest whose invitation a rule rejects is marked', async () => {
  const ann = await person();
  await run(`rule add secret --from ${ann.address} --text Eagle --reject No`);
  await save(ann, [[hour('04T10'), 'SUMMARY:Eagle', people(ann.address, 'pat@eagle.example')]]);
  assert.match(await textOf(ann), /SCHEDULE-STATUS=5.3/);
});

void test('staff who have not answered follow a change without notice and a hand-over, unless they were removed', async () => {
  await run('domain add firm.example');
  const staff: Account[] = [];
  for (const name of ['leaver', 'next', 'silent', 'removed']) {
    await run(`account add ${name}@firm.example`);
    staff.push((await accountAt(context, `${name}@firm.example`))!);
  }
  const [leaver, next, silent, removed] = staff as [Account, Account, Account, Account];
  await run('group create all@firm.example @firm.example');
  await save(leaver, [[hour('04T10'), people(leaver.address, 'all@firm.example', removed.address)]]);
  for (const each of staff) await received(each);
  await save(leaver, [[hour('04T10'), people(leaver.address, 'all@firm.example')]]);

  await edit(leaver, (text) => text.replace('T100000', 'T130000'), { sendsNoMail: true });
  assert.deepEqual([(await received(silent)).length, await agenda(silent)], [1, ['04T13 NEEDS-ACTION']]);

  await handOverMeetings(context, { from: leaver, to: next });
  await edit(next, (text) => text.replace('T130000', 'T150000'));
  for (const each of staff) await received(each);
  await reply(silent, 'ACCEPTED');
  assert.deepEqual([await agenda(next, silent), await agenda(removed)], [['04T15 ACCEPTED'], ['04T10 CANCELLED']]);

  await removeItem(context, { ...(await placeOf(next)), sendsNoMail: true });
  assert.deepEqual(await agenda(silent), ['04T15 CANCELLED']);
});
