/**
 * What entries hold, in memory or read back: a leader keeps what it has still to send, and serves that without the disk.
 *
 * Promises: payloads of entries that are applied, or wait for the end of a copy, take `bytesMax` at most; what is read back passes
 * its checksum.
 * Leaves to others: other entries that are not applied yet (their payloads stay in memory unless a restart dropped them).
 */
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import type { BodyAttachment } from '../../../runtime/actor/actor.ts';
import { CorruptRowError } from '../../../runtime/codec/row.ts';
import type { Store } from '../../../runtime/store/store.ts';
import { type BatchData, batchKey, readData, type ReadHead, readHead } from './batch.ts';
import type { HostedGroup, KeptEntry } from '../hosted-group.ts';
import { lonePayload } from './legacy-batch.ts';
import { type Payload, readPayload } from './payload.ts';

/**
 * A body is needed for some ten milliseconds. Of those that outlive a scavenge or two V8 frees the bytes when it marks the whole
 * heap, and it does so because of them: four times as often as without.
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

/** Of batches that were read back. */
const readBytesMax = 8 * 1024 * 1024;

export class EntryCache {
  readonly #tree: Store;
  readonly #bytesMax: number;
  /** Entries with a payload that may leave the memory, oldest first. */
  #kept: KeptEntry[] = [];
  #first = 0;
  #bytes = 0;
  /** Said again by a batch that is not durable yet, so that nobody can read them back; and whether their payload goes then. */
  readonly #saidAgain = new Map<KeptEntry, boolean>();
  /** Batches read last: a slow follower reads on from there, and other shards have entries in the same. */
  readonly #read = new LruCache<number, ReadBatch>(readBytesMax, {
    // A batch larger than the cache is kept alone; otherwise it would be read again for each of its entries.
    weigh: ({ bytes }) => Math.min(bytes, readBytesMax),
  });

  constructor(tree: Store, bytesMax: number) {
    this.#tree = tree;
    this.#bytesMax = bytesMax;
  }

  /** The state has it; only followers may want it now. */
  applied(group: HostedGroup, entry: KeptEntry): void {
    const { payload } = entry;
    if (payload === null) return;
    if (group.isAlone) for (const body of payload.bodies) endBytes(body);
    payload.bodies = [];
    if (isToBeSent(group, entry)) this.#keep(entry);
    else this.#letGo(entry);
  }

  /** It is durable, and can be read back. */
  written(group: HostedGroup, entry: KeptEntry): void {
    if (this.#saidAgain.get(entry) === true) entry.payload = null;
    this.#saidAgain.delete(entry);
    // A copy takes minutes, and what waits for its end would fill the memory.
    if (entry.payload === null || !group.isCopying) return;
    entry.payload.bodies = [];
    this.#keep(entry);
  }

  #keep(entry: KeptEntry): void {
    this.#kept.push(entry);
    this.#bytes += entry.bytes;
    while (this.#bytes > this.#bytesMax) {
      const oldest = this.#kept[this.#first++]!;
      this.#letGo(oldest);
      this.#bytes -= oldest.bytes;
    }
    if (this.#first < 1_000 || this.#first < this.#kept.length / 2) return;
    this.#kept = this.#kept.slice(this.#first);
    this.#first = 0;
  }

  #letGo(entry: KeptEntry): void {
    if (this.#saidAgain.has(entry)) this.#saidAgain.set(entry, true);
    else entry.payload = null;
  }

  /** The next batch says it again, and has to have what it holds. */
  sayAgain(group: HostedGroup, entry: KeptEntry): void {
    const isOnDiskAlone = entry.payload === null;
    entry.payload ??= this.readBack(group, entry);
    this.#saidAgain.set(entry, isOnDiskAlone);
  }

  /** null: its bytes are rotten, or it is in no batch. */
  readBack(group: Pick<HostedGroup, 'shard'>, entry: KeptEntry): Payload | null {
    if (entry.batch === 0 || entry.kind !== 'data') return null;
    const { head, data } = this.#batch(entry.batch);
    if (head.kind === 'rotten') return null;
    if (head.kind === 'lone') {
      const stored = head.entries.find(([shard, , index]) => shard === group.shard && index === entry.index);
      if (stored === undefined) return null;
      const payload = lonePayload(stored);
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
    const head: ReadHead = row === undefined ? { kind: 'rotten' } : readHead(row);
    const data = head.kind === 'heads' ? readData(this.#tree, batch) : undefined;
    const read = { head, data, bytes: (row?.byteLength ?? 0) + bytesOf(data) };
    // One that is on its way to the disk cannot be read, and soon can.
    if (head.kind === 'rotten') return read;
    this.#read.set(batch, read);
    return read;
  }
}

/** As a rule it is on its way to all by now; the few that are lost there, or that a later leader needs, are read back. */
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
