// Tier: heavy
// Alone: it awaits at its top.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { MemoryBusyError, RequestMemory } from '../../../../../actors/edge/jmap/memory.ts';
import { bodyOutline } from '../../../../../actors/mail/mime/outline.ts';
import { readSummary } from '../../../../../actors/mail/mime/summary.ts';
import { refused, tryLater } from '../../../../../runtime/base/errors.ts';
import { bytesOf, lines, nested } from '../../../mail/mime/mails.ts';
import { plain, signed, winmail } from '../../../mail/mime/view-mails.ts';
import { jmapWorld, sampleMessage } from '../jmap-world.ts';

const world = await jmapWorld();
after(() => world.stop());
const { ann, bob, core } = world;
const readBody = core.readBody.bind(core);
const query = core.query.bind(core) as (...args: any[]) => Promise<any>;

const listed =
  'blobId threadId mailboxIds keywords size receivedAt from to cc bcc sender replyTo subject sentAt messageId inReplyTo references hasAttachment preview'.split(
    ' ',
  );
const get = async (id: string, args: object = {}): Promise<any> =>
  (await ann.call('Email/get', { ids: [id], ...args })).list[0];
const valueOf = async (raw: string, maxBodyValueBytes = 0): Promise<unknown[]> => {
  const { emailId } = await ann.append(bytesOf(raw));
  return Object.values(
    (await get(emailId, { properties: ['bodyValues'], fetchAllBodyValues: true, maxBodyValueBytes })).bodyValues[1],
  );
};

void test('the default properties, and fields in their forms', async () => {
  const fields = { Date: '2 Jan 2020 03:04 +0530', 'Message-ID': '<one@b.c>', 'X-A': '1\r\nx-a: =?utf-8?q?=C3=A4?=' };
  const {
    emailId: id,
    threadId,
    sizeBytes,
    folderId,
  } = await ann.append(sampleMessage(fields), { flags: ['\\Seen', '__proto__'], atMs: 1e12 });
  const facts = {
    name: null,
    type: 'text/plain',
    charset: 'us-ascii',
    disposition: null,
    cid: null,
    language: null,
    location: null,
  };
  const part = { partId: '1', blobId: `P1_G${id}`, size: 8, ...facts };
  assert.deepEqual(await get(id), {
    ...{
      id,
      blobId: `G${id}`,
      threadId,
      mailboxIds: { [`F${folderId}`]: true },
      keywords: { $seen: true, ['__proto__']: true },
      size: sizeBytes,
    },
    ...{
      receivedAt: '2001-09-09T01:46:40Z',
      sentAt: '2020-01-02T03:04:00+05:30',
      subject: 'Test',
      messageId: ['one@b.c'],
    },
    ...{ from: [{ name: 'Cy', email: 'cy@example.net' }], to: [{ name: null, email: 'ann@example.org' }] },
    ...{ inReplyTo: null, references: null, sender: null, cc: null, bcc: null, replyTo: null },
    ...{ hasAttachment: false, preview: 'Hello.', bodyValues: {}, textBody: [part], htmlBody: [part], attachments: [] },
  });
  const forms = {
    'header:X-a:asText': 'ä',
    'header:x-A:all': [' 1', ' =?utf-8?q?=C3=A4?='],
    'header:No': null,
    'header:No:asURLs:all': [],
  };
  assert.deepEqual(await get(id, { properties: Object.keys(forms) }), { id, ...forms });
  for (const name of ['header:From:asDate', 'header:X:all:asRaw', 'header:X:asconstructor', 'header:', '__proto__'])
    assert.equal(await ann.error('Email/get', { ids: [id], properties: [name] }), 'invalidArguments', name);
  assert.equal(await ann.error('Email/get', { ids: [id], bodyProperties: ['from'] }), 'invalidArguments');
});

void test('a list with summaries reads no body, and equals the list without them', async (t) => {
  const user = await world.addUser('list@example.org');
  const odd = { 'Reply-To': 'Cy <cy@example.net>', References: '<a@b> <c@d>', Cc: 'a@b\r\nCc: c@d', Bcc: '' };
  for (const raw of [sampleMessage(), sampleMessage(odd), nested]) await user.append(raw);
  const before = await user.call('Email/get', { properties: listed });
  const { emails, upTo } = await core.query(user.ref, { kind: 'missingSummaries', limit: 10 }, user.options);
  const summaries = await Promise.all(
    emails.map(async ({ id, message }) => [id, await readSummary(core, message)] as const),
  );
  await core.ask(user.ref, { kind: 'putSummaries', summaries, upTo: upTo! }, user.options);
  const reads = t.mock.method(core, 'readBody');
  assert.deepEqual((await user.call('Email/get', { properties: listed })).list, before.list);
  assert.deepEqual([before.list.length, reads.mock.callCount()], [3, 0]);
});

void test('opening an email reads little of its attachment', async (t) => {
  const file = Buffer.alloc(500_001).toString('base64').replace(/.{76}/g, '$&\r\n');
  const { emailId } = await ann.append(nested.replace('AAAA', file));
  const reads = t.mock.method(core, 'readBody');
  const { attachments, bodyValues } = await get(emailId, { fetchTextBodyValues: true });
  assert.deepEqual([attachments[0].name, attachments[0].size, bodyValues[1].value], ['plan.pdf', 500_001, 'one']);
  assert.ok(reads.mock.calls.reduce((sum, call) => sum + call.arguments[1]!.length, 0) < 4_000);
});

void test('body values are decoded, cut between characters and tags, and report their problems', async () => {
  const typed = (type: string, text: string, encoding = '8bit'): string =>
    `Content-Type: ${type}\r\nContent-Transfer-Encoding: ${encoding}\r\n\r\n${text}`;
  assert.deepEqual(await valueOf(typed('text/plain; charset=latin1', '=E4\r\nb', 'quoted-printable')), [
    'ä\nb',
    false,
    false,
  ]);
  assert.deepEqual(await valueOf(typed('text/plain; charset=utf-8', '\xe4')), ['ä', true, false]);
  assert.deepEqual(await valueOf(typed('text/plain; charset=none', 'a')), ['a', true, false]);
  assert.deepEqual(await valueOf(typed('text/plain', 'a', 'rot13')), ['a', true, false]);
  assert.deepEqual(await valueOf(typed('text/html', '<p>a<a href="b">'), 10), ['<p>a', false, true]);
  for (const bytesMax of [6, 7, 8])
    assert.deepEqual(await valueOf(typed('text/plain', '=E2=98=83'.repeat(900), 'quoted-printable'), bytesMax), [
      '☃☃',
      false,
      true,
    ]);
});

void test('an unreadable body hides no email, and an outage does not pass for an empty text', async (t) => {
  const [bad, good] = [await ann.append(nested), await ann.append()];
  const reads = t.mock.method(core, 'readBody');
  for (const error of [refused('bodyDamaged', 'Damaged.'), tryLater('objectStoreDown', 'Down.')]) {
    reads.mock.mockImplementation((hash: string, range?: any) =>
      hash === bad.body.hash ? Promise.reject(error) : readBody(hash, range),
    );
    const { list } = await ann.call('Email/get', { ids: [bad.emailId, good.emailId], fetchTextBodyValues: true });
    assert.deepEqual(
      [list[0].subject, list[0].preview, list[0].hasAttachment, list[1].preview],
      ['outer', '', true, 'Hello.'],
    );
    assert.deepEqual(list[0].bodyValues[1], { value: '', isEncodingProblem: true, isTruncated: true });
  }
  assert.equal(await ann.error('Email/get', { ids: [bad.emailId], fetchTextBodyValues: true }), 'serverUnavailable');
});

void test('a row without a structure gives the same email, and a bucket that is down is not asked for each', async (t) => {
  const ids: string[] = [];
  for (let count = 0; count < 20; count++) ids.push((await ann.append(nested)).emailId);
  const expected = await get(ids[0]!, { fetchAllBodyValues: true });
  let outline: Uint8Array | null = null;
  t.mock.method(core, 'query', async (ref: any, asked: any, options: any) => {
    const answer = asked.kind === 'bodyOutline' ? outline : await query(ref, asked, options);
    if (asked.kind !== 'emails') return answer;
    return {
      ...answer,
      emails: answer.emails.map((email: any) => ({ ...email, message: { ...email.message, structure: null } })),
    };
  });
  assert.deepEqual(await get(ids[0]!, { fetchAllBodyValues: true }), expected);
  const reads = t.mock.method(core, 'readBody', () => Promise.reject(tryLater('objectStoreDown', 'Down.')));
  const { subject, from } = await get(ids[0]!, { properties: listed });
  assert.deepEqual([subject, from], ['outer', expected.from]);
  outline = bodyOutline(bytesOf(nested));
  reads.mock.resetCalls();
  const { list } = await ann.call('Email/get', { ids, properties: listed });
  assert.deepEqual([list.filter((email: any) => email.hasAttachment).length, reads.mock.callCount()], [20, 16]);
});

void test('Email/parse reads an attached message, also an encoded one, with the rights of its folder', async () => {
  const wrapped = lines(
    'Content-Type: message/global',
    'Content-Transfer-Encoding: base64',
    '',
    bytesOf(nested).toString('base64'),
  );
  const { emailId } = await ann.append(wrapped, { folder: 'Private' });
  const outer = `P1_G${emailId}`;
  const blobIds = [outer, `P3_${outer}`, `P1_${outer}`, `P9_${outer}`, `P01_${outer}`];
  const properties = ['id', 'blobId', 'size', 'subject', 'attachments'];
  const { parsed, notParsable, notFound } = await ann.call('Email/parse', {
    blobIds,
    properties,
    bodyProperties: ['blobId'],
  });
  const attachments = [{ blobId: `P2_${outer}` }, { blobId: `P3_${outer}` }];
  assert.deepEqual(parsed[outer], { id: null, blobId: outer, size: nested.length, subject: 'outer', attachments });
  assert.deepEqual([parsed[`P3_${outer}`].subject, notParsable, notFound], ['inner', [blobIds[2]], blobIds.slice(3)]);
  await ann.share(bob, 'lr', 'INBOX');
  const asBob = { accountId: ann.accountId };
  assert.deepEqual((await bob.call('Email/parse', { ...asBob, blobIds })).notFound, blobIds);
  assert.deepEqual((await bob.call('Email/get', { ...asBob, ids: [emailId] })).notFound, [emailId]);
});

void test('a raw subject and name are read in the charset of the message', async () => {
  const raw = `From: Micha\xb3 <m@example.net>\r\nSubject: Zap\xb3ata\r\nContent-Type: text/plain; charset=iso-8859-2\r\n\r\nHi`;
  const { emailId } = await ann.append(bytesOf(raw));
  const email = await get(emailId, { properties: ['from', 'subject', 'header:Subject:asText'] });
  assert.deepEqual(
    [email.from[0].name, email.subject, email['header:Subject:asText']],
    ['Michał', 'Zapłata', 'Zapłata'],
  );
});

void test('the nesting of blobs is bounded', async () => {
  const { emailId } = await ann.append('Content-Type: message/rfc822\r\n\r\n'.repeat(12));
  const blobIds = [7, 8, 9].map((levels) => `${'P1_'.repeat(levels)}G${emailId}`);
  const { parsed, notParsable, notFound } = await ann.call('Email/parse', { blobIds });
  assert.deepEqual([...Object.keys(parsed), ...notParsable, ...notFound], blobIds);
  assert.deepEqual([notParsable.length, notFound.length], [1, 1]);
});

void test('without ids, a mailbox with too many emails is refused', async (t) => {
  const entries = Array.from({ length: 600 }, (_, at) => ({ id: `${at}` }));
  t.mock.method(core, 'query', (ref: any, asked: any, options: any) =>
    asked.kind === 'emailEntries'
      ? Promise.resolve({ state: '', entries, next: asked.after === null ? '1' : null })
      : query(ref, asked, options),
  );
  assert.equal(await ann.error('Email/get', { ids: null }), 'requestTooLarge');
});

void test('the parts in a container are read, parsed and forwarded, only by a user who may read the email', async (t) => {
  const files = { 'a.txt': 'first', 'b.eml': `Subject: Inner\r\n${signed(plain('Deep'))}` };
  const { emailId, folderId } = await ann.append(bytesOf(winmail('<p>Hello</p>', files)));
  const args = { properties: ['bodyValues', 'ringpost:view', 'bodyStructure'], fetchHTMLBodyValues: true };
  const { 'ringpost:view': view, bodyValues, bodyStructure } = await get(emailId, args);
  assert.equal(bodyValues[view.body[0].partId].value, '<p>Hello</p>');
  assert.deepEqual([bodyStructure.partId, bodyStructure.type], ['1', 'application/ms-tnef']);

  const blobIds = [view.files[1].blobId];
  const { parsed } = await ann.call('Email/parse', { blobIds, ...args });
  assert.equal(parsed[`P1-3_G${emailId}`].bodyValues['1-1'].value, 'Deep');
  assert.deepEqual((await bob.call('Email/parse', { blobIds })).notFound, blobIds);

  const reads = t.mock.method(core, 'readBody');
  const attachments = view.files.map(({ blobId, name, type }: any) => ({ blobId, name, type }));
  const { created } = await ann.call('Email/set', {
    create: { a: { mailboxIds: { [`F${folderId}`]: true }, attachments } },
  });
  assert.equal(reads.mock.callCount(), 1);
  const forwarded = (await get(created.a.id)).attachments.map(({ name, size }: any) => [name, size]);
  assert.deepEqual(
    forwarded,
    Object.entries(files).map(([name, content]) => [name, content.length]),
  );
});

void test('a summary of release 0.2.0 is made again once, if it is probably wrong', async (t) => {
  const user = await world.addUser('stale@example.org');
  const ids: string[] = [];
  for (const raw of [signed(plain('Signed')), plain('Ordinary')]) ids.push((await user.append(bytesOf(raw))).emailId);
  await user.call('Email/get', { ids: [] });
  const summaries = ids.map((id) => [id, '1["old",1,1,{}]'] as const);
  await core.ask(user.ref, { kind: 'putSummaries', summaries, upTo: 0 }, user.options);
  const list = async (): Promise<string[]> =>
    (await user.call('Email/get', { ids, properties: listed })).list.map(
      (each: any) => `${each.preview} ${each.hasAttachment}`,
    );

  const { clock } = world.services;
  let skippedMs = 0;
  t.mock.property(world.services, 'clock', { ...clock, monotonicMs: () => clock.monotonicMs() + skippedMs });
  const failsAndPauses = async (first: string): Promise<void> => {
    assert.deepEqual(await list(), [first, 'old true']);
    assert.deepEqual(await list(), ['old true', 'old true']);
    skippedMs += 5 * 60_000;
  };

  t.mock.method(RequestMemory.prototype, 'waitForBlob', () => Promise.reject(new MemoryBusyError()), { times: 1 });
  await failsAndPauses('old true');
  t.mock.method(core, 'ask', () => Promise.reject(tryLater('deadlinePassed', 'Not committed.')), { times: 1 });
  await failsAndPauses('Signed false');

  const reads = t.mock.method(core, 'readBody');
  reads.mock.mockImplementationOnce(() => Promise.reject(tryLater('deadlinePassed', 'The store is down.')));
  await failsAndPauses('old true');
  assert.deepEqual(await list(), ['Signed false', 'old true']);
  assert.deepEqual(await list(), ['Signed false', 'old true']);
  assert.equal(reads.mock.callCount(), 2);
});
