/** Reading an actor's rows: decoding, checksums and upgrades in one place. */
import { invariant } from '../base/invariant.ts';
import { decodeRow, encodeRow, CorruptRowError, type Row } from '../codec/row.ts';
import { type Location, locationKey } from '../store/body-locations.ts';
import { after, below, joinKey, type KeyPart, keyParts, keyspace, type RowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { ActorKind, ActorRow, Principal, RangeQuery, View } from './actor.ts';
import { isRowDamaged, rowDamaged, turnTooLarge } from './codes.ts';
import type { TimeRange } from '../base/time-range.ts';

/** Number of parts in front of an actor's own: keyspace, shard, kind, actor key. */
const prefixParts = 4;

export const ownParts = (key: RowKey): KeyPart[] => keyParts(key).slice(prefixParts);

function decodeOwnRow(bytes: Uint8Array): ReturnType<typeof decodeRow> {
  try {
    return decodeRow(bytes);
  } catch (error) {
    if (error instanceof CorruptRowError) throw rowDamaged(error);
    throw error;
  }
}

/** @throws {OperationError} `rowDamaged` */
export function decodeActorRow(kind: ActorKind, key: RowKey, bytes: Uint8Array): unknown {
  let row: Row;
  try {
    row = decodeOwnRow(bytes);
  } catch (error) {
    if (isRowDamaged(error) && kind.isDerivedRow?.(ownParts(key)) === true) return null;
    throw error;
  }
  if (row.version === kind.rowVersion) return row.value;
  invariant(row.version < kind.rowVersion, `a row of ${kind.kind} has a version that this release supports`);
  invariant(kind.upgradeRow, `${kind.kind} can upgrade rows of older versions`);
  return kind.upgradeRow(row.value, row.version, ownParts(key));
}

/** Returns an intact row that reads like the corrupt one with this key, or null unless that is a derived row. */
export function blankDerivedRow(kinds: Iterable<ActorKind>, key: RowKey): Uint8Array | null {
  const [space, , name] = keyParts(key);
  // Only the key of such a row has a meaning.
  if (space === keyspace.term) return encodeRow(1, null);
  const kind = space === keyspace.state ? [...kinds].find((each) => each.kind === name) : undefined;
  return kind?.isDerivedRow?.(ownParts(key)) === true ? encodeRow(kind.rowVersion, null) : null;
}

export interface KeyRange {
  readonly start: RowKey;
  readonly end: RowKey;
}

/** The keys that a range query asks for. */
export function keyRange(prefix: RowKey, query: RangeQuery): KeyRange {
  const inner = query.prefix.length === 0 ? prefix : joinKey(prefix, query.prefix);
  let { start, end } = below(inner);
  const from = query.from === undefined ? undefined : joinKey(prefix, query.from);
  const to = query.to === undefined ? undefined : joinKey(prefix, query.to);
  if (query.reverse) {
    if (from !== undefined && from < end) end = from;
    if (to !== undefined && to >= start) start = after(to);
  } else {
    if (from !== undefined && from >= start) start = after(from);
    if (to !== undefined && to < end) end = to;
  }
  return { start, end };
}

/** The first key parts from `from` up to, but without, `to`. Null is the start or the end of the actor. */
export type Span = readonly [from: string | null, to: string | null];

export const spanRange = (prefix: RowKey, [from, to]: Span): KeyRange => ({
  start: from === null ? below(prefix).start : joinKey(prefix, [from]),
  end: to === null ? below(prefix).end : joinKey(prefix, [to]),
});

/** Committed rows of one actor: what a query sees. */
export class CommittedView implements View {
  readonly key: string;
  readonly nowMs: number;
  readonly earliestMs: number;
  readonly latestMs: number;
  readonly principal: Principal;
  readonly #kind: ActorKind;
  readonly #prefix: RowKey;
  readonly #store: ReadableStore;
  #rowsLeft: number;

  constructor(options: {
    readonly kind: ActorKind;
    readonly key: string;
    readonly prefix: RowKey;
    readonly store: ReadableStore;
    readonly time: TimeRange;
    readonly principal: Principal;
    readonly rowsReadMax: number;
  }) {
    this.key = options.key;
    this.nowMs = options.time.nowMs;
    this.earliestMs = options.time.earliestMs;
    this.latestMs = options.time.latestMs;
    this.principal = options.principal;
    this.#kind = options.kind;
    this.#prefix = options.prefix;
    this.#store = options.store;
    this.#rowsLeft = options.rowsReadMax;
  }

  get<T>(key: readonly KeyPart[]): T | undefined {
    this.#spend(1);
    return this.getUncharged(key);
  }

  getUncharged<T>(key: readonly KeyPart[]): T | undefined {
    const full = joinKey(this.#prefix, key);
    const bytes = this.#store.get(full);
    return bytes === undefined ? undefined : (decodeActorRow(this.#kind, full, bytes) as T);
  }

  range<T>(query: RangeQuery): ActorRow<T>[] {
    const { start, end } = keyRange(this.#prefix, query);
    if (start >= end) return [];
    const reverse = query.reverse ?? false;
    const rows = this.#store.range({ start, end, limit: query.limit, reverse });
    this.#spend(rows.length);
    // The parts in front are the actor's own name: half of the work of a short row.
    const ownFrom = this.#prefix.length + 1;
    return rows.map(({ key, value }) => ({
      key: keyParts(key.slice(ownFrom) as RowKey),
      value: decodeActorRow(this.#kind, key, value) as T,
    }));
  }

  bodyOutline(hash: string): Uint8Array | null {
    this.#spend(1);
    const row = this.#store.get(locationKey(keyParts(this.#prefix)[1] as number, hash));
    return row === undefined ? null : ((decodeOwnRow(row).value as Location).outline ?? null);
  }

  #spend(rows: number): void {
    this.#rowsLeft -= rows;
    if (this.#rowsLeft < 0) throw turnTooLarge('reads too many rows');
  }
}
