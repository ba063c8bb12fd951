/**
 * A node starts in numbered stages and stops in reverse.
 *
 *     200 core   400 certificate   500 edges   600 setup        --> start
 *                                                               <-- stop
 *
 * Promises: a stage starts only when all in front of it have started; when one fails or takes too long, those that did
 * start are stopped in reverse and the error is given on; stopping always comes to its end, whatever a stage does.
 * Leaves to others: which stages there are (`runtime/node/node.ts`), signals.
 */
import type { Clock } from '../base/clock.ts';
import { OperationError } from '../base/errors.ts';
import { invariant } from '../base/invariant.ts';
import { abortAtDeadline } from '../base/waiting.ts';
import type { Logger } from '../observe/logger.ts';
import { stageTooSlow, stoppedMeanwhile } from './codes.ts';

export interface Stage {
  /** Grows from stage to stage, with gaps for those to come. */
  readonly number: number;
  readonly name: string;
  start?(): Promise<void>;
  /** Also called when `start` took too long, since nobody knows how far it came. */
  stop?(): Promise<void>;
  /** Default 3 minutes. */
  readonly startMsMax?: number;
  /** Default 40 s. */
  readonly stopMsMax?: number;
}

export interface StagesOptions {
  readonly stages: readonly Stage[];
  readonly clock: Clock;
  readonly log: Pick<Logger, 'info' | 'error'>;
}

/** These limits only end a stage that hangs. On a starved machine, loading the workers alone takes tens of seconds. */
const startMsDefault = 180_000;
/** On slow links the core needs up to 25 s to transfer its shards and report that it has left. */
const stopMsDefault = 40_000;

export class Stages {
  readonly #o: StagesOptions;
  #toStop: Stage[] = [];
  #starting: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  constructor(options: StagesOptions) {
    const { stages } = options;
    for (let i = 1; i < stages.length; i++) {
      invariant(stages[i]!.number > stages[i - 1]!.number, 'stage numbers increase');
    }
    this.#o = options;
  }

  /** @throws what the first stage failed with, or `stageTooSlow`, or `stopping`; all is stopped again then */
  async start(): Promise<void> {
    invariant(this.#starting === undefined, 'a node starts once');
    this.#starting = this.#startAll();
    try {
      await this.#starting;
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** In reverse. Never fails: what a stage cannot stop is logged and left behind. Calling it again waits for the first. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stopAll();
    return this.#stopping;
  }

  async #startAll(): Promise<void> {
    const { clock, log } = this.#o;
    for (const stage of this.#o.stages) {
      if (this.#stopping !== undefined) throw stoppedMeanwhile();
      const { name, number, startMsMax = startMsDefault } = stage;
      const sinceMs = clock.monotonicMs();
      try {
        await this.#within(startMsMax, name, async () => await stage.start?.());
      } catch (error) {
        // The caller prints an operating error with its fix. Anything else is a bug.
        if (error instanceof OperationError) log.info({ stage: number, name }, `stage ${name} did not start`);
        else log.error({ stage: number, name, err: error }, `stage ${name} failed to start`);
        if (clock.monotonicMs() - sinceMs >= startMsMax) this.#toStop.push(stage);
        throw error;
      }
      this.#toStop.push(stage);
      log.info({ stage: number, name, tookMs: Math.round(clock.monotonicMs() - sinceMs) }, `stage ${name} started`);
    }
  }

  async #stopAll(): Promise<void> {
    const { clock, log } = this.#o;
    // The stage that is starting comes up (or fails) first; `#startAll` then sees that we stop.
    await this.#starting?.catch(() => undefined);
    for (const stage of this.#toStop.reverse()) {
      const { name, number, stopMsMax = stopMsDefault } = stage;
      const sinceMs = clock.monotonicMs();
      try {
        await this.#within(stopMsMax, name, async () => await stage.stop?.());
        log.info({ stage: number, name, tookMs: Math.round(clock.monotonicMs() - sinceMs) }, `stage ${name} stopped`);
      } catch (error) {
        log.error({ stage: number, name, err: error }, `stage ${name} failed to stop; continuing`);
      }
    }
    this.#toStop = [];
  }

  async #within(limitMs: number, name: string, act: () => Promise<void>): Promise<void> {
    await abortAtDeadline(this.#o.clock, limitMs, act, () => stageTooSlow(name, limitMs));
  }
}
