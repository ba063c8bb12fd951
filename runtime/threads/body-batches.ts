/**
 * Sends the small body reads that a worker starts together as one call, which is answered with one buffer.
 *
 * The core answers only with intact local bytes. Any other read is repeated alone, so it reaches other nodes and the object store, and
 * gets its own error.
 */
import { errorData } from '../base/errors.ts';
import { coreMethod } from './core-method.ts';
import type { BodyRange } from './core-target.ts';

export interface RangeBatch {
  readonly ranges: readonly (readonly [hash: string, offset: number, length: number])[];
  readonly client: string;
}

export interface JoinedRanges {
  readonly bytes: Uint8Array;
  /** -1 for a range that was not read. */
  readonly lengths: readonly number[];
}

export const readBodyRanges = coreMethod<RangeBatch, JoinedRanges>('readBodyRanges');

/** Copying a longer range costs as much as a call of its own. */
export const batchedBytesMax: number = 64 * 1024;
/** With its last range, a batch stays below the 256 KiB from which the C library maps new pages for every buffer. */
const batchBytesMax = 188 * 1024;
const batchReadsMax = 32;

interface Read {
  readonly hash: string;
  readonly range: BodyRange;
  readonly resolve: (bytes: Uint8Array | Promise<Uint8Array>) => void;
}

interface Transport {
  readOne(hash: string, range: BodyRange, client: string): Promise<Uint8Array>;
  readMany(batch: RangeBatch): Promise<JoinedRanges>;
}

export class BodyBatches {
  readonly #transport: Transport;
  #reads: Read[] = [];
  #bytes = 0;
  #client = '';

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  read(hash: string, range: BodyRange, client: string): Promise<Uint8Array> {
    if (client !== this.#client || this.#reads.length >= batchReadsMax || this.#bytes >= batchBytesMax) this.#send();
    // Unlike a microtask, this waits for the promises that are still starting their reads.
    if (this.#reads.length === 0) process.nextTick(() => this.#send());

    this.#client = client;
    this.#bytes += range.length;
    return new Promise((resolve) => this.#reads.push({ hash, range, resolve }));
  }

  #send(): void {
    const reads = this.#reads;
    const client = this.#client;
    this.#reads = [];
    this.#bytes = 0;
    const readAlone = ({ hash, range, resolve }: Read): void => resolve(this.#transport.readOne(hash, range, client));
    if (reads.length <= 1) return reads.forEach(readAlone);

    const ranges = reads.map(({ hash, range }) => [hash, range.offset, range.length] as const);
    this.#transport.readMany({ ranges, client }).then(
      ({ bytes, lengths }) => {
        let at = 0;
        for (const [index, read] of reads.entries()) {
          const length = lengths[index]!;
          if (length < 0) readAlone(read);
          else read.resolve(bytes.subarray(at, (at += length)));
        }
      },
      (error: Error) => {
        // Single reads would add to an overload. Any other error may concern only one body.
        if (!['busy', 'deadlinePassed'].includes(errorData(error).code)) return reads.forEach(readAlone);
        for (const { resolve } of reads) resolve(Promise.reject(error));
      },
    );
  }
}
