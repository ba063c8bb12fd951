/**
 * Limits the catch-up traffic to one node: old entries are held back while a few megabytes are already in flight.
 *
 * When a node returns, hundreds of shards have entries for it. Reading and packing them all in one turn would block the leader
 * for seconds and overflow the link's send buffer. Commits may be waiting for entries that are still in memory, so those are
 * held back only if the leader writes so much faster than the link carries that the buffer would overflow.
 *
 * Old entries also wait while their batches are loaded from the disk, and when other groups have used up the turn.
 *
 * Guarantees: a group that was held back is always resumed.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { Store } from '../../../runtime/store/store.ts';
import { batchKey, dataKey } from '../log/batch.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from './message-sender.ts';

/** Bytes in flight to one node, above which catch-up waits. */
const underWayBytesMax = 4 * 1024 * 1024;
const lookedEveryMs = 20;
/** No further group starts to read old entries once a turn has taken this long. */
const sliceMs = 10;
/**
 * One group is resumed in each such interval anyway, so that other traffic cannot starve catch-up. The exception is a link with
 * more than `fullBytes` in flight, which is close to being closed as stalled.
 */
const heldMsMax = 250;
const fullBytes = 4 * underWayBytesMax;
/** The limit for entries in memory: half of the send buffer. */
const recentBytesMax = 2 * fullBytes;

export interface CatchUpThrottleOptions {
  readonly tree: Pick<Store, 'warm'>;
  readonly outgoing: MessageSender;
  readonly clock: Clock;
  /** Runs `act` as one event of the host. */
  readonly event: (act: () => void) => void;
  /** Makes the core resend what the member has not acknowledged. */
  readonly sendAgain: (group: HostedGroup, to: NodeId) => void;
}

export class CatchUpThrottle {
  readonly #o: CatchUpThrottleOptions;
  /** The value is true if the group waits to send old entries. */
  readonly #waiting = new Map<NodeId, Map<HostedGroup, boolean>>();
  readonly #sentMs = new Map<NodeId, number>();
  #isAsked = false;
  /** Shard and node of the appends whose batches are being loaded. */
  readonly #loading = new Set<string>();
  /** Those that were loaded and not sent yet. They are not checked again, because their pages may not all fit into memory. */
  readonly #loaded = new Set<string>();
  /** When this turn first read old entries, and for which group it did so last. */
  #slice: { readonly startMs: number; group: HostedGroup } | null = null;
  /** The group being resumed, which may send regardless of the limit. */
  #released: HostedGroup | null = null;

  constructor(options: CatchUpThrottleOptions) {
    this.#o = options;
  }

  /** Returns true if the entries must not be sent now. `sendAgain` is then called later. */
  mustWait(group: HostedGroup, to: NodeId, isOld: boolean): boolean {
    const isLate = isOld && this.#slice?.group !== group && this.#isSliceOver;
    const isHeld = isLate || this.#isFull(to, isOld ? underWayBytesMax : recentBytesMax);
    if (this.#released === group || !isHeld) return false;
    const groups = this.#waiting.get(to) ?? new Map<HostedGroup, boolean>();
    this.#waiting.set(to, groups.set(group, isOld || groups.get(group) === true));
    this.#later();
    return true;
  }

  /** Like `mustWait`, for old entries that are about to be read back: true if that would wait for the disk. */
  mustLoad(group: HostedGroup, to: NodeId, entries: readonly { readonly index: number }[]): boolean {
    const { tree, clock, event, sendAgain } = this.#o;
    const name = `${group.shard} ${to}`;
    if (this.#loading.has(name)) return true;
    if (this.#slice === null) clock.soon(() => (this.#slice = null));
    this.#slice ??= { startMs: clock.monotonicMs(), group };
    this.#slice.group = group;
    if (this.#loaded.delete(name)) return false;

    const batches = new Set(entries.map(({ index }) => group.entry(index)?.batch ?? 0));
    const rows = [...batches].flatMap((batch) => [batchKey(batch), dataKey(batch)]);
    let isHeld = false;
    const loaded = (): void => {
      this.#loading.delete(name);
      if (!isHeld) return;
      this.#loaded.add(name);
      event(() => sendAgain(group, to));
    };
    this.#loading.add(name);
    tree.warm(rows, loaded, 'catch-up');
    isHeld = this.#loading.has(name);
    return isHeld;
  }

  get #isSliceOver(): boolean {
    return this.#slice !== null && this.#o.clock.monotonicMs() - this.#slice.startMs >= sliceMs;
  }

  #isFull(to: NodeId, bytesMax = underWayBytesMax): boolean {
    return this.#o.outgoing.bytesUnderWay(to, 'log') > bytesMax;
  }

  #later(): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    this.#o.clock.after(this.#isSliceOver ? 1 : lookedEveryMs, () => {
      this.#isAsked = false;
      this.#o.event(() => this.#goOn());
    });
  }

  #goOn(): void {
    const nowMs = this.#o.clock.monotonicMs();
    for (const [to, groups] of this.#waiting) {
      for (const [group, isOld] of [...groups]) {
        if (isOld || this.#isFull(to, recentBytesMax)) continue;
        groups.delete(group);
        this.#o.sendAgain(group, to);
      }
      for (const group of [...groups.keys()]) {
        const isDue = nowMs >= (this.#sentMs.get(to) ?? 0) + heldMsMax && !this.#isFull(to, fullBytes);
        if ((this.#isFull(to) || this.#isSliceOver) && !isDue) break;
        groups.delete(group);
        this.#sentMs.set(to, nowMs);
        this.#released = group;
        this.#o.sendAgain(group, to);
        this.#released = null;
      }
      if (groups.size === 0) this.#waiting.delete(to);
      else this.#later();
    }
  }
}
