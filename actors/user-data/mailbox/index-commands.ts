/**
 * Writes and removes the rows of the search index, in bounded turns. No command changes the head, the quota or the feed.
 *
 * The index row accounts for every other row after each turn, so an interrupted command leaves nothing that cannot be found again.
 * Each turn of a chain checks the version, so a chain never removes what another indexer has committed meanwhile.
 */
import { Continue, type Turn } from '../../../runtime/actor/actor.ts';
import { indexRowsPerTurnMax, rowsRemovedPerTurnMax } from './bulk.ts';
import { indexChunkBytes, type IndexCommand, type IndexManifest, type IndexState } from './index-protocol.ts';
import { indexState, readIndex, requireCounts, requireSegmentId, voided } from './index-queries.ts';
import { openMailbox } from './open-mailbox.ts';
import { badIndexRequest, indexChanged } from './refusals.ts';
import { blockKey, blocksPrefix, chunkKey, indexKey, type IndexRow, type Key, textKey, textsPrefix } from './rows.ts';

type Command<Kind> = IndexCommand & { readonly kind: Kind };

function openIndex(turn: Turn, version: string): IndexRow {
  const row = readIndex(turn, openMailbox(turn).head);
  if (row.version !== version || row.mustDrop !== null) throw indexChanged();
  return row;
}

function saveIndex(turn: Turn, row: IndexRow): IndexState {
  const version = turn.newId();
  turn.put(indexKey, { ...row, version, epoch: row.epoch || version } satisfies IndexRow);
  return indexState(turn);
}

export function stageSegment(turn: Turn, { version, segmentId, offset, bytes }: Command<'stageSegment'>): IndexState {
  requireSegmentId(segmentId);
  requireCounts([offset]);
  const row = openIndex(turn, version);
  if (row.manifest.segments.some(({ id }) => id === segmentId)) throw badIndexRequest('the segment is committed');
  const stagedBytes = row.staged.find(({ id }) => id === segmentId)?.sizeBytes ?? 0;
  if (offset !== stagedBytes || offset % indexChunkBytes !== 0) {
    throw badIndexRequest(`offset ${offset} does not follow the complete chunks of the segment`);
  }
  for (let at = 0; at < bytes.length; at += indexChunkBytes) {
    turn.put(chunkKey(segmentId, (offset + at) / indexChunkBytes), bytes.subarray(at, at + indexChunkBytes));
  }
  const others = row.staged.filter(({ id }) => id !== segmentId);
  return saveIndex(turn, { ...row, staged: [...others, { id: segmentId, sizeBytes: offset + bytes.length }] });
}

export function commitIndex(turn: Turn, command: Command<'commitIndex'>): IndexState {
  const { version, manifest, blocks = [], texts = [] } = command;
  const row = openIndex(turn, version);
  checkManifest(row, manifest, blocks.length > 0);
  const { modSeq, forgottenModSeq } = openMailbox(turn).head;
  const { checkpoint, removedSince } = manifest;
  // The sender has read a history that a restore or a quorum recovery has replaced since.
  if (Math.max(checkpoint, removedSince ?? 0) > modSeq || (removedSince ?? modSeq) < forgottenModSeq)
    throw indexChanged();
  for (const [folderId, block, bytes] of blocks) {
    requireCounts([folderId, block]);
    if (bytes === null) turn.delete(blockKey(folderId, block));
    else turn.put(blockKey(folderId, block), bytes);
  }
  for (const [id, bytes] of texts) {
    requireCounts([id]);
    if (id === 0 || id >= manifest.nextDocumentId) throw badIndexRequest(`document ${id} has not been issued`);
    turn.put(textKey(id), bytes);
  }
  const listed = new Set(manifest.segments.map(({ id }) => id));
  for (const segment of row.manifest.segments) if (!listed.has(segment.id)) removeChunks(turn, segment);
  const staged = row.staged.filter(({ id }) => !listed.has(id));
  return saveIndex(turn, { ...row, manifest, staged, hasLooseTexts: looseTexts(turn, manifest, 1).length > 0 });
}

function checkManifest({ manifest: before, staged }: IndexRow, manifest: IndexManifest, writesBlocks: boolean): void {
  const { checkpoint, removedSince, nextDocumentId, segments } = manifest;
  requireCounts([checkpoint, removedSince ?? 0, nextDocumentId]);
  if (nextDocumentId < before.nextDocumentId) throw badIndexRequest('document ids would be issued twice');
  if (removedSince === null && (writesBlocks || before.removedSince !== null)) {
    throw badIndexRequest('the blocks have no position in the feed');
  }
  const sizes = new Map([...before.segments, ...staged].map(({ id, sizeBytes }) => [id, sizeBytes]));
  let previousId = 0;
  for (const { id, sizeBytes, firstId, lastId } of segments) {
    requireCounts([sizeBytes, firstId, lastId]);
    if (sizes.get(id) !== sizeBytes) throw badIndexRequest('a segment is not staged completely');
    if (firstId <= previousId || lastId < firstId || lastId >= nextDocumentId) {
      throw badIndexRequest('the document ids of the segments are out of order');
    }
    previousId = lastId;
  }
}

function removeChunks(turn: Turn, { id, sizeBytes }: IndexRow['staged'][number]): void {
  for (let chunk = 0; chunk * indexChunkBytes < sizeBytes; chunk++) turn.delete(chunkKey(id, chunk));
}

/** Returns the keys of kept texts in the gaps between the segments. */
function looseTexts(turn: Turn, { segments, nextDocumentId }: IndexManifest, limit: number, afterId = 0): Key[] {
  const keys: Key[] = [];
  for (let at = 0; at <= segments.length && keys.length < limit; at++) {
    const after = Math.max(afterId, segments[at - 1]?.lastId ?? 0);
    const before = segments[at]?.firstId ?? nextDocumentId;
    if (after + 1 >= before) continue;
    const gap = { prefix: textsPrefix, from: textKey(after), to: textKey(before), limit: limit - keys.length };
    keys.push(...turn.range(gap).map(({ key }) => key));
  }
  return keys;
}

export function pruneIndex(turn: Turn, command: Command<'pruneIndex'>): IndexState | Continue<IndexCommand> {
  const { version, segmentIds = [], documentIds = [], progress = 0 } = command;
  const row = openIndex(turn, version);
  const named = documentIds.slice(0, rowsRemovedPerTurnMax);
  requireCounts(named);
  const removed = row.manifest.segments.filter(({ id }) => segmentIds.includes(id));
  const manifest = { ...row.manifest, segments: row.manifest.segments.filter((each) => !removed.includes(each)) };
  if (command.lacksText === true) manifest.retry = { atMs: turn.nowMs, attempts: 0, lacksText: true };
  const loose = looseTexts(turn, manifest, indexRowsPerTurnMax, progress);
  for (const segment of [...removed, ...row.staged]) removeChunks(turn, segment);
  for (const key of [...loose, ...named.map(textKey)]) turn.delete(key);
  const hasLooseTexts = loose.length === indexRowsPerTurnMax;
  const state = saveIndex(turn, { ...row, manifest, staged: [], hasLooseTexts });
  if (!hasLooseTexts && named.length === documentIds.length) return state;
  return new Continue({
    kind: 'pruneIndex',
    version: state.version,
    documentIds: documentIds.slice(named.length),
    progress: Number(loose.at(-1)?.[2] ?? progress),
  });
}

/** The first turn makes the rows void for all readers. */
export function dropIndex(
  turn: Turn,
  { version, what, progress }: Command<'dropIndex'>,
): IndexState | Continue<IndexCommand> {
  const before = readIndex(turn, openMailbox(turn).head);
  if (version !== null && version !== before.version) throw indexChanged();
  if (before.version === '') return indexState(turn);
  const row = { ...voided(before, what), epoch: '' };
  const prefix = row.mustDrop === 'all' ? indexKey : blocksPrefix;
  const rows = turn.range({ prefix, limit: indexRowsPerTurnMax, ...(progress && { from: progress }) });
  for (const { key } of rows) turn.delete(key);
  if (rows.length === indexRowsPerTurnMax) {
    return new Continue({ kind: 'dropIndex', version: saveIndex(turn, row).version, what, progress: rows.at(-1)!.key });
  }
  if (row.mustDrop === 'blocks') return saveIndex(turn, { ...row, mustDrop: null });
  turn.delete(indexKey);
  return indexState(turn);
}
