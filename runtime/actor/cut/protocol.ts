/** The messages of the built-in actor that cuts a shard for a backup. `README.md` explains their order. */
import type { ChangePage, ChangeRequest, RowPage, Section } from '../../backup/source.ts';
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
  /** A leader of version 0.2.0 takes these two for `renew`, and so answers null, which means "unknown". */
  | { readonly kind: 'changes'; readonly cutId: string; readonly since: string | null }
  | ({ readonly kind: 'readChanges' } & ChangeRequest)
  | { readonly kind: 'read'; readonly cutId: string; readonly section: Section; readonly cursor: string | null };

export interface Claimed {
  readonly attempt: number;
  /** True if an earlier attempt has already made this cut. */
  readonly isComplete: boolean;
}

export interface ShardChanges {
  readonly mark: string;
  /** The sections that have changed, or null if that is unknown. */
  readonly sections: readonly Section[] | null;
}

interface Results {
  claim: Claimed;
  read: RowPage;
  changes: ShardChanges | null;
  readChanges: ChangePage | null;
}

export interface CutProtocol {
  readonly command: CutCommand;
  readonly query: CutQuery;
  readonly notice: never;
  readonly answers: Results & Record<Exclude<(CutCommand | CutQuery)['kind'], keyof Results>, null>;
}

export const cutActors = defineActor<CutProtocol>('cut');

/** This shard is prepared first and resumed last, so its state is the lock of the whole cluster. */
export const lockShard = 0;
/** A shard that waits this long for the next step abandons the attempt, and takes notices again. */
export const pauseMsMax = 10_000;
/** A cut ends when it has not been renewed for this long. */
export const leaseMs = 120_000;

/** Finding them takes thousands of hashes, and each request of a backup needs them. */
let lastActors: readonly ActorRef<CutProtocol>[] = [];

/** Returns one actor for each data shard, indexed by shard. */
export function cutActorsByShard(shardCount: number): readonly ActorRef<CutProtocol>[] {
  if (lastActors.length === shardCount) return lastActors;

  const refs = new Map<number, ActorRef<CutProtocol>>();
  for (let key = 0; refs.size < shardCount; key++) {
    const shard = shardOf(cutActors.kind, String(key), shardCount);
    if (!refs.has(shard)) refs.set(shard, cutActors.ref(String(key)));
  }
  lastActors = Array.from({ length: shardCount }, (_, shard) => refs.get(shard)!);
  return lastActors;
}
