/**
 * Keeps the index from terms to the actors whose rows have them (`ActorKind.indexedRows`). `term-search.ts` reads it.
 *
 * Each shard indexes its own actors, in the log entry that changes their rows, so no crash or failover leaves the two apart. The
 * leader indexes earlier rows in the background, and then marks the shard as complete. From then on the index lacks no term. It may
 * keep one that a row lost during the build. A backup omits the index, and the restored shard builds it again.
 */
import { hash } from 'node:crypto';
import type { ShardId } from '../base/ids.ts';
import { crc32 } from '../codec/checksum.ts';
import { encodeRow } from '../codec/row.ts';
import { deferred, DeferrableRead } from '../store/cold-reads.ts';
import { after, below, type KeyPart, keyParts, keyspace, type RowKey, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { StoreOp } from '../store/store.ts';
import type { Activation } from './activation.ts';
import type { ActorKind } from './actor.ts';
import { isRowDamaged } from './codes.ts';
import type { ShardLog } from './log.ts';
import { decodeActorRow } from './reader.ts';
import type { ShardState } from './shard-state.ts';
import { type ActorTurn, runtimeRowVersion } from './turn.ts';

/** Stands for every term, in a row that is corrupt or has too many. */
export const anyTerm = 0;
const termsPerRowMax = 400;
/** Even with the longest keys, their terms fit into one entry. */
const pageRows = 16;

/** Keys are not encrypted, so they hold a digest that is too short to identify a term. */
export const digestOf = (term: string): number => 1 + (crc32(Buffer.from(term)) >>> 8);

/** The mark names what was indexed, so that a further kind or row starts a new build. */
export function completeKey(shard: number, { kind, indexedRows = {} }: ActorKind): RowKey {
  return rowKey([keyspace.term, shard, 0, kind, ...Object.keys(indexedRows).sort()]);
}

/** @param parts of the row's full key */
function digestsOf(kind: ActorKind, parts: readonly KeyPart[], read: () => unknown): Set<number> {
  try {
    const value = read();
    const terms = new Set(value == null ? [] : kind.indexedRows![parts[4]!]!(value as never));
    return new Set(terms.size > termsPerRowMax ? [anyTerm] : Array.from(terms, digestOf));
  } catch (error) {
    if (isRowDamaged(error)) return new Set([anyTerm]);
    throw error;
  }
}

/** A hash stands for the row's own parts, which may be long. */
function termKey([, shard, kind, actorKey, ...own]: readonly KeyPart[], digest: number): RowKey {
  const row = hash('sha256', rowKey(own), 'base64url').slice(0, 12);
  return rowKey([keyspace.term, shard!, kind!, digest, actorKey!, row]);
}

const put = (key: RowKey): StoreOp => ({ key, value: encodeRow(runtimeRowVersion, null) });

export interface TermPage {
  readonly rows: readonly { readonly parts: readonly KeyPart[]; readonly digests: ReadonlySet<number> }[];
  /** Null after the last page. The first page is the last only if the shard has no actor of the kind. */
  readonly next: RowKey | null;
}

/** Reads terms from the actors' own rows. It skips their other rows, of which one actor may have millions. */
export function readTerms(store: ReadableStore, shard: number, kind: ActorKind, before: TermPage | null): TermPage {
  const names = Object.keys(kind.indexedRows!).sort();
  const { start, end } = below(rowKey([keyspace.state, shard, kind.kind]));
  const stored = store.range({ start: before?.next ?? start, end, limit: before?.rows.length ? pageRows : 1 });
  const rows = stored.flatMap(({ key, value }) => {
    const parts = keyParts(key);
    if (!names.includes(parts[4] as string)) return [];
    return [{ parts, digests: digestsOf(kind, parts, () => decodeActorRow(kind, key, value)) }];
  });

  const last = stored.at(-1)?.key;
  if (last === undefined) return { rows, next: null };
  const parts = keyParts(last);
  if (names.includes(parts[4] as string)) return { rows, next: after(last) };

  const actor = parts.slice(0, 4);
  const later = names.map((name) => rowKey([...actor, name])).find((key) => key > last);
  return { rows, next: later ?? below(rowKey(actor)).end };
}

export interface TermIndexOptions {
  readonly kinds: ReadonlyMap<string, ActorKind>;
  readonly store: ReadableStore;
  readonly log: ShardLog;
  /** False while a node of an earlier version could lead a shard, which would not keep the index. */
  readonly mayIndex: () => boolean;
  readonly lacksSpace: (shard: ShardId) => boolean;
  readonly enqueue: (work: () => void) => void;
}

export class TermIndex {
  readonly #o: TermIndexOptions;
  /** The served shards that may lack a mark. */
  readonly #due = new Map<ShardId, ShardState>();
  #isBuilding = false;
  #isStopped = false;

  constructor(options: TermIndexOptions) {
    this.#o = options;
  }

  served(state: ShardState): void {
    this.#due.set(state.shard, state);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Adds the changes of the index to the rows of a turn. */
  addRows(state: ShardState, { kind, prefix }: Activation, turn: ActorTurn, rows: StoreOp[]): void {
    for (const name in kind.indexedRows) {
      for (const key of turn.puts.keys()) {
        if (key.charCodeAt(prefix.length + 1) !== name.charCodeAt(0)) continue;
        if (!key.startsWith(name, prefix.length + 1)) continue;
        const parts = keyParts(key);
        if (parts[4] !== name) continue;

        // The mark also binds a leader that has not yet heard that all nodes are upgraded.
        if (!this.#o.store.has(completeKey(state.shard, kind))) {
          this.served(state);
          if (!this.#o.mayIndex()) return;
        }

        const had = digestsOf(kind, parts, () => turn.valueBefore(key));
        const has = digestsOf(kind, parts, () => turn.get(parts.slice(4)));
        for (const digest of had) if (!has.has(digest)) rows.push({ key: termKey(parts, digest), value: null });
        for (const digest of has) if (!had.has(digest)) rows.push(put(termKey(parts, digest)));
      }
    }
  }

  /** Builds what is missing, one shard at a time. The engine calls it regularly. */
  buildDue(): void {
    if (this.#isBuilding || this.#due.size === 0 || !this.#o.mayIndex()) return;
    this.#isBuilding = true;
    this.#buildNext([...this.#due.values()]);
    this.#due.clear();
  }

  #buildNext(states: ShardState[]): void {
    const state = states.pop();
    if (state === undefined) {
      this.#isBuilding = false;
      return;
    }

    const { kinds, store, log, lacksSpace, enqueue } = this.#o;
    const { shard } = state;
    const left = [...kinds.values()].filter(({ indexedRows }) => indexedRows !== undefined);
    const append = (rows: StoreOp[]): void =>
      void log.append(shard, { timeMs: state.time().entryMs, rows, holds: [], bodies: [] });
    // The store has only committed rows, and an entry that is under way may be from before the index was kept.
    const afterCommit = (): void => state.gate.afterOrLost(log.lastIndex(shard), () => enqueue(step));
    let before: TermPage | null = null;

    const step = (read = new DeferrableRead('janitor')): void => {
      const [kind] = left;
      if (this.#isStopped) return;
      if (kind === undefined || !state.isServed) return this.#buildNext(states);
      if (lacksSpace(shard)) {
        this.served(state);
        return this.#buildNext(states);
      }

      const page = read.attempt(
        () => (store.has(completeKey(shard, kind)) ? null : readTerms(store, shard, kind, before)),
        () => enqueue(() => step(read)),
      );
      if (page === deferred) return;
      if (page?.next == null) {
        // Without an actor, reading the rows takes no longer than reading the index.
        if (before !== null) append([put(completeKey(shard, kind))]);
        before = null;
        left.shift();
        return enqueue(step);
      }

      before = page;
      const rows = page.rows.flatMap(({ parts, digests }) => Array.from(digests, (one) => put(termKey(parts, one))));
      if (rows.length === 0) return enqueue(step);
      append(rows);
      afterCommit();
    };
    if (state.isServed) afterCommit();
    else enqueue(step);
  }
}
