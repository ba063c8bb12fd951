/**
 * The watchdog of a real node, on the core thread. It shows each turn to the watcher (`watcher.ts`), and turns a handler's call of
 * `process.exit` or `process.abort` into an interruption. `crash-marks.ts` covers the other ways to end the process.
 */
import { getHeapStatistics } from 'node:v8';
import { isMainThread, Worker } from 'node:worker_threads';
import { type EarlierRun, Interruption, type Watchdog, type WatchOptions } from '../actor/turn-guard.ts';
import type { Strike } from '../actor/turn-strikes.ts';
import type { Logger } from '../observe/logger.ts';
import { typeStrippingOptions } from '../threads/type-stripping.ts';
import { CrashMarks } from './crash-marks.ts';
import { newTurnState, shareTurnState, slot, verdict } from './shared-state.ts';

export interface ProcessWatchdogOptions {
  readonly dataPath: string;
  /** 0: no turn is interrupted. */
  readonly turnMsMax: number;
  /** True if a thread of the application calls `watchTurns`. */
  readonly hasWatcher: boolean;
  readonly log: Logger;
}

/** A turn that has used up its time once gets this share of it in later attempts. */
const repeatedShare = 1 / 4;
/** A flush does not wait for the line that the thread pool is writing, and a kill would lose it. */
const lastLineMs = 250;

/** Each copy of the library in a process has its own, because two watchers must not interrupt one turn. */
const state = newTurnState();
// The inspector reaches only the main thread, so the turns of a node in a worker are shown to no watcher.
if (isMainThread) shareTurnState(state);
state[slot.heapMebibytesMax] = heapMebibytesMax();

/** Returns the limit of the old generation. V8 reports only its sum with the young one, which by default is under a tenth. */
function heapMebibytesMax(): number {
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const given = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  return Number(given) || (0.9 * getHeapStatistics().heap_size_limit) / 2 ** 20;
}

let turns = 0;
let interruption: Interruption | null = null;
let beforeEnd: ((cause: Interruption) => void) | undefined;
/** The nodes of a process share one thread. */
let watcher: { readonly worker: Worker; users: number } | undefined;

/** `inspector.ts` finds this function by its name, and restarts it. */
function watchedTurn<Result>(handler: () => Result): Result {
  if (interruption !== null) throw interruption;
  return handler();
}

/** @public Called by `inspector.ts`, while this thread is paused. */
export function setVerdict(reason: number, stack: string): Interruption {
  const excess =
    reason === verdict.memory
      ? 'was about to exhaust the memory'
      : `did not return in ${state[slot.limitMs]} ms of CPU time`;
  interruption = new Interruption(excess);
  interruption.stack = `Interruption: ${excess}${stack}`;
  return interruption;
}

/** @public Called by `inspector.ts`. `process.exit` would wait for the watcher's session. */
export function endProcess(reason: number, stack: string): void {
  const cause = setVerdict(reason, stack);
  cause.message += ', and cannot be interrupted, so the process ends';
  beforeEnd?.(cause);
}

const refusing = (name: string) => (): never => {
  interruption ??= new Interruption(`called process.${name}()`);
  throw interruption;
};
const refuseExit = refusing('exit');
const refuseAbort = refusing('abort');

export class ProcessWatchdog implements Watchdog {
  readonly earlier: EarlierRun;
  readonly #o: ProcessWatchdogOptions;
  readonly #marks: CrashMarks;
  readonly #usesThread: boolean;
  #running: WatchOptions | undefined;

  /** The data directory must be locked. */
  constructor(options: ProcessWatchdogOptions) {
    this.#o = options;
    this.#marks = new CrashMarks(options.dataPath);
    this.earlier = this.#marks.earlier;
    this.#usesThread = isMainThread && options.turnMsMax > 0 && !options.hasWatcher;
    if (this.#usesThread) (watcher ??= startWatcher(options.log)).users++;
  }

  run<Result>(handler: () => Result, options: WatchOptions): Result {
    const { turnMsMax } = this.#o;
    const { exit, abort } = process;
    const unmark = options.mark === null ? undefined : this.#marks.mark(options.mark);
    this.#running = options;
    beforeEnd = this.#end;
    process.exit = refuseExit;
    process.abort = refuseAbort;
    turns = (turns % 0x3fff_ffff) + 1;
    state[slot.limitMs] = options.isRepeated ? turnMsMax * repeatedShare : turnMsMax;
    state[slot.turn] = turnMsMax > 0 ? turns : 0;
    try {
      const result = watchedTurn(handler);
      // The handler may have caught the refusal of its exit.
      if (interruption !== null) throw interruption;
      return result;
    } catch (error) {
      throw interruption ?? error;
    } finally {
      state[slot.turn] = 0;
      interruption = null;
      beforeEnd = undefined;
      process.exit = exit;
      process.abort = abort;
      unmark?.();
    }
  }

  save(strikes: readonly Strike[]): void {
    this.#marks.save(strikes);
  }

  async close(): Promise<void> {
    this.#marks.close();
    if (!this.#usesThread || --watcher!.users > 0) return;

    const { worker } = watcher!;
    watcher = undefined;
    await worker.terminate();
  }

  readonly #end = (cause: Interruption): void => {
    this.#running!.doomed(cause);
    this.#o.log.flush();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, lastLineMs);
    this.#marks.kill();
  };
}

function startWatcher(log: Logger): NonNullable<typeof watcher> {
  // Another copy may have been loaded since.
  shareTurnState(state);
  const worker = new Worker(new URL('./watcher-thread.ts', import.meta.url), {
    ...typeStrippingOptions,
    name: 'watchdog',
    resourceLimits: { maxYoungGenerationSizeMb: 1 },
  });
  const failed = (err: unknown): void => log.error({ err }, 'the watchdog failed to check a turn');
  worker.on('message', failed).on('error', failed).unref();
  return { worker, users: 0 };
}
