/**
 * Holds entries back that a member missed for long, while much is on its way to it already.
 *
 *     hundreds of shards have something for who comes back ──> some megabytes leave ──> the rest when those are gone
 *
 * Why: read from the disk and packed in one turn, all of them kept a leader from its work for seconds, and were more than a link
 * lets wait before it takes its peer for dead. Entries that are in memory still are few, and mail may wait for them: they leave at once.
 *
 * Promises: what was held back is asked for again, however often.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from './message-sender.ts';

/** On its way to one node. */
const underWayBytesMax = 4 * 1024 * 1024;
const lookedEveryMs = 20;
/**
 * One group goes all the same in so long: a link that other things keep full must not hold it back for ever. Not with so much on its way
 * that the link would soon be taken for dead.
 */
const heldMsMax = 250;
const fullBytes = 4 * underWayBytesMax;

export interface CatchingUpOptions {
  readonly outgoing: MessageSender;
  readonly clock: Clock;
  /** Runs what is due as one event of the host. */
  readonly event: (act: () => void) => void;
  /** The core sends to the member what it has not acked. */
  readonly sendAgain: (group: HostedGroup, to: NodeId) => void;
}

export class CatchUpThrottle {
  readonly #o: CatchingUpOptions;
  readonly #waiting = new Map<NodeId, Set<HostedGroup>>();
  readonly #sentMs = new Map<NodeId, number>();
  #isAsked = false;
  /** May go, however much is on its way. */
  #released: HostedGroup | null = null;

  constructor(options: CatchingUpOptions) {
    this.#o = options;
  }

  /** True: they are not sent now, and `sendAgain` follows. */
  mustWait(group: HostedGroup, to: NodeId): boolean {
    if (this.#released === group || !this.#isFull(to)) return false;
    const groups = this.#waiting.get(to) ?? new Set();
    this.#waiting.set(to, groups.add(group));
    this.#later();
    return true;
  }

  #isFull(to: NodeId, bytesMax = underWayBytesMax): boolean {
    return this.#o.outgoing.bytesUnderWay(to, 'log') > bytesMax;
  }

  #later(): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    this.#o.clock.after(lookedEveryMs, () => {
      this.#isAsked = false;
      this.#o.event(() => this.#goOn());
    });
  }

  #goOn(): void {
    const nowMs = this.#o.clock.monotonicMs();
    for (const [to, groups] of this.#waiting) {
      for (const group of [...groups]) {
        const isDue = nowMs >= (this.#sentMs.get(to) ?? 0) + heldMsMax && !this.#isFull(to, fullBytes);
        if (this.#isFull(to) && !isDue) break;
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
