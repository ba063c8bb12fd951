/** Answers the calls of `peer-api.ts` from this node's replicas. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { type ShardId, shardId } from '../../../runtime/base/ids.ts';
import { below, keyspace, type RowKey, rowKey } from '../../../runtime/store/keys.ts';
import type { ReadableStore } from '../../../runtime/store/layered-store.ts';
import { isIntactRow } from '../../../runtime/store/scrub/checks.ts';
import { fullSpeed, Pace } from '../../../runtime/store/scrub/pace.ts';
import { scan } from '../../../runtime/store/scrub/scan.ts';
import type { GroupHost } from '../../replication/host.ts';
import { entryKeyspaces } from '../../replication/log/payload.ts';
import { isRowOf } from '../../replication/snapshot/snapshot-parts.ts';
import { fieldsOf } from '../status/node-health.ts';
import type { ReplicaCondition, RowAnswer } from './peer-api.ts';

export interface RepairSourceOptions {
  readonly store: ReadableStore;
  readonly clock: Clock;
  readonly host: GroupHost;
}

/** An older result says too little about the disk as it is now. */
const resultMsMax = 10_000;
/** Below the limit of LMDB. */
const keyBytesMax = 1_978;

export class RepairSource {
  readonly #o: RepairSourceOptions;
  /** The running checks, and the results that have not been fetched yet. */
  readonly #checks = new Map<ShardId, { readonly condition: ReplicaCondition; readonly atMs: number }>();

  constructor(options: RepairSourceOptions) {
    this.#o = options;
  }

  row(question: unknown): RowAnswer {
    const { store, host } = this.#o;
    const { shard: asked, key } = fieldsOf(question);
    const shard = this.#held(asked);
    if (shard === null || typeof key !== 'string' || key.length > keyBytesMax) return null;
    if (!isRowOf(shard, key as RowKey)) return null;
    const value = store.get(key as RowKey);
    if (value !== undefined && !isIntactRow(value)) return null;
    return { applied: host.committedIndex(shard), value: value === undefined ? null : Buffer.from(value) };
  }

  condition(asked: unknown): ReplicaCondition {
    const { clock } = this.#o;
    const shard = this.#held(asked);
    if (shard === null) return 'incomplete';
    const known = this.#checks.get(shard);
    if (known?.condition === 'checking') return 'checking';
    this.#checks.delete(shard);
    if (known !== undefined && clock.monotonicMs() - known.atMs <= resultMsMax) return known.condition;
    const set = (condition: ReplicaCondition): void =>
      void this.#checks.set(shard, { condition, atMs: clock.monotonicMs() });
    set('checking');
    // A replica that cannot be read is no source for a rebuild, whatever the reason.
    this.#check(shard).then(set, () => set('damaged'));
    return 'checking';
  }

  async #check(shard: ShardId): Promise<ReplicaCondition> {
    const { store, clock } = this.#o;
    const ranges = [
      ...entryKeyspaces.map((space) => below(rowKey([space, shard]))),
      below(rowKey([keyspace.bodyReference])),
    ];
    for await (const { damage } of scan(store, ranges, new Pace(clock, fullSpeed), (key) => isRowOf(shard, key))) {
      if (this.#held(shard) === null) return 'incomplete';
      if (damage.length > 0) return 'damaged';
    }
    return 'intact';
  }

  #held(shard: unknown): ShardId | null {
    const { host } = this.#o;
    const { parts, isStopped } = host.internals;
    if (typeof shard !== 'number' || parts.groups[shard] === undefined || isStopped()) return null;
    // A stopped group has diverged from the other replicas.
    return host.holds(shardId(shard)) && !parts.groups[shard].isStopped ? shardId(shard) : null;
  }
}
