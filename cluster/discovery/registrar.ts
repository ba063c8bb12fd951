/**
 * Keeps the entries of this node in the registry in step with its state.
 *
 * Guarantees: nothing waits for the registry, except `stop` for at most a second. Failures are logged once and retried.
 */
import type { Clock } from '../../runtime/base/clock.ts';
import { type ErrorData, errorData } from '../../runtime/base/errors.ts';
import { backoffMs } from '../../runtime/base/waiting.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { RegistryConnection } from './connection.ts';
import type { Registration } from './registry.ts';

export interface RegistrarOptions {
  readonly connection: Pick<RegistryConnection, 'call' | 'close'>;
  readonly clock: Clock;
  readonly log: Pick<Logger, 'info' | 'warn'>;
  readonly ttlMs: number;
  readonly registration: () => Registration;
  readonly isDraining: () => boolean;
}

/** How often the state of the node is compared with what the registry was told. */
const checkEveryMs = 250;
const retryMsMin = 500;
const stopMsMax = 1_000;

export class Registrar {
  readonly #o: RegistrarOptions;
  /** The registration that was sent last, as JSON. Null stands for a deregistration. */
  #attempted: string | null | undefined;
  #dueMs = 0;
  #failuresInRow = 0;
  #running: Promise<void> = Promise.resolve();
  #cancel = (): void => undefined;
  #stopped: Promise<void> | null = null;
  #isRegistered = false;
  #failures = 0;
  #error: ErrorData | null = null;

  constructor(options: RegistrarOptions) {
    this.#o = options;
  }

  /** `error` is that of the latest call, if it failed. */
  get state(): { readonly isRegistered: boolean; readonly failures: number; readonly error: ErrorData | null } {
    return { isRegistered: this.#isRegistered, failures: this.#failures, error: this.#error };
  }

  start(): void {
    this.#running = this.#check();
  }

  /** Deregisters the node. If that takes too long, its entries are left to expire. Never rejects. */
  stop(): Promise<void> {
    this.#stopped ??= this.#deregisterAndClose();
    return this.#stopped;
  }

  async #deregisterAndClose(): Promise<void> {
    const { clock, connection, registration } = this.#o;
    this.#cancel();
    let isLate = false;
    const cancel = clock.after(stopMsMax, () => {
      isLate = true;
      connection.close();
    });
    await this.#running;
    const isDeregistered = this.#attempted === null && this.#error === null;
    if (!isLate && !isDeregistered) await this.#send(registration(), false);
    cancel();
    connection.close();
  }

  async #check(): Promise<void> {
    const { clock, isDraining } = this.#o;
    const registration = this.#o.registration();
    const wanted = isDraining() ? null : JSON.stringify(registration);
    if (wanted !== this.#attempted || clock.monotonicMs() >= this.#dueMs) {
      this.#attempted = wanted;
      await this.#send(registration, wanted !== null);
    }
    if (this.#stopped === null) this.#cancel = clock.after(checkEveryMs, () => this.start());
  }

  async #send(registration: Registration, isWanted: boolean): Promise<void> {
    const { connection, clock, log, ttlMs } = this.#o;
    const renewMs = ttlMs / 3;
    const startedMs = clock.monotonicMs();
    try {
      await connection.call((registry) =>
        isWanted ? registry.register(registration) : registry.deregister(registration),
      );
      if (isWanted !== this.#isRegistered)
        log.info({}, isWanted ? 'registered in the service registry' : 'deregistered from the service registry');
      this.#isRegistered = isWanted;
      this.#error = null;
      this.#failuresInRow = 0;
      this.#dueMs = isWanted ? startedMs + renewMs : Infinity;
    } catch (thrown) {
      const error = errorData(thrown);
      if (error.code !== this.#error?.code)
        log.warn(
          { code: error.code },
          `could not update the service registry; clients are not affected. ${error.text}`,
        );
      this.#isRegistered = false;
      this.#error = error;
      this.#failures++;
      this.#dueMs = clock.monotonicMs() + backoffMs(retryMsMin, this.#failuresInRow++, renewMs);
    }
  }
}
