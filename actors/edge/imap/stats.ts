/** The counters of the IMAP edge, and their conversion to metrics. */
import { flatCounts } from '../../../runtime/observe/flat-counts.ts';
import type { EdgeStats } from '../../../runtime/threads/control-channel.ts';
import type { edgeMetrics } from '../metrics.ts';

export interface ImapStats {
  /** Open ones. */
  sessions: number;
  readonly turnedAway: Record<string, number>;
  /** By name; names that there are not do not count. */
  readonly commands: Record<string, number>;
}

export const newStats = (): ImapStats => ({ sessions: 0, turnedAway: {}, commands: {} });

export function countIn(counts: Record<string, number>, key: string): void {
  counts[key] = (counts[key] ?? 0) + 1;
}

export function flatStats({ sessions, turnedAway, commands }: ImapStats): EdgeStats {
  return flatCounts<typeof edgeMetrics>({
    counters: {
      ringpost_connections_refused_total: Object.entries(turnedAway),
      ringpost_imap_commands_total: Object.entries(commands),
    },
    histograms: {},
    gauges: { ringpost_sessions: sessions },
  });
}
