/** Guards against super-linear work on hostile input. Unlike elapsed time, CPU time does not grow while other programs run. */
import assert from 'node:assert/strict';

/** Returns a function that fails if this thread has used more than `limitMs` of CPU time since this call. */
export function cpuBudget(limitMs: number, what = 'the input'): () => void {
  const start = process.threadCpuUsage();
  return () => {
    const usedMs = process.threadCpuUsage(start).user / 1_000;
    assert.ok(usedMs <= limitMs, `${what} took ${usedMs} ms of CPU time, more than ${limitMs} ms`);
  };
}
