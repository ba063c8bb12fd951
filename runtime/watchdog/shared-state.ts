/** The memory through which the core thread tells the watcher about its turn. */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

export const slot = {
  /** The number of the running turn, or 0 between turns. */
  turn: 0,
  /** The CPU time that the running turn may use. */
  limitMs: 1,
  /** The limit of the core thread's heap. */
  heapMebibytesMax: 2,
} as const;

export const verdict = { time: 1, memory: 2 } as const;

/** A copy of the library before 0.4.0 would write to the memory that it finds under `ringpost.watchdog`. */
const key = 'ringpost.turnState';

export const newTurnState = (): Int32Array => new Int32Array(new SharedArrayBuffer(12));

/** Gives the memory to each thread that the core thread starts from now on. */
export const shareTurnState = (state: Int32Array): void => setEnvironmentData(key, state);

/** Returns the memory that this thread was given. */
export const sharedTurnState = (): Int32Array => (getEnvironmentData(key) as Int32Array | undefined) ?? newTurnState();

/** The core thread, as the watcher sees it. */
export interface WatchedCore {
  readonly state: Int32Array;
  wait(delayMs: number): Promise<void>;
  cpuMs(): number;
  /** Returns the share of its limit that the heap fills. */
  heapShare(): Promise<number>;
  interrupt(turn: number, reason: number): Promise<void>;
}
