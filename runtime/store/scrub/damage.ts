/** What the scrub finds, and the port through which the cluster repairs it. */
import { coreMethod } from '../../threads/core-method.ts';
import type { RowKey } from '../keys.ts';

export type Damage =
  /** A value fails its checksum or its authentication tag. */
  | { readonly kind: 'row'; readonly key: RowKey }
  /** A referenced body is missing, is incomplete, or differs from its checksums or its hash. */
  | { readonly kind: 'body'; readonly hash: string }
  /** The database cannot read the rows of a keyspace from this key on. */
  | { readonly kind: 'range'; readonly key: RowKey };

/** The values are public in `ringpost store verify --json`. */
export type RepairOutcome =
  | 'repaired'
  /** The replica is being replaced by a snapshot. */
  | 'rebuilding'
  /** No other node is meant to have the data. */
  | 'noReplica'
  /** No other node has supplied an intact copy. */
  | 'noIntactCopy'
  /** The data belongs to this node alone, or the disk does not keep the repair. */
  | 'localOnly';

/** A shard that references a body or owns a row, with the actor and the tag of the reference where the key has them. */
export interface Owner {
  readonly shard: number;
  readonly kind: string | null;
  readonly key: string | null;
  readonly tag: string | null;
}

export interface Finding {
  readonly damage: Damage;
  readonly problem: string;
  /** For a body, the first few of its references. */
  readonly owners: readonly Owner[];
  readonly foundMs: number;
  readonly outcome: RepairOutcome;
}

export interface SuppliedBody {
  readonly hash: string;
  readonly bytes: Uint8Array;
}

export interface Repairer {
  /** Makes one attempt. The caller checks the result. */
  repair(damage: Damage): Promise<RepairOutcome>;
  /** True while a replica lacks its state because it waits for a snapshot. */
  isRebuilding(shard: number): Promise<boolean>;
  /** @param body bytes that match their hash */
  writeBody(body: SuppliedBody): Promise<void>;
}

/** The methods of `Repairer`, which the cluster adds to the target of the core. */
export const repairApi = {
  repair: coreMethod<Damage, RepairOutcome>('repairDamage'),
  isRebuilding: coreMethod<number, boolean>('isReplicaRebuilding'),
  writeBody: coreMethod<SuppliedBody, void>('writeRepairedBody'),
};

export const damageId = (damage: Damage): string =>
  `${damage.kind} ${damage.kind === 'body' ? damage.hash : damage.key}`;
