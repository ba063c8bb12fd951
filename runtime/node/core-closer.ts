/**
 * Closes the parts of a core in reverse order, also when they cannot finish their work.
 *
 * After a fatal error, on a disk that stays full, or at a deadline, the store is halted: it rejects all pending and later writes.
 * The directory is then as after a crash, so every acknowledged write is in its journal.
 */
import type { Clock } from '../base/clock.ts';
import type { NodeStore } from '../store/node-store.ts';
import type { CoreOptions } from './core.ts';

const checkMs = 500;
/** Leaves time for the handover of leadership. */
const blockedChecksMax = 4;
/** Below the limit of a stage (`../lifecycle/stages.ts`), which would leave the directory locked. */
const checksMax = 70;

export class CoreCloser {
  /** Aborted with the first fatal error. */
  readonly failed: AbortSignal;
  readonly #failure = new AbortController();
  readonly #halted = Promise.withResolvers<void>();
  readonly #clock: Clock;
  readonly #report: (error: unknown) => void;
  readonly #parts: (() => void | Promise<void>)[] = [];
  #store: NodeStore | undefined;
  #isHalted = false;

  constructor({ clock, fatal, failed }: Pick<CoreOptions, 'clock' | 'fatal' | 'failed'>) {
    this.failed = this.#failure.signal;
    this.#clock = clock;
    this.#report = fatal;
    failed?.addEventListener('abort', () => this.fatal(failed.reason));
  }

  /** Reports the first error, and halts the core if the process survives that. Later errors are effects of the halt. */
  readonly fatal = (error: unknown): void => {
    if (this.#isHalted) return;
    this.#halt();
    this.#report(error);
    this.#failure.abort(error);
  };

  add(close: () => void | Promise<void>): void {
    this.#parts.push(close);
  }

  addStore(store: NodeStore): NodeStore {
    this.#store = store;
    this.add(() => store.tree.close());
    return store;
  }

  /** LMDB cannot be closed after a failed commit, so the directory must stay locked until the process ends. */
  get isStoreStuck(): boolean {
    return this.#store?.lmdb.hasFailed === true;
  }

  get isHalted(): boolean {
    return this.#isHalted;
  }

  /** Waits for work that a halted store might never finish. */
  async unlessHalted(work: unknown): Promise<void> {
    await Promise.race([this.#halted.promise, work]);
  }

  /** @param steps finish the work in progress. A halt ends the wait for the current one, and skips the others. */
  async close(steps: readonly (() => unknown)[] = []): Promise<void> {
    const endWatch = this.#haltWhenStuck();
    try {
      for (const step of steps) if (!this.#isHalted) await this.unlessHalted(step());
    } catch (error) {
      this.fatal(error);
    }
    const errors: unknown[] = [];
    for (const close of this.#parts.toReversed()) {
      try {
        await close();
      } catch (error) {
        errors.push(error);
      }
    }
    endWatch();
    if (errors.length > 0) throw errors[0];
  }

  #halt(): void {
    this.#isHalted = true;
    this.#halted.resolve();
    this.#store?.tree.halt();
    this.#store?.reserving.halt();
  }

  #haltWhenStuck(): () => void {
    let [checks, blockedChecks] = [0, 0];
    const check = (): void => {
      const isBlocked = this.#store !== undefined && (this.#store.reserving.isBlocked || this.#store.tree.isBlocked);
      blockedChecks = isBlocked ? blockedChecks + 1 : 0;
      if (blockedChecks === blockedChecksMax || ++checks === checksMax) this.#halt();
      else cancel = this.#clock.after(checkMs, check);
    };
    let cancel = this.#clock.after(checkMs, check);
    return () => cancel();
  }
}
