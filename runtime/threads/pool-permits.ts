/**
 * Limits the CPU-heavy jobs (password hashes, RSA keys) that the whole process runs in libuv's thread pool.
 *
 * All threads share that pool with the journal's writes and fdatasync, and it serves jobs in order of arrival. The core thread
 * therefore owns one set of permits, and each worker borrows from it over a MessagePort. The core knows which permits a worker
 * holds, and takes them back when the worker exits.
 */
import { availableParallelism } from 'node:os';
import type { MessagePort } from 'node:worker_threads';
import { tryLater } from '../base/errors.ts';
import { FairPermits, type PermitListener, type Permits, withPermit } from './fair-permits.ts';

/** At 20 ms per hash and one permit, the last one waits 20 seconds. Beyond that a client would time out anyway. */
const waitingMax = 1_000;
/** libuv's default. The launcher sets a larger one. */
const poolThreadsDefault = 4;

/**
 * Returns how many heavy jobs may run at once. libuv gives `dns.lookup` up to half of the pool, so these get a quarter and the
 * rest stays free for the disk. They also leave one core to the other threads.
 */
export function heavyJobsMax(cores: number, poolSizeSetting: string | undefined): number {
  return Math.max(1, Math.min(cores - 1, Math.floor(poolThreads(poolSizeSetting) / 4)));
}

const poolThreads = (setting: string | undefined): number =>
  setting === undefined ? poolThreadsDefault : Number.parseInt(setting, 10) || 1;

/** How many requests may load pages of the store at once. It leaves threads of the disk's quarter to the journal and LMDB. */
export const coldReadsMax: number = Math.max(1, Math.floor(poolThreads(process.env['UV_THREADPOOL_SIZE']) / 6));

/** A worker replaces it with the core's. */
let permits: Permits = new FairPermits(
  heavyJobsMax(availableParallelism(), process.env['UV_THREADPOOL_SIZE']),
  waitingMax,
);

/** The client name for work that an operator asked for. It cannot collide with a network address. */
export const operatorClient = 'operator';

/**
 * Runs a job that occupies one pool thread for milliseconds. Clients take turns.
 * @throws {OperationError} `busy` if too many jobs are waiting
 */
export function runHeavyJob<Value>(client: string, job: () => Promise<Value>): Promise<Value> {
  return withPermit(permits, client, job, () =>
    tryLater('busy', { problem: 'Too many logins are in progress on this node.', fix: 'try again in a moment.' }),
  );
}

type WorkerMessage =
  | { readonly kind: 'request'; readonly id: number; readonly client: string }
  | { readonly kind: 'release'; readonly id: number };

interface CoreMessage {
  readonly id: number;
  readonly isGranted: boolean;
}

/** The core's end. Returns the function to call when the worker has exited. */
export function lendPermits(port: MessagePort): () => void {
  const held = new Map<number, () => void>();
  let hasExited = false;
  port.on('message', (message: WorkerMessage) => {
    const { id } = message;
    if (message.kind === 'release') {
      held.get(id)?.();
      held.delete(id);
      return;
    }
    permits.request(message.client, (release) => {
      if (hasExited) return release?.();
      if (release !== null) held.set(id, release);
      port.postMessage({ id, isGranted: release !== null } satisfies CoreMessage);
    });
  });
  return () => {
    hasExited = true;
    port.close();
    for (const release of held.values()) release();
    held.clear();
  };
}

/** The worker's end. From now on this thread's heavy jobs use the core's permits. */
export function borrowPermits(port: MessagePort): void {
  const waiting = new Map<number, PermitListener>();
  const send = (message: WorkerMessage): void => port.postMessage(message);
  let lastId = 0;
  port.on('message', ({ id, isGranted }: CoreMessage) => {
    waiting.get(id)?.(isGranted ? () => send({ kind: 'release', id }) : null);
    waiting.delete(id);
  });
  permits = {
    request(client, listener) {
      waiting.set(++lastId, listener);
      send({ kind: 'request', id: lastId, client });
    },
  };
}
