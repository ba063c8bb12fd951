/** Builds a node's `ClusterReport`, and keeps the history it needs: when peers failed, how long failover took, and rejected frames. */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { ErrorData } from '../../../runtime/base/errors.ts';
import type { NodeId, ShardId } from '../../../runtime/base/ids.ts';
import type { ClusterParts } from '../cluster-parts.ts';
import { frameRefused } from '../../membership/codes.ts';
import type { Gossip } from '../../membership/gossip/gossip.ts';
import type { GroupStatus } from '../../replication/status.ts';
import type { LinkRefusal } from '../../mesh/codes.ts';
import { RefusalLog } from '../../mesh/refusal-log.ts';
import { meshSettings } from '../../mesh/settings.ts';
import type { WebSocketTransport } from '../../mesh/websocket-transport.ts';
import type { ClusterMap } from '../../membership/metadata/protocol.ts';
import { Departures } from './departures.ts';
import { SingleCopyTracker } from './single-copy-tracker.ts';
import { transferReportOf } from './transfers.ts';
import { keepsUp } from '../../placement/next-move.ts';
import { moverSettings } from '../../placement/settings.ts';
import type { ClaimReport, ClusterReport, GroupReport, PeerReport, PlacementReport, TakeoverReport } from './report.ts';

export interface StatusReporterOptions {
  readonly clock: Clock;
  readonly self: NodeId;
  readonly version: string;
  readonly incarnation: number;
  readonly meshAddress: () => string | null;
  readonly clusterId: string;
  readonly shardCount: number;
}

type Message = Pick<ErrorData, 'text' | 'fix'>;
type Links = Pick<WebSocketTransport, 'links' | 'refusals'>;
type Loads = Pick<Gossip, 'table'>;

interface Takeover {
  readonly node: NodeId;
  readonly atMs: number;
  readonly shards: number;
  readonly missing: Set<ShardId>;
  backMs: number | null;
}

const takeoversKept = 32;
const refusalsShown = 32;

export class StatusReporter {
  /** Why the mesh listener could not be opened. */
  meshProblem: Message | null = null;
  /** Why this node must not lead shards. */
  unfitReason: Message | null = null;
  /** Why the node was last drained. Liveness passes on only the text, so the fix is kept here. */
  drainReason: Message | null = null;
  readonly #o: StatusReporterOptions;
  readonly #startedMs: number;
  readonly #sinceMs = new Map<NodeId, number>();
  readonly #oneDisk = new SingleCopyTracker();
  /** Separate from the transport's log, which forgets a peer once it is linked. */
  readonly #frames = new RefusalLog(meshSettings.refusalLogMs);
  readonly #departures = new Departures();
  #takeovers: Takeover[] = [];
  #placement: PlacementReport | null = null;
  #parts: { readonly cluster: ClusterParts; readonly transport: Links; readonly gossip: Loads } | undefined;

  constructor(options: StatusReporterOptions) {
    this.#o = options;
    this.#startedMs = options.clock.nowMs();
  }

  of(cluster: ClusterParts, transport: Links, gossip: Loads): void {
    this.#parts = { cluster, transport, gossip };
  }

  /** @returns whether it is worth a line in the log */
  refusedFrame(from: NodeId, what: string): boolean {
    return this.refused(from, frameRefused(what));
  }

  /** As `refusedFrame`, of whatever else a peer or a joiner did. */
  refused(of: string, refusal: LinkRefusal): boolean {
    return this.#frames.note(of, refusal, 'us', this.#o.clock.nowMs());
  }

  mapChanged(map: ClusterMap): void {
    this.#departures.mapChanged(map, this.#o.clock.nowMs());
    const desired = this.#parts?.cluster.desired ?? null;
    if (desired === null) return;
    const shards = Array.from({ length: map.shardCount + 1 }, (_, shard) => desired.goal(shard as ShardId));
    this.#placement = { voters: shards.map(({ voters }) => voters), assigned: shards.map(({ assigned }) => assigned) };
  }

  alive(node: NodeId, isAlive: boolean): void {
    const nowMs = this.#o.clock.nowMs();
    this.#sinceMs.set(node, nowMs);
    if (isAlive || this.#parts === undefined) return;
    const { cluster } = this.#parts;
    this.#oneDisk.lost(node, nowMs, cluster.host.status());
    const all = Array.from({ length: this.#o.shardCount + 1 }, (_, shard) => shard as ShardId);
    const led = all.filter((shard) => cluster.leaderOf(shard) === node);
    if (led.length === 0) return;
    const takeover = { node, atMs: nowMs, shards: led.length, missing: new Set(led), backMs: null };
    this.#takeovers = [takeover, ...this.#takeovers.slice(0, takeoversKept - 1)];
  }

  /** When the node fell silent; null: it lives, or was not heard in this node's life. */
  lostMs(node: NodeId): number | null {
    return this.#parts?.cluster.liveness.isAlive(node) === false ? (this.#sinceMs.get(node) ?? null) : null;
  }

  /**
   * The shards that this node leads now, for others who have no copy of them.
   * @param isLacking only those where a voter lacks mail or a desired one has no vote. A removed replica may not know of its removal.
   */
  ledHere(isLacking: boolean): GroupReport[] {
    const lacksVoter = ({ shard, configuration }: GroupStatus): boolean =>
      this.#placement?.voters[shard]?.some((node) => !configuration.voters.includes(node)) === true;
    const led = this.#parts!.cluster.host.status().filter((group) => {
      return group.role === 'leader' && (!isLacking || catchingUp(group).length > 0 || lacksVoter(group));
    });
    return led.map((group) => this.#groupReport(group));
  }

  led(shard: ShardId): void {
    for (const takeover of this.#takeovers) {
      if (!takeover.missing.delete(shard) || takeover.missing.size > 0) continue;
      takeover.backMs = this.#o.clock.nowMs() - takeover.atMs;
    }
  }

  report(map: ClusterMap | null): ClusterReport {
    const { clock, self, version, incarnation, meshAddress, clusterId, shardCount } = this.#o;
    const { cluster, transport, gossip } = this.#parts!;
    const { meshProblem, drainReason } = this;
    const unfitReason = this.unfitReason?.text === drainReason?.text ? drainReason : this.unfitReason;
    // The last pings of a node that has left are refused too, and are no trouble.
    const removed = new Set<string>(map?.nodes.filter(({ state }) => state === 'removed').map(({ id }) => id));
    const frames = this.#frames.list().filter(({ of }) => !removed.has(of));
    const links = transport.refusals().filter((refusal) => !this.#departures.explains(refusal));
    // Members first, so that rejected outside connections cannot push them off the screen.
    const refusals = [...links, ...frames].reverse().slice(0, refusalsShown);
    const held = heldBy(cluster);
    const transfer = transferReportOf(cluster, held);
    const peers = this.#peers();
    const slowNodes = [self, ...peers.map(({ id }) => id)].filter((node) => cluster.liveness.isSlow(node));
    return {
      nowMs: clock.nowMs(),
      clusterId,
      generation: map?.generation ?? 1,
      shardCount,
      map,
      self: {
        id: self,
        version,
        incarnation,
        startedMs: this.#startedMs,
        meshAddress: meshAddress(),
        meshProblem: meshProblem?.text ?? null,
        ...(meshProblem?.fix === undefined ? {} : { meshFix: meshProblem.fix }),
        unfitReason: unfitReason?.text ?? null,
        ...(unfitReason?.fix === undefined ? {} : { unfitFix: unfitReason.fix }),
      },
      peers,
      ...(slowNodes.length === 0 ? {} : { slowNodes }),
      ...(transfer === undefined ? {} : { transfer }),
      groups: held.map((group) => this.#groupReport(group)),
      claims: this.#claims(),
      loads: gossip.table().map(({ node, load }) => ({ node, load })),
      placement: this.#placement,
      takeovers: this.#takeovers.map(takeoverReport),
      refusals: refusals.map((each) => ({
        atMs: each.atMs,
        from: each.of,
        code: each.code,
        ...messageOf(each),
        count: each.times,
      })),
    };
  }

  #peers(): PeerReport[] {
    const { cluster, transport } = this.#parts!;
    const links = new Map(transport.links().map((link) => [link.node, link]));
    return cluster.liveness.peers().map((peer) => {
      const link = links.get(peer.node);
      const roundTripMs = cluster.liveness.roundTripMs(peer.node);
      const refusal = link?.lastRefusal ?? null;
      return {
        id: peer.node,
        status: peer.status,
        sinceMs: this.#sinceMs.get(peer.node) ?? null,
        incarnation: peer.incarnation,
        version: link?.version ?? null,
        isFit: peer.isFit,
        wallAheadMs: peer.wallAheadMs,
        roundTripMs: roundTripMs === null ? null : Math.round(roundTripMs * 10) / 10,
        repairInMs: cluster.absence.dueInMs(peer.node),
        isLinked: link?.isLinked ?? false,
        address: link?.address ?? null,
        refusal: refusal === null ? null : { atMs: refusal.atMs, code: refusal.code, ...messageOf(refusal) },
        ...(link === undefined || link.isLinked ? {} : { contact: link.contact }),
      };
    });
  }

  #groupReport(group: GroupStatus): GroupReport {
    const { shard, role, term, leader, isServed, committed, applied, configuration } = group;
    const { voters, learners, witness } = configuration;
    const behind = group.followers.filter(({ state, match }) => state === 'snapshot' || match < committed);
    const newestMs = this.#parts!.cluster.host.appliedTimeMs(shard);
    return {
      node: this.#o.self,
      shard,
      role,
      term,
      leader,
      isServed,
      committed,
      applied,
      voters,
      learners,
      witness,
      isInstalling: group.isInstalling,
      damagedFrom: group.damagedFrom,
      behind: behind.map((follower) => follower.node),
      catchingUp: catchingUp(group),
      isOnOneDisk: this.#oneDisk.isOnOneDisk(group, newestMs),
    };
  }

  #claims(): ClaimReport[] {
    return this.#parts!.cluster.liveness.peers().flatMap(({ node, claims }) =>
      claims.map(([shard, term]) => ({ node, shard, term })),
    );
  }
}

const messageOf = ({ text, fix }: Message): Message => (fix === undefined ? { text } : { text, fix });

function catchingUp(group: GroupStatus): NodeId[] {
  const { voters, witness } = group.configuration;
  const late = group.followers.filter(({ node, isAlive }) => {
    const isCopy = voters.includes(node) && node !== witness;
    return isCopy && isAlive && !keepsUp(group, node, moverSettings.lagEntriesMax);
  });
  return late.map(({ node }) => node);
}

/** What a purged replica remembers is of the time when it was taken out. */
const heldBy = ({ host }: ClusterParts): readonly GroupStatus[] => host.status().filter(({ isPurged }) => !isPurged);

const takeoverReport = ({ node, atMs, shards, missing, backMs }: Takeover): TakeoverReport => {
  return { node, atMs, shards, shardsBack: shards - missing.size, backMs };
};
