/** Metrics of senders. Only the node that leads the senders actor reports them. */
import { shardOf } from '../../../runtime/actor/shard.ts';
import type { Core } from '../../../runtime/node/core.ts';
import type { MetricTable, ReadingsOf } from '../../../runtime/observe/metric-table.ts';
import { senders, type SendersAnswers } from './protocol.ts';

export const senderMetrics = {
  counters: {},
  histograms: {},
  gauges: {
    ringpost_senders_paused: {
      help: 'Paused senders, up to 1,000, by cause: bounceRate, complaintRate or operator. One node reports it for the cluster.',
      label: 'cause',
    },
  },
} as const satisfies MetricTable;

const causes = ['bounceRate', 'complaintRate', 'operator'] as const;

export function senderReadings(core: Core): Promise<ReadingsOf<typeof senderMetrics>> {
  if (!core.log.serves(shardOf(senders.kind, senders.key, core.directory.header.shardCount)))
    return Promise.resolve({});
  const query = { kind: 'list', after: null, limit: 1_000, isPausedOnly: true } as const;
  return new Promise((resolve) => {
    core.engine.query({ ...senders, query, principal: { kind: 'node', id: 'metrics' }, local: true }, (outcome) => {
      if (!outcome.ok) return resolve({});
      const paused = (outcome.answer as SendersAnswers['list']).senders;
      const countOf = (cause: string): number => paused.filter(({ pause }) => pause?.cause === cause).length;
      resolve({ ringpost_senders_paused: causes.map((cause) => [cause, countOf(cause)] as const) });
    });
  });
}
