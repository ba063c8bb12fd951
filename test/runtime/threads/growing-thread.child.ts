/** A background thread that grows with its first request, and answers it once it has been collected. */
import { workerData } from 'node:worker_threads';
import { serveCalls } from '../../../runtime/threads/call-thread.ts';
import { serveRequests } from '../../../runtime/threads/request-thread.ts';

const kept: Buffer[] = [];

function grow(): Promise<string> {
  kept.push(Buffer.alloc(32 * 2 ** 20));
  return new Promise((resolve) => {
    Object.assign(globalThis, { gc: () => resolve('collected') });
    setTimeout(() => resolve('not collected'), 20_000);
  });
}

if (workerData === 'requests') serveRequests(() => grow);
else serveCalls(grow);
