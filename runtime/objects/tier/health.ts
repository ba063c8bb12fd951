/** What one node has seen of the object store: its failures, its speed, and the objects that are lost or corrupt. */
import type { Clock } from '../../base/clock.ts';
import { minuteMs } from '../../base/durations.ts';
import { type ErrorData, type OperationError, problemOf } from '../../base/errors.ts';
import type { NodeProblem } from '../../node/cluster-port.ts';
import { storeSlow, storeThrottling } from './codes.ts';

export const operations = ['upload', 'read', 'delete', 'list'] as const;
export type Operation = (typeof operations)[number];

/** A body that is stored as an object. */
export interface TieredBody {
  readonly hash: string;
  readonly name: string;
  readonly sizeBytes: number;
  readonly keyId: string;
}

export interface DamagedObject {
  readonly body: TieredBody;
  readonly error: ErrorData;
  /** When the damage was first and last seen, by the monotonic clock. */
  readonly firstMs: number;
  readonly lastMs: number;
}

/** Providers fail single requests routinely, so one failure or one slow request is not a problem. */
const timesInRowMin = 2;
const throttlesMin = 3;
const damagedMax = 1_000;
/** A request is slow if it takes longer than this, plus its bytes at 1 MB/s. */
const slowMs = 2_000;

export class StoreHealth {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #failures = new Map<Operation, { readonly error: ErrorData; readonly count: number }>();
  readonly #damaged = new Map<string, DamagedObject>();
  /** Of all operations together. */
  #failuresInRow = 0;
  #slow: { readonly error: ErrorData; readonly count: number } | null = null;
  #throttles: { readonly url: string; readonly atMs: number }[] = [];
  /** The store of the latest failed request. */
  failedUrl = '';
  readonly requests: Record<Operation, number> = { upload: 0, read: 0, delete: 0, list: 0 };
  readonly bytes: Record<Operation, number> = { upload: 0, read: 0, delete: 0, list: 0 };
  readonly seconds: Record<Operation, number> = { upload: 0, read: 0, delete: 0, list: 0 };
  /** By error code. */
  readonly errors = new Map<string, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  succeeded(operation: Operation, url: string, bytes: number, durationMs: number): void {
    this.#count(operation, durationMs);
    this.bytes[operation] += bytes;
    this.#failures.delete(operation);
    this.#failuresInRow = 0;
    // A listing has any number of pages, and an upload is read back.
    if (operation === 'list') return;
    const isSlow = durationMs > (slowMs + bytes / 1_000) * (operation === 'upload' ? 2 : 1);
    const detail = `the last request took ${(durationMs / 1_000).toFixed(1)} seconds`;
    this.#slow = isSlow ? { error: storeSlow(url, detail).data, count: (this.#slow?.count ?? 0) + 1 } : null;
  }

  /** @param isOfObject true if the store answered, and the failure concerns only one stored object */
  failed(operation: Operation, url: string, error: OperationError, durationMs: number, isOfObject: boolean): void {
    this.#count(operation, durationMs);
    this.errors.set(error.code, (this.errors.get(error.code) ?? 0) + 1);
    if (error.code === 'objectStoreThrottling') {
      this.#throttles = [...this.#throttles, { url, atMs: this.#clock.monotonicMs() }].slice(-throttlesMin);
    }
    if (isOfObject) return;
    this.failedUrl = url;
    const count = Math.max(++this.#failuresInRow, (this.#failures.get(operation)?.count ?? 0) + 1);
    this.#failures.set(operation, { error: error.data, count });
  }

  markDamaged(body: TieredBody, error: ErrorData): void {
    const known = this.#damaged.get(body.name);
    if (known === undefined && this.#damaged.size >= damagedMax) return;
    const lastMs = this.#clock.monotonicMs();
    this.#damaged.set(body.name, { body, error, firstMs: known?.firstMs ?? lastMs, lastMs });
  }

  /** Call this when the settings have changed, because the failures may concern a store that is no longer used. */
  forgetFailures(): void {
    this.#failures.clear();
    this.#failuresInRow = 0;
    this.#slow = null;
  }

  /** Call this when the object was found intact, or is no longer needed. */
  forgetDamage(name: string): void {
    this.#damaged.delete(name);
  }

  get damaged(): DamagedObject[] {
    return [...this.#damaged.values()];
  }

  /** True if the latest request of some kind failed or was slow. */
  get isSuspect(): boolean {
    return this.#failures.size > 0 || this.#slow !== null;
  }

  problems(): NodeProblem[] {
    const repeated = [...this.#failures.values(), ...(this.#slow === null ? [] : [this.#slow])];
    const errors = repeated.filter(({ count }) => count >= timesInRowMin).map(({ error }) => error);
    const [oldest] = this.#throttles;
    if (oldest && this.#throttles.length >= throttlesMin && this.#clock.monotonicMs() - oldest.atMs < minuteMs) {
      errors.push(storeThrottling(oldest.url).data);
    }
    const byCode = new Map(errors.map((error) => [error.code, asProblem(error, '')]));
    for (const [code, [first, ...others]] of Map.groupBy(this.#damaged.values(), ({ error }) => error.code)) {
      if (first) byCode.set(code, asProblem(first.error, others.length === 0 ? '' : ` (and ${others.length} more)`));
    }
    return [...byCode.values()];
  }

  #count(operation: Operation, durationMs: number): void {
    this.requests[operation]++;
    this.seconds[operation] += durationMs / 1_000;
  }
}

/** A status shows clauses, which start in lower case and have no final full stop. */
export function asProblem(error: ErrorData, suffix: string): NodeProblem {
  const clause = (text: string): string => text.charAt(0).toLowerCase() + text.slice(1).replace(/\.$/, '');
  return { code: error.code, what: clause(problemOf(error)) + suffix, cure: clause(error.fix ?? 'see the log') };
}
