/** Flags, moves and removal by HTTP, and finding mails. */
// Tier: heavy
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { mailboxes } from '../../../../../actors/user-data/mailbox/protocol.ts';
import { pack } from '../../../../../runtime/codec/codec.ts';
import { bodyHash } from '../../../../../runtime/store/body-hash.ts';
import { sampleMail } from '../../../../support/mail-samples.ts';
import { type ApiWorld, apiWorld } from './api-world.ts';

const principal = { kind: 'operator', id: 'test' } as const;

let world: ApiWorld;
let ann: string;
let archive: number;
before(async () => {
  world = await apiWorld();
  ann = await world.token('ann@example.org', 'api');
  for (const subject of ['Grüße 1', 'invoice 2', 'invoice 3', 'mail 4', 'mail 5']) {
    const body = {
      from: 'ann@example.org',
      to: 'ann@example.org',
      subject,
      text: `This is ${subject.slice(-1)}: caf\u00e9 au lait`,
    };
    assert.equal((await world.call('POST', '/v1/messages', { auth: ann, body })).status, 202);
  }
  const { json } = await world.call('GET', '/v1/folders', { auth: ann });
  archive = json.folders.find((folder: { name: string }) => folder.name === 'Archive').id;
});
after(() => world.stop());

const post = (path: string, body: object | string, headers = {}) =>
  world.call('POST', `/v1/folders/${path}`, { auth: ann, body, headers });

async function found(query: string): Promise<string[]> {
  const { status, json, text } = await world.call('GET', `/v1/search?${query}`, { auth: ann });
  assert.equal(status, 200, text);
  return json.messages.map((one: { subject: string }) => one.subject);
}

void test('flags are changed, and a change that comes too late is told and not made', async () => {
  const first = await post('1/flags', { uids: [1, 2, 77], mode: 'add', flags: ['\\seen', 'work'] });
  assert.equal(first.status, 200, first.text);
  assert.deepEqual(first.json.changed, [1, 2]);
  const { highestModSeq } = first.json;
  await post('1/flags', { uids: [2], mode: 'remove', flags: ['work'] });
  const late = { uids: [1, 2], mode: 'replace', flags: [], unchangedSince: highestModSeq };
  const second = await post('1/flags', late);
  assert.deepEqual([second.json.changed, second.json.conflicting], [[1], [2]]);
  const { json } = await world.call('GET', '/v1/folders/1/messages', { auth: ann });
  assert.deepEqual(
    json.messages.map((one: { flags: string[] }) => one.flags),
    [[], ['\\Seen'], [], [], []],
  );
});

void test('mails are found by subject, sender, flags and time, and by all of them together', async () => {
  assert.deepEqual(await found('subject=INVOICE'), ['invoice 2', 'invoice 3']);
  assert.deepEqual(await found(`subject=${encodeURIComponent('GRÜSSE')}`), ['Grüße 1']);
  assert.deepEqual(await found(`subject=${encodeURIComponent('gRÜ')}`), ['Grüße 1']);
  assert.deepEqual(await found('subject=invoice&withoutFlag=%5Cseen'), ['invoice 3']);
  assert.deepEqual(await found('flag=%5CSeen&from=ann@'), ['invoice 2']);
  assert.deepEqual(await found(`text=${encodeURIComponent('IS 4: CAF\u00c9')}`), ['mail 4']);
  assert.deepEqual(await found('text=quoted-printable'), [], 'of what people read, not of how it travels');
  assert.deepEqual(await found('before=2020-01-01T00:00:00Z'), []);
  assert.equal((await found('since=2020-01-01T00:00:00%2B01:00')).length, 5);
  const { json } = await world.call('GET', '/v1/folders/1/messages/4', { auth: ann });
  assert.deepEqual(await found(`messageId=${encodeURIComponent(json.messageId)}`), ['mail 4']);
});

void test('what is found comes in pages, which end', async () => {
  const subjects: string[] = [];
  let cursor = '';
  do {
    const { json } = await world.call('GET', `/v1/search?from=ann&limit=2${cursor}`, { auth: ann });
    assert.ok(json.messages.length <= 2);
    subjects.push(...json.messages.map((one: { subject: string }) => one.subject));
    cursor = json.next === null ? '' : `&cursor=${json.next}`;
  } while (cursor !== '');
  assert.deepEqual(subjects, ['Grüße 1', 'invoice 2', 'invoice 3', 'mail 4', 'mail 5']);
});

void test('mails move and are deleted, and a repeated request changes nothing more', async () => {
  const order = { uids: [4, 5], toFolderId: archive };
  assert.deepEqual((await post('1/move', order)).json.moved, [
    { uid: 4, newUid: 1 },
    { uid: 5, newUid: 2 },
  ]);
  assert.deepEqual((await post('1/move', order)).json.moved, []);
  assert.deepEqual(await world.subjects('ann@example.org', 'Archive'), ['mail 4', 'mail 5']);
  assert.deepEqual(await found(`folderId=${archive}&subject=mail`), ['mail 4', 'mail 5']);
  assert.deepEqual((await post(`${archive}/delete`, { uids: [1] })).json.deleted, [1]);
  assert.deepEqual((await post(`${archive}/delete`, { uids: [1] })).json.deleted, []);
  assert.deepEqual(await world.subjects('ann@example.org', 'Archive'), ['mail 5']);
});

void test('a change that cannot be is refused with its code', async () => {
  for (const [path, body, status, code] of [
    ['77/move', { uids: [1], toFolderId: 1 }, 404, 'noSuchFolder'],
    ['1/move', { uids: [1], toFolderId: 77 }, 404, 'noSuchFolder'],
    ['1/flags', { uids: [1], mode: 'add', flags: ['\\Nonsense'] }, 422, 'badFlag'],
    ['1/flags', { uids: [], mode: 'add', flags: [] }, 400, 'badRequest'],
    ['1/delete', { uids: Array.from({ length: 1001 }, (_, i) => i + 1) }, 400, 'badRequest'],
    ['1/delete', { uids: [1], all: true }, 400, 'badRequest'],
    ['1/delete', ' '.repeat(70_000), 413, 'requestTooLarge'],
  ] as const) {
    const answer = await post(path, body, { 'content-type': 'application/json' });
    assert.deepEqual([answer.status, answer.json.code], [status, code], `${path} ${answer.text}`);
  }
  const missing = await world.call('GET', '/v1/search?folderId=77', { auth: ann });
  assert.deepEqual([missing.status, missing.json.code], [404, 'noSuchFolder']);
});

void test('no form of a web page and no token without the scope changes a mailbox', async () => {
  const form = await post('1/delete', '{"uids":[1]}', { 'content-type': 'text/plain' });
  assert.deepEqual([form.status, form.json.code], [415, 'unsupportedMediaType']);
  const sender = await world.token('ann@example.org', 'submit');
  const answer = await world.call('POST', '/v1/folders/1/delete', { auth: sender, body: { uids: [1] } });
  assert.equal(answer.status, 403);
  assert.equal((await world.subjects('ann@example.org')).length, 3);
});

void test('mails with very long headers are found, listed and exported in answers that any node can carry', async () => {
  const { core } = world.admin.context;
  const { mailboxId } = await world.accountOf('bob@example.org');
  const long = '\u2026'.repeat(998);
  const appended = Array.from({ length: 600 }, (_, i) => {
    const mail = Buffer.from(`Subject: ${i}\r\n\r\nx\r\n`);
    const header = { subject: `${i} ${long}`, from: long, messageId: null };
    const message = { ...sampleMail(), body: { hash: bodyHash(mail), sizeBytes: mail.length }, header };
    const where = { folder: 'INBOX', flags: [], internalDateMs: 0, fingerprint: null, createFolder: false };
    const bodies = [{ hash: bodyHash(mail), bytes: mail }];
    return core.ask(mailboxes.ref(mailboxId), { kind: 'append', message, ...where } as const, { principal, bodies });
  });
  await Promise.all(appended);
  let largest = 0;
  const query = core.query.bind(core);
  const measured = async (...asked: Parameters<typeof query>): Promise<unknown> => {
    const answer = await query(...asked);
    largest = Math.max(largest, pack(answer).length);
    return answer;
  };
  Object.assign(core, { query: measured });
  const bob = await world.token('bob@example.org', 'api');
  const { json } = await world.call('GET', '/v1/search?subject=599', { auth: bob });
  assert.deepEqual([json.messages.length, json.next], [1, null]);
  let [count, cursor] = [0, ''];
  do {
    const page = await world.call('GET', `/v1/folders/1/messages?limit=500${cursor}`, { auth: bob });
    count += page.json.messages.length;
    cursor = page.json.next === null ? '' : `&cursor=${page.json.next}`;
  } while (cursor !== '');
  assert.equal(count, 600);
  assert.equal((await world.admin.json(['mailbox', 'list', 'bob@example.org'])).length, 600);
  const path = join(world.admin.directory, 'bob.mbox');
  assert.equal((await world.admin.json(['mailbox', 'export', 'bob@example.org', path])).written, 600);
  Object.assign(core, { query });
  assert.ok(largest < 2 * 1024 * 1024, `${largest} bytes`);
});
