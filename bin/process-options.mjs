/** The options of a process that the launchers of both packages set at its start. Runs on Node 20 too. */
import { getPriority, setPriority } from 'node:os';

/** The backup commands stream buffers, and a large young generation would only keep dead ones longer. See also `v8Flags` in `ringpost.mjs`. */
export const backupFlags = [
  '--max-semi-space-size=2',
  '--initial-heap-size=80',
  '--heap-growing-percent=80',
  '--external-memory-accounted-in-global-limit',
  '--expose-gc',
];
/** They reuse the memory of their buffers, because a new mapping costs a fault for each page. */
const backupMallocSettings = { MALLOC_MMAP_THRESHOLD_: '16777216', MALLOC_TRIM_THRESHOLD_: '33554432' };
/** On a saturated machine, a backup still gets a third of the CPU time of a thread of the node. */
const backupNiceness = 5;
/** glibc allocator settings (mallopt(3)). A value that is already in the environment takes precedence. */
const mallocSettings = {
  // Each arena keeps the memory that it once used, and by default almost every thread gets its own.
  MALLOC_ARENA_MAX: '2',
  // The default grows to 64 MB. A much lower value releases pages that the next message has to fault in again.
  MALLOC_TRIM_THRESHOLD_: '16777216',
  // Large buffers get their own mapping, which is released as soon as they are freed.
  MALLOC_MMAP_THRESHOLD_: '262144',
};
/**
 * libuv's default of four threads can be filled by host name lookups and password hashes, and then commits wait for a thread.
 * `runtime/threads/pool-permits.ts` divides the pool. A value that is already in the environment takes precedence.
 */
const poolSettings = { UV_THREADPOOL_SIZE: '24' };

/** Returns the environment for a node or a backup command. */
export function tunedEnvironment(isBackup) {
  return { ...mallocSettings, ...(isBackup ? backupMallocSettings : {}), ...poolSettings, ...process.env };
}

export function lowerPriority() {
  try {
    setPriority(Math.max(getPriority(), backupNiceness));
  } catch {
    // A system call filter may forbid it.
  }
}
