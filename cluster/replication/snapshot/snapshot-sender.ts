/**
 * Serves snapshot parts to followers on request.
 *
 * Guarantees: at most two snapshots at a time. Only committed state is read. A row that fails its checksum is sent only if no
 * other node has a better replica, and the receiver then sees it as corrupt too.
 * Leaves to others: retaining the log after the base (`../log/compaction.ts`), resuming after a broken link
 * (`snapshot-receiver.ts`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { openRow, CorruptRowError } from '../../../runtime/codec/row.ts';
import { keyspace, type RowKey } from '../../../runtime/store/keys.ts';
import type { ReadableStore } from '../../../runtime/store/layered-store.ts';
import { readPart } from './snapshot-parts.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import { hasMajorityWithout, isWholeElsewhere } from '../recovery/quarantine.ts';
import type { ShardBodies } from '../bodies/shard-bodies.ts';
import { type CopyPart, encodeHost } from '../wire/wire.ts';

const copiesMax = 2;
/** A copy that asks nothing for so long gives its place to another. The bodies of a part may take many seconds. */
const quietMsMax = 30_000;

interface Asked {
  readonly group: HostedGroup;
  readonly to: NodeId;
  readonly base: number;
  readonly after: string | null;
}

/** One under way, by the part that was asked for last. */
interface Copy {
  readonly asked: Asked;
  atMs: number;
}

export interface SnapshotSenderOptions {
  readonly store: ReadableStore;
  readonly shardBodies: ShardBodies;
  readonly outgoing: MessageSender;
  readonly clock: Clock;
  /** A row of the state is rotten here. True: it was given up for that of another node, and there is no copy to give. */
  readonly rotten: (group: HostedGroup, key: RowKey) => boolean;
}

export class SnapshotSender {
  readonly #o: SnapshotSenderOptions;
  readonly #active = new Map<string, Copy>();
  readonly #waiting = new Map<string, Asked>();
  #isFilling = false;

  constructor(options: SnapshotSenderOptions) {
    this.#o = options;
  }

  /** Whoever waits asks again every now and then, so what it asked last counts. */
  wanted(group: HostedGroup, to: NodeId, base: number, after: string | null): void {
    const nowMs = this.#o.clock.monotonicMs();
    // Whoever copies from a leader that was followed by another tells that one when it is done.
    for (const [name, { asked, atMs }] of this.#active) {
      if (nowMs - atMs > quietMsMax || asked.group.raft.role !== 'leader') this.#active.delete(name);
    }
    const name = nameOf(group, to);
    const asked = { group, to, base, after };
    this.#waiting.delete(name);
    if (!this.#active.has(name) && this.#active.size >= copiesMax) this.#waiting.set(name, asked);
    else this.#begin(name, asked);
  }

  ended(group: HostedGroup, to: NodeId): void {
    const name = nameOf(group, to);
    // One that waits here although it is over would take a place for which nobody asks.
    this.#waiting.delete(name);
    this.#free(name);
  }

  /** The node is suspect: it asks again when it is back, and others need not wait for it. */
  missed(node: NodeId): void {
    for (const [name, { to }] of this.#waiting) if (to === node) this.#waiting.delete(name);
    for (const [name, { asked }] of [...this.#active]) if (asked.to === node) this.#free(name);
  }

  #free(name: string): void {
    this.#active.delete(name);
    // One that is begun may be over at once: then the loop goes on, and not a call within a call for each that waits.
    if (this.#isFilling) return;
    this.#isFilling = true;
    for (const [next, asked] of this.#waiting) {
      if (this.#active.size >= copiesMax) break;
      this.#waiting.delete(next);
      this.#begin(next, asked);
    }
    this.#isFilling = false;
  }

  /** It has its place while it waits. */
  #begin(name: string, asked: Asked): void {
    const copy: Copy = { asked, atMs: this.#o.clock.monotonicMs() };
    this.#active.set(name, copy);
    this.#o.shardBodies.whenKnown(() => {
      // It may have lost its place while it waited, or have asked again.
      if (this.#active.get(name) === copy) this.#give(name, copy);
    });
  }

  #give(name: string, copy: Copy): void {
    const { group, to, base, after } = copy.asked;
    const { shard, applied, raft } = group;
    // It asks again, or is told by another leader to begin anew. Served or not: what is applied is committed, and the leader
    // may need just this member for a majority.
    if (raft.role !== 'leader' || applied.index < base) {
      this.#free(name);
      return;
    }
    const { outgoing, clock, rotten } = this.#o;
    const { rows, next, isLast } = readPart(this.#o, shard, after);
    const bad = rows.filter(({ value }) => isCorrupt(value));
    // Before it serves it gives nothing up: it is asked again, if it can come to serve without this copy.
    const isEarly = bad.length > 0 && !raft.serves && isWholeElsewhere(group) && hasMajorityWithout(group, to);
    if (isEarly || bad.some(({ key }) => rotten(group, key))) {
      this.#free(name);
      return;
    }
    copy.atMs = clock.monotonicMs();
    const end = isLast ? { index: applied.index, hash: applied.hash, timeMs: applied.timeMs } : null;
    let bytes = 0;
    const flat: (string | Uint8Array)[] = [];
    for (const { key, value } of rows) {
      if (bad.length > 0 && isRecord(key) && isCorrupt(value)) continue;
      flat.push(key, value);
      bytes += key.length + value.byteLength;
    }
    const part: CopyPart = { rows: flat, next, end };
    outgoing.send(to, 'bulk', encodeHost(shard, { kind: 'copy', base, after, part }), bytes);
  }
}

/**
 * What is known of the past alone. Without such a row nothing is taken for something else, as a mailbox that lacks its head would
 * be for a new one; and whoever cleans up old ones cannot read past a rotten one.
 */
const isRecord = (key: RowKey): boolean =>
  key.startsWith(`${keyspace.event}\0`) || key.startsWith(`${keyspace.dedup}\0`);

function isCorrupt(row: Uint8Array): boolean {
  try {
    openRow(row);
    return false;
  } catch (error) {
    if (error instanceof CorruptRowError) return true;
    throw error;
  }
}

const nameOf = ({ shard }: HostedGroup, to: NodeId): string => `${shard} ${to}`;
