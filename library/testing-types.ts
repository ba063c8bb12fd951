/** The public types of `ringpost/testing`. Every name here is a promise for all later releases. */
import type { ActorKind, Actors } from './actor-types.ts';

/**
 * - `crash`: a process is killed, and starts again.
 * - `powerLoss`: a machine stops without closing its connections, and starts again.
 * - `pause`: a process stands still.
 * - `partition`: links between nodes are cut, in one direction or in both.
 */
export type FaultKind = 'crash' | 'powerLoss' | 'pause' | 'partition';

/** The only sources of time, randomness and I/O that a workload or an invariant may use. */
export interface Simulation {
  /** Each call goes through one of the nodes. It fails with a transient error if that node stops before it answers. */
  readonly actor: Actors['actor'];
  /** Like `Math.random`, but determined by the seed. */
  readonly random: () => number;
  /** Waits in virtual time. */
  readonly sleep: (delayMs: number) => Promise<void>;
  /** Like `Date.now`, in virtual time. */
  readonly nowMs: () => number;
}

export interface SimulationRun {
  readonly seed: number;
  /** The faults that occurred, one line each. The wording may change. */
  readonly faults: readonly string[];
  /** A hash of the order and times of all events. A replay has the same one. */
  readonly trace: string;
}

/** The `ActorError` of a failed run. Its `cause` is the error that ended the run. */
export interface SimulationFailure extends Error, SimulationRun {
  readonly code: 'simulationFailed';
}

export interface SimulateOptions<Result> {
  readonly kinds: readonly ActorKind[];
  /** Calls the actors while faults occur. */
  readonly workload: (simulation: Simulation) => Promise<Result>;
  /** Runs when the faults have ended and the actors are idle. It fails the run by throwing or by returning `false`. */
  readonly invariant: (simulation: Simulation, result: Result) => unknown;
  /** The seed of the first run. Each further run takes the next number. Default: 1. */
  readonly seed?: number | undefined;
  /** Default: 20, or 1 if `seed` is given. */
  readonly runs?: number | undefined;
  /** From 1 to 9. Default: 3. */
  readonly nodes?: number | undefined;
  /** Default: all kinds. */
  readonly faults?: readonly FaultKind[] | undefined;
  /** The virtual time that the workload may take, and likewise the invariant. Default: 600,000. */
  readonly timeoutMs?: number | undefined;
  /** Called after each run that passed. It may use real I/O. */
  readonly onRun?: ((run: SimulationRun) => unknown) | undefined;
}
