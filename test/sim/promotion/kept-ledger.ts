/**
 * Which accepted mails a promotion may not lose. It follows the entries that carry each mail and looks for them in the logs of the
 * survivors; it believes nothing that the promotion says of them.
 */
import { mailboxes } from '../../../actors/user-data/mailbox/protocol.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import { type NodeId, type ShardId, shardId } from '../../../runtime/base/ids.ts';
import type { SentMail } from '../oracle/mail-ledger.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import type { LogEvents } from '../../../library/simulator/watched-log.ts';

interface Carrier {
  readonly shard: ShardId;
  readonly term: number;
  readonly index: number;
  /** Where it puts the mail; null: on its way there, or out. */
  readonly mailboxId: string | null;
  readonly isAfterLoss: boolean;
  isCommitted: boolean;
  keptBy: NodeId | null;
}

export class KeptLedger {
  /** Those who are lost are dead: whatever is committed from now on is so on a survivor. */
  isAfterLoss = false;
  readonly #shardCount: number;
  /** By the hash of the body, oldest first. */
  readonly #carriers = new Map<string, Carrier[]>();
  /** Of which a survivor has a whole copy. */
  readonly #whole = new Set<ShardId>();

  constructor(shardCount: number) {
    this.#shardCount = shardCount;
  }

  get isAllWhole(): boolean {
    return this.#whole.size === this.#shardCount;
  }

  isWhole(mailboxId: string): boolean {
    return this.#whole.has(shardOf(mailboxes.kind, mailboxId, this.#shardCount));
  }

  /** Of one life. @param next is told of it all, too */
  watch(next: LogEvents): Omit<LogEvents, 'served'> {
    const open = new Set<Carrier>();
    return {
      appended: (shard, term, index, writeSet) => {
        next.appended(shard, term, index, writeSet);
        for (const { hash, owner } of writeSet.holds.filter(({ held }) => held)) {
          const mailboxId = owner[1] === mailboxes.kind ? String(owner[2]) : null;
          const { isAfterLoss } = this;
          const carrier = { shard, term, index, mailboxId, isAfterLoss, isCommitted: false, keptBy: null };
          this.#carriers.set(hash, [...(this.#carriers.get(hash) ?? []), carrier]);
          open.add(carrier);
        }
      },
      committed: (shard, index) => {
        next.committed(shard, index);
        for (const carrier of open) {
          if (carrier.shard !== shard || carrier.index > index) continue;
          carrier.isCommitted = true;
          open.delete(carrier);
        }
      },
      lost: (shard) => {
        next.lost(shard);
        // Another leader may put something else in their place.
        for (const carrier of open) if (carrier.shard === shard) open.delete(carrier);
      },
    };
  }

  /** Before the promotion, when all that came from the lost nodes is on this one's disk. */
  lookAt({ id, node }: Machine): void {
    const { host } = node!;
    for (let shard = 0; shard < this.#shardCount; shard++)
      if (host.holds(shardId(shard))) this.#whole.add(shardId(shard));
    for (const carriers of this.#carriers.values()) {
      for (const carrier of carriers.filter(({ shard }) => host.holds(shard))) {
        const { shard, index, term } = carrier;
        const isInLog = host.places(shard).some((place) => place.index === index && place.term === term);
        if (isInLog || host.committedIndex(shard) >= index) carrier.keptBy ??= id;
      }
    }
  }

  /** A survivor has a delivery of a deposed leader, whose UID a later leader may have given to another mail. */
  isForked(mailboxId: string): boolean {
    const all = [...this.#carriers.values()].flat().filter((carrier) => carrier.mailboxId === mailboxId);
    const lost = all.filter(({ isCommitted, keptBy }) => isCommitted && keptBy === null);
    return all.some(
      ({ isCommitted, keptBy, term }) => !isCommitted && keptBy !== null && lost.some((other) => other.term > term),
    );
  }

  /** Why the accepted mail must be in that mailbox; null: it may be lost. */
  whyOwed(mail: SentMail, mailboxId: string): string | null {
    if (!this.isWhole(mailboxId)) return null;
    const all = this.#carriers.get(mail.body.hash) ?? [];
    const delivering = all.filter((carrier) => carrier.mailboxId === mailboxId);
    // A spool lets go of what it has delivered, also to a copy that is lost. Until then its own entry is enough.
    const isSpooled = this.isAllWhole && delivering.every(({ isAfterLoss }) => isAfterLoss);
    const enough = isSpooled ? [...delivering, ...all.slice(0, 1)] : delivering;
    for (const { shard, index, isCommitted, isAfterLoss, keptBy } of enough) {
      if (isCommitted && (isAfterLoss || keptBy !== null))
        return `was entry ${index} of shard ${shard} on ${keptBy ?? 'a survivor'}`;
    }
    return null;
  }
}
