/**
 * Lists the actors of a kind that have at least one row.
 *
 * A page costs one seek per shard and one per actor, however many rows the actors have, and yields to the event loop in
 * between. Keys are sorted across all shards. Concurrent changes may or may not be visible.
 */
import { type ShardId, shardId } from '../base/ids.ts';
import { readWithoutBlocking } from '../store/cold-reads.ts';
import { below, keyParts, keyspace, type RowKey, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { ActorKind } from './actor.ts';

export interface ActorKeysQuery {
  readonly kind: string;
  /** The last key of the page before; null for the first page. */
  readonly after: string | null;
  /** The last key that the page may have. */
  readonly until?: string | undefined;
  readonly limit: number;
  readonly isListed?: ActorKind['isListed'] | undefined;
  /** Also lists the actors that have only timers. */
  readonly withTimers?: boolean;
  /** Only these shards; left out: all. */
  readonly shards?: ReadonlySet<number>;
}

/** Looks at the store between two pauses: some microseconds each. */
const looksAtOnce = 64;

/** The next actor of one shard. */
interface Candidate {
  readonly shard: ShardId;
  readonly key: string;
  /** The key as it stands in rows, by which all shards order alike. */
  readonly order: RowKey;
}

/** Fewer than `limit`: these were the last. */
export async function actorKeys(
  store: ReadableStore,
  shardCount: number,
  { kind, after, until, limit, isListed, shards, withTimers = false }: ActorKeysQuery,
  pause: () => Promise<void>,
): Promise<string[]> {
  let looks = 0;
  const nextIn = async (shard: ShardId, behind: string | null): Promise<Candidate | undefined> => {
    if (++looks % looksAtOnce === 0) await pause();
    return await readWithoutBlocking('admin', () => {
      const byRow = firstActor(store, shard, kind, behind);
      const byTimer = withTimers ? firstActor(store, shard, kind, behind, keyspace.timerName) : undefined;
      return byTimer !== undefined && (byRow === undefined || byTimer.order < byRow.order) ? byTimer : byRow;
    });
  };
  const heads: Candidate[] = [];
  for (let shard = 0; shard < shardCount; shard++) {
    if (shards?.has(shard) === false) continue;
    const head = await nextIn(shardId(shard), after);
    if (head !== undefined) insert(heads, head);
  }
  const keys: string[] = [];
  const end = until === undefined ? undefined : rowKey([until]);
  while (keys.length < limit) {
    const first = heads.pop();
    if (first === undefined || (end !== undefined && first.order > end)) break;
    if (isListed === undefined || (await readWithoutBlocking('admin', () => isListed(store, first.shard, first.key)))) {
      keys.push(first.key);
    }
    const next = keys.length < limit ? await nextIn(first.shard, first.key) : undefined;
    if (next !== undefined) insert(heads, next);
  }
  return keys;
}

export function firstActor(
  store: ReadableStore,
  shard: ShardId,
  kind: string,
  behind: string | null,
  space: string = keyspace.state,
): Candidate | undefined {
  const all = below(rowKey([space, shard, kind]));
  const start = behind === null ? all.start : below(rowKey([space, shard, kind, behind])).end;
  const [row] = store.range({ start, end: all.end, limit: 1 });
  if (row === undefined) return undefined;
  const key = keyParts(row.key)[3] as string;
  return { shard, key, order: rowKey([key]) };
}

/** The first in order stands at the end, where it costs nothing to take. */
function insert(heads: Candidate[], candidate: Candidate): void {
  let [low, high] = [0, heads.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((heads[middle] as Candidate).order > candidate.order) low = middle + 1;
    else high = middle;
  }
  heads.splice(low, 0, candidate);
}
