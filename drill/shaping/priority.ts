/** Measures how long transactional messages take while bulk mail to the same domain occupies all of its connections. */
import { systemClock } from '../../runtime/base/clock.ts';
import type { ProcessCluster } from '../harness/process-cluster.ts';
import { until } from '../harness/wait.ts';
import type { ShapingOptions } from './options.ts';
import { setAll, startReceiver, submit } from './traffic.ts';

export interface PriorityResult {
  /** Bulk messages that were still queued when the last transactional one arrived. */
  readonly backlog: number;
  readonly probes: number;
  /** From the acknowledgement of a transactional message to its arrival. */
  readonly slowestMs: number;
}

const domain = 'busy.example';
const probes = 6;
const recipientsPerMessage = 100;

export async function measurePriority(
  { nodes }: ProcessCluster,
  { backlog, lanes }: ShapingOptions,
  progress: (line: string) => void,
): Promise<PriorityResult> {
  const node = nodes[0]!;
  const { sink, route, arrivals } = await startReceiver([{ at: 'dot', delayMs: 50 }]);
  const probe = async (number: number): Promise<number> => {
    const to = `urgent-${number}@${domain}`;
    await submit(nodes[number % nodes.length]!, 'transactional', [[to]]);
    const acceptedMs = systemClock.monotonicMs();
    const arrival = () => arrivals.findLast((each) => each.to === to);
    await until(`${to} arrives`, () => arrival() !== undefined, 120_000);
    return Math.max(0, arrival()!.atMs - acceptedMs);
  };
  try {
    await setAll(node, {
      [`routes.${domain}`]: route,
      [`domains.${domain}.concurrency`]: 4,
      [`domains.${domain}.lanes`]: lanes,
    });
    // A queue learns of its lanes from its first delivery.
    await probe(0);
    await node.life.admin('queue-pause', { domain });
    await submit(node, 'bulk', bulkMessages(backlog, progress));
    const queued = async () =>
      (await node.life.admin<{ due: { bulk: number } }>('queue-limits', { domain }))?.due.bulk ?? 0;
    await until('the backlog is queued', async () => (await queued()) >= backlog, 300_000, 250);
    await node.life.admin('queue-resume', { domain });
    await until('bulk mail flows', () => arrivals.length > 40, 60_000);
    let slowestMs = 0;
    for (let number = 1; number <= probes; number++) slowestMs = Math.max(slowestMs, await probe(number));
    await node.life.admin('queue-pause', { domain });
    return { backlog: await queued(), probes, slowestMs: Math.round(slowestMs) };
  } finally {
    await sink.close();
  }
}

function* bulkMessages(count: number, progress: (line: string) => void): Generator<readonly string[]> {
  for (let from = 0; from < count; from += recipientsPerMessage) {
    if (from % 10_000 === 0) progress(`queueing bulk mail: ${from} of ${count}`);
    yield Array.from({ length: Math.min(recipientsPerMessage, count - from) }, (_, i) => `bulk-${from + i}@${domain}`);
  }
}
