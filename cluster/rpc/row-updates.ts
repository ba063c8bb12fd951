/**
 * Notifies subscribers on any node that a row of an actor changed, for clients that wait for mailbox updates.
 *
 *     current replica    ── entries applied? ──> the row's checksum differs ──────────┐
 *     none, or it lags   ── all such rows at once ──> their leaders ── checksums ─────┴──> changed
 *
 * Guarantees: a change is reported within `askEveryMs` plus a round trip, also across a failover or move. Writers pay nothing.
 * A new subscriber is notified once, because it may have missed a change. Whatever fails, a subscriber is either notified of a
 * change within 15 seconds, or told that the shard is unreachable (`shard-doubts.ts`).
 * Leaves to others: finding what changed. This is only a hint; the subscriber reads from the leader.
 */
import type { Clock } from '../../runtime/base/clock.ts';
import { fallback, OperationError } from '../../runtime/base/errors.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import { isKeyText, joinKey, type RowKey, statePrefix } from '../../runtime/store/keys.ts';
import type { ReadableStore } from '../../runtime/store/layered-store.ts';
import { coreMethod } from '../../runtime/threads/core-method.ts';
import { ShardDoubts, type ShardDoubtsOptions } from './shard-doubts.ts';

export interface RowUpdatesOptions {
  readonly clock: Clock;
  readonly store: Pick<ReadableStore, 'get'>;
  readonly shardOf: (kind: string, key: string) => ShardId;
  /** Whether a whole copy of the shard is here. */
  readonly holds: (shard: ShardId) => boolean;
  /** Grows with whatever is applied to it. */
  readonly appliedIndex: (shard: ShardId) => number;
  /** True if this node leads the shard, or its replica had all committed entries a moment ago. */
  readonly isCurrent: (shard: ShardId) => boolean;
  /** Gathers the proofs for the next calls of `isCurrent`. */
  readonly askPeers: () => void;
  readonly leaderOf: (shard: ShardId) => NodeId | null;
  /** True if the peer is up and still claims to lead the shard. */
  readonly isLeading: (node: NodeId, shard: ShardId) => boolean;
  readonly probe: ShardDoubtsOptions['probe'];
  /** @throws {OperationError} `unknownTopic`: an older node */
  readonly inspectAt: (node: NodeId, topic: string, argument: unknown) => Promise<unknown>;
}

/** The name of a row: kind and key of its actor, and its own key, which has one part. */
export type RowName = readonly [kind: string, key: string, row: string];

/** What peers ask each other for: a list of names, answered by a list of checksums. */
export const rowMarksTopic = 'rowMarks';

/** Calls `RowUpdates.isBehind` of this node, for its report of rest. */
export const rowUpdatesBehind = coreMethod<void, boolean>('rowUpdatesBehind');

const lookEveryMs = 150;
const askEveryMs = 600;
const looksPerCheck = 7;
/** Of one question: 64 KiB at most. */
const namesMax = 500;
const partCharactersMax = 320;

/** Receives true if the row may have changed, and false if this node can no longer tell. */
type RowListener = (isReachable: boolean) => void;

interface FollowedRow {
  readonly name: RowName;
  readonly key: RowKey;
  readonly shard: ShardId;
  readonly listeners: Set<RowListener>;
  /** Undefined: not looked at yet. */
  mark: number | undefined;
}

interface FollowedShard {
  readonly rows: Map<RowKey, FollowedRow>;
  /** When it was looked at last; -1: a row was added since. */
  applied: number;
  /** The result of `isCurrent` at the last check. */
  isCurrent: boolean;
  /** True if the leader has answered since the last check. */
  isAnswered: boolean;
}

type Question = readonly [leader: NodeId, rows: readonly FollowedRow[]];

export class RowUpdates {
  readonly #o: RowUpdatesOptions;
  readonly #shards = new Map<ShardId, FollowedShard>();
  readonly #doubts: ShardDoubts;
  #cancel: (() => void) | null = null;
  #looks = 0;
  #lastAskedMs = Number.NEGATIVE_INFINITY;

  constructor(options: RowUpdatesOptions) {
    this.#o = options;
    this.#doubts = new ShardDoubts({
      probe: options.probe,
      maybeChanged: (shard) => this.#notifyAll(shard),
      unreachable: (shard) => this.#notifyAll(shard),
    });
  }

  /** @returns what ends it */
  follow(name: RowName, changed: RowListener): () => void {
    const key = this.#keyOf(name);
    const shard = this.#o.shardOf(name[0], name[1]);
    const followed = this.#shards.get(shard) ?? {
      rows: new Map<RowKey, FollowedRow>(),
      applied: -1,
      isCurrent: true,
      isAnswered: false,
    };
    this.#shards.set(shard, followed);
    const row = followed.rows.get(key) ?? { name, key, shard, listeners: new Set(), mark: undefined };
    followed.rows.set(key, row);
    const own: RowListener = (isReachable) => changed(isReachable);
    row.listeners.add(own);
    row.mark = undefined;
    followed.applied = -1;
    this.#cancel ??= this.#later();
    return () => {
      row.listeners.delete(own);
      if (row.listeners.size > 0 || followed.rows.get(key) !== row) return;
      followed.rows.delete(key);
      if (followed.rows.size > 0) return;
      this.#shards.delete(shard);
      this.#doubts.forget(shard);
      if (this.#shards.size > 0) return;
      this.#cancel?.();
      this.#cancel = null;
    };
  }

  /** What a peer asks for: 0 for a row that is not here. */
  marksOf(names: unknown): readonly number[] {
    if (!Array.isArray(names) || names.length > namesMax || !names.every(isName)) return [];
    return names.map((name) => this.#markOf(this.#keyOf(name)));
  }

  /** Returns true if a followed row has changed, here or at its leader, and its subscribers have yet to be notified. */
  async isBehind(): Promise<boolean> {
    const followed = [...this.#shards].map(([shard, { rows }]) => ({ shard, rows: [...rows.values()] }));
    const held = followed.filter(({ shard }) => this.#o.holds(shard)).flatMap(({ rows }) => rows);
    if (held.some((row) => row.mark !== this.#markOf(row.key))) return true;

    // A replica may not have applied the change yet, so the leaders are asked for the held rows too.
    const differs = async ([leader, rows]: Question): Promise<boolean> => {
      const names = rows.map(({ name }) => name);
      const marks = await this.#o.inspectAt(leader, rowMarksTopic, names).catch(fallback(null));
      return Array.isArray(marks) && marks.some((mark, at) => mark !== rows[at]?.mark);
    };
    const questions = [...this.#questionsAbout(followed.flatMap(({ rows }) => rows))];
    return (await Promise.all(questions.map(differs))).includes(true);
  }

  #later(): () => void {
    return this.#o.clock.after(lookEveryMs, () => {
      this.#cancel = this.#later();
      if (++this.#looks % looksPerCheck === 0) this.#check();
      this.#look();
    });
  }

  #check(): void {
    for (const [shard, followed] of [...this.#shards]) {
      followed.isCurrent = this.#o.isCurrent(shard);
      if (followed.isCurrent || followed.isAnswered) this.#doubts.proven(shard);
      else this.#doubts.unproven(shard);
      followed.isAnswered = false;
    }
    this.#o.askPeers();
  }

  #look(): void {
    const { holds, appliedIndex, clock } = this.#o;
    const elsewhere: FollowedRow[] = [];
    for (const [shard, followed] of [...this.#shards]) {
      if (!holds(shard) || !followed.isCurrent) {
        elsewhere.push(...followed.rows.values());
        followed.applied = -1;
        // A new subscriber would otherwise hear nothing.
        if (this.#doubts.isUnreachable(shard))
          for (const row of [...followed.rows.values()]) this.#marked(row, row.mark ?? 0);
        continue;
      }
      const applied = appliedIndex(shard);
      if (applied === followed.applied) continue;
      followed.applied = applied;
      for (const row of [...followed.rows.values()]) this.#marked(row, this.#markOf(row.key));
    }
    if (elsewhere.length === 0 || clock.monotonicMs() - this.#lastAskedMs < askEveryMs) return;
    this.#lastAskedMs = clock.monotonicMs();
    for (const [leader, rows] of this.#questionsAbout(elsewhere)) void this.#askFor(leader, rows);
  }

  *#questionsAbout(rows: readonly FollowedRow[]): Generator<Question> {
    const byLeader = Map.groupBy(rows, ({ shard }) => this.#o.leaderOf(shard));
    for (const [leader, asked] of byLeader) {
      if (leader === null) continue;
      for (let at = 0; at < asked.length; at += namesMax) yield [leader, asked.slice(at, at + namesMax)];
    }
  }

  async #askFor(leader: NodeId, rows: readonly FollowedRow[]): Promise<void> {
    try {
      const names = rows.map(({ name }) => name);
      const marks = await this.#o.inspectAt(leader, rowMarksTopic, names);
      if (!Array.isArray(marks)) return;
      for (const [at, mark] of (marks as readonly unknown[]).entries()) {
        const row = rows[at];
        if (typeof mark !== 'number' || row === undefined) continue;
        this.#marked(row, mark);
        // A former leader answers too, from a replica that may be cut off.
        const followed = this.#shards.get(row.shard);
        if (followed?.isAnswered === false) followed.isAnswered = this.#o.isLeading(leader, row.shard);
      }
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      // It is of before this was known: whoever follows has to look for himself.
      if (error.code === 'unknownTopic') for (const row of rows) this.#notify(row);
    }
  }

  #marked(row: FollowedRow, mark: number): void {
    if (mark === row.mark) return;
    row.mark = mark;
    this.#notify(row);
  }

  #notifyAll(shard: ShardId): void {
    for (const row of [...(this.#shards.get(shard)?.rows.values() ?? [])]) this.#notify(row);
  }

  #notify({ shard, listeners }: FollowedRow): void {
    const isReachable = !this.#doubts.isUnreachable(shard);
    for (const changed of [...listeners]) changed(isReachable);
  }

  #keyOf([kind, key, row]: RowName): RowKey {
    return joinKey(statePrefix(this.#o.shardOf(kind, key), kind, key), [row]);
  }

  /** A row begins with its checksum. */
  #markOf(key: RowKey): number {
    const row = this.#o.store.get(key);
    return row === undefined ? 0 : ((row[0]! << 24) | (row[1]! << 16) | (row[2]! << 8) | row[3]!) >>> 0;
  }
}

function isName(name: unknown): name is RowName {
  const isPart = (part: unknown): boolean =>
    typeof part === 'string' && part !== '' && part.length <= partCharactersMax && isKeyText(part);
  return Array.isArray(name) && name.length === 3 && name.every(isPart);
}
