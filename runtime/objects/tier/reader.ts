/**
 * Reads ranges of tiered bodies for `readBody`.
 *
 * Only authenticated bytes are cached or returned. Readers of the same block share one request. The cache, the number of requests
 * and the time of a read are bounded, and every failure is a transient error.
 */
import type { Clock } from '../../base/clock.ts';
import { OperationError } from '../../base/errors.ts';
import { LruCache } from '../../base/lru-cache.ts';
import { sleep, withDeadline } from '../../base/waiting.ts';
import { FairPermits, withPermit } from '../../threads/fair-permits.ts';
import type { ByteRange } from '../object-store.ts';
import { readLate, tooManyReads } from './codes.ts';
import { objectChunkBytes } from './format.ts';
import type { TieredBody } from './health.ts';
import type { Objects } from './objects.ts';

/** The unit of the cache. A request costs about as much time as this many bytes. */
export const blockBytes = 4 * objectChunkBytes;
const blocksPerRequestMax = 8;
const requestsMax = 16;
const waitingMax = 2_000;
/** Below the time that an edge waits for the core, so that the client learns the cause. */
const readMsMax = 25_000;
const retryDelaysMs = [100, 500];
/** These failures are often limited to one request. */
const retriedCodes = new Set(['objectStoreDown', 'objectStoreThrottling', 'objectCorrupt']);

const blockKey = ({ name }: TieredBody, block: number): string => `${block} ${name}`;

export class ObjectReader {
  readonly #objects: Pick<Objects, 'read'>;
  readonly #clock: Clock;
  readonly #permits = new FairPermits(requestsMax, waitingMax);
  readonly #inFlight = new Map<string, Promise<Uint8Array>>();
  #cache: LruCache<string, Uint8Array> | null = null;
  #capacityBytes = 0;
  /** Counted in blocks. A block that another reader is fetching counts as a hit. */
  readonly lookups = { hit: 0, miss: 0 };

  constructor(objects: Pick<Objects, 'read'>, clock: Clock) {
    this.#objects = objects;
    this.#clock = clock;
  }

  /** A new capacity empties the cache. With 0, nothing is cached. */
  setCapacity(bytes: number): void {
    if (bytes === this.#capacityBytes) return;
    this.#capacityBytes = bytes;
    this.#cache = bytes === 0 ? null : new LruCache(bytes, { weigh: (block) => block.length });
  }

  get cachedBytes(): number {
    return this.#cache?.values().reduce((sum, block) => sum + block.length, 0) ?? 0;
  }

  /** Returns bytes that the caller owns. A range that passes the end returns fewer bytes. */
  async read(body: TieredBody, range?: ByteRange): Promise<Uint8Array> {
    const start = Math.min(range?.offset ?? 0, body.sizeBytes);
    const end = Math.min(body.sizeBytes, start + (range?.length ?? body.sizeBytes));
    const result = new Uint8Array(end - start);
    if (start === end) return result;
    const first = Math.floor(start / blockBytes);
    const copies = this.#blocks(body, first, Math.ceil(end / blockBytes)).map(async (block, index) => {
      const at = (first + index) * blockBytes;
      result.set((await block).subarray(Math.max(0, start - at), end - at), Math.max(0, at - start));
    });
    await withDeadline(this.#clock, readMsMax, Promise.all(copies), () => readLate(readMsMax));
    return result;
  }

  #blocks(body: TieredBody, first: number, end: number): Promise<Uint8Array>[] {
    const known = (block: number): Uint8Array | Promise<Uint8Array> | undefined =>
      this.#cache?.get(blockKey(body, block)) ?? this.#inFlight.get(blockKey(body, block));
    const blocks: Promise<Uint8Array>[] = [];
    while (first + blocks.length < end) {
      const next = first + blocks.length;
      const found = known(next);
      if (found !== undefined) {
        this.lookups.hit++;
        blocks.push(Promise.resolve(found));
        continue;
      }
      let count = 1;
      while (count < blocksPerRequestMax && next + count < end && known(next + count) === undefined) count++;
      this.lookups.miss += count;
      blocks.push(...this.#request(body, next, count));
    }
    return blocks;
  }

  #request(body: TieredBody, first: number, count: number): Promise<Uint8Array>[] {
    const offset = first * blockBytes;
    const part = { offset, length: Math.min(count * blockBytes, body.sizeBytes - offset) };
    const untilMs = this.#clock.monotonicMs() + readMsMax;
    const fetched = withPermit(this.#permits, body.name, () => this.#fetch(body, part, untilMs), tooManyReads);
    return Array.from({ length: count }, (_, index) => {
      const key = blockKey(body, first + index);
      const block = fetched
        .then((bytes) => {
          // A view would keep the entire response in memory.
          const own = count === 1 ? bytes : bytes.slice(index * blockBytes, (index + 1) * blockBytes);
          this.#cache?.set(key, own);
          return own;
        })
        .finally(() => this.#inFlight.delete(key));
      this.#inFlight.set(key, block);
      return block;
    });
  }

  async #fetch(body: TieredBody, part: ByteRange, untilMs: number): Promise<Uint8Array> {
    for (let retries = 0; ; retries++) {
      // Its reader has stopped waiting, so a backlog does not outlast an outage.
      if (this.#clock.monotonicMs() >= untilMs) throw readLate(readMsMax);
      try {
        return await this.#objects.read(body, part);
      } catch (error) {
        const delayMs = retryDelaysMs[retries];
        if (delayMs === undefined || !(error instanceof OperationError) || !retriedCodes.has(error.code)) throw error;
        await sleep(this.#clock, delayMs);
      }
    }
  }
}
