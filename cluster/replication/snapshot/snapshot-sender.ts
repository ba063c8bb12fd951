/**
 * Serves snapshot parts to followers on request.
 *
 * Guarantees: at most four snapshots at a time, those of the shards with the fewest replicas first. Only committed state is read,
 * and parts leave in the order in which they were read. A row that fails its checksum is sent only if no other node has a better
 * replica, and the receiver then sees it as corrupt too.
 * Leaves to others: retaining the log after the base (`../log/compaction.ts`), resuming after a broken link
 * (`snapshot-receiver.ts`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { openRow, CorruptRowError } from '../../../runtime/codec/row.ts';
import { keyspace, type RowKey } from '../../../runtime/store/keys.ts';
import type { StoredRow } from '../../../runtime/store/store.ts';
import { loadPart, type PartSource, partsPerRequest, readPart, type StatePart } from './snapshot-parts.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import { hasMajorityWithout, isWholeElsewhere } from '../recovery/quarantine.ts';
import { type CopyPart, encodeHost } from '../wire/wire.ts';

const copiesMax = 4;
/** A copy that asks nothing for so long gives its place to another. The bodies of a part may take many seconds. */
const quietMsMax = 30_000;

interface Asked {
  readonly group: HostedGroup;
  readonly to: NodeId;
  readonly base: number;
  readonly after: string | null;
  readonly bytesMax: number;
}

/** One under way, by the part that was asked for last. */
interface Copy {
  readonly asked: Asked;
  atMs: number;
  /** The parts and bytes that have answered the request so far. */
  parts: number;
  bytes: number;
  /** The cursor of the part that is being read. Undefined when the request is answered. */
  reading: string | null | undefined;
}

export interface SnapshotSenderOptions extends PartSource {
  readonly metadataShard: number | undefined;
  readonly outgoing: MessageSender;
  readonly clock: Clock;
  /** A row of the state is rotten here. True: it was given up for that of another node, and there is no copy to give. */
  readonly rotten: (group: HostedGroup, key: RowKey) => boolean;
}

export class SnapshotSender {
  readonly #o: SnapshotSenderOptions;
  readonly #active = new Map<string, Copy>();
  readonly #waiting = new Map<string, Asked>();

  constructor(options: SnapshotSenderOptions) {
    this.#o = options;
  }

  /** Whoever waits asks again every now and then, so what it asked last counts. */
  wanted(group: HostedGroup, to: NodeId, base: number, after: string | null, bytesMax = 0): void {
    const nowMs = this.#o.clock.monotonicMs();
    // Whoever copies from a leader that was followed by another tells that one when it is done.
    for (const [name, { asked, atMs }] of this.#active) {
      if (nowMs - atMs > quietMsMax || asked.group.raft.role !== 'leader') this.#active.delete(name);
    }
    const name = nameOf(group, to);
    const copy = this.#active.get(name);
    // To start again at each repetition would never finish a read that is slower than the receiver's timeout.
    if (copy?.asked.base === base && copy.reading === after) {
      copy.atMs = nowMs;
      return;
    }
    // Each request competes for its slot again, so that a shard at greater risk need not wait for the end of a large one.
    this.#waiting.set(name, { group, to, base, after, bytesMax });
    this.#free(name);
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
    if (this.#active.size >= copiesMax) return;
    // Among equals, a snapshot keeps its slot, and one that has started comes before a new one.
    const queue = [...this.#waiting]
      .map(([next, asked]) => ({
        next,
        asked,
        risk: this.#rank(asked.group),
        turn: next === name ? 0 : asked.after === null ? 2 : 1,
      }))
      .sort((a, b) => a.risk - b.risk || a.turn - b.turn);
    for (const { next, asked } of queue) {
      if (this.#active.size >= copiesMax) break;
      this.#waiting.delete(next);
      if (!mayGive(asked)) continue;
      const copy: Copy = { asked, atMs: this.#o.clock.monotonicMs(), parts: 0, bytes: 0, reading: undefined };
      this.#active.set(next, copy);
      this.#read(next, copy, asked.after, 0);
    }
  }

  /** The number of other complete replicas that are up. The metadata shard comes first, because all nodes wait for it. */
  #rank({ shard, raft }: HostedGroup): number {
    if (shard === this.#o.metadataShard) return -1;
    return raft.others.filter(
      ({ isVoter, isWitness, isAlive, isInstalling, state }) =>
        isVoter && !isWitness && isAlive && !isInstalling && state !== 'snapshot',
    ).length;
  }

  #read(name: string, copy: Copy, cursor: string | null, lastRows: number): void {
    const { group, to } = copy.asked;
    copy.reading = cursor;
    loadPart(this.#o, readPart, { shard: group.shard, cursor, lastRows, to }, (part) => {
      copy.reading = undefined;
      // It may have lost its place while it waited, or have asked again.
      if (this.#active.get(name) !== copy) return;
      if (mayGive(copy.asked)) this.#give(name, copy, cursor, part);
      else this.#free(name);
    });
  }

  #give(name: string, copy: Copy, after: string | null, { rows, next, isLast }: StatePart<StoredRow>): void {
    const { group, to, base, bytesMax } = copy.asked;
    const { shard, applied, raft } = group;
    const { outgoing, clock, rotten, scheduler } = this.#o;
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
    scheduler.spend(rows.length, bytes);
    copy.parts++;
    copy.bytes += bytes;
    const hasMore = !isLast && copy.parts < partsPerRequest && copy.bytes < bytesMax;
    const part: CopyPart = { rows: flat, next, end, hasMore };
    outgoing.send(to, 'bulk', encodeHost(shard, { kind: 'copy', base, after, part }), bytes);
    if (hasMore) this.#read(name, copy, next, rows.length);
  }
}

/**
 * If false, the receiver asks again, or another leader restarts the snapshot. The shard need not be served: what is applied is
 * committed, and the leader may need this member for a majority.
 */
const mayGive = ({ group, base }: Asked): boolean => group.raft.role === 'leader' && group.applied.index >= base;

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
