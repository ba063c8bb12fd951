/**
 * A worker's cache of facts about messages, in blocks of neighbouring UIDs. It keeps what the latest requests used. Of a
 * request that is larger than the cache it keeps the first blocks, so that the next such request finds them.
 *
 * Memory stays within `bytesMax`, apart from the blocks that a running request holds. Messages never change, so the cache is
 * never stale and can be dropped at any time.
 */
import { OperationError } from '../../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { unpackEnvelope } from '../../../mail/mime/packed.ts';
import { structureOf } from '../../../mail/mime/read-structure.ts';
import type { EnvelopeFields } from '../../../mail/mime/structure.ts';
import type { Uid } from '../../../user-data/mailbox/protocol.ts';
import type { MessageFacts, SelectedFolder } from '../mirror/selected-folder.ts';
import type { StructureCache } from '../structure-cache.ts';
import { mergeRanges, type Range } from '../syntax/sequence-set.ts';

export interface FolderContext {
  readonly core: Pick<CoreApi, 'readBody'>;
  readonly mailboxId: string;
  readonly folder: SelectedFolder;
  readonly structures: StructureCache;
  /** Lets other sessions run, when it is time. */
  rest(): Promise<void>;
}

interface Block {
  /** Estimated memory. */
  readonly bytes: number;
  readonly lastUid: Uid;
  add(message: MessageFacts, envelope: EnvelopeFields): void;
}

/** Adds facts that a message's row lacks. Null if it lacks none. */
type Complete = (context: FolderContext, message: MessageFacts) => Promise<MessageFacts> | null;

/** Messages whose blocks a request opens at a time, however large the folder is. */
export const messagesAtOnce = 10_000;
/** Messages that are read at the same time, and their bytes. */
const readsAtOnce = 32;
const readBytesAtOnce = 4 * 1024 * 1024;
/** UIDs, of which most are messages: as many as one answer of the mailbox has. */
const uidsEach = 500;

export const blockOf = (uid: number): number => Math.floor(uid / uidsEach);

export class BlockCache<Kept extends Block> {
  readonly bytesMax: number;
  readonly #newBlock: () => Kept;
  readonly #complete: Complete;
  /** Each with the number of the request that used it last. */
  readonly #blocks = new Map<string, { readonly block: Kept; request: number }>();
  #requests = 0;

  constructor(bytesMax: number, newBlock: () => Kept, complete: Complete = () => null) {
    this.bytesMax = bytesMax;
    this.#newBlock = newBlock;
    this.#complete = complete;
  }

  get bytes(): number {
    let bytes = 0;
    for (const { block } of this.#blocks.values()) bytes += block.bytes;
    return bytes;
  }

  /** The number of a request that begins. */
  begin(): number {
    return ++this.#requests;
  }

  /** The blocks of these messages, with all that the folder has of them. @param numbers sequence numbers, ascending */
  async open(context: FolderContext, request: number, numbers: readonly number[]): Promise<ReadonlyMap<number, Kept>> {
    const { mailboxId, folder } = context;
    const blocks = new Map<number, Kept>();
    const missing: Range[] = [];
    for (const number of numbers) {
      const uid = folder.uidAt(number);
      const id = blockOf(uid);
      let block = blocks.get(id);
      if (block === undefined)
        blocks.set(id, (block = this.#take(`${mailboxId} ${folder.folderId} ${folder.uidValidity} ${id}`, request)));
      // Filled up to its last message, so that new ones can be appended.
      if (uid > block.lastUid) missing.push([Math.max(id * uidsEach, block.lastUid + 1), (id + 1) * uidsEach - 1]);
    }
    const wanted = folder.numbersIn(mergeRanges(missing), 'uid');
    for await (const page of wanted.length === 0 ? [] : folder.read(wanted)) {
      for (const some of together(page)) {
        const entries = await Promise.all(some.map((message) => this.#read(context, message)));
        for (const [message, envelope] of entries) blocks.get(blockOf(message.uid))?.add(message, envelope);
        await context.rest();
      }
    }
    return blocks;
  }

  /** After blocks have grown: drops those of the oldest requests, and of each the last first. */
  tidy(): void {
    let { bytes } = this;
    if (bytes <= this.bytesMax) return;
    for (const [key, { block }] of [...this.#blocks].reverse().sort(([, a], [, b]) => a.request - b.request)) {
      this.#blocks.delete(key);
      bytes -= block.bytes;
      if (bytes <= this.bytesMax) return;
    }
  }

  async #read(context: FolderContext, message: MessageFacts): Promise<readonly [MessageFacts, EnvelopeFields]> {
    const { structures, folder } = context;
    const packed =
      structures.known(message) ?? (await unlessDamaged(() => structures.read(message, folder), message.structure));
    const envelope = (packed === null ? null : unpackEnvelope(packed)) ?? structureOf(new Uint8Array(0)).envelope;
    return [(await this.#complete(context, message)) ?? message, envelope];
  }

  #take(key: string, request: number): Kept {
    let known = this.#blocks.get(key);
    if (known === undefined) this.#blocks.set(key, (known = { block: this.#newBlock(), request }));
    known.request = request;
    return known.block;
  }
}

/** One message that cannot be read any more does not hide the others. */
export async function unlessDamaged<Result>(read: () => Result | Promise<Result>, otherwise: Result): Promise<Result> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof OperationError && !error.transient) return otherwise;
    throw error;
  }
}

/** Splits a page into groups whose bodies may be read at the same time. */
export function* together(page: readonly MessageFacts[]): Iterable<readonly MessageFacts[]> {
  let some: MessageFacts[] = [];
  let bytes = 0;
  for (const message of page) {
    if (some.length >= readsAtOnce || (some.length > 0 && bytes + message.sizeBytes > readBytesAtOnce)) {
      yield some;
      some = [];
      bytes = 0;
    }
    some.push(message);
    bytes += message.sizeBytes;
  }
  if (some.length > 0) yield some;
}
