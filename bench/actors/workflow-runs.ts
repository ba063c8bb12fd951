/** The workflow load of the `actors` scenario, which is the same for both engines: callers that each await one run at a time. */
import { LatencyHistogram, type LatencySummary } from '../../drill/harness/histogram.ts';
import { serveCalls } from '../../drill/harness/program-calls.ts';

export interface RunLoad {
  readonly callers: number;
  readonly steps: number;
  readonly seconds: number;
}

/** @param complete runs a workflow whose steps each add 1, and resolves with its result */
export function serveRuns(complete: (id: string, steps: number) => Promise<unknown>): void {
  let runs = 0;
  serveCalls(async ({ callers, steps, seconds }: RunLoad): Promise<LatencySummary> => {
    const latencies = new LatencyHistogram();
    const endMs = performance.now() + seconds * 1000;
    const call = async (): Promise<void> => {
      for (let startMs = performance.now(); startMs < endMs; startMs = performance.now()) {
        const result = await complete(`run-${runs++}`, steps);
        if (result !== steps) throw new Error(`A run of ${steps} steps returned ${JSON.stringify(result)}.`);
        latencies.record((performance.now() - startMs) * 1000);
      }
    };
    await Promise.all(Array.from({ length: callers }, call));
    return latencies.summary();
  });
}
