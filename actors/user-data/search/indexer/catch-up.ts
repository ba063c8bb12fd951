/**
 * Reads the outdated documents of a segment again (`outdated.ts`), and replaces them under the same ids.
 *
 * No block changes, and the old words stay until one commit brings the new ones. So a step that fails for any reason costs a search
 * nothing.
 */
import type { Message, SegmentEntry } from '../../mailbox/protocol.ts';
import { checkedWord, gapWordStart } from '../gaps.ts';
import type { DocumentId } from '../index-types.ts';
import { outdatedDocuments } from '../outdated.ts';
import { mergeSegments, replaceDocuments } from '../segment/builder.ts';
import type { SegmentReader } from '../segment/reader.ts';
import { DocumentBatch, type OldDocument, stepMessagesOf } from './documents.ts';
import type { IndexRows } from './index-rows.ts';
import { dueCatchUp, textVersion } from './schedule.ts';
import { intactBytes, replace } from './segment-upkeep.ts';

/** New words make a segment grow, and a rewrite holds it in memory. */
const grownBytesMax = 8 * 1024 * 1024;
const rowsAtOnce = 256;

export async function catchUp(rows: IndexRows): Promise<void> {
  const due = dueCatchUp(rows.manifest, rows.occasion);
  if (due === undefined) return;

  const { catchUp: progress, ...segment } = due;
  const outdated = await rows.withSegment(segment, oldDocumentsOf, new Map());
  if (outdated.length === 0) return await replace(rows, [segment], { ...segment, textVersion });
  if (segment.sizeBytes > grownBytesMax && segment.documents > 1) return await split(rows, segment);

  const next = outdated.filter(({ id }) => id > (progress?.afterId ?? 0));
  const some = next.slice(0, stepMessagesOf(rows.options));
  const messages = await messagesOf(rows, new Set(some.map(({ id }) => id)));
  const batch = new DocumentBatch(rows, [], true);
  let tried = 0;
  for (; tried < some.length && !batch.isFull; tried++) {
    const message = messages.get(some[tried]!.id);
    if (message !== undefined) await batch.renew(some[tried]!, message);
  }

  const patch = batch.finish();
  const stored = patch && (await rows.stage(replaceDocuments(await intactBytes(rows, segment), patch)));
  const texts = await rows.commitTextsAhead(batch.texts, rows.manifest.nextDocumentId);
  const left = outdated.length - batch.count;
  // The rest is unreadable for now, or deleted. Deleted mail can come back until its document is purged.
  const position = tried < next.length ? { afterId: some[tried - 1]!.id } : { triedMs: rows.occasion.nowMs };
  const entry = { ...segment, ...stored, ...(left === 0 ? { textVersion } : { catchUp: { left, ...position } }) };
  await rows.commit({ segments: rows.manifest.segments.map((each) => (each.id === due.id ? entry : each)) }, [], texts);
}

/** Ends the wait of the documents that could not be read. */
export async function hurryCatchUp(rows: IndexRows): Promise<void> {
  const segments = rows.manifest.segments.map((each) =>
    each.catchUp?.triedMs === undefined ? each : { ...each, catchUp: { left: each.catchUp.left } },
  );
  if (segments.some((each, at) => each !== rows.manifest.segments[at])) await rows.commit({ segments });
}

/** In the order of their ids. */
async function oldDocumentsOf(reader: SegmentReader): Promise<OldDocument[]> {
  const having = async (word: string): Promise<Set<number>> =>
    new Set((await reader.find('attachment', word)).positions);
  const checked = await having(checkedWord);
  const withGaps = await having(gapWordStart);
  const hasAttachment = await reader.numbers('hasAttachment');
  return Array.from(await outdatedDocuments(reader), ([at, reason]) => ({
    id: reader.ids[at]!,
    // Kept text does not say what it lacks.
    needsBody: reason === 'parts' || withGaps.has(at),
    isChecked: checked.has(at),
    hasFiles: hasAttachment[at] === 1,
  })).sort((a, b) => a.id - b.id);
}

/** Returns one copy for each document that has any. */
async function messagesOf(rows: IndexRows, ids: ReadonlySet<DocumentId>): Promise<Map<DocumentId, Message>> {
  const found = new Map<DocumentId, Message>();
  for await (const [[folderId], { uids, documentIds }] of rows.blocks()) {
    let wanted = uids.filter((_, at) => ids.has(documentIds[at]!) && !found.has(documentIds[at]!));
    while (wanted.length > 0) {
      const ranges = Array.from(wanted.slice(0, rowsAtOnce), (uid) => [uid, uid] as const);
      const { messages, isMore } = await rows.query({ kind: 'messagesIn', folderId, ranges });
      for (const message of messages) found.set(documentIds[uids.indexOf(message.uid)]!, message);
      const lastUid = isMore ? messages.at(-1)!.uid : ranges.at(-1)![1];
      wanted = wanted.filter((uid) => uid > lastUid);
    }
    if (found.size === ids.size) break;
  }
  return found;
}

async function split(rows: IndexRows, segment: SegmentEntry): Promise<void> {
  const ids = await rows.withSegment(segment, (reader) => Promise.resolve(reader.ids));
  const bytes = await intactBytes(rows, segment);
  const half = async (firstId: DocumentId, lastId: DocumentId): Promise<SegmentEntry> => {
    const isWithin = (id: DocumentId): boolean => firstId <= id && id <= lastId;
    let references = 0;
    for await (const [, { documentIds }] of rows.blocks()) references += documentIds.filter(isWithin).length;
    const stored = await rows.stage(mergeSegments([bytes], isWithin));
    return { ...segment, ...stored, firstId, lastId, references, documents: ids.filter(isWithin).length };
  };

  const middleId = ids[ids.length >> 1]!;
  await replace(rows, [segment], await half(segment.firstId, middleId - 1), await half(middleId, segment.lastId));
}
