/** Creates garbage, idles, and prints how much the heap shrank: first in the main thread, then in a worker. */
import { getHeapStatistics } from 'node:v8';
import { isMainThread, Worker } from 'node:worker_threads';
import { ownHeap, RestingHeap } from '../../../runtime/threads/resting-heap.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const clock = new FakeClock();
const garbage = Array.from({ length: 400_000 }, (_, i) => ({ text: `garbage ${i}` }));
const heap = new RestingHeap(clock, { isCore: isMainThread, heap: { ...ownHeap, busy: () => 0 } });
const before = getHeapStatistics();
garbage.length = 0;
for (let check = 0; check < 20; check++) clock.advance(5_000);
const after = getHeapStatistics();
heap.stop();
const used = before.used_heap_size - after.used_heap_size;
const committed = before.total_heap_size - after.total_heap_size;
process.stdout.write(`${JSON.stringify({ used, committed })}\n`);
// An installed package also starts its workers with their own `execArgv`.
if (isMainThread) void new Worker(new URL(import.meta.url), { execArgv: [] });
