/**
 * Counts the system calls of running processes with `perf stat`.
 *
 * The kernel counts at tracepoints and never stops a thread. `strace` stops it twice per call, which slows the node and so
 * changes how many messages share a call.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';

/** Each name costs a file descriptor per thread, so rare calls are only part of the total. All exist on x64 and arm64. */
export const namedCalls = [
  ...['read', 'write', 'writev', 'pread64', 'pwrite64', 'pwritev', 'lseek', 'fdatasync', 'fsync'],
  ...['epoll_pwait', 'epoll_ctl', 'futex', 'sched_yield', 'getpid', 'mmap', 'munmap', 'mprotect', 'madvise'],
];

const allEvent = 'raw_syscalls:sys_enter';
const eventOf = (name: string): string => `syscalls:sys_enter_${name}`;

export interface SystemCalls {
  readonly all: number;
  readonly byName: Readonly<Record<string, number>>;
}

/** Counts the calls of all threads of `pids` while `work` runs. @throws {Error} if perf is missing or not permitted */
export async function countSystemCalls(pids: readonly number[], work: () => Promise<void>): Promise<SystemCalls> {
  const events = [allEvent, ...namedCalls.map(eventOf)].join(',');
  // perf counts while its command runs. This one reports its start, and ends with its input.
  const command = ['sh', '-c', 'echo; exec cat'];
  const perf = spawn('perf', ['stat', '-x', ';', '-e', events, '-p', pids.join(','), '--', ...command]);
  await once(perf, 'spawn').catch((error: unknown) => {
    throw unusable(String(error));
  });
  const output = text(perf.stderr);
  const hasStarted = await Promise.race([once(perf.stdout, 'data').then(() => true), output.then(() => false)]);
  if (!hasStarted) throw unusable(await output);
  try {
    await work();
  } finally {
    perf.stdin.end();
  }
  return parsePerfStat(await output);
}

/** Parses lines of the form `count;unit;event;…`. @throws {Error} if an event was not counted */
export function parsePerfStat(output: string): SystemCalls {
  const rows = output.split('\n').map((line) => line.split(';'));
  const countOf = (event: string): number => {
    const count = Number(rows.find((fields) => fields[2] === event)?.[0]);
    if (Number.isNaN(count)) throw unusable(`it reported no count for ${event}`);
    return count;
  };
  const all = countOf(allEvent);
  return { all, byName: Object.fromEntries(namedCalls.map((name) => [name, countOf(eventOf(name))])) };
}

function unusable(cause: string): Error {
  return new Error(
    `Cannot count system calls with perf: ${cause.trim()}\n` +
      'Fix: install perf (Debian: linux-perf), and run as root on a kernel with system call tracepoints.',
  );
}
