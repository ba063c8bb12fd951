/**
 * Caches entry payloads, so that a leader can send them without reading the disk, and reads evicted ones back from the log.
 *
 * Guarantees: payloads of entries that are applied, or that wait for a snapshot to end, use at most `bytesMax`. A payload that
 * is read back has passed its checksum. Payloads of other unapplied entries are never evicted.
 */
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import type { BodyAttachment } from '../../../runtime/actor/actor.ts';
import { CorruptRowError } from '../../../runtime/codec/row.ts';
import type { Store } from '../../../runtime/store/store.ts';
import { type BatchData, batchKey, readData, type ReadHead, readHead } from './batch.ts';
import type { HostedGroup, KeptEntry } from '../hosted-group.ts';
import { legacyPayload } from './legacy-batch.ts';
import { type Payload, readPayload } from './payload.ts';

/**
 * Frees the buffer of a body immediately. A buffer that survives a minor collection is otherwise freed only by a major one, and
 * such buffers make major collections about four times as frequent.
 */
function endBytes({ bytes, isOwn = false }: BodyAttachment): void {
  const { buffer, byteLength } = bytes;
  if (isOwn && buffer instanceof ArrayBuffer && buffer.byteLength === byteLength) buffer.transfer(0);
}

interface ReadBatch {
  readonly head: ReadHead;
  readonly data: BatchData | undefined;
  readonly bytes: number;
}

/** The size of the cache of batches that were read back. */
const readBytesMax = 8 * 1024 * 1024;

/** Under light load, a small payload is the last user of the shared buffer that it was packed in, and keeps all of it alive. */
const entryBytesMin = 8 * 1024;

const weightOf = ({ bytes }: KeptEntry): number => Math.max(bytes, entryBytesMin);

export class EntryCache {
  readonly #tree: Store;
  readonly #bytesMax: number;
  /** Entries whose payload may be evicted, oldest first. */
  #kept: KeptEntry[] = [];
  #first = 0;
  #bytes = 0;
  /**
   * Entries being copied to a batch that is not durable yet, so they cannot be read back. True: evict the payload afterwards.
   */
  readonly #saidAgain = new Map<KeptEntry, boolean>();
  /** Recently read batches. A slow follower needs the following entries, and other shards have entries in the same batches. */
  readonly #read = new LruCache<number, ReadBatch>(readBytesMax, {
    // A batch larger than the cache is kept alone; otherwise it would be read again for each of its entries.
    weigh: ({ bytes }) => Math.min(bytes, readBytesMax),
  });

  constructor(tree: Store, bytesMax: number) {
    this.#tree = tree;
    this.#bytesMax = bytesMax;
  }

  /** Called when an entry is applied. From now on only followers need its payload. */
  applied(group: HostedGroup, entry: KeptEntry): void {
    const { payload } = entry;
    if (payload === null) return;
    if (group.isAlone) for (const body of payload.bodies) endBytes(body);
    payload.bodies = [];
    if (isToBeSent(group, entry)) this.#keep(entry);
    else this.#letGo(entry);
  }

  /** Called when an entry is durable and can be read back. */
  written(group: HostedGroup, entry: KeptEntry): void {
    if (this.#saidAgain.get(entry) === true) entry.payload = null;
    this.#saidAgain.delete(entry);
    // A snapshot can take minutes, and the entries that wait for it would fill the memory.
    if (entry.payload === null || !group.isCopying) return;
    entry.payload.bodies = [];
    this.#keep(entry);
  }

  #keep(entry: KeptEntry): void {
    this.#kept.push(entry);
    this.#bytes += weightOf(entry);
    while (this.#bytes > this.#bytesMax) {
      const oldest = this.#kept[this.#first++]!;
      this.#letGo(oldest);
      this.#bytes -= weightOf(oldest);
    }
    if (this.#first < 1_000 || this.#first < this.#kept.length / 2) return;
    this.#kept = this.#kept.slice(this.#first);
    this.#first = 0;
  }

  #letGo(entry: KeptEntry): void {
    if (this.#saidAgain.has(entry)) this.#saidAgain.set(entry, true);
    else entry.payload = null;
  }

  /** Loads and pins the payload of an entry that compaction copies to the next batch. */
  sayAgain(group: HostedGroup, entry: KeptEntry): void {
    const isOnDiskAlone = entry.payload === null;
    entry.payload ??= this.readBack(group, entry);
    this.#saidAgain.set(entry, isOnDiskAlone);
  }

  /** Returns null if the payload is corrupt or the entry is in no batch. */
  readBack(group: Pick<HostedGroup, 'shard'>, entry: KeptEntry): Payload | null {
    if (entry.batch === 0 || entry.kind !== 'data') return null;
    const { head, data } = this.#batch(entry.batch);
    if (head.kind === 'corrupt') return null;
    if (head.kind === 'legacy') {
      const stored = head.entries.find(([shard, , index]) => shard === group.shard && index === entry.index);
      if (stored === undefined) return null;
      const payload = legacyPayload(stored);
      entry.sum = payload.sum;
      return payload;
    }
    const at = head.head.entries.findIndex(
      ([shard, term, index]) => shard === group.shard && index === entry.index && term === entry.term,
    );
    const packed = data?.payloads[at];
    if (packed === undefined || packed === null) return null;
    try {
      return readPayload(packed, entry);
    } catch (error) {
      if (error instanceof CorruptRowError) return null;
      throw error;
    }
  }

  #batch(batch: number): ReadBatch {
    const known = this.#read.get(batch);
    if (known !== undefined) return known;
    const row = this.#tree.get(batchKey(batch));
    const head: ReadHead = row === undefined ? { kind: 'corrupt' } : readHead(row);
    const data = head.kind === 'heads' ? readData(this.#tree, batch) : undefined;
    const read = { head, data, bytes: (row?.byteLength ?? 0) + bytesOf(data) };
    // Do not cache the failure: a batch that is still being written will soon be readable.
    if (head.kind === 'corrupt') return read;
    this.#read.set(batch, read);
    return read;
  }
}

/** Usually false: the entry has been sent to all followers. If a retry or a later leader needs it, it is read back. */
function isToBeSent({ raft }: HostedGroup, { index }: KeptEntry): boolean {
  return raft.role === 'leader' && raft.others.some(({ next, isAlive }) => next <= index || !isAlive);
}

function bytesOf(data: BatchData | undefined): number {
  let bytes = 0;
  for (const value of [...(data?.payloads ?? []), ...(data?.rows ?? [])]) {
    if (value instanceof Uint8Array) bytes += value.byteLength;
  }
  return bytes;
}
