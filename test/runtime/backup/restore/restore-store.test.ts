// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pagesOf } from '../../../../runtime/backup/restore/batched-store.ts';
import type { QueueSummary, Work } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import type { FeedPage, Folder, Message } from '../../../../actors/user-data/mailbox/protocol.ts';
import { checkStore } from '../../../../runtime/backup/restore/check-store.ts';
import { systemClock } from '../../../../runtime/base/clock.ts';
import { shardId } from '../../../../runtime/base/ids.ts';
import { bodyKey, readBody } from '../../../../runtime/store/body-rows.ts';
import { keyspace, rowKey, below, keyParts } from '../../../../runtime/store/keys.ts';
import { MemoryStore } from '../../../../runtime/store/memory-store.ts';
import { readApplied } from '../../../../cluster/replication/log/applied-rows.ts';
import { type EngineWorld, shardCount } from '../../../support/engine-world.ts';
import { samplePolicy } from '../../../support/queue-bench.ts';
import {
  acceptWithoutDelivery,
  allRows,
  ask,
  deliver,
  enqueue,
  mailOf,
  originalWorld,
  pass,
  query,
  readerOf,
  type Restored,
  restored,
} from './restore-world.ts';

const dayMs = 86_400_000;
const courier = { node: 'n1', start: 'a' };

const foldersOf = (world: EngineWorld): readonly Folder[] => query(world, 'mailbox', 'box', { kind: 'folders' });
const inboxOf = (world: EngineWorld): Folder => foldersOf(world).find(({ folderId }) => folderId === 1)!;
const messagesOf = (world: EngineWorld, folderId = 1): readonly Message[] =>
  query(world, 'mailbox', 'box', { kind: 'messages', folderId, afterUid: 0, limit: 100 });
const queueOf = (world: EngineWorld): QueueSummary =>
  query(world, 'delivery-domain', 'example.net', { kind: 'summary' });
const begin = (world: EngineWorld, mailsMax = 10): Promise<Work> =>
  ask(world, 'delivery-domain', 'example.net', { kind: 'begin', courier, policy: samplePolicy, mailsMax });
const control = (world: EngineWorld, action: string, filter = {}): Promise<{ count: number }> =>
  ask(world, 'delivery-domain', 'example.net', { kind: 'control', action, filter, preview: false });

async function storeOf({ rows }: Restored): Promise<MemoryStore> {
  const store = new MemoryStore();
  await store.write(rows);
  return store;
}

const problemsOf = (store: MemoryStore): Promise<readonly string[]> =>
  checkStore(store, { clock: systemClock, rows: () => undefined, read: () => undefined });

/** The counters, the feed and the body references agree with the messages, and new mail is accepted. */
async function assertConsistent(result: Restored): Promise<void> {
  const { world } = result;
  assert.deepEqual(await problemsOf(await storeOf(result)), []);
  const all = foldersOf(world).flatMap((folder) => {
    const messages = messagesOf(world, folder.folderId);
    assert.equal(folder.messages, messages.length);
    assert.equal(folder.unseen, messages.filter(({ flags }) => !flags.includes('\\Seen')).length);
    return messages;
  });
  for (const { body } of all) assert.ok(readBody(world.store, body.hash));
  const feed = query<FeedPage>(world, 'mailbox', 'box', {
    kind: 'feed',
    since: 0,
    removedSince: null,
    folder: null,
    limit: 100,
  });
  assert.equal(feed.uids.length, all.length);
  const references = allRows(world.store).filter(({ key }) => key.startsWith('r') && keyParts(key)[3] === 'mailbox');
  assert.equal(references.length, all.length);
  assert.ok((await deliver(world, 'later')) > 1_000_000);
}

void test('a restored node has the messages, flags, UIDs and UIDVALIDITY of the backup', async () => {
  const original = await originalWorld();
  const result = await restored(readerOf(original.store));
  assert.deepEqual([result.lost, result.damaged, result.bodies], [[], [], 5]);
  assert.deepEqual(structuredClone(messagesOf(result.world)), structuredClone(messagesOf(original)));
  assert.equal(inboxOf(result.world).uidValidity, inboxOf(original).uidValidity);
  await assertConsistent(result);
});

void test('each log starts above index 0 and above the indexes in the keys of its events', async () => {
  const result = await restored(readerOf((await originalWorld()).store));
  const store = await storeOf(result);
  for (let shard = 0; shard < shardCount; shard++) assert.ok(readApplied(store, shardId(shard)).index > 0);
  const events = result.rows.filter(({ key }) => key.startsWith('e')).map(({ key }) => keyParts(key));
  assert.ok(events.length > 0);
  for (const [, shard, , index] of events) assert.ok(readApplied(store, shardId(Number(shard))).index > Number(index));
});

void test('a later restore of the same backup reissues no UID or MODSEQ of an earlier one', async () => {
  const reader = readerOf((await originalWorld()).store);
  const first = await restored(reader, 60_000);
  for (let i = 0; i < 20; i++) await deliver(first.world, `after ${i}`);
  const issued = messagesOf(first.world).at(-1)!;
  for (const { world } of [await restored(reader, 62_000), await restored(reader, 60_000, 2)]) {
    assert.ok((await deliver(world, 'again')) > issued.uid);
    assert.ok(messagesOf(world).at(-1)!.modSeq > issued.modSeq);
  }
});

void test('a backup too old for a gap in the UIDs gets a new UIDVALIDITY', async () => {
  const original = await originalWorld();
  const { world } = await restored(readerOf(original.store), 1_000 * dayMs);
  assert.ok(inboxOf(world).uidValidity > inboxOf(original).uidValidity);
  assert.equal(await deliver(world, 'later'), 4);
});

void test('a client that saw changes after the backup is told that the change feed is incomplete', async () => {
  const original = await originalWorld();
  const { world } = await restored(readerOf(original.store));
  const since = inboxOf(original).highestModSeq + 5;
  assert.ok(inboxOf(world).highestModSeq > since);
  assert.equal(query<FeedPage>(world, 'mailbox', 'box', { kind: 'changes', since, limit: 10 }).isComplete, false);
});

void test('queued, running and not yet queued messages are held, do not expire, and are sent after a release', async () => {
  const original = await originalWorld();
  assert.equal((await begin(original)).jobs.length, 1);
  for (const text of ['waiting', 'held', 'dropped']) await enqueue(original, text);
  await control(original, 'hold', { mailId: 'held' });
  await control(original, 'drop', { mailId: 'dropped' });
  await acceptWithoutDelivery(original, 'spooled');
  const { world, queue } = await restored(readerOf(original.store), 30 * dayMs);
  assert.deepEqual(queue, { held: 4, heldBefore: 1 });
  await pass(world, 60_000);
  assert.deepEqual(await begin(world), { dialogue: null, jobs: [], reports: [] });
  assert.deepEqual(queueOf(world).byState, { queued: 0, attempting: 0, inDoubt: 0, held: 4 });
  assert.equal(queueOf(world).dropped, 0);
  assert.equal(messagesOf(world).filter(({ mailId }) => mailId === 'spooled').length, 1);
  assert.deepEqual(await control(world, 'release'), { count: 4 });
  const sent = (await begin(world)).jobs.map(({ mailId }) => mailId);
  assert.deepEqual(sent.sort(), ['held', 'outbound', 'spooled', 'waiting']);
});

void test('messages whose bodies are lost are removed and listed', async () => {
  const original = await originalWorld();
  await acceptWithoutDelivery(original, 'spooled');
  const result = await restored(readerOf(original.store, { bodies: ['two', 'four', 'outbound', 'spooled'] }));
  assert.deepEqual(
    result.lost.filter(({ kind }) => kind === 'message').map(({ address, folder, uid }) => [address, folder, uid]),
    [
      ['ann@example.org', 'INBOX', undefined],
      ['ann@example.org', 'INBOX', 2],
      ['ann@example.org', 'Work/Old', 1],
    ],
  );
  assert.equal(result.lost.filter(({ kind }) => kind === 'queueEntry').length, 2);
  assert.deepEqual([result.queue.held, queueOf(result.world).items, result.damaged.length], [0, 0, 1]);
  await assertConsistent(result);
  assert.ok((await deliver(result.world, 'two')) > 1_000_000, 'a lost message is not taken for a duplicate');
});

void test('lost references cost nothing, also those of deleted messages that are kept', async () => {
  const original = await originalWorld();
  await ask(original, 'mailbox', 'box', { kind: 'expunge', folderId: 1, uids: null, onlyDeleted: true, keepMs: dayMs });
  await acceptWithoutDelivery(original, 'spooled');
  const result = await restored(readerOf(original.store, { rows: ([space]) => space === 'r' }));
  const references = (rows: Restored['rows']) => rows.filter(({ key }) => key.startsWith('r')).map(({ key }) => key);
  assert.deepEqual(result.lost, []);
  assert.deepEqual(references(result.rows), references(allRows(original.store)));
});

void test('a lost message row is listed by its folder and UID', async () => {
  const rows = (key: readonly unknown[]): boolean => key.slice(4).join() === 'm,1,3';
  const result = await restored(readerOf((await originalWorld()).store, { rows }));
  assert.equal(result.lost.at(-1)?.text, 'ann@example.org, INBOX, UID 3: its row is lost.');
  await assertConsistent(result);
});

void test('the loss of any one row leaves a consistent node, and is reported', async () => {
  const original = await originalWorld();
  await acceptWithoutDelivery(original, 'spooled');
  const keys = allRows(original.store)
    .map(({ key }) => keyParts(key))
    .filter(([space]) => 'stnopi'.includes(String(space)));
  for (const lostKey of keys) {
    const result = await restored(readerOf(original.store, { rows: (key) => key.join() === lostKey.join() }));
    const { world } = result;
    assert.notEqual(result.lost.length, 0);
    // A lost notice delays those behind it until it has become a dead letter.
    await pass(world, 60_000);
    const mailIds = foldersOf(world).flatMap(({ folderId }) => messagesOf(world, folderId).map(({ mailId }) => mailId));
    const losesMessage = lostKey[0] === 'o' || lostKey[4] === 'm';
    assert.ok(mailIds.length >= (losesMessage ? 4 : 5) && new Set(mailIds).size === mailIds.length, lostKey.join());
    assert.equal(queueOf(world).items, result.queue.held, lostKey.join());
    await assertConsistent(result);
    assert.equal(allRows(world.store).filter(({ key }) => key.startsWith('o')).length, 0, lostKey.join());
  }
});

void test('the check of a restored store finds a changed body and a changed row', async () => {
  const result = await restored(readerOf((await originalWorld()).store));
  const store = await storeOf(result);
  const row = result.rows.find(({ key }) => key.startsWith('s'))!;
  const flip = (bytes: Uint8Array): Uint8Array => Uint8Array.from(bytes, (byte, at) => (at === 1 ? byte ^ 1 : byte));
  await store.write([row.key, bodyKey(1, 0)].map((key) => ({ key, value: flip(store.get(key)!) })));
  assert.equal((await problemsOf(store)).length, 2);
  assert.ok(readBody(await storeOf(result), mailOf('one').hash));
});

void test('large rows are read a few at a time', async () => {
  const store = new MemoryStore();
  const value = new Uint8Array(600_000);
  await store.write(Array.from({ length: 20 }, (_, at) => ({ key: rowKey([keyspace.state, at]), value })));
  assert.deepEqual(
    Array.from(pagesOf(store, below(rowKey([keyspace.state]))), (page) => page.length),
    [8, 8, 4],
  );
});

void test('the references of a large backup are restored range by range', async () => {
  const world = await originalWorld();
  for (let at = 0; at < 20; at++) await deliver(world, `message ${at}`);
  const reader = readerOf(world.store);
  const large = await restored({ ...reader, summary: { ...reader.summary, bodies: 700_000 } });
  assert.deepEqual(large.rows, (await restored(reader)).rows);
});
