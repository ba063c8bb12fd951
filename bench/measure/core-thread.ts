/** The CPU time of a node's core thread, which is the main thread of its process. */
import { readFileSync } from 'node:fs';

/** Returns NaN if the process is gone, or the kernel keeps no scheduler statistics. */
export function coreThreadCpuMs(pid: number): number {
  try {
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8'), 10) / 1e6;
  } catch {
    return Number.NaN;
  }
}
