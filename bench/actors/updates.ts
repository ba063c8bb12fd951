/** The load of the `actors` scenario, which is the same for both stores: callers that each wait for one update at a time. */
import { LatencyHistogram, type LatencySummary } from '../../drill/harness/histogram.ts';
import { serveCalls } from '../../drill/harness/program-calls.ts';

export interface Counters {
  /** Resolves when the update is durable. */
  add(key: string): Promise<unknown>;
  read(key: string): Promise<number>;
}

export interface UpdateLoad {
  readonly prefix: string;
  readonly keyCount: number;
  readonly callers: number;
  /** Random keys are updated for this long. Without it, each key is updated once. */
  readonly seconds?: number;
}

export function serveUpdates(counters: Counters): void {
  serveCalls((request: UpdateLoad | { readonly read: string }) =>
    'read' in request ? counters.read(request.read) : update(counters, request),
  );
}

async function update(counters: Counters, { prefix, keyCount, callers, seconds }: UpdateLoad): Promise<LatencySummary> {
  const latencies = new LatencyHistogram();
  const endMs = performance.now() + (seconds ?? Infinity) * 1000;
  let next = 0;
  const call = async (): Promise<void> => {
    for (let startMs = performance.now(); startMs < endMs && next < keyCount; startMs = performance.now()) {
      await counters.add(prefix + (seconds === undefined ? next++ : Math.floor(Math.random() * keyCount)));
      latencies.record((performance.now() - startMs) * 1000);
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
  return latencies.summary();
}
