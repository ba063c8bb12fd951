/** Scheduling by mail in both directions, through the SMTP listener and the real actors. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { answerInvitation } from '../../../../actors/delivery/scheduling/answer.ts';
import { handOverMeetings } from '../../../../actors/delivery/scheduling/hand-over.ts';
import { sendByMail } from '../../../../actors/delivery/scheduling/imip/send.ts';
import type { OutgoingMail } from '../../../../actors/delivery/scheduling/message.ts';
import { runTasks } from '../../../../actors/delivery/scheduling/run-tasks.ts';
import { saveItem } from '../../../../actors/delivery/scheduling/save.ts';
import { startSmtpEdge } from '../../../../actors/edge/smtp/server.ts';
import { correspondentDigest, correspondents } from '../../../../actors/inbound/correspondents/protocol.ts';
import type { InspectedMail, Verdict } from '../../../../actors/inbound/inspect/inspector.ts';
import { unfold } from '../../../../actors/mail/calendar/content-lines.ts';
import { accountAt } from '../../../../actors/user-data/collection-access/people.ts';
import { collectionsOf } from '../../../../actors/user-data/collections/protocol.ts';
import { mailboxes } from '../../../../actors/user-data/mailbox/protocol.ts';
import { SmtpClient } from '../../../../drill/harness/smtp-client.ts';
import { refused } from '../../../../runtime/base/errors.ts';
import { clusterPort } from '../../../../runtime/node/cluster-port.ts';
import { silentLog } from '../../../support/bench-core.ts';
import { runPosts } from '../fan-out/run-posts.ts';
import { FilterWorld, options } from '../filter/filter-world.ts';
import { accounts } from '../../../../actors/directory/account/protocol.ts';
import { useSampleNotices } from '../../../support/sample-notices.ts';

const world = await FilterWorld.open();
const { core, clock, random } = world.admin.context;
const context = { core, clock, random, hostname: 'mx.example.org', options, log: silentLog };
const run = (line: string): Promise<any> => world.admin.json(line.split(' '));
const collection = { type: 'calendar', name: 'default' } as const;
const eve = 'eve@far.example';
let serial = 0;

/** The subject of a message says what the checks find. */
const data = ({ header: { subject, from } }: InspectedMail): Verdict => ({
  kind: subject === 'spam' ? 'junk' : 'accept',
  findings: { authenticatedAuthor: subject === 'unsigned' ? null : from },
});

await run('set inbound.enforce true');
const edge = await startSmtpEdge({
  ...context,
  listeners: [{ host: '127.0.0.1', port: 0, tls: 'none' }],
  inspectors: [{ isOn: () => true, load: async () => ({ name: 'authentication', open: () => ({ data }) }) }],
  tls: null,
});
after(async () => {
  await edge.stop(0);
  await world.admin.stop();
});

const settle = (): Promise<void> => runPosts(context);

const calendar = (method: string, ...lines: string[]): string =>
  [
    ...['BEGIN:VCALENDAR', 'VERSION:2.0', 'PRODID:test', ...(method === '' ? [] : [`METHOD:${method}`])],
    ...['BEGIN:VEVENT', 'UID:budget', `DTSTAMP:${2100 + ++serial}0101T000000Z`, 'SUMMARY:Büdget'],
    ...['DTSTART;TZID=Europe/Berlin:20990506T100000', 'DTEND;TZID=Europe/Berlin:20990506T110000'],
    ...[...lines, 'END:VEVENT', 'END:VCALENDAR', ''],
  ].join('\r\n');

const people = (organiser: string, ...guests: string[]): string[] => [
  `ORGANIZER:mailto:${organiser}`,
  ...guests.map((guest) => `ATTENDEE;PARTSTAT=NEEDS-ACTION;RSVP=TRUE:mailto:${guest}`),
];
const request = (...guests: string[]): string => calendar('REQUEST', ...people(eve, ...guests));

/** Returns the id in the reply. */
async function receive(
  to: string,
  text: string,
  { from = eve, subject = 'clean', type = 'Text/Calendar', id = ++serial } = {},
): Promise<string> {
  const client = new SmtpClient({ port: edge.addresses[0]!.port });
  await client.hello();
  for (const line of [`MAIL FROM:<${from}>`, `RCPT TO:<${to}>`, 'DATA']) await client.ask(line);
  const header = `From: ${from}\r\nTo: ${to}\r\nMessage-ID: <${id}@x>\r\nSubject: ${subject}\r\nContent-Type: ${type}`;
  const reply = await client.ask(`${header}\r\n\r\n${text}.`);
  await client.quit();
  assert.equal(reply.code, 250, reply.text);
  return /[0-9a-z]{26}/.exec(reply.text)![0];
}

/** Adds an account that has written to Eve. */
async function acquaintance(script: string | null = null): Promise<string> {
  const address = await world.account(script);
  const id = await world.mailboxId(address);
  await core.ask(correspondents.ref(id), { kind: 'remember', digests: [correspondentDigest(id, eve)] }, options);
  return address;
}

async function taskCount(address: string): Promise<number> {
  await settle();
  return (await core.query(collectionsOf(await world.mailboxId(address)), { kind: 'tasks' }, options)).length;
}

async function eventsOf(address: string): Promise<string> {
  const id = await world.mailboxId(address);
  await settle();
  await runTasks(context, id);
  assert.equal(await taskCount(address), 0);

  const list = { kind: 'list', viewer: 'owner', collection, after: null, withText: true } as const;
  return (await core.query(collectionsOf(id), list, options)).items.map(({ text }) => unfold(text!)).join('');
}

async function inboxCount(address: string): Promise<number> {
  const list = {
    kind: 'list',
    viewer: 'owner',
    collection: { type: 'calendar', name: 'inbox' },
    after: null,
    withText: false,
  } as const;
  return (await core.query(collectionsOf(await world.mailboxId(address)), list, options)).items.length;
}

const recall = async (line: string): Promise<string> =>
  (await world.admin.cli(`mailbox recall ${line}`.split(' '))).text;

async function save(address: string, text: string): Promise<void> {
  await saveItem(context, { owner: await world.mailboxId(address), viewer: 'owner', collection, name: 'a.ics', text });
  await eventsOf(address);
}

const invitationOf = async (sender: string, to: string[], isColleague = false): Promise<OutgoingMail> => ({
  id: `task${++serial}`,
  account: (await accountAt(context, sender))!,
  message: {
    method: 'REQUEST',
    sender,
    text: calendar('REQUEST', ...people(sender, ...to), 'RRULE:FREQ=WEEKLY;BYDAY=WE;COUNT=3'),
  },
  isUpdate: false,
  recipients: to.map((address) => ({ address, isColleague })),
});

const calendarIn = (raw: string): string =>
  Buffer.from(/text\/calendar.*?\r\n\r\n([^-]*)/s.exec(raw)![1]!, 'base64').toString();

void test('an invitation is signed, readable, an alternative with its method, and sent once when its task is repeated', async () => {
  const mail = await invitationOf(await world.account(), ['guest@once.example']);
  await sendByMail(context, mail);
  await sendByMail({ ...context, hostname: 'other.example.org' }, mail);

  const { text } = (await world.sent('once.example', 1))[0]!;
  assert.match(text, /^DKIM-Signature:.*d=example\.org/s);
  assert.deepEqual(text.match(/(?<=^Content-Type: )[\w/]+/gm), [
    'multipart/alternative',
    'text/plain',
    'text/calendar',
  ]);
  assert.match(text, /text\/calendar; charset=utf-8; method=REQUEST/);
  assert.match(
    text,
    /When: Wed, 6 May 2099 10:00 to 11:00 \(Europe\/Berlin\)\r\nRepeats: every week on Wednesday, 3 times/,
  );
  const [zone] = /BEGIN:VTIMEZONE\r\nTZID:Europe\/Berlin.*END:VTIMEZONE\r\n/s.exec(calendarIn(text))!;
  assert.equal(calendarIn(text).replace(zone, ''), mail.message.text);
});

void test('each colleague is invited in their own language, and an outside guest in that of the organiser', async () => {
  useSampleNotices();
  const users = { de: await world.account(), fr: await world.account(), ja: await world.account() };
  for (const [tag, address] of Object.entries(users)) {
    const ref = accounts.ref((await accountAt(context, address))!.accountId);
    await core.ask(ref, { kind: 'setLanguage', field: 'chosenLanguage', tag }, options);
  }

  await sendByMail(context, await invitationOf(users.de, [users.fr, users.ja], true));
  await sendByMail(context, await invitationOf(users.de, ['guest@language.example']));
  assert.match((await world.sent('language.example', 1))[0]!.text, /Content-Language: de.*Mittwoch/s);
  assert.match((await world.messages(users.fr))[0]!.header.subject, /^fr: Büdget .*mai 2099/);
  assert.match((await world.messages(users.ja))[0]!.header.subject, /^ja: Büdget .*2099年/);
});

void test('limits, rules and suspension apply, and the organiser hears once of what was not sent', async () => {
  const ann = await world.account();
  const partly = await invitationOf(ann, ['typo@example.org', 'a@limit.example']);
  await run(`account limit ${ann} --per-hour 1`);
  const limited = { ...partly, account: (await accountAt(context, ann))! };
  await sendByMail(context, limited);
  await sendByMail(context, limited);
  await assert.rejects(sendByMail(context, await invitationOf(ann, ['b@limit.example'])), { code: 'sendLimitReached' });
  assert.deepEqual(
    (await world.sources(ann)).map((text) => text.includes('Unknown recipient typo@')),
    [true],
  );

  const bob = await world.account();
  await run('rule add stop --to c@limit.example --reject Forbidden');
  await sendByMail(context, await invitationOf(bob, ['c@limit.example']));
  assert.match((await world.sources(bob)).join(), /Forbidden/);

  await run(`account disable ${bob}`);
  await sendByMail(context, await invitationOf(bob, ['d@limit.example']));
  assert.deepEqual(await world.queued('limit.example'), ['a@limit.example']);
});

void test("a leaver's meetings are cancelled by mail, although the account is disabled", async () => {
  const ann = await world.account();
  await save(ann, calendar('', ...people(ann, 'guest@leaver.example')));
  await run(`account disable ${ann}`);
  await handOverMeetings(context, { from: (await accountAt(context, ann))!, to: null });
  assert.match((await world.sent('leaver.example', 2))[1]!.text, /method=CANCEL/);
});

void test("a signed-in colleague's message is applied, and our own notification is not", async () => {
  const ann = await world.account();
  const bob = await world.account();
  await sendByMail(context, await invitationOf(ann, [bob], true));
  assert.equal(await eventsOf(bob), '');
  assert.deepEqual(await world.places(bob), ['INBOX']);

  await sendByMail(context, await invitationOf(ann, [bob]));
  assert.match(await eventsOf(bob), /UID:budget/);
});

void test('only the organiser changes or cancels a meeting, and a resent message is one task', async () => {
  const ann = await acquaintance();
  const text = request(ann);
  await receive(ann, text, { id: 0 });
  const filed = await eventsOf(ann);
  assert.match(filed, /SUMMARY:Büdget/);
  await receive(ann, text, { id: 0 });
  assert.equal(await taskCount(ann), 0);

  const from = 'guest@far.example';
  const claims = [
    `:mailto:${eve}`,
    `:mailto:${from}`,
    `;SENT-BY="mailto:${from}":mailto:${eve}`,
    `;EMAIL=${from}:mailto:${eve}`,
  ];
  for (const claim of claims)
    for (const method of ['REQUEST', 'CANCEL'])
      await receive(ann, calendar(method, `ORGANIZER${claim}`, `ATTENDEE:mailto:${ann}`, 'SEQUENCE:1'), { from });
  // A guest can pass on the signed message that removed only that guest.
  await receive(ann, calendar('CANCEL', ...people(eve, from), 'SEQUENCE:1'));
  assert.equal(await eventsOf(ann), filed);

  await receive(ann, calendar('CANCEL', ...people(eve.toUpperCase(), ann), 'SEQUENCE:1'));
  assert.match(await eventsOf(ann), /STATUS:CANCELLED/);
});

void test('unsigned mail, spam, blocked, discarded and forwarded mail change nothing', async () => {
  const ann = await acquaintance(
    'if header :is "subject" "drop" { discard; } elsif header :is "subject" "bin" { fileinto "Trash"; }',
  );
  for (const subject of ['unsigned', 'spam', 'drop', 'bin']) {
    await receive(ann, request(ann), { subject });
    assert.equal(await taskCount(ann), 0, subject);
  }

  await receive(ann, `Content-Type: text/calendar; method=REQUEST\r\n\r\n${request(ann)}`, { type: 'message/rfc822' });

  await run('set dav.enabled false');
  await receive(ann, request(ann));
  await run('set dav.enabled true');
  assert.equal(await taskCount(ann), 0);

  const bob = await acquaintance();
  await receive(bob, request(bob), { type: 'text/calendar; name=invite.ics' });
  await run(`account set ${ann} --forward ${bob}`);
  await receive(ann, request(ann));
  assert.equal(await eventsOf(bob), '');
  assert.deepEqual(await world.places(bob), ['INBOX', 'INBOX']);

  const cy = await acquaintance();
  await run(`block add ${eve} --account ${cy}`);
  await receive(cy, request(cy));
  assert.equal(await eventsOf(cy), '');
});

void test('beside a node of 0.2.0, an invitation is only mail', async (t) => {
  const ann = await acquaintance();
  t.mock.method(clusterPort.requireFeature, 'call', () => Promise.reject(refused('featureOff', 'n2 runs 0.2.0.')));
  await receive(ann, request(ann));
  assert.equal(await taskCount(ann), 0);
  assert.deepEqual(await world.places(ann), ['INBOX']);
});

void test("an unknown sender's invitation waits for the answer, whose reply has the dates; then updates apply", async () => {
  const ann = await world.account();
  const from = 'sam@strange.example';
  await receive(ann, calendar('REQUEST', ...people(from, ann)), { from });
  assert.equal(await eventsOf(ann), '');

  await save(ann, calendar('', ...people('SAM@strange.example'), `ATTENDEE;PARTSTAT=ACCEPTED:mailto:${ann}`));
  assert.deepEqual(await world.queued('strange.example'), ['SAM@strange.example']);
  const reply = calendarIn((await world.sent('strange.example', 1))[0]!.text);
  for (const line of [/^METHOD:REPLY/m, /^DTSTART.*20990506T10/m, /^DTEND.*20990506T11/m]) assert.match(reply, line);

  await receive(ann, calendar('REQUEST', ...people(from, ann), 'SEQUENCE:1', 'LOCATION:Roof'), { from });
  assert.match(await eventsOf(ann), /LOCATION:Roof/);
});

void test("an unknown sender's cancellation files nothing, and its invitation can no longer be accepted", async () => {
  const address = await world.account();
  const from = 'sam@strange.example';
  const text = calendar('REQUEST', ...people(from, address));
  await receive(address, calendar('CANCEL', ...people(from, address), 'SEQUENCE:1'), { from });
  assert.equal(await eventsOf(address), '');

  const account = (await accountAt(context, address))!;
  await assert.rejects(answerInvitation(context, { account, text, address, answer: 'ACCEPTED' }), {
    code: 'invitationOutdated',
  });
});

void test('a reply without ORGANIZER counts, also as a file, and only for its author', async () => {
  const ann = await world.account();
  const guests = ['dee@far.example', eve];
  await save(ann, calendar('', ...people(ann, ...guests)));
  await receive(ann, calendar('REPLY', ...guests.map((guest) => `ATTENDEE;PARTSTAT=DECLINED:MAILTO:${guest}`)), {
    type: 'text/calendar; name=reply.ics',
  });
  await receive(ann, calendar('REPLY', `ATTENDEE;PARTSTAT=ACCEPTED;SENT-BY="mailto:${eve}":mailto:${guests[0]}`));
  assert.deepEqual((await eventsOf(ann)).match(/(?<=PARTSTAT=)[\w-]+/g), ['NEEDS-ACTION', 'DECLINED']);
});

void test("the person who first sent a meeting of Google's further calendars can change it", async () => {
  const ann = await acquaintance();
  const version = (count: number): string =>
    calendar('REQUEST', ...people('c_1@group.calendar.google.com', ann), `SEQUENCE:${count}`);
  for (const count of [0, 1, 2]) await receive(ann, version(count));
  await receive(ann, version(3), { from: 'guest@far.example' });
  assert.match(await eventsOf(ann), /SEQUENCE:2/);
});

void test('an invitation arrives through an alias, a group, a list and a release from quarantine', async () => {
  for (const command of [
    'address add % --to',
    'group create % --posting anyone',
    'group create % --list --posting anyone',
  ]) {
    const ann = await acquaintance();
    const address = `way${++serial}@example.org`;
    await run(`${command.replace('%', address)} ${ann}`);
    await receive(address, request(address));
    assert.match(await eventsOf(ann), /UID:budget/, command);
    await receive(address, calendar('CANCEL', ...people(eve, address), 'SEQUENCE:1'));
    assert.match(await eventsOf(ann), /STATUS:CANCELLED/, command);
  }

  await run('set quarantine.spam true');
  const bob = await acquaintance();
  const id = await receive(bob, request(bob), { subject: 'spam' });
  assert.equal(await eventsOf(bob), '');
  await run(`quarantine release ${id}`);
  assert.match(await eventsOf(bob), /UID:budget/);
});

void test("a room answers a colleague's message, and ignores an outsider's", async () => {
  const room = 'roof@example.org';
  await run(`room add ${room}`);
  await receive(room, request(room));
  assert.equal(await eventsOf(room), '');

  const ann = await world.account();
  await sendByMail(context, await invitationOf(ann, [room]));
  assert.match(await eventsOf(room), /PARTSTAT=ACCEPTED/);
  assert.match(calendarIn((await world.sources(ann))[0]!), /METHOD:REPLY/);
});

void test("a room's answer keeps the REQUIRETLS of the booking that it quotes", async () => {
  const room = 'vault@example.org';
  await run(`room add ${room}`);
  const ann = await world.account();
  await run(`account set ${ann} --forward ann@home.example`);

  await sendByMail(context, { ...(await invitationOf(ann, [room])), tlsRequest: 'required' });
  await eventsOf(room);
  assert.match(JSON.stringify(await run('queue list --domain home.example')), /"tlsRequest":"required"/);
});

void test("a message whose task keeps failing does not delay another author's invitation", async () => {
  const ann = await acquaintance();
  const id = await world.mailboxId(ann);
  await receive(ann, request(ann), { from: 'sam@strange.example' });
  await receive(ann, request(ann));
  assert.equal(await taskCount(ann), 2);

  const stuck = await core.ask(collectionsOf(id), { kind: 'claimTask', queue: null }, options);
  await runTasks(context, id);
  assert.equal(await taskCount(ann), 1);
  assert.deepEqual(stuck?.body, (await world.messages(ann))[0]!.body);
});

const invitation = (guest: string, description: string, sequence = 0): string =>
  calendar('REQUEST', ...people(eve, guest), `DESCRIPTION:${description}`, `SEQUENCE:${sequence}`);

void test('a recalled invitation leaves the calendar, also if it is still on its way there, and an undo brings it back', async () => {
  const ann = await acquaintance();
  const id = await receive(ann, invitation(ann, 'phish'));
  await settle();
  assert.match(await recall(id), /Took the event out of 1 calendar/);
  assert.equal(await eventsOf(ann), '');
  assert.equal(await inboxCount(ann), 0);

  assert.match(await recall(`${id} --undo --dry-run`), /Would put the event back into 1 calendar/);
  assert.match(await recall(`${id} --undo`), /Put the event back into 1 calendar/);
  assert.match(await eventsOf(ann), /DESCRIPTION:phish/);
  assert.equal(await inboxCount(ann), 1);

  assert.match(await recall(`${id} --dry-run`), /with its event in the calendar\nWould take the event out of 1/);
  assert.match(await eventsOf(ann), /DESCRIPTION:phish/);
});

void test('a recalled update loses its text, and no other recall touches the meeting', async () => {
  const ann = await acquaintance();
  const text = invitation(ann, 'agenda');
  const first = await receive(ann, text);
  await eventsOf(ann);

  const forged = await receive(ann, text, { from: 'mallory@far.example' });
  await eventsOf(ann);
  assert.doesNotMatch(await recall(forged), /calendar/);
  assert.equal(await inboxCount(ann), 1);

  const update = await receive(ann, invitation(ann, 'phish', 1));
  await eventsOf(ann);
  assert.doesNotMatch(await recall(`${first} --dry-run`), /calendar/);
  assert.match(await recall(update), /Took the update's text out of 1 calendar/);
  assert.deepEqual((await eventsOf(ann)).match(/agenda|phish|Büdget/g), ['Büdget', 'agenda']);
  await recall(`${update} --undo`);
  assert.deepEqual((await eventsOf(ann)).match(/agenda|phish/g), ['phish']);

  const cancel = await receive(ann, calendar('CANCEL', ...people(eve, ann), 'SEQUENCE:2'));
  const cancelled = await eventsOf(ann);
  await recall(cancel);
  assert.equal(await eventsOf(ann), cancelled);
  assert.equal(await inboxCount(ann), 2);
});

void test('a recall reaches the event of an unknown sender that the user has accepted', async () => {
  const ann = await world.account(null);
  const text = invitation(ann, 'phish');
  const mailId = await receive(ann, text);
  assert.equal(await eventsOf(ann), '');

  const account = (await accountAt(context, ann))!;
  const search = { kind: 'deliveredCopies', mailId, sinceMs: 0, from: null } as const;
  const { emailId } = (await core.query(mailboxes.ref(account.mailboxId), search, options)).copies[0];
  await answerInvitation(context, { account, text, address: ann, answer: 'ACCEPTED', emailId });
  assert.match(await recall(mailId), /Took the event/);
  assert.equal(await eventsOf(ann), '');
});
