/** The client traffic of a node, as `ringpost status` shows it. */
import type { Edges } from '../../runtime/node/edges.ts';
import { flatName } from '../../runtime/observe/flat-counts.ts';
import type { courierMetrics } from '../delivery/courier/metrics.ts';
import type { edgeMetrics } from './metrics.ts';

export interface Traffic {
  /** Open sessions of all protocols. */
  readonly sessions: number;
  /** Messages accepted by SMTP since the start. */
  readonly accepted: number;
  /** SMTP rejections since the start. */
  readonly refused: number;
}

type Metrics = typeof edgeMetrics;

const sessions: keyof Metrics['gauges'] = 'ringpost_sessions';
const accepted: keyof Metrics['counters'] = 'ringpost_mails_accepted_total';
const refused: keyof Metrics['counters'] = 'ringpost_mails_refused_total';

const unconfirmed: keyof (typeof courierMetrics)['gauges'] = 'ringpost_courier_unconfirmed';

/** Returns the number of outbound messages that would be in doubt if the process ended now. */
export async function readUnconfirmed(edges: Pick<Edges, 'stats'>): Promise<number> {
  return (await edges.stats('courier'))[flatName(unconfirmed, '')] ?? 0;
}

export async function readSessions(edges: Pick<Edges, 'stats'>, worker: 'smtp' | 'imap'): Promise<number> {
  return (await edges.stats(worker))[flatName(sessions, '')] ?? 0;
}

export async function readTraffic(edges: Pick<Edges, 'stats'>): Promise<Traffic> {
  const [smtp, all] = await Promise.all([edges.stats('smtp'), edges.stats('')]);
  const refusals = Object.entries(smtp).filter(([name]) => name.startsWith(`${refused} `));
  return {
    sessions: all[flatName(sessions, '')] ?? 0,
    accepted: smtp[flatName(accepted, 'smtp')] ?? 0,
    refused: refusals.reduce((sum, [, count]) => sum + count, 0),
  };
}
