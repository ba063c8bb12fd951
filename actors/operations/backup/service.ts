/**
 * Connects the backup schedule to a node: answers its status and metrics, and runs jobs while a schedule is set.
 * Without a schedule there is no timer, and the runner is not loaded.
 */
import type { Actors } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { BackupStatus, ClusterView } from '../../../runtime/node/backup-port.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { Readings } from '../../../runtime/observe/metric-table.ts';
import { backupReadings } from './metrics.ts';
import { planOf, type Settings } from './plan.ts';
import { backupSchedule, type Plan, type ScheduleState } from './protocol.ts';
import type { BackupRunner } from './runner.ts';

export interface BackupServiceOptions {
  readonly node: string;
  readonly isWitness: boolean;
  readonly dataDirectory: string;
  readonly clock: Clock;
  readonly log: Logger;
  /** Returns null until the node has the cluster map. */
  readonly cluster: () => ClusterView | null;
}

/** A status must stay quick while the shard of the schedule has no leader. */
const readMs = { confirmed: 1_500, local: 500 } as const;

export class BackupService {
  readonly #o: BackupServiceOptions;
  #actors: Actors | null = null;
  #settings: Settings | null = null;
  #runner: BackupRunner | null = null;
  #lastState: ScheduleState | null = null;
  #isStopped = false;
  /** Starts and stops of the runner, which happen one at a time. */
  #changes: Promise<void> = Promise.resolve();

  constructor(options: BackupServiceOptions) {
    this.#o = options;
  }

  /** Call this once the admin socket is open, which the jobs need. */
  start(actors: Actors): void {
    this.#actors = actors;
    this.#update();
  }

  settingsChanged(settings: Settings): void {
    this.#settings = settings;
    this.#update();
  }

  /** Settles when no job runs any more. Never rejects. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#update();
    return this.#changes;
  }

  /** Returns null while the node is starting. */
  async status(mayBeStale = false): Promise<BackupStatus | null> {
    const [actors, settings, cluster] = [this.#actors, this.#settings, this.#o.cluster()];
    if (actors === null || settings === null || cluster === null) return null;
    const { backupStatus } = await import('./status.ts');
    const state = cluster.isFeatureOn ? await this.#readState(actors, mayBeStale || !this.#isScheduled()) : null;
    return backupStatus(settings, cluster, state, this.#o.clock.nowMs());
  }

  async readings(): Promise<Readings> {
    const summary = (await this.status(true))?.summary ?? null;
    return summary === null ? {} : backupReadings(summary);
  }

  /** Falls back to the last state that was read, so that ages keep growing during an outage. */
  async #readState(actors: Actors, mayBeStale: boolean): Promise<ScheduleState | null> {
    const principal = { kind: 'node', id: this.#o.node } as const;
    const how = mayBeStale ? { timeoutMs: readMs.local, local: () => undefined } : { timeoutMs: readMs.confirmed };
    try {
      this.#lastState = (await actors.query(backupSchedule, { kind: 'state' }, { principal, ...how })).state;
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
    }
    return this.#lastState;
  }

  #isScheduled(): boolean {
    return this.#settings !== null && planOf(this.#settings, 0) !== null;
  }

  #plan(): Plan | null {
    const cluster = this.#o.cluster();
    return cluster?.isFeatureOn === true && this.#settings !== null ? planOf(this.#settings, cluster.generation) : null;
  }

  #update(): void {
    this.#changes = this.#changes
      .then(() => this.#startOrStopRunner())
      .catch((err: unknown) => this.#o.log.error({ err }, 'could not start the backup schedule'));
  }

  async #startOrStopRunner(): Promise<void> {
    const { node, isWitness, dataDirectory, clock, log } = this.#o;
    const actors = this.#actors;
    if (actors === null || isWitness || this.#isStopped || !this.#isScheduled()) {
      await this.#runner?.stop();
      this.#runner = null;
    } else if (this.#runner === null) {
      const [{ BackupRunner }, { startJobProcess }] = await Promise.all([
        import('./runner.ts'),
        import('./job-process.ts'),
      ]);
      this.#runner = new BackupRunner({
        node,
        actors,
        clock,
        log,
        plan: () => this.#plan(),
        startJob: (job) => startJobProcess(job, dataDirectory, clock),
      });
    } else {
      this.#runner.planChanged();
    }
  }
}
