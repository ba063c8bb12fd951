/** The messages of the built-in actor that cuts a shard for a backup. `README.md` explains their order. */
import type { RowPage, Section } from '../../backup/source.ts';
import { type ActorRef, defineActor } from '../actor.ts';
import { shardOf } from '../shard.ts';

/** One try to make a cut. Attempt numbers increase across all cuts of a cluster. */
export interface Attempt {
  readonly cutId: string;
  readonly attempt: number;
}

export type CutCommand =
  /** Prepares `lockShard`, and allocates the attempt number. */
  | { readonly kind: 'claim'; readonly cutId: string; readonly replaces: string | null }
  | ({ readonly kind: 'prepare' | 'mark' | 'resume' | 'abort' } & Attempt)
  | { readonly kind: 'release' | 'end'; readonly cutId: string };

export type CutQuery =
  /** Succeeds if the shard has a leader. */
  | { readonly kind: 'probe' }
  | { readonly kind: 'renew'; readonly cutId: string }
  | { readonly kind: 'read'; readonly cutId: string; readonly section: Section; readonly cursor: string | null };

export interface Claimed {
  readonly attempt: number;
  /** True if an earlier attempt has already made this cut. */
  readonly isComplete: boolean;
}

export interface CutProtocol {
  readonly command: CutCommand;
  readonly query: CutQuery;
  readonly notice: never;
  readonly answers: { claim: Claimed; read: RowPage } & Record<
    Exclude<(CutCommand | CutQuery)['kind'], 'claim' | 'read'>,
    null
  >;
}

export const cutActors = defineActor<CutProtocol>('cut');

/** This shard is prepared first and resumed last, so its state is the lock of the whole cluster. */
export const lockShard = 0;
/** A shard that waits this long for the next step abandons the attempt, and takes notices again. */
export const pauseMsMax = 10_000;
/** A cut ends when it has not been renewed for this long. */
export const leaseMs = 120_000;

/** Returns one actor for each data shard, indexed by shard. */
export function cutActorsByShard(shardCount: number): readonly ActorRef<CutProtocol>[] {
  const refs = new Map<number, ActorRef<CutProtocol>>();
  for (let key = 0; refs.size < shardCount; key++) {
    const shard = shardOf(cutActors.kind, String(key), shardCount);
    if (!refs.has(shard)) refs.set(shard, cutActors.ref(String(key)));
  }
  return Array.from({ length: shardCount }, (_, shard) => refs.get(shard)!);
}
