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

const key = 'ringpost.watchdog';

/** Returns the same memory on the core thread and on each thread that it starts after its first call. */
export function sharedTurnState(): Int32Array {
  const state = (getEnvironmentData(key) as Int32Array | undefined) ?? new Int32Array(new SharedArrayBuffer(12));
  setEnvironmentData(key, state);
  return state;
}

/** The core thread, as the watcher sees it. */
export interface WatchedCore {
  readonly state: Int32Array;
  wait(delayMs: number): Promise<void>;
  cpuMs(): number;
  /** Returns the share of its limit that the heap fills. */
  heapShare(): Promise<number>;
  interrupt(turn: number, reason: number): Promise<void>;
}
