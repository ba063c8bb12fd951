/**
 * Compresses the body chunks of one write off the core thread.
 *
 * A few chunks go to libuv's pool, one at a time under one permit, so a quiet node needs no further thread. Each of them waits
 * for a turn of the event loop, and a busy core receives many messages per turn. Larger writes therefore go to a thread.
 *
 * Compression never fails a write, and delays it by `waitMsMax` at most. Chunks that have no result by then are stored as they are.
 */
import type { Clock } from '../../base/clock.ts';
import { OperationError } from '../../base/errors.ts';
import { waitAtMost } from '../../base/waiting.ts';
import { CallThread } from '../../threads/call-thread.ts';
import { runHeavyJob } from '../../threads/pool-permits.ts';
import { compressChunkInPool } from './chunk-codec.ts';
import { packChunks, type PackedChunks, unpackChunks } from './packed-chunks.ts';

/** The journal accepts 8 to 32 MiB during a checkpoint, depending on the memory, before it holds back new mail. */
export const waitMsMax = 3_000;
const poolChunksMax = 16;
/** With its last chunk, a call stays below the 256 KiB from which the C library maps new pages for every buffer. */
const callBytesMax = 188 * 1024;
/** Bounds the memory of the copies, and the work that is wasted after the deadline. */
const callsAtOnce = 20;
/** The name under which the store takes turns with logins. It cannot collide with a network address. */
const storeClient = 'store';

/** One thread serves all stores of the process. It starts with its first call. */
const thread = new CallThread<PackedChunks>('compression', new URL('./chunk-thread.ts', import.meta.url));

interface Job {
  readonly chunks: readonly Uint8Array[];
  /** Grows in the order of `chunks`. */
  readonly results: Uint8Array[];
  /** After the deadline `chunks` must not be read again, because the writer reuses their memory. */
  isOver: boolean;
}

/** Returns the compressed form of the first chunks: of all of them, unless time ran out or compression is unavailable. */
export async function compressChunks(chunks: readonly Uint8Array[], clock: Clock): Promise<readonly Uint8Array[]> {
  if (chunks.length === 0) return [];
  const job: Job = { chunks, results: [], isOver: false };
  try {
    await waitAtMost(clock, waitMsMax, chunks.length <= poolChunksMax ? inPool(job) : inThread(job));
  } catch {
    // No permit, thread or memory was available. The mail is worth more than the space.
  }
  job.isOver = true;
  return [...job.results];
}

function inPool(job: Job): Promise<void> {
  return runHeavyJob(storeClient, async () => {
    for (const chunk of job.chunks) {
      if (job.isOver) return;
      job.results.push(await compressChunkInPool(chunk));
    }
  });
}

async function inThread(job: Job): Promise<void> {
  const { chunks, results } = job;
  let mayRetry = true;
  while (!job.isOver && results.length < chunks.length) {
    const calls: PackedChunks[] = [];
    for (let end = results.length; end < chunks.length && calls.length < callsAtOnce; ) {
      const start = end;
      for (let bytes = 0; end < chunks.length && bytes < callBytesMax; end++) bytes += chunks[end]!.byteLength;
      calls.push(packChunks(chunks.slice(start, end)));
    }
    try {
      const replies = await Promise.all(calls.map((packed) => thread.call(packed, [packed.buffer])));
      for (const reply of replies) results.push(...unpackChunks(reply as PackedChunks));
    } catch (error) {
      // The idle thread may have exited just as the call was sent. The next call starts a new one.
      if (!(mayRetry && error instanceof OperationError)) throw error;
      mayRetry = false;
    }
  }
}
