/** The cost and the schedule of indexing. `test/sim/search/` checks the results of searches. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blockKey, chunkKey } from '../../../../actors/user-data/mailbox/rows.ts';
import { Dice } from '../../../../library/simulator/random.ts';
import { zipped } from '../../../support/attached-files.ts';
import { filePart, multipart } from './sample-message.ts';
import { IndexedMailbox } from './indexed-mailbox.ts';

const hourMs = 3_600_000;

const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);

void test('an empty or current mailbox costs one query', async () => {
  const mail = new IndexedMailbox(0);
  await mail.index();
  assert.deepEqual(mail.calls, ['indexState']);
  mail.append();
  assert.equal((await mail.index()).indexed, 1);
  await mail.index({ purgeDead: true });
  assert.deepEqual(mail.calls, ['indexState']);
});

void test('a shuffled feed is indexed in bounded steps, and a new message then reads no segment', async () => {
  const mail = new IndexedMailbox(1_200);
  const uids = mail.random.some(upTo(1_200), 1_200);
  mail.box.ask({ kind: 'setFlags', folderId: 1, uids, mode: 'add', flags: ['a'], unchangedSince: null });
  const first = await mail.index({ stepsMax: 1 });
  assert.deepEqual([first.indexed, first.isDone], [1_024, false]);
  const { indexed, state } = await mail.index();
  assert.deepEqual([indexed, mail.bodyReads, state.manifest.indexedMessages], [176, 176, 1_200]);
  mail.append();
  await mail.index();
  assert.deepEqual(mail.calls, ['indexState', 'feed', 'indexBlocks', 'messagesIn', 'stageSegment', 'commitIndex']);
});

void test('searched blocks come first, are not read again, and still lose their deleted mail', async () => {
  const mail = new IndexedMailbox(6);
  mail.box.ask({ kind: 'move', folderId: 1, uids: [5, 6], toFolderId: 2 });
  const { filledBlocks } = await mail.index({
    stepsMax: 1,
    stepMessagesMax: 3,
    firstBlocks: [
      [2, 0],
      [1, 0],
    ],
  });
  assert.deepEqual([filledBlocks, mail.storedWords()], [1, [1, 5, 6]]);
  mail.expunge(1);
  await mail.index({ stepsMax: 1, stepMessagesMax: 1, firstBlocks: [[1, 0]] });
  const { manifest } = (await mail.index({ purgeDead: true })).state;
  assert.deepEqual([mail.bodyReads, manifest.indexedMessages, mail.storedWords()], [2, 5, [2, 3, 4, 5, 6]]);
});

void test('a step changes a bounded number of blocks, also in a repair', async () => {
  const mail = new IndexedMailbox(1);
  for (const name of upTo(70)) {
    const { folderId: toFolderId } = mail.box.ask({ kind: 'createFolder', name: `f${name}`, specialUse: null });
    mail.box.ask({ kind: 'copy', folderId: 1, uids: [1], toFolderId });
  }
  for (const rebuilt of [0, 1]) {
    const { state, rebuiltSegments } = await mail.index();
    assert.deepEqual([state.manifest.indexedMessages, mail.bodyReads, rebuiltSegments], [71, 1, rebuilt]);
    assert.ok(mail.commands.every((command) => command.kind !== 'commitIndex' || command.blocks!.length <= 32));
    mail.box.ask({ kind: 'pruneIndex', version: state.version, segmentIds: [state.manifest.segments[0]!.id] });
  }
});

void test('single messages give few segments, and each is rewritten a logarithmic number of times', async () => {
  const mail = new IndexedMailbox(0);
  const written = new Map<string, number>();
  for (let left = 128; left > 0; left--) {
    mail.append();
    const { segments } = (await mail.index()).state.manifest;
    assert.ok(segments.length <= 10);
    for (const { id, documents } of segments) written.set(id, documents);
  }
  assert.ok([...written.values()].reduce((sum, documents) => sum + documents) <= 128 * 7);
});

void test('copies, moves and rebuilt blocks read no body, unless only the email id is equal', async () => {
  const mail = new IndexedMailbox(3);
  await mail.index();
  mail.box.ask({ kind: 'copy', folderId: 1, uids: [1], toFolderId: 2 });
  mail.box.ask({ kind: 'move', folderId: 1, uids: [2], toFolderId: 2 });
  const { manifest } = (await mail.index()).state;
  assert.deepEqual([mail.bodyReads, manifest.indexedMessages, manifest.deadSinceMs], [0, 4, null]);
  mail.box.restoredActor().put(blockKey(2, 0), new Uint8Array(3));
  assert.equal((await mail.index({ verifyFrom: 0 })).state.manifest.indexedMessages, 4);
  assert.deepEqual([mail.bodyReads, mail.commands[0]!.kind], [0, 'dropIndex']);
  const message = { ...mail.box.query({ kind: 'message', folderId: 1, uid: 3 })!, internalDateMs: 9_000 };
  mail.box.ask({ kind: 'restore', folder: 'INBOX', message, fingerprint: 'f' });
  assert.equal((await mail.index()).indexed, 1);
});

void test('deleted words go after 12 hours, after the clock is set back, or when many are dead', async () => {
  const mail = new IndexedMailbox(100);
  await mail.index();
  for (const [uid, jumpMs] of [
    [100, 12 * hourMs],
    [99, -hourMs],
  ] as const) {
    mail.expunge(uid);
    await mail.index();
    assert.deepEqual(mail.storedWords(), upTo(uid));
    mail.clock.jump(jumpMs);
    await mail.index();
    assert.deepEqual(mail.storedWords(), upTo(uid - 1));
  }
  mail.expunge(...upTo(97));
  await mail.index();
  assert.deepEqual(mail.storedWords(), [98]);
});

void test('the age of deleted words counts from the deletion, even if the indexer sees it late', async () => {
  const mail = new IndexedMailbox(2);
  await mail.index();
  mail.expunge(1);
  mail.clock.jump(12 * hourMs);
  await mail.index();
  assert.deepEqual(mail.storedWords(), [2]);
});

void test('a full disk drops the segment of deleted mail, and the rest returns later', async () => {
  const mail = new IndexedMailbox(4);
  await mail.index({ stepMessagesMax: 2 });
  mail.isFull = true;
  mail.expunge(1);
  await assert.rejects(mail.index(), { code: 'storageFull' });
  assert.deepEqual(mail.storedWords(), upTo(4));
  await assert.rejects(mail.index({ purgeDead: true }), { code: 'storageFull' });
  assert.deepEqual(mail.storedWords(), [3, 4]);
  mail.isFull = false;
  await mail.index();
  assert.deepEqual(mail.storedWords(), [2, 3, 4]);
});

void test('a check finds a missing chunk, and only that segment is rebuilt', async () => {
  const mail = new IndexedMailbox(6);
  const { segments } = (await mail.index({ stepMessagesMax: 2 })).state.manifest;
  mail.box.restoredActor().delete(chunkKey(segments[1]!.id, 0));
  const { indexed, rebuiltSegments } = await mail.index({ verifyFrom: 0 });
  assert.deepEqual([indexed, rebuiltSegments, mail.storedWords()], [2, 1, upTo(6)]);
});

void test('unreachable bodies hold up no others, and are tried again at growing intervals', async () => {
  const mail = new IndexedMailbox(0);
  for (let left = 40; left > 0; left--) mail.unreachable.add(mail.append());
  mail.append();
  const { indexed, unreadable, isDone } = await mail.index();
  assert.deepEqual([indexed, unreadable, isDone, mail.bodyReads], [1, 40, true, 17]);
  const tried: number[] = [];
  for (const minute of upTo(16)) {
    mail.clock.jump(60_000);
    if ((await mail.index()).unreadable > 0) tried.push(minute);
  }
  assert.deepEqual(tried, [1, 3, 7, 15]);
  mail.unreachable.clear();
  mail.clock.jump(-1_000 * hourMs);
  const { manifest } = (await mail.index()).state;
  assert.deepEqual([manifest.indexedMessages, manifest.retry], [41, null]);
});

void test('a lower threshold adds kept text, also for a message that moves behind the pass', async () => {
  const mail = new IndexedMailbox(4);
  mail.box.ask({ kind: 'move', folderId: 1, uids: upTo(4), toFolderId: 2 });
  const late = mail.append();
  await mail.index({ keepTextBytesMin: 1_000 });
  assert.equal(mail.texts().length, 0);
  mail.unreachable.add(late);
  assert.equal((await mail.index({ stepsMax: 1, stepMessagesMax: 2 })).state.manifest.keptBytesMin, 1_000);
  mail.box.ask({ kind: 'move', folderId: 2, uids: [4], toFolderId: 1 });
  assert.deepEqual([(await mail.index()).state.manifest.keptBytesMin, mail.texts().length], [0, 4]);
  mail.unreachable.clear();
  mail.clock.jump(hourMs);
  assert.deepEqual([(await mail.index()).indexed, mail.bodyReads, mail.texts().length], [0, 1, 5]);
});

void test('large texts leave no row behind, whichever command is interrupted', async () => {
  const noise = Buffer.from(new Dice('noise').bytes(1_600_000)).toString('base64');
  for (const commandsMax of [1, 2, 3]) {
    const mail = new IndexedMailbox(0);
    mail.append(`\r\nword1x ${noise}`);
    mail.commandsMax = commandsMax;
    await assert.rejects(mail.index(), { code: 'stopping' });
    assert.equal(mail.texts().length, 1);
    mail.commandsMax = Infinity;
    if (commandsMax === 3) assert.deepEqual([(await mail.index()).indexed, mail.texts().length], [1, 1]);
    mail.expunge(1);
    await mail.index({ purgeDead: true });
    assert.equal(mail.box.rows('x').length, 0);
  }
});

void test('the text of a message is kept if its attached file cannot be parsed', async () => {
  const mail = new IndexedMailbox(0);
  mail.append(multipart([filePart('application/pdf', Buffer.from('%PDF-1.4 cut off'))]));
  const { skippedAttachments } = await mail.index({ keepTextBytesMin: Infinity });
  assert.deepEqual([skippedAttachments, mail.texts().length], [1, 1]);
});

void test('the text of an attached file is kept, and bounded by the size of its message', async () => {
  const mail = new IndexedMailbox(0);
  const file = zipped('word/document.xml', `<t>${'word1x '.repeat(100_000)}</t>`);
  const source = multipart([filePart('application/msword', file)]);
  mail.append(source);
  assert.equal((await mail.index({ keepTextBytesMin: Infinity })).extractedAttachments, 1);
  assert.deepEqual(mail.storedWords(), [1]);
  assert.ok(mail.texts()[0]!.attachment.length <= 8 * source.length);
});
