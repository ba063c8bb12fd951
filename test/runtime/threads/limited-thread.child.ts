/** A thread that misbehaves as its request says, and otherwise answers with its ID. */
import { threadId } from 'node:worker_threads';
import { serveLimited } from '../../../runtime/threads/limited-thread.ts';

const kept: unknown[] = [];

serveLimited(async (request: string | Int32Array) => {
  if (typeof request !== 'string') {
    // Uses no CPU until the test releases it.
    Atomics.wait(request, 0, 0);
  }
  if (request === 'throw') throw new Error('bad input');
  if (request === 'hang') await new Promise(() => {});
  if (request === 'buffer') kept.push(new Uint8Array(200 * 2 ** 20));
  if (request === 'heap') kept.push(Array<number>(16 * 2 ** 20).fill(0.5));
  if (request === 'loop' || kept.length > 0) for (;;);
  return threadId;
}, 20);
