/**
 * Runs the small steps in which snapshots are read, sent, written and deleted, between the other work of the core thread.
 *
 * Guarantees: steps take turns, and yield the thread after a short time. They never wait for the disk, and they keep to the limit of
 * `commit-governor.ts`. A step that sends waits until its link has drained, so bodies that a commit needs find a short queue.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { DeferrableRead, deferred } from '../../../runtime/store/cold-reads.ts';
import type { Store, StoreRead } from '../../../runtime/store/store.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import type { CommitGovernor } from './commit-governor.ts';
import { RateDebt } from './snapshot-throttle.ts';

const sliceMs = 2;
/** The longest time for which slices give way to a late commit. */
const yieldMsMax = 50;
/** The bytes that may wait for a link. Those in flight are in the socket's buffer and do not count. */
const queuedBytesMax = 256 * 1024;
/** A fast link drains within a few turns. A slow one is checked by a timer. */
const pollTurns = 3;
const pollMsMax = 16;
/** One step runs after this time even on a busy link, so that other traffic cannot starve a snapshot. */
const heldMsMax = 1_000;
/** A row costs about as much CPU as this many bytes of a body. */
const rowCostBytes = 1024;
const client = 'snapshot';

export interface BulkRead<Result> {
  /** The rows to load first, in overlapping requests. */
  readonly rows?: () => readonly StoreRead[];
  /** Has no side effects, because it is repeated if it meets a cold page. */
  readonly read: () => Result;
  /** Runs directly after `read`, so the result is current. */
  readonly done: (result: Result) => void;
  /** The node to which `done` sends. */
  readonly to?: NodeId | undefined;
}

export interface BulkSchedulerOptions {
  readonly store: Pick<Store, 'warm'>;
  readonly outgoing: Pick<MessageSender, 'bytesUnderWay'>;
  readonly governor: Pick<CommitGovernor, 'bytesPerSecond' | 'isCommitLate' | 'worked'>;
  readonly clock: Clock;
  /** Runs `act` as one event of the host, unless the host has stopped. */
  readonly event: (act: () => void) => void;
}

export class BulkScheduler {
  readonly #o: BulkSchedulerOptions;
  readonly #steps = new Set<{ readonly act: () => void; readonly to: NodeId | undefined }>();
  readonly #debt: RateDebt;
  #isDue = false;
  #idleTurns = 0;
  #ranMs = 0;
  readonly #sentMs = new Map<NodeId, number>();
  #cancel: (() => void) | undefined;

  constructor(options: BulkSchedulerOptions) {
    this.#o = options;
    this.#debt = new RateDebt(options.clock, () => options.governor.bytesPerSecond);
  }

  read<Result>({ rows, read, done, to }: BulkRead<Result>): void {
    const reading = new DeferrableRead(client);
    const attempt = (): void =>
      this.#add(() => {
        const result = reading.attempt(read, attempt);
        if (result !== deferred) done(result);
      }, to);
    if (rows === undefined) attempt();
    else this.#add(() => this.#o.store.warm(rows(), attempt, client));
  }

  /** Counts the work of a step against the limit. */
  spend(rows: number, bytes = 0): void {
    const cost = rows * rowCostBytes + bytes;
    this.#debt.add(cost);
    this.#o.governor.worked(cost);
  }

  stop(): void {
    this.#cancel?.();
  }

  #add(act: () => void, to?: NodeId): void {
    this.#steps.add({ act, to });
    this.#runSoon();
  }

  #runSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#cancel?.();
    this.#o.clock.soon(() => this.#o.event(() => this.#runSlice()));
  }

  #runSlice(): void {
    const { clock, governor } = this.#o;
    const startMs = clock.monotonicMs();
    const endMs = startMs + sliceMs;
    const yields = governor.isCommitLate && startMs - this.#ranMs < yieldMsMax;
    let hasRun = false;
    for (const step of this.#steps) {
      if (yields || this.#debt.waitMs > 0 || (hasRun && clock.monotonicMs() >= endMs)) break;
      if (step.to !== undefined && !this.#takeTurn(step.to)) continue;
      this.#steps.delete(step);
      step.act();
      hasRun = true;
      this.#ranMs = startMs;
    }

    this.#isDue = false;
    this.#idleTurns = hasRun ? 0 : this.#idleTurns + 1;
    if (this.#steps.size === 0) return;
    const { waitMs } = this.#debt;
    const delayMs = Math.ceil(waitMs) || Math.min(pollMsMax, this.#idleTurns - pollTurns);
    if (delayMs <= 0) this.#runSoon();
    else this.#cancel = clock.after(delayMs, () => this.#runSoon());
  }

  /** Returns false if a step that sends to the node has to wait. */
  #takeTurn(to: NodeId): boolean {
    const nowMs = this.#o.clock.monotonicMs();
    const isBusy = this.#o.outgoing.bytesUnderWay(to, 'bulk') >= queuedBytesMax;
    if (isBusy && nowMs - (this.#sentMs.get(to) ?? 0) < heldMsMax) return false;
    this.#sentMs.set(to, nowMs);
    return true;
  }
}
