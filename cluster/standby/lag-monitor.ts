/**
 * Measures how far this node is behind the leaders while it is a standby, and answers the probes of standbys while it leads.
 *
 *     probe rounds ─> recovery points ─> status, metrics, the plan of `ringpost promote`
 *                           └─> standby.json
 *
 * Guarantees: a reported point is never later than the true one. It stands still when the leaders cannot be reached, so the lag
 * then grows with time. A node that is no standby runs no timer.
 */
import type { LogParts } from '../../runtime/actor/log.ts';
import { groupCount } from '../../runtime/actor/shard.ts';
import { type NodeId, type ShardId, shardId } from '../../runtime/base/ids.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { ClusterMap } from '../membership/metadata/protocol.ts';
import type { DesiredPlacement } from '../placement/desired-placement.ts';
import type { GroupHost } from '../replication/host.ts';
import type { PeerCalls } from '../rpc/peer-calls.ts';
import type { PointsFile } from './points-file.ts';
import type { StandbyReport } from './standby-report.ts';
import { serveProbes } from './probe-responder.ts';
import { ProbeRounds } from './probe-rounds.ts';
import { RecoveryPoints } from './recovery-points.ts';

export interface LagMonitorOptions {
  readonly parts: Pick<LogParts, 'self' | 'clock' | 'shardCount' | 'store'>;
  readonly cluster: {
    readonly host: Pick<GroupHost, 'confirm' | 'committedIndex' | 'holds' | 'readableEnd'>;
    readonly calls: Pick<PeerCalls, 'call' | 'isLinked' | 'serve'>;
    readonly desired: Pick<DesiredPlacement, 'goal'> | null;
    leaderOf(shard: ShardId): NodeId | null;
  };
  readonly file: PointsFile;
  readonly log: Pick<Logger, 'warn'>;
}

const saveEveryMs = 5_000;

export class LagMonitor {
  readonly #o: LagMonitorOptions;
  readonly #leaderIndexes = new Map<ShardId, number>();
  #points = new RecoveryPoints([]);
  #rounds: ProbeRounds | null = null;
  /** Identifies the current period as a standby. Null while the node is none. */
  #period: { readonly generation: number } | null = null;
  #savedText = '';
  #saving: Promise<void> = Promise.resolve();
  #cancelSave: () => void = () => undefined;
  #isStopped = false;

  constructor(options: LagMonitorOptions) {
    this.#o = options;
    const { parts, cluster } = options;
    serveProbes({ shardCount: parts.shardCount, store: parts.store, host: cluster.host, calls: cluster.calls });
  }

  mapChanged({ nodes, generation }: Pick<ClusterMap, 'nodes' | 'generation'>): void {
    const isStandby = nodes.some(({ id, isStandby }) => id === this.#o.parts.self && isStandby === true);
    if (this.#isStopped || isStandby === (this.#period !== null)) return;
    if (isStandby) void this.#begin(generation);
    else this.#end();
  }

  /** Resolves when the file is no longer being written. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#end();
    return this.#saving;
  }

  /** Returns the recovery point of this node's replica, or null if it has none. */
  pointOf(shard: ShardId): number | null {
    const { host } = this.#o.cluster;
    if (this.#period === null || !host.holds(shard)) return null;
    const point = this.#points.advance(shard, host.committedIndex(shard));
    // After a restart, entries may be in the log without being applied, or may have become unreadable.
    return point !== null && point.index <= host.readableEnd(shard).index ? point.atMs : null;
  }

  /** Returns null unless this node is a standby. */
  report(): StandbyReport | null {
    if (this.#period === null) return null;
    const { parts, cluster } = this.#o;
    const { host, desired } = cluster;
    const points = this.#shards().map((shard) => this.pointOf(shard));
    const assigned = this.#shards().filter((shard) => desired?.goal(shard).learners.includes(parts.self) === true);
    const own = assigned.flatMap((shard) => points[shard] ?? []);
    const behind = (shard: ShardId): number => (this.#leaderIndexes.get(shard) ?? 0) - host.committedIndex(shard);
    return {
      nowMs: parts.clock.nowMs(),
      points,
      shards: assigned.length,
      missingShards: assigned.filter((shard) => !host.holds(shard)).length,
      shardsWithoutPoint: assigned.length - own.length,
      recoveryPointMs: own.length === 0 || own.length < assigned.length ? null : Math.min(...own),
      lagEntries: assigned.reduce((sum, shard) => sum + Math.max(0, behind(shard)), 0),
      shardsWithNotices: this.#rounds?.shardsWithNotices ?? 0,
    };
  }

  #shards(): ShardId[] {
    return Array.from({ length: groupCount(this.#o.parts.shardCount) }, (_, shard) => shardId(shard));
  }

  async #begin(generation: number): Promise<void> {
    const { parts, cluster, file, log } = this.#o;
    const period = { generation };
    this.#period = period;
    const saved = await file.read().catch((err: unknown) => {
      log.warn({ err }, 'could not read standby.json; the recovery point is unknown until the leaders answer');
      return null;
    });
    if (this.#period !== period) return;
    this.#points = new RecoveryPoints(saved?.generation === generation ? saved.points : []);
    this.#rounds = new ProbeRounds({
      clock: parts.clock,
      shardCount: parts.shardCount,
      calls: cluster.calls,
      leaderOf: (shard) => cluster.leaderOf(shard),
      answered: ({ shard, index }) => this.#leaderIndexes.set(shard, index),
      completed: (round) => this.#points.add(round),
      malformed: (peer, err) => log.warn({ peer, err }, `${peer} sent a malformed answer to a standby probe`),
    });
    this.#saveLater(generation);
  }

  #end(): void {
    this.#period = null;
    this.#rounds?.stop();
    this.#rounds = null;
    this.#cancelSave();
  }

  #saveLater(generation: number): void {
    this.#cancelSave = this.#o.parts.clock.after(saveEveryMs, () => {
      this.#saveLater(generation);
      this.#saving = this.#saving.then(() => this.#save(generation));
    });
  }

  async #save(generation: number): Promise<void> {
    for (const shard of this.#shards()) this.pointOf(shard);
    const points = this.#points.reached;
    const text = JSON.stringify(points);
    if (text === this.#savedText) return;
    try {
      await this.#o.file.write({ generation, points });
      this.#savedText = text;
    } catch (err) {
      this.#o.log.warn({ err }, 'could not write standby.json; it will be retried');
    }
  }
}
