/**
 * Looks up `mesh.seeds` while no other node is reachable, so that nodes find each other after all addresses have changed.
 *
 * Guarantees: an address is kept until a later lookup replaces it. One failing seed does not hide the others.
 * Leaves to others: DNS, files and registries (`seed-lookup.ts`), dialling and authentication (`cluster/mesh/`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';

export interface SeedsOptions {
  /** As the configuration has them. */
  readonly entries: readonly string[];
  readonly clock: Clock;
  /** All `host:port` that an entry stands for. */
  lookUp(entry: string): Promise<readonly string[]>;
  /** No other node is linked, and there are others. */
  isAlone(): boolean;
  /** There are other places than before. */
  changed(): void;
  failed(entry: string, error: unknown): void;
}

/** Records of containers that were just started come late, and nobody waits for anything else. */
const lookEveryMs = 5_000;

export class Seeds {
  readonly #o: SeedsOptions;
  readonly #found = new Map<string, readonly string[]>();
  /** Entries that failed last time: said once. */
  readonly #failing = new Set<string>();
  #cancel = (): void => undefined;
  #isStopped = false;

  constructor(options: SeedsOptions) {
    this.#o = options;
  }

  /** `host:port`, none twice. */
  get addresses(): readonly string[] {
    return [...new Set([...this.#found.values()].flat())];
  }

  start(): void {
    if (this.#o.entries.length > 0) void this.#look();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  async #look(): Promise<void> {
    const { entries, clock, isAlone } = this.#o;
    if (isAlone()) await Promise.all(entries.map((entry) => this.#lookUp(entry)));
    if (!this.#isStopped) this.#cancel = clock.after(lookEveryMs, () => void this.#look());
  }

  async #lookUp(entry: string): Promise<void> {
    try {
      const found = await this.#o.lookUp(entry);
      const before = this.addresses.join();
      if (found.length > 0) this.#found.set(entry, found);
      this.#failing.delete(entry);
      // Reported at once, so that a seed that hangs does not delay the others.
      if (!this.#isStopped && this.addresses.join() !== before) this.#o.changed();
    } catch (error) {
      if (!this.#failing.has(entry)) this.#o.failed(entry, error);
      this.#failing.add(entry);
    }
  }
}
