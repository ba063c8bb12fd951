/**
 * Counts the messages between the threads of a process, and the reads of bodies among them. `thread-messages.ts` preloads it into every thread with `--import`.
 *
 * The main thread reports the totals to each client of the Unix socket `<directory>/<pid>`. The directory is in this
 * module's URL.
 */
import { rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { getEnvironmentData, isMainThread, MessagePort, setEnvironmentData } from 'node:worker_threads';
import { type RangeBatch, readBodyRanges } from '../../runtime/threads/body-batches.ts';
import { op } from '../../runtime/threads/core-wire.ts';

const sharedKey = 'bench-thread-messages';
if (isMainThread) setEnvironmentData(sharedKey, new Uint32Array(new SharedArrayBuffer(12)));
const totals = getEnvironmentData(sharedKey) as Uint32Array;

function bodyReadsIn(item: unknown): number {
  if (!Array.isArray(item)) return 0;
  if (item[1] === op.inspect && item[2] === readBodyRanges.name) return (item[3] as RangeBatch).ranges.length;
  return Number(item[1] === op.readBody && typeof item[2] === 'string');
}

// `Worker` and `BroadcastChannel` also send through a `MessagePort`.
const post = Reflect.get(MessagePort.prototype, 'postMessage') as (...parameters: unknown[]) => unknown;
MessagePort.prototype.postMessage = function (this: MessagePort, ...parameters: unknown[]): unknown {
  Atomics.add(totals, isMainThread ? 0 : 1, 1);
  const [batch] = parameters;
  if (!isMainThread && Array.isArray(batch)) for (const item of batch) Atomics.add(totals, 2, bodyReadsIn(item));
  return post.apply(this, parameters);
};

if (isMainThread) {
  const path = join(new URL(import.meta.url).searchParams.get('directory') ?? '', String(process.pid));
  // The launcher replaces itself under the same pid.
  rmSync(path, { force: true });
  createServer((socket) =>
    socket.end(JSON.stringify({ fromCore: totals[0], fromWorkers: totals[1], bodyReads: totals[2] })),
  )
    .listen(path)
    .unref();
}
