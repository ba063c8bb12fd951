/**
 * The steps that change folder blocks: following the feed, filling blocks ahead of it, and repairing entries that lack a document or kept text.
 *
 * A step writes its blocks, its segment and its position in one commit, so the `references` of the segments are always exact.
 */
import {
  type BlockId,
  type IndexManifest,
  type SegmentEntry,
  type StoredBlock,
  type Uid,
  type UidRange,
} from '../../mailbox/protocol.ts';
import {
  type BlockEntry,
  blockOf,
  encodeBlock,
  entriesOf,
  type FolderBlock,
  uidsPerBlock,
} from '../../mirror/folder-block.ts';
import type { DocumentId } from '../index-types.ts';
import { DocumentBatch } from './documents.ts';
import { IndexDamage, type IndexRows } from './index-rows.ts';
import { retryDelayMs } from './schedule.ts';

export const feedChangesMax = 1_000;
const openBlocksMax = 256;
/** So many of the largest blocks fit into one turn beside a batch of kept text. */
const changedBlocksMax = 32;
const stepRowsMax = 4_096;
const rowsAtOnce = 256;

/** Applies a page of the feed. Returns true if that was the last one. */
export async function followFeed(rows: IndexRows): Promise<boolean> {
  const { checkpoint: since, removedSince } = rows.manifest;
  const page = await rows.query({ kind: 'feed', since, removedSince, limit: feedChangesMax, folder: null });
  if (!page.isComplete) throw new IndexDamage(null);
  const hasRemovals = removedSince !== null && page.flags.includes(-1);
  const removedMs = hasRemovals ? await rows.query({ kind: 'firstRemovalMs', since: removedSince }) : null;
  const update = new BlockUpdate(rows, removedSince === null || since < removedSince, removedMs);
  let at = 0;
  for (; at < page.uids.length; at++) {
    const [uid, modSeq, flags] = [page.uids[at]!, page.modSeqs[at]!, page.flagSets[page.flags[at]!]];
    const block = await update.open([page.folderIds[at]!, blockOf(uid)]);
    if (block === null) break;
    const entry = block.get(uid);
    if (entry === null) {
      if (flags !== undefined && !(await update.fill(block, uid))) break;
    } else if (flags === undefined) update.set(block, uid, null);
    else if (modSeq > entry.modSeq) update.set(block, uid, { ...entry, modSeq, flags });
  }
  const isLast = at === page.uids.length && page.next === null;
  const checkpoint = isLast ? page.highestModSeq : (page.modSeqs[at - 1] ?? since);
  await update.commit({ checkpoint, removedSince: Math.max(checkpoint, removedSince ?? page.highestModSeq) });
  return isLast;
}

/** Adds the messages that the blocks lack, and keeps the checkpoint. Returns how many of the blocks are complete. */
export async function fillAhead(rows: IndexRows, ids: readonly BlockId[]): Promise<number> {
  // This MODSEQ was read before any row, so the feed after it has the removal of each message that is added.
  const removedSince = rows.manifest.removedSince ?? rows.state.highestModSeq;
  const update = new BlockUpdate(rows, rows.manifest.checkpoint < removedSince);
  let filled = 0;
  for (const id of ids) {
    const block = await update.open(id);
    if (block === null || !(await update.fill(block, (id[1] + 1) * uidsPerBlock - 1))) break;
    filled++;
  }
  await update.commit({ removedSince });
  return filled;
}

export async function continueRepair(rows: IndexRows, repair: NonNullable<IndexManifest['repair']>): Promise<void> {
  const [fromFolderId, fromUid] = repair.from;
  const update = new BlockUpdate(rows, true);
  for await (const [id, stored] of rows.blocks([fromFolderId, blockOf(fromUid)])) {
    const firstUid = Math.max(id[1] * uidsPerBlock, id[0] === fromFolderId ? fromUid : 0);
    const block = await update.open(id, stored);
    if (block === null) return await update.commit({ repair: { ...repair, from: [id[0], firstUid] } });
    const ranges: [Uid, Uid][] = [];
    for (const [at, uid] of stored.uids.entries()) {
      const documentId = stored.documentIds[at]!;
      const isMissing = rows.segmentOf(documentId) === undefined;
      if (uid < firstUid || (!isMissing && repair.keptBytesMin === null)) continue;
      if (isMissing && documentId !== 0) update.set(block, uid, { ...block.get(uid)!, documentId: 0 });
      const last = ranges.at(-1);
      if (last !== undefined && last[1] === stored.uids[at - 1]) last[1] = uid;
      else ranges.push([uid, uid]);
    }
    const nextUid = await update.index(block, ranges);
    if (nextUid !== Infinity) return await update.commit({ repair: { ...repair, from: [id[0], nextUid] } });
  }
  await update.commit({ repair: null, ...(repair.keptBytesMin !== null && { keptBytesMin: repair.keptBytesMin }) });
}

/** A stored block with the changes of this step. */
class OpenBlock {
  readonly id: BlockId;
  readonly changes = new Map<Uid, BlockEntry | null>();
  /** The rows below this UID have been read. UIDs only grow, so no message can appear among them. */
  unreadUid: Uid;
  readonly #stored: FolderBlock | null;

  constructor(id: BlockId, stored: FolderBlock | null) {
    this.id = id;
    this.#stored = stored;
    this.unreadUid = Math.max(id[1] * uidsPerBlock, (stored?.uids.at(-1) ?? 0) + 1);
  }

  get(uid: Uid): BlockEntry | null {
    const changed = this.changes.get(uid);
    if (changed !== undefined) return changed;
    const at = this.#stored?.uids.indexOf(uid) ?? -1;
    if (at < 0) return null;
    const { modSeqs, flagSets, flags, savedSeconds, documentIds } = this.#stored!;
    const facts = { uid, savedSeconds: savedSeconds[at]!, documentId: documentIds[at]! };
    return { ...facts, modSeq: modSeqs[at]!, flags: flagSets[flags[at]!]! };
  }

  encode(): StoredBlock {
    const unchanged = this.#stored === null ? [] : entriesOf(this.#stored).filter(({ uid }) => !this.changes.has(uid));
    const entries = [...unchanged, ...this.changes.values()].filter((entry) => entry !== null);
    return [...this.id, entries.length === 0 ? null : encodeBlock(entries)];
  }
}

class BlockUpdate {
  readonly #rows: IndexRows;
  readonly #segments: readonly SegmentEntry[];
  readonly #documents: DocumentBatch;
  readonly #open = new Map<string, OpenBlock>();
  readonly #changed = new Set<OpenBlock>();
  /** The entries that each document has gained. A move gives 0. */
  readonly #gains = new Map<DocumentId, number>();
  readonly #deadSinceMs: number;
  #rowsRead = 0;

  /** @param removedMs the time of the first removal that the step applies */
  constructor(rows: IndexRows, isPass: boolean, removedMs: number | null = null) {
    const { segments, removedSince } = rows.manifest;
    const deadSinceMs = Math.min(rows.occasion.nowMs, removedMs ?? Infinity);
    this.#deadSinceMs = deadSinceMs;
    this.#rows = rows;
    // Without blocks, every document is dead until a message claims it again.
    this.#segments = removedSince === null ? segments.map((old) => ({ deadSinceMs, ...old, references: 0 })) : segments;
    this.#documents = new DocumentBatch(rows, this.#segments, isPass);
  }

  /** Returns null if the step has no space for the block. */
  async open(id: BlockId, stored?: FolderBlock): Promise<OpenBlock | null> {
    const name = id.join();
    const known = this.#open.get(name);
    if (known !== undefined && this.#changed.has(known)) return known;
    if (this.#changed.size >= changedBlocksMax) return null;
    if (known !== undefined || this.#open.size >= openBlocksMax) return known ?? null;
    const block = new OpenBlock(id, stored ?? (await this.#rows.block(id)));
    this.#open.set(name, block);
    return block;
  }

  set(block: OpenBlock, uid: Uid, entry: BlockEntry | null): void {
    const [before, after] = [block.get(uid)?.documentId ?? 0, entry?.documentId ?? 0];
    this.#gains.set(before, (this.#gains.get(before) ?? 0) - 1);
    this.#gains.set(after, (this.#gains.get(after) ?? 0) + 1);
    block.changes.set(uid, entry);
    this.#changed.add(block);
  }

  /**
   * Adds the messages that the block lacks, and returns false if the step is full before `uid`. Flag changes shuffle the feed,
   * so adding only the message of each change would rewrite a block for each.
   */
  async fill(block: OpenBlock, uid: Uid): Promise<boolean> {
    const lastUid = (block.id[1] + 1) * uidsPerBlock - 1;
    if (uid >= block.unreadUid) block.unreadUid = await this.index(block, [[block.unreadUid, lastUid]]);
    return uid < block.unreadUid;
  }

  /** Gives each message an entry and a document. Returns the UID at which the step was full, or else infinity. */
  async index(block: OpenBlock, ranges: readonly UidRange[]): Promise<Uid> {
    while (ranges.length > 0) {
      if (this.#documents.isFull || this.#rowsRead >= stepRowsMax) return ranges[0]![0];
      const query = { kind: 'messagesIn', folderId: block.id[0], ranges, limit: rowsAtOnce } as const;
      const { messages, isMore } = await this.#rows.query(query);
      this.#rowsRead += messages.length;
      const present = messages.map(({ uid }) => block.get(uid)?.documentId);
      const ids = await this.#documents.resolve(messages, present);
      for (const [at, documentId] of ids.entries()) {
        if (documentId === present[at]) continue;
        const { uid, modSeq, flags, internalDateMs, savedMs = internalDateMs } = messages[at]!;
        this.set(block, uid, { uid, modSeq, flags, savedSeconds: Math.floor(savedMs / 1_000), documentId });
      }
      if (ids.length < messages.length) return messages[ids.length]!.uid;
      if (!isMore) break;
      const nextUid = messages.at(-1)!.uid + 1;
      ranges = ranges.filter(([, last]) => last >= nextUid).map(([first, last]) => [Math.max(first, nextUid), last]);
    }
    return Infinity;
  }

  async commit(position: Partial<IndexManifest>): Promise<void> {
    const rows = this.#rows;
    const { keepTextBytesMin } = rows.occasion;
    const texts = await rows.commitTextsAhead(this.#documents.texts, this.#documents.nextId);
    const segments = [...this.#segments, ...(await this.#documents.stage())].map((each) => this.#counted(each));
    const { keptBytesMin = 0, repair = null } = { ...rows.manifest, ...position };
    // A raised threshold applies to this step already, so a repair can no longer reach a lower one.
    const reached = repair?.keptBytesMin == null ? null : Math.max(repair.keptBytesMin, keepTextBytesMin);
    const change = {
      ...position,
      segments,
      nextDocumentId: this.#documents.nextId,
      keptBytesMin: Math.max(keptBytesMin, keepTextBytesMin),
      repair: repair && { ...repair, keptBytesMin: reached },
      retry: this.#retry(repair !== null),
    };
    await rows.commit(
      change,
      Array.from(this.#changed, (block) => block.encode()),
      texts,
    );
  }

  #counted(segment: SegmentEntry): SegmentEntry {
    let { references = 0 } = segment;
    let hasLost = false;
    for (const [id, gain] of this.#gains) {
      if (id < segment.firstId || id > segment.lastId) continue;
      references += gain;
      hasLost ||= gain < 0;
    }
    return { ...(hasLost && { deadSinceMs: this.#deadSinceMs }), ...segment, references };
  }

  #retry(isRepairing: boolean): NonNullable<IndexManifest['retry']> | null {
    const { retry = null } = this.#rows.manifest;
    const { missing } = this.#documents;
    if (missing.size === 0 && retry?.atMs == null) return isRepairing ? retry : null;
    const attempts = retry?.attempts ?? 0;
    const fromNowMs = this.#rows.occasion.nowMs + retryDelayMs(attempts);
    // The delay starts at the end of a repair, which may take longer than the delay.
    const atMs = this.#rows.manifest.repair ? fromNowMs : (retry?.atMs ?? fromNowMs);
    return { atMs, attempts, lacksText: missing.has('text') || retry?.lacksText === true };
  }
}
