/**
 * The engine's hook for backups: the cuts of the shards that this node serves.
 *
 * A shard that has never been cut has no state here. Between cuts, only the keys of its entries are noted.
 */
import type { ShardId } from '../../base/ids.ts';
import type { ActorKind } from '../actor.ts';
import { notLeader } from '../codes.ts';
import type { ShardLog } from '../log.ts';
import { shardOf } from '../shard.ts';
import type { ShardState, ShardTable } from '../shard-state.ts';
import { withAppend } from '../with-append.ts';
import type { KeyMemory } from './changed-keys.ts';
import { cutActor } from './cut-actor.ts';
import { CutRows } from './cut-rows.ts';
import { cutActors } from './protocol.ts';
import { ReferenceIndex } from './reference-index.ts';
import { ShardCut, type ShardCutOptions } from './shard-cut.ts';

export interface CutsOptions extends ShardCutOptions {
  readonly shards: ShardTable;
  readonly kinds: readonly ActorKind[];
}

export class Cuts {
  /** The log for all parts of the engine. It adds before-images to their entries. */
  readonly log: ShardLog;
  readonly kind: ActorKind;
  readonly #o: CutsOptions;
  readonly #cuts = new Map<ShardId, ShardCut>();
  readonly #keyMemory: KeyMemory = { bytes: 0, users: new Set() };
  #isStopped = false;

  constructor(options: CutsOptions) {
    this.#o = options;
    const { store, log, kinds } = options;
    this.log = withAppend(log, (shard, writeSet) => {
      const cut = this.#cuts.get(shard);
      return cut === undefined ? log.append(shard, writeSet) : cut.append(writeSet);
    });
    const index = new ReferenceIndex(store, () => [...this.#cuts.values()].filter((cut) => cut.state.phase === 'open'));
    this.kind = cutActor({ store, index, kinds, cutOf: (actorKey) => this.#cutOf(actorKey) });
  }

  /** True while the shard must not take notices. */
  isPaused(shard: ShardId): boolean {
    return this.#cuts.get(shard)?.isPaused === true;
  }

  /** Must be called before the shard's first turn. */
  served(shard: ShardState): void {
    const row = this.#o.store.get(new CutRows(shard.shard).stateKey);
    if (row !== undefined) this.#add(shard).recover(row);
  }

  lost(shard: ShardId): void {
    this.#cuts.get(shard)?.stop();
    this.#cuts.delete(shard);
  }

  stop(): void {
    this.#isStopped = true;
    for (const cut of this.#cuts.values()) cut.stop();
  }

  #cutOf(actorKey: string): ShardCut {
    const { shards } = this.#o;
    const shard = shards.find(shardOf(cutActors.kind, actorKey, shards.count));
    if (shard === undefined) throw notLeader();
    return this.#cuts.get(shard.shard) ?? this.#add(shard);
  }

  #add(shard: ShardState): ShardCut {
    const cut = new ShardCut(shard, this.#o, this.#keyMemory);
    if (this.#isStopped) cut.stop();
    this.#cuts.set(shard.shard, cut);
    return cut;
  }
}
