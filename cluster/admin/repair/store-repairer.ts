/** Chooses the repair for each kind of damage that the scrub finds. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { type NodeId, shardId } from '../../../runtime/base/ids.ts';
import { referenceOps } from '../../../runtime/store/bodies.ts';
import { keyParts, keyspace, type RowKey } from '../../../runtime/store/keys.ts';
import type { Damage, Repairer, RepairOutcome, SuppliedBody } from '../../../runtime/store/scrub/damage.ts';
import { fullSpeed, Pace } from '../../../runtime/store/scrub/pace.ts';
import { LocalRepairs } from '../../replication/recovery/local-repairs.ts';
import { isRowOf, referenceOf } from '../../replication/snapshot/snapshot-parts.ts';
import { type BodySources, intactBody } from './body-repair.ts';
import { RowRepair, type RowRepairOptions } from './row-repair.ts';

export interface StoreRepairerOptions extends BodySources, Omit<RowRepairOptions, 'local' | 'pace'> {
  readonly clock: Clock;
  readonly peers: () => readonly NodeId[];
}

export class StoreRepairer implements Repairer {
  readonly #o: StoreRepairerOptions;
  readonly #local: LocalRepairs;

  constructor(options: StoreRepairerOptions) {
    this.#o = options;
    this.#local = new LocalRepairs(options.host.internals);
  }

  async repair(damage: Damage): Promise<RepairOutcome> {
    if (damage.kind === 'range') return 'localOnly';
    const pace = new Pace(this.#o.clock, fullSpeed);
    return damage.kind === 'body' ? await this.#repairBody(damage.hash, pace) : await this.#repairRow(damage.key, pace);
  }

  async isRebuilding(shard: number): Promise<boolean> {
    return this.#exists(shard) && this.#o.host.statusOf(shardId(shard)).isInstalling;
  }

  writeBody({ hash, bytes }: SuppliedBody): Promise<void> {
    return this.#local.writeBody(hash, bytes);
  }

  async #repairBody(hash: string, pace: Pace): Promise<RepairOutcome> {
    const { peers, isAlive } = this.#o;
    if (peers().length === 0) return 'noReplica';
    const bytes = peers().some(isAlive) ? await intactBody(this.#o, hash, pace) : null;
    if (bytes === null) return 'noIntactCopy';
    await this.#local.writeBody(hash, bytes);
    return 'repaired';
  }

  async #repairRow(key: RowKey, pace: Pace): Promise<RepairOutcome> {
    const [space, second] = keyParts(key);
    const reference = referenceOf(key);
    const shard = reference === null ? second : reference.owner[0];
    if (space === keyspace.log) await this.#local.expireLog();
    else if (space === keyspace.applied || space === keyspace.replica) {
      // Every checkpoint writes the one applied row that names no shard.
      await this.#local.rewriteReplicaRows(shardId(this.#exists(shard) ? shard : 0));
    } else if (this.#exists(shard) && isRowOf(shardId(shard), key)) {
      const outcome = await new RowRepair({ ...this.#o, local: this.#local, pace }, shardId(shard), key).run();
      if (outcome !== 'noReplica' || reference === null || !this.#o.store.has(key)) return outcome;
      // Only the key of a reference carries information.
      await this.#local.writeRow(referenceOps(reference.hash, reference.owner, true)[0]!);
    } else return 'localOnly';
    return 'repaired';
  }

  #exists(shard: unknown): shard is number {
    return typeof shard === 'number' && this.#o.host.internals.parts.groups[shard] !== undefined;
  }
}
