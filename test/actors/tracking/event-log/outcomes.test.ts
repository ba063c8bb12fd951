/** Every recipient of tracked mail gets its own final event, once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deliveryDomains } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import { eventLogOf, hasWebhooksTopic } from '../../../../actors/tracking/event-log/protocol.ts';
import { streamOf } from '../../../../actors/mail/stream-header.ts';
import { minuteMs } from '../../../support/queue-bench.ts';
import { EventsWorld, ok, remote, type Reply, unknownUser } from './events-world.ts';

const later = (text: string): Reply => ({ outcome: 'deferred', code: 451, enhanced: '4.3.0', text });

void test('each recipient has its own reply, and only a hard bounce is suppressed, for its sender', async () => {
  const world = new EventsWorld();
  const spam: Reply = { outcome: 'failed', code: 554, enhanced: '5.7.1', text: 'Message rejected as spam' };
  const replies: Record<string, Reply> = { 'a@net.test': ok, 'b@net.test': unknownUser, 'c@net.test': spam };
  const { mailId } = await world.send(Object.keys(replies), { tracking: { origin: 'ses', tags: { order: '7' } } });
  world.attempt('net.test', (address) => replies[address]!);
  const events = world.events();
  assert.deepEqual(
    events.map(({ type, recipient, index, code, class: bounceClass }) => [type, recipient, index, code, bounceClass]),
    [
      ['accepted', 'a@net.test', 0, undefined, undefined],
      ['accepted', 'b@net.test', 1, undefined, undefined],
      ['accepted', 'c@net.test', 2, undefined, undefined],
      ['delivered', 'a@net.test', 0, 250, undefined],
      ['bounced', 'b@net.test', 1, 550, 'hard'],
      ['bounced', 'c@net.test', 2, 554, 'blocked'],
    ],
  );
  assert.equal(new Set(events.map(({ id }) => id)).size, 6);
  assert.deepEqual([events[5]!.mail.mailId, events[5]!.mail.tracking.tags], [mailId, { order: '7' }]);
  assert.deepEqual(world.suppressed(), ['app b@net.test bounce']);
  // One notice for the turn that accepted the message, and one for the turn with all three results.
  assert.equal(world.notices.filter(({ kind }) => kind === 'event-log').length, 2);
});

void test('a resend has the first id and no events, also in another order or with all recipients left out', async () => {
  for (const to of [
    ['a@net.test', 'b@net.test'],
    ['a@net.test', 'b@com.test'],
    ['listed@net.test', 'listed@com.test'],
  ]) {
    const world = new EventsWorld();
    const first = await world.send(to, { id: 'same' });
    const count = world.events().length;
    const again = await world.send(to.toReversed(), { id: 'same' });
    assert.deepEqual([again.mailId, again.resend, world.events().length], [first.mailId, true, count]);
  }
});

void test('the retry of a call after a bounce is the first message, whether the recipient is suppressed or not', async () => {
  const tracking = { origin: 'ses', isSingleCall: true } as const;
  for (const others of [[], ['b@net.test'], ['b@com.test']]) {
    const world = new EventsWorld();
    const to = ['a@net.test', ...others];
    const { mailId } = await world.send(to, { id: 'same', tracking });
    const attempt = (): number => {
      for (const domain of ['net.test', 'com.test']) world.attempt(domain, () => unknownUser);
      return world.events().length;
    };
    const count = attempt();
    for (const listed of ['', ...to]) {
      world.listed.add(listed);
      const again = await world.send(to, { id: 'same', tracking });
      assert.deepEqual([again.mailId, again.resend, attempt()], [mailId, true, count]);
    }
  }
});

void test('a resend reaches the recipient that has bounced or was suppressed, and no other', async () => {
  const full: Reply = { outcome: 'failed', code: 552, enhanced: '5.2.2', text: 'Mailbox full' };
  for (const others of [[], ['b@net.test'], ['b@com.test']]) {
    for (const wasSuppressed of [false, true]) {
      const world = new EventsWorld();
      const to = ['a@net.test', ...others];
      const received: string[] = [];
      const sendAndAttempt = async (isFull: boolean): Promise<void> => {
        await world.send(to, { id: 'same' });
        const replyFor = (address: string): Reply => {
          if (isFull && address === 'a@net.test') return full;
          received.push(address);
          return ok;
        };
        for (const domain of ['net.test', 'com.test']) world.attempt(domain, replyFor);
      };
      if (wasSuppressed) world.listed.add('a@net.test');
      await sendAndAttempt(true);
      world.listed.clear();
      await sendAndAttempt(false);
      await sendAndAttempt(false);
      assert.deepEqual(received, [...others, 'a@net.test']);
      assert.ok(world.outcomes().includes('a@net.test delivered'));
    }
  }
});

void test('the same content for other left-out recipients is another message', async () => {
  const world = new EventsWorld();
  const { leftOut } = await world.send(['listed1@net.test'], { id: 'same' });
  assert.deepEqual(leftOut, [{ type: 'suppressed', reason: 'bounce', index: 0, recipient: 'listed1@net.test' }]);
  await world.send(['listed2@net.test'], { id: 'same' });
  assert.deepEqual(world.outcomes(), ['listed1@net.test suppressed bounce', 'listed2@net.test suppressed bounce']);
});

void test('a recipient that already has the message under another id ends as a duplicate', async () => {
  const world = new EventsWorld();
  await world.send(['a@net.test'], { id: 'same' });
  await world.send(['a@net.test', 'b@net.test'], { id: 'same' });
  world.attempt('net.test', () => ok);
  assert.deepEqual(world.outcomes(), [
    'a@net.test delivered',
    'a@net.test suppressed duplicate',
    'b@net.test delivered',
  ]);
});

void test('an address that is named twice is one recipient', async () => {
  const world = new EventsWorld();
  await world.send(['a@net.test', { ...remote('a@net.test'), given: 'a@NET.test' }]);
  world.attempt('net.test', () => unknownUser);
  assert.deepEqual(world.outcomes(), ['a@net.test bounced hard unknownUser']);
});

void test('two spellings of a local part in a relay domain stay two recipients', async () => {
  const world = new EventsWorld();
  const relayed = {
    ...remote('a@net.test'),
    remote: [{ ...remote('a@net.test').remote[0]!, isRelayed: true as const }],
  };
  await world.send([relayed, { ...relayed, given: 'A@net.test' }]);
  world.attempt('net.test', () => ok);
  assert.deepEqual(world.outcomes(), ['A@net.test delivered', 'a@net.test delivered']);
});

void test('the target of a forward is in no event and is not suppressed', async () => {
  const world = new EventsWorld();
  const target = { ...remote('secret@net.test').remote[0]!, via: 'alias@example.org' };
  await world.send([{ ...remote('alias@example.org'), remote: [target] }]);
  world.attempt('net.test', () => unknownUser);
  assert.deepEqual(world.outcomes(), ['alias@example.org delivered']);
  assert.doesNotMatch(JSON.stringify(world.events()), /net\.test/);
  assert.deepEqual(world.suppressed(), []);
});

void test('an alias has one final event, and a removed member does not suppress it', async () => {
  const world = new EventsWorld();
  await world.send([{ ...remote('team@example.org'), remote: [], mailboxIds: ['gone1', 'gone2'] }]);
  assert.deepEqual(world.outcomes(), ['team@example.org bounced soft noSuchMailbox']);
  assert.deepEqual(world.suppressed(), []);
});

void test('an expired recipient is a soft bounce, whatever the reply says', async () => {
  const world = new EventsWorld();
  await world.send(['a@net.test']);
  world.attempt('net.test', () => later('User unknown'));
  world.pass(61 * minuteMs);
  world.attempt('net.test', () => later('User unknown'));
  assert.deepEqual(
    [world.events().at(-1)!.text, world.outcomes()[0]],
    ['User unknown', 'a@net.test bounced soft expired'],
  );
  assert.ok(world.events().some(({ type, attempt }) => type === 'deferred' && attempt === 1));
  assert.deepEqual(world.suppressed(), []);
});

void test('an attempt in doubt says what the queue does next', async () => {
  const world = new EventsWorld();
  await world.send(['a@net.test']);
  world.attempt('net.test', () => ({ outcome: 'inDoubt', code: 0, enhanced: '', text: '' }), { inDoubt: 'drop' });
  assert.deepEqual(world.outcomes(), ['a@net.test inDoubt noReply drop']);
});

void test('a dropped message bounces once the drop can no longer be undone', async () => {
  const world = new EventsWorld();
  await world.send(['a@net.test']);
  world.bench(deliveryDomains.ref('net.test')).ask({ kind: 'control', action: 'drop', filter: {}, preview: false });
  world.pass(59 * minuteMs);
  assert.deepEqual(world.outcomes(), []);
  world.pass(2 * minuteMs);
  assert.deepEqual(world.outcomes(), ['a@net.test bounced soft dropped']);
});

void test('a late report is stored once per recipient and type, and only for a known recipient', async () => {
  const world = new EventsWorld();
  const { mailId } = await world.send(['a@net.test', 'b@net.test']);
  world.deliverNotices();
  const log = world.bench(eventLogOf(mailId));
  const statuses = (
    [
      [1, { type: 'complained' }],
      [1, { type: 'complained' }],
      [0, { type: 'bounced', class: 'soft' }],
      [0, { type: 'bounced', class: 'hard' }],
      [0, { type: 'bounced', class: 'hard' }],
      [0, { type: 'complained', isSimulated: true }],
      [2, { type: 'complained' }],
    ] as const
  ).map(([index, outcome]) => log.ask({ kind: 'addLate', mailId, index, outcome }).status);
  assert.deepEqual(statuses, ['added', 'duplicate', 'added', 'added', 'duplicate', 'added', 'unknown']);
  assert.equal(
    log.ask({ kind: 'addLate', mailId: 'other', index: 0, outcome: { type: 'complained' } }).status,
    'unknown',
  );
  assert.deepEqual(world.suppressed(), ['app a@net.test bounce', 'app b@net.test complaint']);
});

void test('personal mail is tracked only on a bulk stream or by the setting', async () => {
  const isTracked = async (world: EventsWorld, changes: Parameters<EventsWorld['send']>[1] = {}): Promise<boolean> => {
    await world.send(['a@net.test'], { tracking: undefined, ...changes });
    world.attempt('net.test', () => ok);
    return world.events().length > 0;
  };
  assert.equal(await isTracked(new EventsWorld()), false);
  assert.equal(await isTracked(new EventsWorld(), { stream: 'transactional' }), false);
  assert.equal(await isTracked(new EventsWorld(), { stream: 'Marketing' }), true);
  assert.equal(await isTracked(new EventsWorld({ 'events.track': 'all' })), true);
  assert.equal(await isTracked(new EventsWorld({ 'events.track': 'all' }), { submitter: null }), false);
  const stream = (header: string): string | null =>
    streamOf(Buffer.from(`${header}\r\n\r\nX-Ringpost-Stream: body\r\n`));
  assert.deepEqual(['x-ringpost-STREAM:\r\n Bulk ', 'Subject: x', 'X-Ringpost-Stream: a b'].map(stream), [
    'bulk',
    null,
    null,
  ]);
});

void test('beside an older node, API mail is sent untracked and mail that needs tracking is refused', async () => {
  const world = new EventsWorld();
  world.isFeatureOn = false;
  await world.send(['a@net.test', 'b@com.test']);
  world.attempt('net.test', () => unknownUser);
  assert.deepEqual(world.events(), []);
  assert.doesNotMatch(JSON.stringify(world.notices), /"(tracking|acceptance|index)"/);
  await assert.rejects(world.send(['a@net.test'], { tracking: { origin: 'api', notBeforeMs: 1 } }), {
    code: 'featureOff',
  });
});

void test('tags that are too large are refused', async () => {
  const tracking = { origin: 'ses', tags: { name: 'é'.repeat(2_048) } } as const;
  await assert.rejects(new EventsWorld().send(['a@net.test'], { tracking }), { code: 'tagsTooLarge' });
});

void test("the queue keeps each deferred recipient's own reply", async () => {
  const world = new EventsWorld();
  await world.send(['a@net.test', 'b@net.test', 'c@net.test'], { tracking: undefined });
  world.attempt('net.test', (address) => (address === 'a@net.test' ? ok : later(`busy ${address}`)));
  const queue = world.bench(deliveryDomains.ref('net.test'));
  const [item] = queue.query({ kind: 'items', after: null, limit: 10 }).items;
  assert.deepEqual(item!.replies, ['451 4.3.0 busy b@net.test', '451 4.3.0 busy c@net.test']);
  world.pass(2 * minuteMs);
  world.attempt('net.test', () => later('closed'));
  assert.equal(queue.query({ kind: 'items', after: null, limit: 10 }).items[0]!.replies, undefined);
});

void test('the log returns header fields only on request, and stores none of personal mail or without a webhook', async () => {
  const world = new EventsWorld({ 'events.track': 'all' });
  const bytes = new TextEncoder().encode('From: app@example.org\r\nSubject: a\r\nX-Id: 1\r\n\r\nhi\r\n');
  const sent = [
    await world.send(['a@net.test'], { bytes }),
    await world.send(['b@net.test'], { bytes, tracking: undefined }),
  ];
  for (const hasWebhooks of [false, true]) {
    world.publish(hasWebhooksTopic, hasWebhooks);
    sent.push(await world.send([`${hasWebhooks}@net.test`], { bytes }));
  }
  world.attempt('net.test', () => unknownUser);
  world.deliverNotices();
  const fieldCounts = (withHeader: boolean) =>
    sent.map(({ mailId }) => {
      const read = { kind: 'read', after: 0, limit: 9, withRecipients: true, withHeader } as const;
      const { events } = world.bench(eventLogOf(mailId)).query(read);
      return events.find(({ type, mail }) => type === 'bounced' && mail.mailId === mailId)!.header?.fields.length;
    });
  assert.deepEqual(fieldCounts(true), [3, undefined, undefined, 3]);
  assert.deepEqual(fieldCounts(false), [undefined, undefined, undefined, undefined]);
});
