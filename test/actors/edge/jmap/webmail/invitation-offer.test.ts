/** Proposals of another time, and the messages that only the user can apply to the calendar. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Meeting } from '../../../../../actors/delivery/scheduling/meeting.ts';
import { saveItem } from '../../../../../actors/delivery/scheduling/save.ts';
import { copyOf } from '../../../../../actors/delivery/scheduling/stored.ts';
import { assertAtRest } from '../../../admin/admin-world.ts';
import {
  agendaOf,
  calendar,
  daily,
  guest,
  hour,
  type Lines,
  people,
  time,
} from '../../../delivery/scheduling/meetings.ts';
import { type JmapUser, jmapWorld, sampleMessage } from '../jmap-world.ts';

const world = await jmapWorld();
after(() => world.stop());
const { ann, bob } = world;
const context = { ...world.services, options: ann.options };
const me = 'ann@example.org';
const colleague = 'bob@example.org';
const cy = 'cy@example.net';
const timeZone = 'Europe/Berlin';

const copy = (uid: string, user = ann) => copyOf(context, user.caller.facts.mailboxId, uid);
const agenda = async (uid: string, address: string) => agendaOf((await copy(uid))?.item.text ?? null, address);

async function save(user: JmapUser, text: string) {
  const { uid } = Meeting.of(text);
  const name = (await copy(uid, user))?.item.name ?? `${uid}.ics`;
  const collection = { type: 'calendar', name: 'default' } as const;
  await saveItem(context, { owner: user.caller.facts.mailboxId, viewer: 'owner', collection, name, text });
  return { collectionId: 'default', name, recurrenceId: null };
}

async function cardOf(emailId: string, author: string, user = ann) {
  const [{ attachments }] = (await user.call('Email/get', { ids: [emailId], properties: ['attachments'] })).list;
  const file = { fromAccountId: user.accountId, blobId: attachments[0].blobId as string, author };
  const status = () => user.call('Invitation/status', { ...file, timeZone });
  return {
    file,
    status,
    offer: async () => (await status()).offer,
    apply: (more = {}) => user.call('Invitation/apply', { ...file, ...more }),
    refusal: (more = {}) => user.error('Invitation/apply', { ...file, ...more }),
  };
}

async function mailed(method: string, author: string, uid: string, lines: Lines, user = ann) {
  const text = calendar(uid, lines).replace('VERSION', `METHOD:${method}\r\nVERSION`);
  const { emailId } = await user.append(sampleMessage({ 'Content-Type': 'application/octet-stream' }, text));
  return await cardOf(emailId, author, user);
}

/** Returns the card and the source of the one proposal with that title that Ann has received. */
async function proposalOf(title: string) {
  const filter = { subject: `"New time proposed: ${title}"` };
  const ids = async (): Promise<string[]> => (await ann.call('Email/query', { filter })).ids;
  await assertAtRest(async () => (await ids()).length === 1);

  const [email] = (await ann.call('Email/get', { ids: await ids(), fetchAllBodyValues: true })).list;
  const source = Object.values<{ value: string }>(email.bodyValues).map(({ value }) => value);
  return { ...(await cardOf(email.id, colleague)), source: `${email.subject}\n${source.join('\n')}` };
}

const inLondon = (day: string) => ({
  start: `2099-05-${day}T13:00:00`,
  end: `2099-05-${day}T14:00:00`,
  timeZone: 'Europe/London',
  isAllDay: false,
});

void test('a colleague proposes a time for one date without their own notes, and the organiser takes it', async () => {
  await save(ann, calendar('plan', [hour('04T10'), daily, 'SUMMARY:Plan', people(me, colleague)]));
  const { text } = (await copy('plan', bob))!.meeting;
  const stored = await save(bob, text.replace('SUMMARY:Plan', 'SUMMARY:Plan (pointless)\r\nDESCRIPTION:pointless'));
  const ref = { ...stored, recurrenceId: Date.parse('2099-05-05T08:00Z') };

  const proposing = { action: 'propose', ref, time: inLondon('05'), comment: 'Dentist; sorry' };
  assert.deepEqual((await bob.call('Event/set', proposing)).told.notified, [me]);
  const card = await proposalOf('Plan');
  assert.doesNotMatch(card.source, /pointless|RRULE:FREQ=DAILY/);
  for (const line of [time('DTSTART', '05T14'), time('X-MS-OLK-ORIGINALSTART', '05T10'), 'COMMENT:Dentist\\; sorry'])
    assert.ok(card.source.includes(line), line);
  assert.deepEqual(await card.offer(), { kind: 'proposal', state: 'open', title: 'Plan' });

  assert.deepEqual((await card.apply()).told.notified, [colleague]);
  assert.deepEqual(await agenda('plan', colleague), ['04T10 NEEDS-ACTION', '05T14 NEEDS-ACTION', '06T10 NEEDS-ACTION']);
  assert.equal((await card.offer()).state, 'taken');
  assert.equal(await card.refusal(), 'invitationOutdated');
  assert.equal(await bob.error('Event/set', proposing), 'invalidTime');
  assert.equal(await ann.error('Event/set', { ...proposing, ref: { ...ref, name: 'plan.ics' } }), 'notInvited');
});

void test('a proposal from a message needs no stored event, an address of the user and a willing organiser', async () => {
  const lines = [hour('08T10'), 'SUMMARY:Lunch', people(me, 'list@example.net')];
  const open = await mailed('REQUEST', me, 'lunch', lines, bob);
  const closed = await mailed('REQUEST', me, 'lunch', [...lines, 'X-MICROSOFT-DISALLOW-COUNTER:TRUE'], bob);
  const proposal = { time: inLondon('08'), email: colleague };

  assert.equal((await open.status()).proposable.start, '2099-05-08T10:00:00+02:00');
  assert.equal((await closed.status()).proposable, null);
  assert.equal(await bob.error('Invitation/propose', { ...closed.file, ...proposal }), 'organiserOnly');
  assert.equal(await bob.error('Invitation/propose', { ...open.file, ...proposal, email: me }), 'notInvited');

  await bob.call('Invitation/propose', { ...open.file, ...proposal });
  assert.match((await proposalOf('Lunch')).source, /^ATTENDEE.*:mailto:bob@example.org/m);
});

void test('a proposal for a series keeps its zone, and is refused if outdated or not from a guest', async () => {
  await save(ann, calendar('series', [hour('11T10'), daily, 'SEQUENCE:2', people(me, cy)]));
  const counter = (author: string, ...lines: string[]) =>
    mailed('COUNTER', author, 'series', ['DTSTART:20990511T130000Z', 'DTEND:20990511T140000Z', people(me, cy), lines]);
  const stateOf = async (author: string, ...lines: string[]) => (await (await counter(author, ...lines)).offer()).state;

  assert.equal(await stateOf('eve@example.net', 'SEQUENCE:2'), 'notFromGuest');
  assert.equal(await (await counter('eve@example.net', 'SEQUENCE:2')).refusal(), 'invitationOutdated');
  assert.equal(await stateOf(cy, 'SEQUENCE:1'), 'outdated');
  assert.equal(await stateOf(cy, 'SEQUENCE:1', 'X-MS-OLK-ORIGINALSTART:20990511T080000Z'), 'open');
  assert.equal(await stateOf(cy, 'SEQUENCE:2', 'X-MS-OLK-ORIGINALSTART:20990511T070000Z'), 'outdated');
  assert.equal(await stateOf(cy, 'SEQUENCE:2', time('RECURRENCE-ID', '20T10')), 'outdated');

  const { undo } = await (await counter('Cy@example.net', 'SEQUENCE:2')).apply();
  assert.deepEqual(await agenda('series', cy), ['11T15 NEEDS-ACTION', '12T15 NEEDS-ACTION', '13T15 NEEDS-ACTION']);
  await ann.call('Event/set', { action: 'undo', undo });
  assert.equal((await agenda('series', cy))[0], '11T10 NEEDS-ACTION');
});

void test('an answer of an unlisted person adds a guest, or counts for a listed one', async () => {
  await save(ann, calendar('talk', [hour('15T10'), people(me, cy)]));
  const reply = (author: string, address: string, answer: string, stamp = '01') =>
    mailed('REPLY', author, 'talk', [
      hour('15T10'),
      people(me),
      guest(address, answer),
      `DTSTAMP:209901${stamp}T000000Z`,
    ]);

  const forwarded = await reply('di@example.net', 'di@example.net', 'ACCEPTED');
  assert.partialDeepStrictEqual(await forwarded.offer(), { kind: 'newGuest', guests: [{ email: cy }] });
  assert.deepEqual((await forwarded.apply()).told.notified, []);
  assert.deepEqual(await agenda('talk', 'di@example.net'), ['15T10 ACCEPTED']);
  assert.equal(await forwarded.offer(), null);

  const fromHome = await reply('cy@home.example', 'cy@home.example', 'TENTATIVE');
  assert.equal(await fromHome.refusal({ guest: 'eve@example.net' }), 'invitationOutdated');
  await fromHome.apply({ guest: cy });
  assert.deepEqual(await agenda('talk', cy), ['15T10 TENTATIVE']);
  assert.equal((await copy('talk'))!.meeting.attendees.has('cy@home.example'), false);

  const byAssistant = await reply('desk@example.net', cy, 'DECLINED', '03');
  assert.partialDeepStrictEqual(await byAssistant.offer(), { kind: 'answer', guest: { email: cy } });
  await byAssistant.apply();
  assert.deepEqual(await agenda('talk', cy), ['15T10 DECLINED']);
  assert.equal(await (await reply('desk@example.net', cy, 'ACCEPTED', '02')).offer(), null, 'an earlier answer');
});

void test('a cancellation that was not applied removes one date or the event, and sends nothing', async () => {
  await save(ann, calendar('booked', [hour('18T10'), daily, 'SEQUENCE:1', 'DTSTAMP:20010101T000000Z', people(cy, me)]));
  const cancel = (...lines: string[]) => mailed('CANCEL', 'service@example.com', 'booked', [people(cy, me), lines]);
  assert.equal(await (await cancel('SEQUENCE:0', 'DTSTAMP:20000101T000000Z')).offer(), null);
  assert.deepEqual(await (await cancel('SEQUENCE:0', 'DTSTAMP:20020101T000000Z')).offer(), {
    kind: 'removal',
    title: '',
  });

  const one = await cancel('SEQUENCE:2', time('RECURRENCE-ID', '19T10'));
  assert.deepEqual((await one.apply()).told.notified, []);
  assert.deepEqual(await agenda('booked', me), ['18T10 NEEDS-ACTION', '20T10 NEEDS-ACTION']);
  assert.equal(await one.offer(), null);

  assert.deepEqual((await (await cancel('SEQUENCE:2')).apply()).told.notified, []);
  assert.equal(await copy('booked'), undefined);
});

void test('no message removes or takes over a meeting of the user', async () => {
  await save(ann, calendar('own', [hour('22T10'), people(me, cy)]));
  for (const method of ['CANCEL', 'REQUEST'])
    assert.equal(await (await mailed(method, cy, 'own', [hour('22T10'), 'SEQUENCE:9', people(cy, me)])).offer(), null);
});

void test('an invitation of a new organiser replaces the event only with consent', async () => {
  await save(ann, calendar('heir', [hour('25T10'), people(cy, me)]));
  const card = await mailed('REQUEST', 'di@example.net', 'heir', [hour('26T10'), people('di@example.net', me)]);
  const answer = { blobId: card.file.blobId, reply: { name: null, email: me, answer: 'ACCEPTED' } };
  assert.partialDeepStrictEqual(await card.offer(), { kind: 'newOrganiser', former: { email: cy } });

  assert.equal((await ann.call('Invitation/file', answer)).isFiled, false);
  assert.equal((await ann.call('Invitation/file', { ...answer, takesOver: true })).isFiled, true);
  assert.deepEqual(await agenda('heir', me), ['26T10 ACCEPTED']);
  assert.equal(await card.offer(), null);
});

void test('an answer takes the new time of a service that does not raise SEQUENCE', async () => {
  await save(ann, calendar('slot', [hour('27T10'), 'DTSTAMP:20010101T000000Z', people(cy, me)]));
  const card = await mailed('REQUEST', cy, 'slot', [hour('28T10'), 'DTSTAMP:20020101T000000Z', people(cy, me)]);
  assert.partialDeepStrictEqual(await card.status(), { change: null, offer: { kind: 'newTime' } });

  await ann.call('Invitation/file', { blobId: card.file.blobId, reply: { name: null, email: me, answer: 'ACCEPTED' } });
  assert.deepEqual(await agenda('slot', me), ['28T10 ACCEPTED']);
  assert.equal(await card.offer(), null);
});
