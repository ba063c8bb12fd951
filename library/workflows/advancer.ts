/**
 * The effect that advances the runs of one workflow on a node. It keeps their executions, so that a history is replayed only after a
 * failover or an eviction.
 *
 * An execution is kept under the ID of the effect that advanced it last, and the next effect removes it. A repeated attempt
 * therefore never continues one that has seen its events already.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { type Clock, systemClock } from '../../runtime/base/clock.ts';
import { LruCache } from '../../runtime/base/lru-cache.ts';
import type { EffectContext } from '../actor-types.ts';
import { replaysBusy } from './codes.ts';
import { Execution, type Program } from './execution.ts';
import type { Advance, Page } from './history.ts';

const keptBytesMax = 64 * 1024 * 1024;
/** An estimate for the promises and closures of a waiting function. */
const executionBytes = 4 * 1024;
/** A replay of several pages is never evicted, or replays could displace each other without end. Others wait for their turn. */
const longReplaysMax = 16;
/** After this time, another node has probably taken a replay over. */
const abandonedMs = 10_000;

/** Calls `act` when no promise job is left. */
type AfterJobs = (act: () => void) => void;

export function advancer(
  program: Program,
  clock: Pick<Clock, 'monotonicMs'>,
  afterJobs: AfterJobs,
): (page: Page, context: EffectContext) => Promise<Advance> {
  const kept = new LruCache<string, Execution>(keptBytesMax, {
    weigh: ({ bytes }) => Math.min(keptBytesMax, executionBytes + bytes),
  });
  /** `execution` is null while it takes its page. */
  const replaying = new Map<string, { readonly execution: Execution | null; readonly sinceMs: number }>();

  function take(id: string): Execution | undefined {
    const execution = replaying.get(id)?.execution ?? kept.get(id);
    replaying.delete(id);
    kept.delete(id);
    return execution;
  }

  return async (page, { actorKey, idempotencyKey }) => {
    const { previous, isLast } = page;
    const nowMs = clock.monotonicMs();
    const execution =
      previous === null ? new Execution(program, actorKey, (resume) => runJobs(afterJobs, resume)) : take(previous);
    if (execution === undefined) return 'unknown';

    for (const [id, { sinceMs }] of replaying) if (nowMs - sinceMs > abandonedMs) replaying.delete(id);
    if (previous === null && !isLast && replaying.size >= longReplaysMax) throw replaysBusy(longReplaysMax);
    if (!isLast) replaying.set(idempotencyKey, { execution: null, sinceMs: nowMs });

    await execution.replay(page);
    if (!isLast) {
      replaying.set(idempotencyKey, { execution, sinceMs: clock.monotonicMs() });
      return 'behind';
    }

    const decision = execution.decide();
    if (decision.ending === undefined) kept.set(idempotencyKey, execution);
    return decision;
  };
}

const inWorkflow = new AsyncLocalStorage<true>();
let isListening = false;

/**
 * A branch of a function may fail before the function awaits it. Node would end the process for that, and so would each node that
 * replays the run. This listener exists only while a function runs, and leaves other rejections their default.
 */
function keepRunning(reason: unknown): void {
  if (inWorkflow.getStore() !== true && process.listenerCount('unhandledRejection') === 1) throw reason;
}

function runJobs(afterJobs: AfterJobs, resume: () => void): Promise<void> {
  if (!isListening) listenForThisTurn();
  inWorkflow.run(true, resume);
  return new Promise(afterJobs);
}

function listenForThisTurn(): void {
  isListening = true;
  process.on('unhandledRejection', keepRunning);
  systemClock.soon(() => {
    isListening = false;
    process.off('unhandledRejection', keepRunning);
  });
}
