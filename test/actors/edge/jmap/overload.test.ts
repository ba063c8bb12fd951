/** Input that expands, on a node with 512 MiB. */
// Tier: heavy
// Alone: it awaits at its top.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { capability } from '../../../../actors/edge/jmap/call.ts';
import { jobHandler } from '../../../../actors/edge/jmap/jobs.ts';
import { requestOf } from '../../../../actors/edge/jmap/parse-request.ts';
import type { Task } from '../../../../actors/edge/jmap/protocol.ts';
import { storageFull } from '../../../../runtime/actor/codes.ts';
import { setMemoryLimit } from '../../../../runtime/base/memory.ts';
import { cpuBudget } from '../../../support/cpu-time.ts';
import { type JmapUser, jmapWorld, sampleMessage } from './jmap-world.ts';

const mebibyte = 2 ** 20;
setMemoryLimit(512 * mebibyte);
const world = await jmapWorld();
after(() => world.stop());
const { ann, bob, core, services } = world;
const mailboxIds = { [`F${await ann.folderId('INBOX')}`]: true };
const refusalOf = async (email: object): Promise<string> =>
  (await ann.call('Email/set', { create: { k: { mailboxIds, ...email } } })).notCreated.k.type;
const controls = (lines: number): string => `${'\x01'.repeat(900)}\r\n`.repeat(lines);
const ref = (path: string) => ({ resultOf: 'a', name: 'Core/echo', path });
const echoed = async (first: object, second: object): Promise<string> =>
  (await ann.request(['Core/echo', first, 'a'], ['Core/echo', second, 'b']))[1]![1].type;

void test('the body values of an email share a limit on their JSON, and its header is cut', async () => {
  const parts = [controls(900), 'Short.', controls(900)].map((text) => `--b\r\n\r\n${text}\r\n`).join('');
  const fields = { 'Content-Type': 'multipart/mixed; boundary=b', X: controls(400).replaceAll('\n', '\n ') };
  const { emailId } = await ann.append(sampleMessage(fields, `${parts}--b--`));
  const args = { ids: [emailId], properties: ['bodyValues', 'header:X'], fetchAllBodyValues: true };
  const [{ bodyValues, 'header:X': field }] = (await ann.call('Email/get', args)).list;
  const cut = Object.values<any>(bodyValues).map(({ isTruncated }) => isTruncated);
  assert.deepEqual(cut, [true, false, true]);
  assert.ok(Math.abs(JSON.stringify(bodyValues).length - 4 * mebibyte) < 1_000);
  assert.ok(field.length < 256 * 1024);
});

void test('a response is limited by its escaped size', async () => {
  const { emailId } = await ann.append(sampleMessage({ Abcd: controls(250).replaceAll('\n', '\n ') }));
  const properties = 'abcd Abcd aBcd abCd abcD ABcd AbCd AbcD aBCd ABCD'.split(' ').map((name) => `header:${name}`);
  assert.equal(await ann.error('Email/get', { ids: [emailId], properties }), 'requestTooLarge');
  const text = '€'.repeat(2_500_000);
  assert.equal(await echoed({ text }, { text }), 'requestTooLarge');
});

void test('running requests and downloads share a budget, of which a user gets half', async (t) => {
  const clock = { ...services.clock, after: (_ms: number, wake: () => void) => services.clock.after(0, wake) };
  const handle = jobHandler({ ...services, clock });
  const link = { isAbandoned: () => false, confirm: async () => {} };
  const run = ({ caller }: JmapUser, task: Task) => handle({ ...task, caller, baseUrl: 'https://mail.test' }, link);
  await bob.call('Email/get', { ids: [] });
  const raw = sampleMessage({}, `${'x'.repeat(998)}\r\n`.repeat(4_000));
  const [annId, bobId] = [(await ann.append(raw)).emailId, (await bob.append(raw)).emailId];
  const open = async (user: JmapUser, id: string): Promise<string> => {
    const args = { accountId: user.accountId, ids: [id], properties: ['bodyValues'], fetchAllBodyValues: true };
    const request = { using: [capability.mail], methodCalls: [['Email/get', args, 'a']] };
    const { bytes } = await run(user, { kind: 'request', bytes: Buffer.from(JSON.stringify(request)) });
    const [[name, { type }]] = JSON.parse(Buffer.from(bytes).toString()).methodResponses;
    return type ?? name;
  };
  const gate = Promise.withResolvers<void>();
  let arrive = (): void => {};
  const reads = t.mock.method(core, 'readBody', async () => {
    arrive();
    await gate.promise;
    return Buffer.from('Text.');
  });
  const all: Promise<unknown>[] = [];
  /** Waits until the job has ended or reads. */
  const start = (job: Promise<unknown>) => {
    all.push(job);
    return Promise.race([job, new Promise<void>((resolve) => (arrive = resolve))]);
  };
  for (let count = 0; count < 4; count++) await start(open(ann, annId));
  const download = async () =>
    (await run(ann, { kind: 'download', accountId: ann.accountId, blobId: `G${annId}` })).status;
  for (let count = 0; count < 2; count++) await start(download());
  await start(open(bob, bobId));
  gate.resolve();
  const got = 'Email/get';
  assert.deepEqual(await Promise.all(all), [got, got, got, 'serverUnavailable', 200, 503, got]);
  assert.equal(reads.mock.callCount(), 5);
  assert.equal(await download(), 200);
});

void test('long lists are refused before their items are validated', async () => {
  const wrong = Array(20_001).fill(1);
  assert.throws(() => requestOf({ using: wrong, methodCalls: [] }), /may have 20000/);
  assert.equal(await ann.error('Email/get', { ids: wrong }), 'requestTooLarge');
  assert.equal(await ann.error('Email/query', { filter: { inMailboxOtherThan: wrong } }), 'unsupportedFilter');
  const groups = Array.from({ length: 5 }, () => ({ addresses: wrong.slice(0, 4_500) }));
  assert.equal(await refusalOf({ 'header:To:asGroupedAddresses': groups }), 'tooLarge');
});

void test('references cannot multiply objects, and paths are bounded', async () => {
  const references = Object.fromEntries(Array.from({ length: 30 }, (_, at) => [`#${at}`, ref('/x')]));
  assert.equal(await echoed({ x: Array.from({ length: 10_000 }, () => ({})) }, references), 'requestTooLarge');
  const key = 'k'.repeat(1_000);
  assert.equal(await echoed({ [key]: 1 }, { '#x': ref(`/${key}`) }), 'invalidResultReference');
  const { notUpdated } = await ann.call('Email/set', { update: { a: { [`keywords/${key}`]: true } } });
  assert.equal(notUpdated.a.type, 'invalidPatch');
});

void test('a body value that many parts name is refused before it is examined', async () => {
  const check = cpuBudget(300);
  const bodyValues = { 1: { value: 'a'.repeat(4_000_000) } };
  assert.equal(
    await refusalOf({ bodyValues, attachments: Array.from({ length: 499 }, () => ({ partId: '1' })) }),
    'tooLarge',
  );
  check();
});

void test('a full disk is named, with its fix', async (t) => {
  t.mock.method(core, 'ask', () => Promise.reject(storageFull()));
  const [response] = await ann.request(['Email/set', { accountId: ann.accountId, destroy: ['a'] }, 'a']);
  assert.equal(response![1].type, 'serverPartialFail');
  assert.match(response![1].description, /storage is nearly full \(storageFull\).*make space/);
});
