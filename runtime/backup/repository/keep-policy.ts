/** Decides which backups a prune keeps. Days, weeks (from Monday) and months are those of UTC. */
import type { KeepPolicy } from './protocol.ts';

const dayOf = (ms: number): number => Math.floor(ms / 86_400_000);

const periods: Readonly<Record<keyof KeepPolicy, (ms: number) => number | string>> = {
  daily: dayOf,
  // Day 0 was a Thursday.
  weekly: (ms) => Math.floor((dayOf(ms) + 3) / 7),
  monthly: (ms) => new Date(ms).toISOString().slice(0, 7),
};

/** Only periods that have a backup count, so a pause in the backups never makes the remaining ones expire. */
export function selectKept(
  backups: readonly { readonly id: string; readonly startedMs: number }[],
  keep: KeepPolicy,
): Set<string> {
  const newestFirst = backups.toSorted((a, b) => (a.id < b.id ? 1 : -1));
  const kept = new Set(newestFirst.slice(0, 1).map(({ id }) => id));
  for (const rule of ['daily', 'weekly', 'monthly'] as const) {
    const seen = new Set<number | string>();
    for (const { id, startedMs } of newestFirst) {
      const period = periods[rule](startedMs);
      if (seen.has(period) || seen.size >= keep[rule]) continue;
      seen.add(period);
      kept.add(id);
    }
  }
  return kept;
}
