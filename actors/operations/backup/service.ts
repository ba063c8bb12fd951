/**
 * Connects the backup schedule to a node: answers its status and metrics, and runs jobs while a schedule is set.
 * Without a schedule there is no timer, and the runner is not loaded.
 */
import type { Actors } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { type BackupStatus, type ClusterView, backupPort } from '../../../runtime/node/backup-port.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { Readings } from '../../../runtime/observe/metric-table.ts';
import { backupReadings } from './metrics.ts';
import { planOf, type Settings } from './plan.ts';
import { backupSchedule, type Plan, type ScheduleState } from './protocol.ts';
import type { BackupRunner } from './runner.ts';
import { OnDemand, type Service } from '../../../runtime/node/service.ts';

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

export class BackupService implements Service<Settings> {
  readonly inspections = [backupPort.status.handledBy(() => this.status())];
  readonly #o: BackupServiceOptions;
  #actors: Actors | null = null;
  #settings: Settings | null = null;
  readonly #runner: OnDemand<BackupRunner>;
  #lastState: ScheduleState | null = null;

  constructor(options: BackupServiceOptions) {
    this.#o = options;
    this.#runner = new OnDemand({
      ...options,
      name: 'the backup schedule',
      isWanted: () => this.#actors !== null && !options.isWitness && this.#isScheduled(),
      start: () => this.#startRunner(this.#actors!),
      changed: (runner) => runner.planChanged(),
      stop: (runner) => runner.stop(),
    });
  }

  /** Call this once the admin socket is open, which the jobs need. */
  start(actors: Actors): void {
    this.#actors = actors;
    this.#runner.update();
  }

  settingsChanged(settings: Settings): void {
    this.#settings = settings;
    this.#runner.update();
  }

  /** Settles when no job runs any more. Never rejects. */
  stop(): Promise<void> {
    return this.#runner.stop();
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

  async #startRunner(actors: Actors): Promise<BackupRunner> {
    const { node, dataDirectory, clock, log } = this.#o;
    const [{ BackupRunner }, { startJobProcess }] = await Promise.all([
      import('./runner.ts'),
      import('./job-process.ts'),
    ]);
    return new BackupRunner({
      node,
      actors,
      clock,
      log,
      plan: () => this.#plan(),
      startJob: (job) => startJobProcess(job, dataDirectory, clock),
    });
  }
}
