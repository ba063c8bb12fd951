/** An index of an earlier version catches up, and loses nothing on the way. `test/compatibility/` has one that a release wrote. */
// Tier: heavy
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mock, test } from 'node:test';
import type { Message } from '../../../../actors/user-data/mailbox/protocol.ts';
import { MailboxMirror } from '../../../../actors/user-data/mirror/mailbox-mirror.ts';
import { allOf, anywhere, range } from '../../../../actors/user-data/search/conditions.ts';
import { SearchEngine, type SearchScope, viewOf } from '../../../../actors/user-data/search/engine/engine.ts';
import { type Gap, versionWord } from '../../../../actors/user-data/search/gaps.ts';
import type { Condition, Document } from '../../../../actors/user-data/search/index-types.ts';
import { outdatedMessagesOf, referencesOf } from '../../../../actors/user-data/search/indexer/schedule.ts';
import { encodeText } from '../../../../actors/user-data/search/message-text.ts';
import { SegmentBuilder } from '../../../../actors/user-data/search/segment/builder.ts';
import { pdfOf, zipOf } from '../../../support/attached-files.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { onlyInLongRun } from '../../../support/long-run.ts';
import { IndexedMailbox } from './indexed-mailbox.ts';
import { filePart, multipart } from './sample-message.ts';

const catchesUp = { catchesUp: true };
const flowed = (n: number): string =>
  `Content-Type: text/plain; format=flowed; delsp=yes\r\n\r\nword${n}x a box of wal \r\nnut\r\n`;

/** Removes the fields that release 0.2.0 does not write. */
function forgetProgress({ box }: IndexedMailbox): void {
  const { version, manifest } = box.query({ kind: 'indexState' });
  const segments = manifest.segments.map(({ textVersion: _version, catchUp: _progress, ...segment }) => segment);
  box.ask({ kind: 'commitIndex', version, manifest: { ...manifest, segments } });
}

/** Indexes the messages as a version that joins no lines. @param padding makes the last document larger */
async function oldMailbox(sources: readonly string[], padding = ''): Promise<IndexedMailbox> {
  const mail = new IndexedMailbox(0);
  for (const source of sources) mail.append(source);

  const add = Reflect.get(SegmentBuilder.prototype, 'add');
  const mocked = mock.method(
    SegmentBuilder.prototype,
    'add',
    function (this: SegmentBuilder, id: number, document: Document) {
      const content = document.texts.content.replace('walnut', 'wal nut').replace('請求', '請 求');
      const attachment = document.texts.attachment.replace(versionWord, id === sources.length ? padding : '');
      add.call(this, id, { ...document, texts: { ...document.texts, content, attachment } });
    },
  );
  await mail.index();
  mocked.mock.restore();
  forgetProgress(mail);
  return mail;
}

/** Returns UIDs of the inbox. */
async function find(
  mail: IndexedMailbox,
  sought: string | Condition,
  scope: Partial<SearchScope> = {},
): Promise<number[]> {
  const engine = new SearchEngine({ core: mail, clock: Object.assign(new FakeClock(), { soon: queueMicrotask }) });
  const mirror = new MailboxMirror('box', mail);
  await mirror.sync();
  const view = viewOf(mirror, { folderId: 1, uidValidity: 1 });
  const condition = typeof sought === 'string' ? anywhere(sought) : sought;
  return Array.from(
    await engine.search({ mailboxId: 'box', user: 'ann', ...scope }, view, condition),
    (at) => view.uids[at]!,
  );
}

async function unsearchedOf(mail: IndexedMailbox): Promise<string[]> {
  const unsearched = new Map<Message, readonly Gap[]>();
  await find(mail, 'walnut', { unsearched });
  return Array.from(unsearched, ([{ uid }, gaps]) => `${uid} ${gaps.join()}`);
}

void test('only affected mail is read again, once, and eDiscovery lists it until then', async () => {
  const photo = multipart(['\r\nHi', filePart('image/jpeg; name=a.jpg')]);
  const mail = await oldMailbox(['\r\nأحمد', flowed(2), '\r\n請\r\n求書', photo]);
  mail.box.ask({ kind: 'copy', folderId: 1, uids: [2], toFolderId: 1 });
  await mail.index();
  assert.deepEqual([mail.bodyReads, await find(mail, 'احمد'), await find(mail, 'walnut')], [0, [1], []]);
  assert.deepEqual(await unsearchedOf(mail), ['2 oldIndex', '3 oldIndex', '4 image', '5 oldIndex']);

  const { indexed, state } = await mail.index(catchesUp);
  assert.deepEqual([indexed, mail.bodyReads, outdatedMessagesOf(state.manifest)], [2, 1, 0]);
  assert.deepEqual([await find(mail, 'walnut'), await find(mail, '請求書')], [[2, 5], [3]]);
  assert.deepEqual(await unsearchedOf(mail), ['4 image']);

  await mail.index(catchesUp);
  assert.deepEqual(mail.calls, ['indexState']);
  forgetProgress(mail);
  assert.equal((await mail.index(catchesUp)).indexed, 0);
});

void test('a full disk or a stop after any command loses nothing, and the work continues', async () => {
  for (let commandsMax = 0; commandsMax < 6; commandsMax++) {
    const mail = await oldMailbox([1, 2, 3].map(flowed));
    Object.assign(mail, { commandsMax, isFull: commandsMax === 0 });
    await assert.rejects(mail.index({ ...catchesUp, stepMessagesMax: 1, purgeDead: true }));
    mail.bodyReads = 0;
    assert.deepEqual([await find(mail, 'box of'), mail.bodyReads], [[1, 2, 3], 0]);

    Object.assign(mail, { commandsMax: Infinity, isFull: false });
    assert.equal((await mail.index(catchesUp)).indexed, 3 - (commandsMax >> 1));
    assert.deepEqual(await find(mail, 'of walnut'), [1, 2, 3]);
  }
});

void test('unreachable mail keeps its words, and is tried again after an hour or on request', async () => {
  for (const isRequested of [false, true]) {
    const mail = await oldMailbox([1, 2, 3].map(flowed));
    mail.unreachable.add([...mail.bodies.keys()][0]!);
    const { state } = await mail.index({ ...catchesUp, stepMessagesMax: 1 });
    assert.deepEqual(
      [await find(mail, 'box of'), await find(mail, 'walnut')],
      [
        [1, 2, 3],
        [2, 3],
      ],
    );
    assert.deepEqual([outdatedMessagesOf(state.manifest), await unsearchedOf(mail)], [1, ['1 oldIndex']]);

    mail.unreachable.clear();
    assert.equal((await mail.index(catchesUp)).indexed, 0);
    if (!isRequested) mail.clock.advance(3_600_000);
    await mail.index({ ...catchesUp, verifyFrom: isRequested ? 0 : undefined });
    assert.deepEqual(await find(mail, 'walnut'), [1, 2, 3]);
  }
});

void test('a file that fails at the second reading keeps its words', async () => {
  const source = multipart([filePart('application/pdf', pdfOf('(heron) Tj'))]);
  const mail = await oldMailbox([source]);
  mail.bodies.set([...mail.bodies.keys()][0]!, Buffer.from(source.replace('JVBERi', 'AAAAAA')));
  assert.equal((await mail.index(catchesUp)).skippedAttachments, 1);
  assert.deepEqual(await find(mail, 'heron'), [1]);
});

void test('a file that is cut at the second reading keeps its words', async () => {
  const source = (xml: string): string => {
    const file = zipOf({ 'word/document.xml': `<t>${xml} heron</t>` });
    return multipart([filePart('application/msword', file).padEnd(1_000)]);
  };
  const mail = await oldMailbox([source('')]);
  mail.bodies.set([...mail.bodies.keys()][0]!, Buffer.from(source('x'.repeat(20_000))));
  assert.equal((await mail.index(catchesUp)).extractedAttachments, 1);
  assert.deepEqual(await find(mail, 'heron'), [1]);
});

void test('lines of kept text that are joined are still found apart', async () => {
  const mail = await oldMailbox(['\r\n山田']);
  const { version, manifest } = mail.box.query({ kind: 'indexState' });
  const text = encodeText({ header: '', content: '山田\r\n太郎', attachment: '' });
  mail.box.ask({ kind: 'commitIndex', version, manifest, texts: [[1, text]] });
  await mail.index(catchesUp);
  assert.deepEqual([await find(mail, '山田太郎'), await find(mail, '山田 太郎')], [[1], [1]]);
});

void test('a garbled header, a wrong boundary and an unusual encoding are read again', async () => {
  const mail = await oldMailbox([
    'Subject: Äîãîâîð\r\n\r\nHi',
    '\r\nContent-Transfer-Encoding: base64',
    'Content-Transfer-Encoding: other\r\n\r\nHi',
    'Content-Type: message/rfc822\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\nFrom: a@b\r\n\r\nHi',
    'Content-Type: message/partial; number=1\r\n\r\nFrom: a@b\r\n\r\nHi',
  ]);
  assert.equal((await mail.index(catchesUp)).indexed, 5);
});

void test('a segment that has grown is split, and deleted mail is still purged', onlyInLongRun, async () => {
  const padding = createHash('shake128', { outputLength: 9 * 2 ** 20 }).digest('hex');
  const mail = await oldMailbox([1, 2, 3].map(flowed), padding);
  mail.expunge(2);
  const { segments } = (await mail.index(catchesUp)).state.manifest;
  assert.deepEqual([segments.length, referencesOf(segments), await find(mail, 'walnut')], [3, 2, [1, 3]]);

  const { state } = await mail.index({ ...catchesUp, purgeDead: true });
  assert.deepEqual([outdatedMessagesOf(state.manifest), mail.storedWords()], [0, [1, 3]]);
});

void test('has:attachment follows the view with and without an index, and then needs no body', async () => {
  const mail = new IndexedMailbox(0);
  const html = 'Content-Type: text/html\r\n\r\nsee this <img src="cid:used">';
  for (const id of ['used', 'other'])
    mail.append(multipart([html, filePart(`image/png\r\nContent-ID: <${id}>`)], 'related'));
  const hasFile = range('hasAttachment', 1, 1);
  assert.deepEqual(await find(mail, hasFile), [2]);

  await mail.index();
  mail.box.ask({ kind: 'copy', folderId: 1, uids: [2], toFolderId: 1 });
  mail.bodyReads = 0;
  assert.deepEqual(await find(mail, hasFile), [2, 3]);
  assert.deepEqual([await find(mail, allOf([hasFile, anywhere('see this')])), mail.bodyReads], [[2, 3], 0]);
});
