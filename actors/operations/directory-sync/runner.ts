/**
 * Runs the LDAP sync on one node: claims a due run, starts its thread, and renews its lease. Every node reports the state.
 *
 * The thread is ended before the lease can expire, so two runs never overlap. A run can be ended at any point.
 */
import { type HeldLease, LeaseRunner } from '../../../runtime/actor/lease-runner.ts';
import { errorData } from '../../../runtime/base/errors.ts';
import { waitAtMost } from '../../../runtime/base/waiting.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import type { NodeProblem } from '../../../runtime/node/cluster-port.ts';
import type { ReadingsOf } from '../../../runtime/observe/metric-table.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import { EdgeWorker } from '../../../runtime/threads/edge-worker.ts';
import {
  directorySync,
  dueInMs,
  failedResult,
  failuresMin,
  interruptedResult,
  type Lease,
  leaseMs,
  lossCount,
  type Run,
  type RunProgress,
  type RunResult,
  type RunUpdate,
  type SyncState,
} from './protocol.ts';
import type { SyncServiceOptions, syncMetrics } from './service.ts';
import { syncWarnings } from './warnings.ts';

export interface RunningSync {
  /** Settles when it ends by itself without a result, and rejects if it cannot start. */
  readonly ended: Promise<void>;
  /** Settles when it can change nothing any more. */
  kill(): Promise<void>;
}

export interface RunnerOptions extends Pick<SyncServiceOptions, 'node' | 'clock' | 'log' | 'isSupported'> {
  readonly core: Pick<CoreApi, 'ask' | 'query' | 'count'>;
  readonly intervalMs: () => number;
  /** The run reports through `SyncRunner.tell`. */
  readonly startRun: (run: Run) => RunningSync;
}

const checkMs = { min: 1_000, max: 15_000, afterError: 5_000 } as const;
/** A stopping node waits only briefly to hand its lease back. */
const stopMsMax = 1_000;
const heapMegabytesMax = 1_024;

export function runInThread(options: SyncServiceOptions, target: CoreTarget, run: Run): RunningSync {
  const { entry, config, clock, log } = options;
  const { promise: ended, resolve, reject } = Promise.withResolvers<void>();
  const name = 'directory-sync';
  const worker: EdgeWorker = new EdgeWorker({ name, entry, clock, log, heapMegabytesMax }, (reason) => {
    if (worker.hasCrashed) log.error({ thread: name, reason }, 'worker crashed');
    resolve();
  });
  worker.start(target, { config, run }).catch(reject);
  return { ended, kill: () => worker.kill() };
}

export class SyncRunner {
  readonly #o: RunnerOptions;
  readonly #principal;
  readonly #runner: LeaseRunner;
  /** The latest that was read. It stays during an outage, so that ages keep growing. */
  #state: SyncState | null = null;
  #progress: RunProgress | null = null;
  #end: (result: RunResult) => void = () => undefined;

  constructor(options: RunnerOptions) {
    this.#o = options;
    this.#principal = { kind: 'node', id: options.node } as const;
    const check = (): Promise<number> => this.#check();
    this.#runner = new LeaseRunner({
      ...options,
      subject: 'the LDAP sync',
      leaseMs,
      check,
      retryMs: checkMs.afterError,
    });
  }

  wake(): void {
    this.#runner.wake();
  }

  async stop(): Promise<void> {
    await waitAtMost(this.#o.clock, stopMsMax, this.#runner.stop());
  }

  tell(update: RunUpdate): void {
    if ('result' in update) this.#end(update.result);
    else this.#progress = update.progress;
  }

  warnings(): readonly NodeProblem[] {
    return this.#state === null ? [] : syncWarnings(this.#state);
  }

  levels(): Readonly<Record<string, number>> {
    if (this.#state === null) return { directorySyncUnknown: 1 };
    const { failures, stopped } = this.#state;
    return {
      directorySyncFailures: failures < failuresMin ? 0 : failures,
      directorySyncLosses: stopped === null ? 0 : lossCount(stopped),
    };
  }

  readings(): Partial<ReadingsOf<typeof syncMetrics>> {
    if (this.#state?.last == null) return {};
    const { last, lastSuccessMs, failures, stopped } = this.#state;
    const ageMs = lastSuccessMs === null ? null : Math.max(0, this.#o.clock.nowMs() - lastSuccessMs);
    return {
      ringpost_directory_sync_age_seconds: ageMs === null ? null : ageMs / 1_000,
      ringpost_directory_sync_duration_seconds: Math.max(0, last.finishedMs - last.startedMs) / 1_000,
      ringpost_directory_sync_failures: failures,
      ringpost_directory_sync_stopped: Number(stopped !== null),
      ringpost_directory_skipped: last.people.skipped + last.groups.skipped,
    };
  }

  /** Runs a sync if one is due. Returns the time until the next check. */
  async #check(): Promise<number> {
    const { core, node, isSupported } = this.#o;
    const principal = this.#principal;
    if (!isSupported()) return checkMs.afterError;
    const state = await core.query(directorySync, { kind: 'state' }, { principal });
    this.#state = state;
    const heldMs = this.#runner.observe(state.lease);
    if (heldMs > 0) return heldMs;
    const intervalMs = this.#o.intervalMs();
    // A lease that is left over is claimed too, which records its run as interrupted.
    const waitMs = (state.requested ?? state.lease) === null ? dueInMs(state, intervalMs, state.nowMs) : 0;
    if (waitMs > 0) return Math.min(Math.max(waitMs, checkMs.min), checkMs.max);
    const outcome = await this.#runner.hold({
      claim: () => core.ask(directorySync, { kind: 'claim', node, intervalMs }, { principal, timeoutMs: leaseMs / 2 }),
      renew: ({ id, progress }, timeoutMs) =>
        core.ask(
          directorySync,
          { kind: 'renew', lease: id, progress: this.#progress ?? progress },
          { principal, timeoutMs },
        ),
      work: (lease, held) => this.#work(lease, held),
    });
    return outcome === null ? checkMs.min : 0;
  }

  async #work({ id, run }: Lease, held: HeldLease): Promise<void> {
    const { core, node } = this.#o;
    const result = held.isHeld ? await this.#run(run, held) : interruptedResult(node);
    held.end();
    if (!run.options.isDryRun) this.#record(result);
    const options = { principal: this.#principal, timeoutMs: leaseMs };
    await core.ask(directorySync, { kind: 'finish', lease: id, result }, options);
  }

  async #run(run: Run, held: HeldLease): Promise<RunResult> {
    const { promise, resolve } = Promise.withResolvers<RunResult>();
    const interrupt = (): void => resolve(interruptedResult(this.#o.node));
    this.#end = resolve;
    held.signal.addEventListener('abort', interrupt);
    const running = this.#o.startRun(run);
    running.ended.then(interrupt, (error: unknown) => resolve(failedResult(errorData(error))));
    const result = await promise;
    await running.kill();
    this.#progress = null;
    return result;
  }

  #record({ outcome, error, people, groups }: RunResult): void {
    const { core, log } = this.#o;
    const changes = [people, groups].reduce((sum, { added, changed, removed }) => sum + added + changed + removed, 0);
    core.count('ringpost_directory_syncs_total', { outcome }, 1);
    if (error !== null) log.warn({ code: error.code }, `the LDAP sync did not finish: ${error.text}`);
    if (changes === 0) return;
    core.count('ringpost_directory_changes_total', {}, changes);
    log.info({ people, groups }, `the LDAP sync made ${formatPlural(changes, 'change')}`);
  }
}
