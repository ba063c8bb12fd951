/** The indexer's access to the rows of one mailbox. Each command names the version that the previous one has returned. */
import type { AnswerTo } from '../../../../runtime/actor/actor.ts';
import type { Clock } from '../../../../runtime/base/clock.ts';
import { randomText } from '../../../../runtime/base/ids.ts';
import type { Random } from '../../../../runtime/base/random.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import type { MessageParts } from '../../../mail/mime/open-message.ts';
import {
  type BlockId,
  type BlockPage,
  indexBatchBytes,
  type IndexManifest,
  type IndexState,
  mailboxes,
  type MailboxProtocol,
  type MailboxQuery,
  type Message,
  type SegmentEntry,
  type StoredBlock,
} from '../../mailbox/protocol.ts';
import { decodeBlock, type FolderBlock } from '../../mirror/folder-block.ts';
import type { DocumentId } from '../index-types.ts';
import { isSegmentDamaged } from '../segment/format.ts';
import { SegmentReader } from '../segment/reader.ts';
import { type Occasion, referencesOf } from './schedule.ts';

export type IndexerCore = Pick<CoreApi, 'ask' | 'query' | 'readBody'>;
export type KeptText = readonly [DocumentId, Uint8Array];

export interface IndexOptions {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly random: Random;
  /** Keeps the text of bodies of at least this size. Lowering it adds the text of indexed mail. The default keeps none. */
  readonly keepTextBytesMin?: number;
  /** Awaited every few messages and between segments. It may throw to end the call, which loses only the current step. */
  readonly pace?: () => Promise<void>;
  /** If set, bodies are read one at a time, each after this call. A body for which it returns false counts as unreadable. */
  readonly mayRead?: (hash: string) => Promise<boolean>;
  /** Indexed before all other mail, in this order. */
  readonly firstBlocks?: readonly BlockId[];
  /** Receives each message that was read, so that other work need not read and decode it again. */
  readonly onRead?: (message: Message, source: MessageParts) => Promise<void>;
  /** By default, the call runs until nothing is due. */
  readonly stepsMax?: number;
  /** The bodies that one step reads at most. */
  readonly stepMessagesMax?: number;
  /** Removes the words of deleted mail now. */
  readonly purgeDead?: boolean;
  /** Reads the messages again in which an earlier version may have missed text. */
  readonly catchesUp?: boolean;
  /** Checks the blocks and the segments: 0 to start, and then the value of the previous result. */
  readonly verifyFrom?: number | undefined;
}

/** Ends a step that has found a damaged segment or, with a null id, damaged blocks. */
export class IndexDamage extends Error {
  readonly segmentId: string | null;

  constructor(segmentId: string | null) {
    super('A part of the search index is damaged.');
    this.segmentId = segmentId;
  }
}

const asIndexer = { principal: { kind: 'node', id: 'search' } } as const;
const blocksAtOnce = 32;

export class IndexRows {
  readonly core: IndexerCore;
  readonly mailboxId: string;
  readonly options: IndexOptions;
  readonly counts = {
    indexed: 0,
    unreadable: 0,
    extractedAttachments: 0,
    skippedAttachments: 0,
    rebuiltSegments: 0,
    filledBlocks: 0,
  };
  state: IndexState;

  private constructor(core: IndexerCore, mailboxId: string, options: IndexOptions, state: IndexState) {
    this.core = core;
    this.mailboxId = mailboxId;
    this.options = options;
    this.state = state;
  }

  static async open(core: IndexerCore, mailboxId: string, options: IndexOptions): Promise<IndexRows> {
    const state = await core.query(mailboxes.ref(mailboxId), { kind: 'indexState' }, asIndexer);
    return new IndexRows(core, mailboxId, options, state);
  }

  get manifest(): IndexManifest {
    return this.state.manifest;
  }

  get occasion(): Occasion {
    const { clock, keepTextBytesMin = Infinity, purgeDead = false, catchesUp = false } = this.options;
    return { nowMs: clock.nowMs(), keepTextBytesMin, purgeDead, catchesUp };
  }

  async pace(): Promise<void> {
    await this.options.pace?.();
  }

  query<const Query extends MailboxQuery>(query: Query): Promise<AnswerTo<MailboxProtocol, Query>> {
    return this.core.query(mailboxes.ref(this.mailboxId), query, asIndexer);
  }

  /** Changes the manifest, and derives its totals from the segments. */
  async commit(
    change: Partial<IndexManifest>,
    blocks: readonly StoredBlock[] = [],
    texts: readonly KeptText[] = [],
  ): Promise<void> {
    const next = { ...this.manifest, ...change };
    const earliestMs = Math.min(...next.segments.map(({ deadSinceMs = Infinity }) => deadSinceMs));
    const manifest = {
      ...next,
      indexedMessages: next.removedSince === null ? 0 : referencesOf(next.segments),
      deadSinceMs: earliestMs === Infinity ? null : earliestMs,
    };
    const command = { kind: 'commitIndex', version: this.state.version, manifest, blocks, texts } as const;
    this.state = await this.core.ask(mailboxes.ref(this.mailboxId), command, asIndexer);
  }

  /** Writes the kept texts that do not fit into the final commit, and returns the others. */
  async commitTextsAhead(texts: readonly KeptText[], nextId: DocumentId): Promise<KeptText[]> {
    let [from, bytes] = [0, 0];
    for (const [at, [, text]] of texts.entries()) {
      bytes += text.length;
      // Half a batch leaves space in the turn for the largest text.
      if (bytes < indexBatchBytes / 2) continue;
      await this.pace();
      await this.commit({ nextDocumentId: nextId }, [], texts.slice(from, at + 1));
      [from, bytes] = [at + 1, 0];
    }
    return texts.slice(from);
  }

  async prune(segmentIds: readonly string[] = [], documentIds: readonly DocumentId[] = []): Promise<void> {
    const command = { kind: 'pruneIndex', version: this.state.version, segmentIds, documentIds } as const;
    this.state = await this.core.ask(mailboxes.ref(this.mailboxId), command, asIndexer);
  }

  async drop(what: 'blocks' | 'all'): Promise<void> {
    const command = { kind: 'dropIndex', version: this.state.version, what } as const;
    this.state = await this.core.ask(mailboxes.ref(this.mailboxId), command, asIndexer);
  }

  /** Stores a segment for the next commit. */
  async stage(segment: Uint8Array): Promise<Pick<SegmentEntry, 'id' | 'sizeBytes'>> {
    const segmentId = randomText(this.options.random, 16);
    for (let offset = 0; offset < segment.length; offset += indexBatchBytes) {
      await this.pace();
      // A view would carry the entire segment to the core thread.
      const bytes = new Uint8Array(segment.subarray(offset, offset + indexBatchBytes));
      const command = { kind: 'stageSegment', version: this.state.version, segmentId, offset, bytes } as const;
      this.state = await this.core.ask(mailboxes.ref(this.mailboxId), command, asIndexer);
    }
    return { id: segmentId, sizeBytes: segment.length };
  }

  segmentOf(id: DocumentId): SegmentEntry | undefined {
    return this.manifest.segments.find(({ firstId, lastId }) => firstId <= id && id <= lastId);
  }

  async segmentBytes({ id, sizeBytes }: SegmentEntry, offset = 0, length = sizeBytes): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    for (let done = 0; done < length; done += indexBatchBytes) {
      const range = [id, offset + done, Math.min(indexBatchBytes, length - done)] as const;
      const [part] = await this.query({ kind: 'segmentBytes', reads: [range] });
      if (!part) throw new IndexDamage(id);
      bytes.set(part, done);
    }
    return bytes;
  }

  /** Runs `use`, and attributes the damage that it finds to the segment. */
  async withSegment<Result>(
    segment: SegmentEntry,
    use: (reader: SegmentReader) => Promise<Result>,
    cache?: Map<number, Buffer>,
  ): Promise<Result> {
    await this.pace();
    try {
      const read = (offset: number, length: number): Promise<Uint8Array> => this.segmentBytes(segment, offset, length);
      return await use(await SegmentReader.open(read, segment.sizeBytes, cache));
    } catch (error) {
      throw isSegmentDamaged(error) ? new IndexDamage(segment.id) : error;
    }
  }

  async block([folderId, number]: BlockId): Promise<FolderBlock | null> {
    const after = number === 0 ? {} : ({ after: [folderId, number - 1] } as const);
    const [stored] = (await this.query({ kind: 'indexBlocks', folderId, ...after, limit: 1 })).blocks;
    return stored?.[1] === number ? intactBlock(stored) : null;
  }

  /** Yields the blocks of all folders, beginning with the given one. */
  async *blocks([folderId, number]: BlockId = [0, 0]): AsyncGenerator<readonly [BlockId, FolderBlock]> {
    let after: BlockId | null = number > 0 ? [folderId, number - 1] : [Math.max(0, folderId - 1), 0xffff_ffff];
    while (after !== null) {
      await this.pace();
      const page: BlockPage = await this.query({ kind: 'indexBlocks', after, limit: blocksAtOnce });
      // Blocks can become void without a new version. Their absence must not make all documents look dead.
      if (page.state.mustDrop !== null) throw new IndexDamage(null);
      for (const stored of page.blocks) yield [[stored[0], stored[1]], intactBlock(stored)];
      after = page.next;
    }
  }
}

function intactBlock([, , bytes]: StoredBlock): FolderBlock {
  const block = decodeBlock(bytes);
  if (block === null) throw new IndexDamage(null);
  return block;
}
