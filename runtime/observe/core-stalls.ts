/**
 * Measures how late a timer of the core thread fires, and counts its stalls by their probable cause.
 *
 * Stalls are counted instead of summed, so that a suspended machine adds at most one, however long it slept.
 */
import { readFileSync } from 'node:fs';
import type * as PerfHooks from 'node:perf_hooks';
import type { Clock } from '../base/clock.ts';
import { minuteMs } from '../base/durations.ts';
import type { Service } from '../node/service.ts';
import type { NodeCounts } from './metric-table.ts';

export type StallCause = 'disk' | 'cpu' | 'busy' | 'other';

/** Totals of one thread. The kernel's figures are NaN where it does not report them. */
export interface ThreadUse {
  /** Time in which the event loop was not waiting for events. */
  readonly activeMs: number;
  readonly ranMs: number;
  /** Time in which the thread was ready to run, but had no CPU. */
  readonly queuedMs: number;
  readonly majorFaults: number;
}

const everyMs = 1_000;
const stallMsMin = 500;
const windowMs = 15 * minuteMs;
/** A node that has just started compiles its code, replays its log and has a cold cache. */
const startUpMs = minuteMs;

/** The web pages import types that lead here, and are checked with the browser's `performance`. */
declare const performance: typeof PerfHooks.performance;

export function readThreadUse(): ThreadUse {
  const [ranNs, queuedNs] = procFields('schedstat');
  return {
    activeMs: performance.eventLoopUtilization().active,
    ranMs: Number(ranNs) / 1e6,
    queuedMs: Number(queuedNs) / 1e6,
    // proc(5): majflt is the tenth field after the name.
    majorFaults: Number(procFields('stat')[9]),
  };
}

function procFields(name: string): string[] {
  try {
    return readFileSync(`/proc/thread-self/${name}`, 'latin1')
      .replace(/^.*\) /s, '')
      .split(' ');
  } catch {
    // Only Linux has /proc, and the process may have no free file descriptor.
    return [];
  }
}

/** Returns null if the thread was idle, which means that the process or the machine was suspended. */
function causeOf(lagMs: number, before: ThreadUse, after: ThreadUse): StallCause | null {
  const used = (name: keyof ThreadUse): number => after[name] - before[name] || 0;
  if (used('activeMs') + used('queuedMs') < lagMs / 2) return null;

  const blockedMs = used('activeMs') - used('ranMs') - used('queuedMs');
  if (blockedMs >= lagMs / 2) return used('majorFaults') > 0 ? 'disk' : 'other';
  return used('queuedMs') > used('ranMs') ? 'cpu' : 'busy';
}

/** Reports the stalls of the last 15 minutes as the levels `coreStalls.CAUSE`. */
export function coreStallService(clock: Clock, readUse: () => ThreadUse = readThreadUse): Service {
  let counts: NodeCounts;
  let cancel: (() => void) | undefined;
  let stalls: { readonly atMs: number; readonly cause: StallCause }[] = [];

  const watch = (countsFromMs: number, before: ThreadUse): void => {
    const dueMs = clock.monotonicMs() + everyMs;
    cancel = clock.after(everyMs, () => {
      const nowMs = clock.monotonicMs();
      const lagMs = Math.max(0, nowMs - dueMs);
      counts.histogram('ringpost_event_loop_lag_seconds').observe(lagMs / 1_000);

      const after = readUse();
      const cause = lagMs >= stallMsMin && dueMs >= countsFromMs ? causeOf(lagMs, before, after) : null;
      stalls = stalls.filter(({ atMs }) => nowMs - atMs < windowMs);
      if (cause !== null) {
        counts.counter('ringpost_core_stalls_total', cause).add();
        stalls.push({ atMs: nowMs, cause });
      }
      watch(countsFromMs, after);
    });
  };

  return {
    attach(_core, nodeCounts) {
      counts = nodeCounts;
    },
    start: () => watch(clock.monotonicMs() + startUpMs, readUse()),
    stop: async () => cancel?.(),
    async levels() {
      const groups = Map.groupBy(stalls, ({ cause }) => `coreStalls.${cause}`);
      return Object.fromEntries([...groups].map(([name, { length }]) => [name, length]));
    },
  };
}
