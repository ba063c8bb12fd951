/**
 * One turn of one actor. It reads through the overlay of uncommitted rows and collects the handler's changes. `turn-runner.ts`
 * turns them into a log entry.
 */
import type { ErrorData } from '../base/errors.ts';
import type { LogIndex, ShardId } from '../base/ids.ts';
import { RowFields } from '../codec/row-fields.ts';
import { CorruptRowError, decodeRow, encodeRow, rowHeaderBytes } from '../codec/row.ts';
import type { FeatureFlag } from '../node/feature-flags.ts';
import { after, joinKey, type KeyPart, keyspace, type RowKey, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { SpaceLimit } from '../store/space-guard.ts';
import type { StoredRow } from '../store/store.ts';
import type { Activation } from './activation.ts';
import type {
  ActorEvent,
  ActorRef,
  ActorRow,
  BodyRef,
  OpenRow,
  Principal,
  Protocol,
  RangeQuery,
  Turn,
} from './actor.ts';
import { rowDamaged, turnTooLarge } from './codes.ts';
import type { BodyHold } from './log.ts';
import type { CommandId } from './request.ts';
import { decodeActorRow, keyRange, ownParts, type Span, spanRange } from './reader.ts';
import type { ShardTime } from './shard-state.ts';

export interface Tell {
  readonly kind: string;
  readonly key: string;
  readonly notice: { readonly kind: string };
  readonly bodies: readonly BodyRef[];
}

/** The owner of a timer, such as an `Activation`. */
export interface TimedActor {
  readonly shard: ShardId;
  readonly kind: { readonly kind: string };
  readonly key: string;
}

/** Returns the keys of a timer's two rows. `byName` holds the due time. `byTime` orders the timers, and holds when this one was set. */
export function timerKeys(actor: TimedActor, name: string, dueMs: number): { byName: RowKey; byTime: RowKey } {
  const { shard, kind, key } = actor;
  return {
    byName: rowKey([keyspace.timerName, shard, kind.kind, key, name]),
    byTime: rowKey([keyspace.timer, shard, dueMs, kind.kind, key, name]),
  };
}

/** The reason why a shard accepts only deletions. */
export interface Shortage {
  /** `peer`: the shard has no majority without another node that is full. */
  readonly limit: SpaceLimit | 'peer';
  /** True if the space that remains must be kept for deletions. */
  readonly isExhausted: boolean;
}

export interface TurnOptions {
  readonly activation: Activation;
  readonly store: ReadableStore;
  readonly committed: LogIndex;
  readonly time: ShardTime;
  readonly uptimeMs: number;
  readonly principal: Principal;
  readonly trace: string;
  readonly commandId: CommandId | null;
  readonly newId: () => string;
  readonly rowsReadMax: number;
  readonly shortage?: (shard: ShardId) => Shortage | null;
}

/** A written value that exists only as the bytes of its row. */
class EncodedRow {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

const valueOf = (written: unknown): unknown =>
  written instanceof EncodedRow ? decodeRow(written.bytes).value : written;

/** Returns the row for a value of `ActorTurn.puts`, or null for a deletion. */
export function rowOf(version: number, written: unknown): Uint8Array | null {
  if (written === undefined) return null;
  return written instanceof EncodedRow ? written.bytes : encodeRow(version, written);
}

/** The store reads the values too, and each can be large. */
const keysAtOnce = 16;

export class ActorTurn implements Turn {
  readonly key: string;
  readonly nowMs: number;
  readonly earliestMs: number;
  readonly latestMs: number;
  readonly uptimeMs: number;
  /** Entry time, with fractions. */
  readonly timeMs: number;
  readonly principal: Principal;
  readonly trace: string;
  readonly commandId: CommandId | null;
  readonly newId: () => string;
  /** Writes to the actor's own rows. `undefined` is a deletion. */
  readonly puts = new Map<RowKey, unknown>();
  /** Rows outside the actor's own range: timers. */
  readonly timerRows = new Map<RowKey, number | undefined>();
  readonly timersSet: number[] = [];
  readonly tells: Tell[] = [];
  readonly events: ActorEvent[] = [];
  readonly holds: BodyHold[] = [];
  /** True if the watchers of the kind must be notified after this turn is committed. */
  isAnnounced = false;
  /** A notice to this actor that the turn stores as a dead letter. The actor receives it if an operator retries it. */
  deadLetter: { readonly notice: Tell['notice']; readonly error: ErrorData } | null = null;
  /** Names what the turn stores that a node before 0.3.0 would mishandle. The turn is refused while the cluster has such a node. */
  newFeature: string | null = null;
  /** The same for a feature of a later release. */
  laterFeature: { readonly name: string; readonly since: FeatureFlag } | null = null;
  /** Bodies that must be stored when this turn commits. */
  readonly bodiesNeeded = new Set<string>();
  readonly #activation: Activation;
  readonly #store: ReadableStore;
  readonly #committed: LogIndex;
  readonly #shortage: TurnOptions['shortage'];
  isContended = false;
  #rowsLeft: number;
  #readParts: readonly KeyPart[] | undefined;
  #readKey: RowKey | undefined;
  /** The key that the store lacked last. A handler often reads such a row again before it creates it. */
  #missing: RowKey | undefined;

  constructor(options: TurnOptions) {
    this.#activation = options.activation;
    this.#store = options.store;
    this.#committed = options.committed;
    this.#shortage = options.shortage;
    this.#rowsLeft = options.rowsReadMax;
    this.key = options.activation.key;
    this.timeMs = options.time.entryMs;
    this.nowMs = options.time.nowMs;
    this.earliestMs = options.time.earliestMs;
    this.latestMs = options.time.latestMs;
    this.uptimeMs = options.uptimeMs;
    this.principal = options.principal;
    this.trace = options.trace;
    this.commandId = options.commandId;
    this.newId = options.newId;
  }

  /** True if the turn has an effect that a retry must not repeat. */
  get hasChanges(): boolean {
    const { puts, timerRows, tells, holds, events } = this;
    return puts.size > 0 || timerRows.size > 0 || tells.length > 0 || holds.length > 0 || events.length > 0;
  }

  /** Forgets all that the handler has done, so that the turn can store its refusal instead. */
  discardChanges(): void {
    for (const changes of [this.puts, this.timerRows, this.bodiesNeeded]) changes.clear();
    for (const changes of [this.timersSet, this.tells, this.events, this.holds]) changes.length = 0;
    this.isAnnounced = false;
    this.deadLetter = null;
    this.newFeature = null;
    this.laterFeature = null;
  }

  /** Returns null while the shard has space. It serves the kinds that judge a turn on a full disk by its changes. */
  shortage(): Shortage | null {
    return this.#shortage?.(this.#activation.shard) ?? null;
  }

  get rowsLeft(): number {
    return this.#rowsLeft;
  }

  get<T>(key: readonly KeyPart[]): T | undefined {
    const full = joinKey(this.#activation.prefix, key);
    this.#readParts = key.slice();
    this.#readKey = full;
    if (this.puts.has(full)) return valueOf(this.puts.get(full)) as T | undefined;
    const cached = this.#activation.rows.get(full);
    if (cached !== undefined) return valueOf(cached.value) as T | undefined;
    this.#spend(1);
    const bytes = full === this.#missing ? undefined : this.#store.get(full);
    if (bytes === undefined) {
      // A key of one part, such as that of an unused feature, is read by turn after turn. Longer keys would only fill the cache.
      if (key.length === 1) this.#activation.remember(full, undefined, 0 as LogIndex);
      else this.#missing = full;
      return undefined;
    }
    const value = decodeActorRow(this.#activation.kind, full, bytes);
    if (this.#activation.kind.isLargeRow?.(value) !== true) this.#activation.remember(full, value, 0 as LogIndex);
    return value as T;
  }

  /** Like `peek`, but the row, or its absence, stays in the cache. */
  getUncharged<T>(key: readonly KeyPart[]): T | undefined {
    const rowsLeft = this.#rowsLeft++;
    const value = this.get<T>(key);
    this.#rowsLeft = rowsLeft;
    return value;
  }

  /** Like `get`, but without a charge to the handler's read budget. */
  peek<T>(key: readonly KeyPart[]): T | undefined {
    const full = joinKey(this.#activation.prefix, key);
    return (this.puts.has(full) ? valueOf(this.puts.get(full)) : this.valueBefore(full)) as T | undefined;
  }

  /** Returns the value that a row had before this turn. */
  valueBefore(key: RowKey): unknown {
    const cached = this.#activation.rows.get(key);
    if (cached !== undefined) return valueOf(cached.value);
    const bytes = this.#store.get(key);
    return bytes && decodeActorRow(this.#activation.kind, key, bytes);
  }

  open<Fields extends object>(
    key: readonly KeyPart[],
    names: readonly (keyof Fields & string)[],
  ): OpenRow<Fields> | undefined {
    const full = joinKey(this.#activation.prefix, key);
    const bytes = this.#currentRow(full);
    if (bytes === null) return undefined;

    try {
      const row = new RowFields(bytes, names);
      return {
        fields: row.values as Fields,
        sizeBytes: bytes.length,
        put: (fields) => void this.puts.set(full, new EncodedRow(row.with(fields as Record<string, unknown>))),
      };
    } catch (error) {
      throw error instanceof CorruptRowError ? rowDamaged(error) : error;
    }
  }

  /** Returns the bytes of a row in the kind's present version, including uncommitted writes. */
  #currentRow(key: RowKey): Uint8Array | null {
    const { kind, rows } = this.#activation;
    if (this.puts.has(key)) return rowOf(kind.rowVersion, this.puts.get(key));
    const cached = rows.get(key);
    if (cached !== undefined) return rowOf(kind.rowVersion, cached.value);

    this.#spend(1);
    const bytes = this.#store.get(key);
    if (bytes === undefined) return null;
    return bytes[rowHeaderBytes - 1] === kind.rowVersion
      ? bytes
      : rowOf(kind.rowVersion, decodeActorRow(kind, key, bytes));
  }

  range<T>(query: RangeQuery): ActorRow<T>[] {
    const { start, end } = keyRange(this.#activation.prefix, query);
    if (start >= end) return [];
    const overlay = this.#overlay(start, end);
    const reverse = query.reverse ?? false;
    // Each deletion in the overlay may hide one stored row, so read that many more. They do not count against the budget,
    // because a long chain of turns accumulates many deletions before its first entries commit.
    let hidden = 0;
    for (const value of overlay.values()) if (value === undefined) hidden++;
    const limit = query.limit + hidden;
    const isFromFront = !reverse && query.from === undefined;
    const stored = isFromFront ? this.#fromFront(start, end, limit) : this.#store.range({ start, end, limit, reverse });
    this.#spend(Math.min(stored.length, query.limit));
    const kind = this.#activation.kind;
    if (overlay.size === 0) {
      return stored.map((row) => ({ key: ownParts(row.key), value: decodeActorRow(kind, row.key, row.value) as T }));
    }
    const merged = new Map<RowKey, unknown>(overlay);
    for (const row of stored) {
      if (!overlay.has(row.key)) merged.set(row.key, decodeActorRow(kind, row.key, row.value));
    }
    const keys = [...merged.keys()].filter((key) => merged.get(key) !== undefined).sort();
    if (reverse) keys.reverse();
    return keys.slice(0, query.limit).map((key) => ({ key: ownParts(key), value: valueOf(merged.get(key)) as T }));
  }

  /**
   * Yields the keys of the actor's rows or timers, in no fixed order, for a caller that deletes them. It decodes nothing and does not
   * charge the read budget. The size of an uncommitted row is 0.
   */
  *keysIn(space: string, span: Span): Generator<{ readonly key: RowKey; readonly sizeBytes: number }, void> {
    const { shard, kind } = this.#activation;
    const { start, end } = spanRange(rowKey([space, shard, kind.kind, this.key]), span);
    const overlay = this.#overlay(start, end);
    for (const [key, dueMs] of this.timerRows) if (key >= start && key < end) overlay.set(key, dueMs);
    for (const [key, value] of overlay) if (value !== undefined) yield { key, sizeBytes: 0 };

    // The activation tracks gaps only among its own rows.
    const limit = keysAtOnce;
    let page = space === keyspace.state ? this.#fromFront(start, end, limit) : this.#store.range({ start, end, limit });
    for (;;) {
      for (const { key, value } of page) if (!overlay.has(key)) yield { key, sizeBytes: value.byteLength };
      if (page.length < limit) return;
      page = this.#store.range({ start: after(page.at(-1)!.key), end, limit });
    }
  }

  put(key: readonly KeyPart[], value: unknown): void {
    this.puts.set(this.#writtenKey(key), value);
  }

  delete(key: readonly KeyPart[]): void {
    this.puts.set(this.#writtenKey(key), undefined);
  }

  /** A row is often written right after it was read. Its key is then encoded and hashed once. */
  #writtenKey(parts: readonly KeyPart[]): RowKey {
    const read = this.#readParts;
    let isSame = read?.length === parts.length;
    for (let at = 0; isSame && at < parts.length; at++) isSame = parts[at] === read![at];
    return isSame ? this.#readKey! : joinKey(this.#activation.prefix, parts);
  }

  tell<P extends Protocol>(ref: ActorRef<P>, notice: P['notice'], bodies: readonly BodyRef[] = []): void {
    for (const body of bodies) this.bodiesNeeded.add(body.hash);
    this.tells.push({ kind: ref.kind, key: ref.key, notice, bodies });
  }

  setTimer(name: string, dueMs: number): void {
    this.clearTimer(name);
    const { byName, byTime } = timerKeys(this.#activation, name, dueMs);
    this.timerRows.set(byName, dueMs);
    this.timerRows.set(byTime, this.nowMs);
    this.timersSet.push(dueMs);
  }

  clearTimer(name: string): void {
    const dueMs = this.timerDue(name);
    if (dueMs === undefined) return;
    const { byName, byTime } = timerKeys(this.#activation, name, dueMs);
    this.timerRows.set(byName, undefined);
    this.timerRows.set(byTime, undefined);
  }

  /** Returns the due time of a timer, including this turn's changes. */
  timerDue(name: string): number | undefined {
    const { byName } = timerKeys(this.#activation, name, 0);
    if (this.timerRows.has(byName)) return this.timerRows.get(byName);
    const cached = this.#activation.rows.get(byName);
    if (cached !== undefined) return cached.value as number | undefined;
    const bytes = this.#store.get(byName);
    const dueMs = bytes === undefined ? undefined : (decodeActorRow(timerRowKind, byName, bytes) as number);
    this.#activation.remember(byName, dueMs, 0 as LogIndex);
    return dueMs;
  }

  announce(): void {
    this.isAnnounced = true;
  }

  record(event: ActorEvent): void {
    this.events.push(event);
  }

  holdBody(body: BodyRef, tag: string): void {
    this.bodiesNeeded.add(body.hash);
    this.#hold(body.hash, tag, true);
  }

  releaseBody(hash: string, tag: string): void {
    this.#hold(hash, tag, false);
  }

  #hold(hash: string, tag: string, held: boolean): void {
    const { shard, kind, key } = this.#activation;
    this.holds.push({ hash, owner: [shard, kind.kind, key, tag], held });
  }

  #fromFront(start: RowKey, end: RowKey, limit: number): readonly StoredRow[] {
    const from = this.#activation.behindGap(start);
    const stored = from < end ? this.#store.range({ start: from, end, limit }) : [];
    const next = stored[0]?.key ?? end;
    if (next > from) this.#activation.rememberGap(start, next, this.#committed);
    return stored;
  }

  /** Returns the uncommitted changes between two keys. */
  #overlay(start: RowKey, end: RowKey): Map<RowKey, unknown> {
    const overlay = new Map<RowKey, unknown>();
    for (const [key, row] of this.#activation.rows) {
      if (row.index > this.#committed && key >= start && key < end) overlay.set(key, row.value);
    }
    for (const [key, value] of this.puts) {
      if (key >= start && key < end) overlay.set(key, value);
    }
    return overlay;
  }

  #spend(rows: number): void {
    this.#rowsLeft -= rows;
    if (this.#rowsLeft < 0) throw turnTooLarge('reads too many rows');
  }
}

/** Version of the rows that the runtime itself writes. */
export const runtimeRowVersion = 1;
const timerRowKind = { kind: 'timer', rowVersion: runtimeRowVersion, command: () => null, query: () => null };
