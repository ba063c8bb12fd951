/**
 * What an edge's entry file calls, inside its worker thread:
 *
 *     runEdgeWorker<SmtpConfig>(async (core, config) => startSmtpEdge(core, config));
 *
 * Leaves to others: everything that the edge is. A crash of it ends this thread only (`supervisor.ts`).
 */
import { flushCompileCache } from 'node:module';
import { type MessagePort, workerData } from 'node:worker_threads';
import { systemClock } from '../base/clock.ts';
import { invariant } from '../base/invariant.ts';
import { systemRandom } from '../base/random.ts';
import type { ThreadWork } from '../base/work-in-hand.ts';
import { tracer } from '../observe/tracing/tracer.ts';
import { type EdgeControl, serveControl } from './control-channel.ts';
import type { CoreApi } from './core-api.ts';
import { CoreClient } from './core-client.ts';
import { logFeedOf } from './log-feed.ts';
import { borrowPermits } from './pool-permits.ts';
import { RestingHeap, type RestingHeapOptions } from './resting-heap.ts';
import { startWorkerTracing } from './worker-tracing.ts';

/** What a worker is born with. */
export interface WorkerSeed {
  readonly name: string;
  /** URL of the edge's entry file. */
  readonly entry: string;
  readonly heap?: Pick<RestingHeapOptions, 'workingBytesMax'> | undefined;
  readonly core: MessagePort;
  readonly control: MessagePort;
  readonly permits: MessagePort;
  /** The channel to the edge that a side thread works for (`side-thread.ts`). */
  readonly client?: MessagePort;
}

/**
 * @param begin starts the edge; called once, when the core says so, with the configuration as it is then, and the state
 *   of the last run's `Handover`
 * @param heap a thread that may stop for 50 ms now and then says beyond which use of memory it does
 */
export function runEdgeWorker<Config>(
  begin: (core: CoreApi, config: Config, name: string, inherited: unknown) => Promise<EdgeControl>,
  heap: Pick<RestingHeapOptions, 'workingBytesMax' | 'expectsBursts'> = {},
): void {
  const { name, core: port, control: controlPort, permits, heap: givenHeap } = workerData as WorkerSeed;
  borrowPermits(permits);
  // Ends with the thread.
  void new RestingHeap(systemClock, { collectsEarly: true, ...(givenHeap ?? heap) });
  let core: CoreClient | undefined;
  let edge: EdgeControl | undefined;
  const serving = (): EdgeControl => {
    invariant(edge, 'the core calls a worker only after starting it');
    return edge;
  };
  const work = async (): Promise<ThreadWork> =>
    await (await import('./worker-work.ts')).workerWork(name, core!, serving(), systemClock);
  serveControl(controlPort, {
    start: async ({ shardCount, config, inherited }) => {
      invariant(core === undefined, 'a worker is started once');
      core = new CoreClient({ port, clock: systemClock, random: systemRandom, shardCount });
      startWorkerTracing(core);
      edge = await begin(core, config as Config, name, inherited);
      // A thread that is ended from outside keeps nothing of what it compiled, and every start would do it again.
      flushCompileCache();
    },
    // The thread is terminated next, without an exit event.
    stop: async (graceMs) =>
      await serving()
        .stop(graceMs)
        .then(() => tracer.stop())
        .finally(() => logFeedOf(name)?.flush()),
    stats: async () => ({ ...(await serving().stats()), callsInFlight: core?.callsInFlight ?? 0 }),
    work,
    async handover() {
      if ((await work()).busy.length > 0) return null;
      return serving().handover?.() ?? { state: undefined, dueInMs: null };
    },
    reloadCertificate: async (pem) => await serving().reloadCertificate(pem),
  });
}
