/**
 * Merges the results of several nodes into one list, taking each shard from one node, in single-node order.
 *
 * Leaves to others: choosing the node for each shard (`scatter-gather.ts`).
 */
import { shardOf } from '../../runtime/actor/shard.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import { isKeyText, rowKey } from '../../runtime/store/keys.ts';
import { listIncomplete } from './codes.ts';

/** What one node told. */
export interface Share {
  readonly node: NodeId;
  readonly shards: ReadonlySet<number>;
  readonly value: readonly unknown[];
}

export interface Shares {
  readonly shares: readonly Share[];
  /** Whether that node is the one to believe of that shard. */
  readonly isFrom: (share: Share, shard: number) => boolean;
  readonly argument: unknown;
  readonly shardCount: number;
}

export interface Gathered {
  /** A list without some shards would be wrong; `ifNothing`: only if it is empty. */
  readonly needsAll: true | 'ifNothing';
  readonly merge: (of: Shares) => readonly unknown[];
}

type Sharded = { readonly shard: number };

/** Topics that are told by all nodes together. */
export const gathered: ReadonlyMap<string, Gathered> = new Map<string, Gathered>([
  ['actors', { needsAll: true, merge: mergeActorPage }],
  ['findActors', { needsAll: true, merge: mergeActors }],
  ['events', { needsAll: 'ifNothing', merge: mergeEvents }],
  ['findEvents', { needsAll: 'ifNothing', merge: mergeSubjects }],
  ['deadLetters', { needsAll: true, merge: mergeDeadLetters }],
  ['undeliveredNotices', { needsAll: true, merge: sharded }],
  ['pausedActors', { needsAll: true, merge: sharded }],
  ['busyActors', { needsAll: true, merge: sharded }],
  ['objectTotals', { needsAll: true, merge: sharded }],
]);
const keyCharactersMax = 320;

/** Who acts on a list, or decides by it, says `isWhole`: a part of it is of no use to him. */
export function gatheredAs(topic: string, argument: unknown): Gathered | undefined {
  const how = gathered.get(topic);
  const isWhole = (argument as { readonly isWhole?: unknown } | null)?.isWhole === true;
  return how !== undefined && isWhole ? { ...how, needsAll: true } : how;
}

/** How long the asker lets a node read for an answer; 0 where that is soon done. */
export function withinMsOf(argument: unknown): number {
  const withinMs = (argument as { readonly withinMs?: unknown } | null)?.withinMs;
  return typeof withinMs === 'number' ? withinMs : 0;
}

function limitOf(argument: unknown): number {
  const limit = (argument as { readonly limit?: unknown } | null)?.limit;
  return typeof limit === 'number' ? limit : Number.POSITIVE_INFINITY;
}

/** In the order of keys as they stand in rows, which is that of each share. */
function mergeActors({ shares, isFrom, argument, shardCount }: Shares): string[] {
  const { kind: of } = argument as { readonly kind: string };
  const keys = new Map<string, string>();
  for (const share of shares) {
    for (const key of share.value) {
      if (typeof key !== 'string' || key.length > keyCharactersMax || !isKeyText(key)) continue;
      if (isFrom(share, shardOf(of, key, shardCount))) keys.set(rowKey([key]), key);
    }
  }
  const inOrder = [...keys].sort(([a], [b]) => (a < b ? -1 : 1));
  return inOrder.slice(0, limitOf(argument)).map(([, key]) => key);
}

/** A full share may have spent its places on a shard that has moved. Its other shards are then known only up to its last key. */
function mergeActorPage(of: Shares): string[] {
  const keys = mergeActors(of);
  const lastAt = limitOf(of.argument) - 1;
  const end = keys[lastAt];
  for (const share of of.shares) {
    const last = share.value[lastAt];
    if (typeof last !== 'string' || !isKeyText(last) || ![...share.shards].some((shard) => of.isFrom(share, shard)))
      continue;
    if (end === undefined || rowKey([last]) < rowKey([end])) throw listIncomplete(`a shard of ${share.node} has moved`);
  }
  return keys;
}

function mergeEvents(of: Shares): unknown[] {
  return sharded<{ readonly atMs: number }>(of).sort((a, b) => a.atMs - b.atMs);
}

function mergeSubjects({ shares, argument }: Shares): unknown[] {
  return [...new Set(shares.flatMap(({ value }) => value))].slice(0, limitOf(argument));
}

function mergeDeadLetters(of: Shares): unknown[] {
  const letters = sharded<{ readonly index: number }>(of);
  letters.sort((a, b) => a.shard - b.shard || a.index - b.index);
  return letters.slice(0, limitOf(of.argument));
}

function sharded<T>({ shares, isFrom }: Shares): (T & Sharded)[] {
  return shares.flatMap((share) => {
    const lines = share.value as readonly (T & Sharded)[];
    return lines.filter((line) => typeof line === 'object' && line !== null && isFrom(share, line.shard));
  });
}
