/**
 * Assembles one cluster node over one transport: Raft groups, failure detection, membership, placement and RPC.
 *
 *     engine <── log, notices ── GroupHost <── alive, claims, campaign ──── Liveness
 *       ^                          │  ^ └── roles, members of groups ──────────^
 *       │ ask, query     metadata  │  └──── changes, transfers ── Mover        │
 *     ShardRouter        applied   v                                ^          │
 *       ^                      Membership ── map ── placement ──────┴── leader candidates, in order
 *       └── calls from peers and from this node's edges
 *
 * A single node is a cluster of one and runs the same code. The simulator runs this class over its own transport, disk and
 * clock.
 * Leaves to others: the wiring of RPC (`rpc/cluster-rpc.ts`) and of placement (`placement/placement-tasks.ts`);
 * sockets, certificates and files (`node/node-cluster.ts`).
 */
import type { DurabilityGate } from '../runtime/actor/durability.ts';
import type { Engine } from '../runtime/actor/engine.ts';
import type { NodeLog } from '../runtime/actor/log.ts';
import type { Outcome } from '../runtime/actor/request.ts';
import { groupCount, metadataShard } from '../runtime/actor/shard.ts';
import type { KindGate } from '../runtime/actor/turn-runner.ts';
import type { NodeId, ShardId } from '../runtime/base/ids.ts';
import { invariant } from '../runtime/base/invariant.ts';
import type { CoreCluster } from '../runtime/node/core.ts';
import type { CoreTarget } from '../runtime/threads/core-target.ts';
import { adminTarget } from './admin/admin-target.ts';
import type { ClusterOptions } from './cluster-options.ts';
import { removedHere } from './membership/codes.ts';
import { GroupHost } from './replication/host.ts';
import type { FreeSpaceWatch } from './placement/free-space-watch.ts';
import { FullReplicas } from './placement/full-replicas.ts';
import { handOver } from './placement/hand-over.ts';
import { kindGateOf } from './membership/kind-rollout.ts';
import { KnownPeers } from './membership/known-peers.ts';
import { LeaderHints } from './rpc/leader-hints.ts';
import { Liveness } from './membership/liveness/liveness.ts';
import { Membership } from './membership/membership.ts';
import { feature, isOn } from './membership/metadata/features.ts';
import { type ClusterMap, theCluster } from './membership/metadata/protocol.ts';
import { type Channel, ChannelMultiplexer, channel } from './mesh/channel-multiplexer.ts';
import { type LinkSlack, linkSlackOf } from './mesh/link-slack.ts';
import type { Transport } from './mesh/transport.ts';
import type { AbsenceWatch } from './placement/absence.ts';
import type { Departure } from './placement/departure.ts';
import { MetadataClient } from './membership/metadata-client.ts';
import { asPlaced } from './membership/metadata/duties.ts';
import { candidatesOf, type DesiredPlacement, desiredOf } from './placement/desired-placement.ts';
import { ruleOfMap, ruleWithoutMap } from './placement/durability-rule.ts';
import { isWanted } from './placement/leftovers.ts';
import type { Mover } from './placement/mover.ts';
import { slowLast } from './placement/next-move.ts';
import { assemblePlacement } from './placement/placement-tasks.ts';
import type { Configuration } from './raft/protocol.ts';
import type { ActorWatches } from './rpc/actor-watches.ts';
import type { ChangeHints } from './rpc/change-hints.ts';
import { assembleRpc } from './rpc/cluster-rpc.ts';
import { pollingOf } from './rpc/local-reads.ts';
import type { NoticeTransport } from './rpc/notice-transport.ts';
import type { PeerCalls } from './rpc/peer-calls.ts';
import type { ReplicaAges } from './rpc/replica-ages.ts';
import type { ShardRouter } from './rpc/shard-router.ts';
import { shareStrikes } from './rpc/strike-sharing.ts';
import { commitsLost } from './replication/codes.ts';

export class Cluster implements CoreCluster {
  readonly host: GroupHost;
  readonly liveness: Liveness;
  readonly router: ShardRouter;
  readonly route: NoticeTransport;
  readonly membership: Membership;
  readonly kindGate: KindGate | undefined;
  readonly mover: Mover;
  readonly hints: ChangeHints;
  readonly watches: ActorWatches;
  readonly absence: AbsenceWatch;
  /** False until all nodes support it: an older leader would not find the deduplication records in reused slots. */
  readonly mayReuseSlots = (): boolean => isOn(this.membership.map, feature.dedupSlots);
  readonly mayTier = (): boolean => isOn(this.membership.map, feature.objectStorage);
  readonly mayIndex = (): boolean => isOn(this.membership.map, '0.3.0');
  readonly mayConvertStore = (): boolean => isOn(this.membership.map, feature.storeFrames);
  readonly mayCompressBodies = (): boolean => isOn(this.membership.map, '0.4.0');
  readonly needsFullNode = (shard: ShardId): boolean => this.#fullReplicas.needsFullNode(shard);
  readonly isSingleNode = (): boolean => this.#knownPeers.isSingleNode;
  readonly peerClockOffsets = (): readonly number[] => this.liveness.clockOffsets();
  readonly calls: PeerCalls;
  readonly #fullReplicas: FullReplicas;
  readonly #ages: ReplicaAges;
  readonly #freeSpace: FreeSpaceWatch;
  readonly #slackMs: LinkSlack;
  readonly #departure: Departure;
  readonly #o: ClusterOptions;
  readonly #leaders: LeaderHints;
  readonly #knownPeers: KnownPeers;
  readonly #channels: ChannelMultiplexer;
  #desired: DesiredPlacement | null = null;
  readonly #stops: (() => void)[] = [];
  #engine: Engine | undefined;
  /** True during the first part of a rebuild, in which the node counts as full however much space it has freed. */
  #isDiscarding = false;
  #isStopped = false;

  constructor(options: ClusterOptions) {
    this.#o = options;
    const { transport, events } = options;
    this.#channels = new ChannelMultiplexer(transport, (from, what) => events.refused(from, what, null));
    this.#leaders = new LeaderHints((shard) => {
      this.router.leaderChanged(shard);
      this.watches.leaderChanged(shard);
      events.led?.(shard);
    });
    this.#fullReplicas = this.#newFullReplicas();
    this.liveness = this.#newLiveness();
    this.#slackMs = linkSlackOf(this.liveness);
    this.#knownPeers = new KnownPeers({
      self: options.parts.self,
      known: options.known,
      map: () => this.membership.map,
      changed: (nodes) => this.liveness.members(nodes),
    });
    this.#channels.of(channel.liveness).listen({
      received: (from, lane, frame) => this.liveness.received(from, lane, frame),
      linked: (peer) => {
        this.#knownPeers.linked(peer);
        this.liveness.linked(peer);
      },
      unlinked: (peer) => {
        this.liveness.unlinked(peer);
        this.#knownPeers.unlinked(peer);
      },
      linkRefused: (peer) => this.liveness.linkRefused(peer),
    });
    this.host = this.#newHost();
    this.host.regionGate.rule = ruleWithoutMap(options.about, options.parts.shardCount);
    const shared = { parts: options.parts, host: this.host, liveness: this.liveness };
    const rpc = assembleRpc({
      ...shared,
      events,
      channels: this.#channels,
      leaders: this.#leaders,
      hintedKinds: options.hintedKinds ?? [],
      engine: () => this.#engine!,
      isLinked: (node) => transport.isLinked(node),
    });
    ({ calls: this.calls, hints: this.hints, ages: this.#ages, router: this.router, route: this.route } = rpc);
    this.watches = rpc.watches;
    const commands = new MetadataClient(this.router, options.parts.self, options.parts.random);
    this.membership = this.#newMembership(commands);
    this.kindGate = kindGateOf(options.about.features, this.membership);
    const tasks = assemblePlacement({
      ...shared,
      commands,
      map: () => this.membership.map,
      desired: () => this.#desired,
      repairAfterMs: options.repairAfterMs ?? (() => 0),
      isFull: () => this.#isFull(),
      movedOff: () => events.movedOff?.(),
    });
    ({ mover: this.mover, absence: this.absence, departure: this.#departure, freeSpace: this.#freeSpace } = tasks);
  }

  /** Starts all parts. Called after the engine is created and before it runs. */
  connect(engine: Engine): void {
    this.#engine = engine;
    for (const { shard, role, term, leader, configuration } of this.host.status()) {
      this.liveness.roleChanged(shard, { role, term, leader });
      this.#leaders.learned(shard, leader, term);
      this.#tellCandidates(shard, configuration);
    }
    this.#stops.push(this.hints.follow(engine));
    shareStrikes({
      guard: engine.guard,
      calls: this.calls,
      clock: this.#o.parts.clock,
      peers: () => this.liveness.peers().map(({ node }) => node),
      isSupported: () => isOn(this.membership.map, '0.4.0'),
    });
    this.membership.start();
    this.liveness.start();
    this.mover.start();
    this.absence.start();
    this.#freeSpace.start();
    this.#o.events.connected?.();
  }

  /** Returns a channel of the shared transport, for parts outside this class. */
  channel(id: Channel): Transport {
    return this.#channels.of(id);
  }

  /** Returns the last known leader of the shard, which may be out of date. */
  leaderOf(shard: ShardId): NodeId | null {
    return this.#leaders.of(shard);
  }

  get log(): NodeLog {
    return this.host;
  }

  get durability(): DurabilityGate {
    return this.host.regionGate;
  }

  get desired(): DesiredPlacement | null {
    return this.#desired;
  }

  /** Extends this node's target so that edges reach every actor and body in the cluster. Call it once. */
  wholeTarget(local: CoreTarget): CoreTarget {
    const { host, liveness, router } = this;
    const { parts } = this.#o;
    const { self, shardCount, clock, fatal, shrinkStore = () => Promise.resolve(null) } = parts;
    return adminTarget(local, {
      kinds: this.#o.kinds ?? [],
      host,
      liveness,
      router,
      parts,
      calls: this.calls,
      ages: this.#ages,
      leaders: this.#leaders,
      isStandby: (node) => this.membership.map?.nodes.find(({ id }) => id === node)?.isStandby === true,
      slackMs: this.#slackMs,
      rebuild: {
        self,
        shardCount,
        clock,
        host,
        fatal,
        shrinkStore,
        map: () => this.membership.map,
        isAlive: (node) => liveness.isAlive(node),
        isFull: () => this.#isFull(),
        isStopped: () => this.#isStopped,
        hold: (isOn) => {
          this.#isDiscarding = isOn;
        },
      },
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const stop of this.#stops.splice(0)) stop();
    this.membership.stop();
    this.mover.stop();
    this.absence.stop();
    this.#freeSpace.stop();
    this.#departure.stop();
    this.#ages.stop();
    this.router.stop();
    this.route.stop();
    this.watches.stop();
    this.calls.stop();
    this.liveness.stop();
    this.host.stop();
    await this.#o.events.stopped?.();
  }

  /** Transfers leadership before a stop, and waits briefly for the transfers. A leaving node then reports that it has left. */
  async handOver(): Promise<void> {
    const { self, clock } = this.#o.parts;
    this.mover.stop();
    await handOver({
      self,
      clock,
      host: this.host,
      slackMs: this.#slackMs(),
      candidates: (shard, configuration) => slowLast(candidatesOf(this.#desired, shard, configuration), this.liveness),
      isAlive: (node) => this.liveness.isAlive(node),
    });
    if (this.#departure.isOff) await this.#o.events.gone?.(await this.#departure.finish());
  }

  /** Called when peers reject this node as removed. @returns true if that is expected, because the node has left */
  turnedAway(): boolean {
    return this.#departure.turnedAway();
  }

  // ---- wiring ----------------------------------------------------------------------------------------------------

  #tellCandidates(shard: ShardId, configuration: Configuration): void {
    this.liveness.replicas(shard, candidatesOf(this.#desired, shard, configuration));
  }

  #mapChanged(map: ClusterMap): void {
    const { events, parts } = this.#o;
    this.#desired = desiredOf(asPlaced(map), this.#desired);
    this.#knownPeers.mapChanged();
    this.host.regionGate.rule = ruleOfMap(map);
    // Liveness watches only members, and Raft treats a node as alive until told otherwise, also after a restart of this node.
    // So removed nodes are reported as dead here.
    for (const { id, state } of map.nodes) {
      if (state === 'removed' && id !== parts.self) this.#fullReplicas.alive(id, false);
    }
    this.#fullReplicas.mapChanged(map);
    this.#ages.setPolling(pollingOf(map));
    for (const { shard, configuration } of this.host.status()) this.#tellCandidates(shard, configuration);
    this.mover.wake();
    events.mapChanged(map);
    this.#departure.mapChanged(map);
    const own = map.nodes.find(({ id }) => id === parts.self);
    if (own?.state === 'removed' && !this.turnedAway()) parts.fatal(removedHere(parts.self));
  }

  /** Freezes every log at once, so that no leader overwrites what the cluster has lost. Then it stops the node. */
  async #diverged(evidence: string): Promise<void> {
    if (this.host.isHalted) return;
    this.host.halt();
    this.membership.stop();
    const { events, parts } = this.#o;
    // The node stops even if its disk is full or the others have no quorum.
    await Promise.allSettled([events.diverged?.(evidence), this.membership.reportDiverged()]);
    parts.fatal(commitsLost(evidence));
  }

  /** Reads the committed cluster map from this node's replica. */
  #readMap(): ClusterMap | null {
    const { parts } = this.#o;
    if (this.#engine === undefined || !this.host.holds(metadataShard(parts.shardCount))) return null;
    let found: Outcome | undefined;
    const principal = { kind: 'node', id: parts.self } as const;
    this.#engine.query({ ...theCluster, query: { kind: 'map' }, principal, local: true }, (outcome) => {
      found = outcome;
    });
    invariant(found !== undefined, 'a local query answers synchronously');
    return found.ok ? (found.answer as ClusterMap | null) : null;
  }

  #newHost(): GroupHost {
    const { parts, configurationOf, host, events, found, isWitness = false } = this.#o;
    const { self, shardCount, ...others } = parts;
    const alone = { voters: found === undefined ? [] : [self], learners: [], witness: null };
    return new GroupHost({
      self,
      ...others,
      ...host,
      shardCount: groupCount(shardCount),
      transport: this.#channels.of(channel.groups),
      configurationOf: configurationOf ?? (() => alone),
      // Commit notices of the metadata shard are not delayed, and a witness stores it in full: every node reads the map
      // locally.
      mayTrail: (shard) => shard !== metadataShard(shardCount),
      keptBody: (hash) => this.calls.keptBody(hash),
      keepsPositions: (shard) => isWitness && shard !== metadataShard(shardCount),
      intake: (shard) => {
        const intake = this.#fullReplicas.intake(shard);
        const isHeld = intake === 'everything' && shard !== metadataShard(shardCount) && this.membership.awaitsCheck();
        return isHeld ? 'entries' : intake;
      },
      diverged: (evidence) => void this.#diverged(evidence),
      // A witness receives only positions, which need almost no space.
      isRoomLow: (isNeeded) => !isWitness && (this.#isDiscarding || parts.isRoomLow?.(isNeeded) === true),
      hearsLeader: (shard) => this.liveness.hearsLeader(shard),
      linkTiming: this.liveness,
      metadataShard: parts.shardCount,
      watch: {
        roleChanged: (shard, is) => {
          this.liveness.roleChanged(shard, is);
          this.#later(() => {
            this.#leaders.learned(shard, is.leader, is.term);
            this.mover.wake();
          });
        },
        membersChanged: (shard, configuration) => {
          this.#tellCandidates(shard, configuration);
          this.#later(() => {
            this.#fullReplicas.update();
            this.mover.wake();
          });
        },
        copied: () => this.#later(() => this.mover.wake()),
        applied: (shard) => {
          if (shard === metadataShard(shardCount)) this.membership.stateChanged();
        },
      },
      mayDepose: () => !this.membership.awaitsCheck(),
      peerDiverged: (peer, shard) => events.peerDiverged?.(peer, shard),
      regressed: (peer) => events.regressed?.(peer),
      refusedFrame: (from, error) => events.refused(from, 'a replication frame', error),
      different: (shard, of) => events.damage(`replicas differ: ${JSON.stringify(of)}`, shard, of.kind !== 'stop'),
      rotten: (shard, row, isRepaired) => events.damage(`row ${row} failed its checksum`, shard, isRepaired),
      isWanted: (shard) => this.#desired === null || isWanted(this.#desired, shard, self),
      // Without a map (in tests) all nodes run the same version.
      mayTellRemoved: () => this.membership.map === null || isOn(this.membership.map, feature.purging),
    });
  }

  /** Defers `act`, so that it does not run inside a step of the host. */
  #later(act: () => void): void {
    this.#o.parts.clock.soon(act);
  }

  #newLiveness(): Liveness {
    const { parts, incarnation, known, events, work } = this.#o;
    const { self, clock, random } = parts;
    return new Liveness({
      self,
      incarnation,
      clock,
      random,
      members: [self, ...known.filter((node) => node !== self)],
      transport: this.#channels.of(channel.liveness),
      settings: this.#o.livenessSettings,
      work: work ?? (() => ({ commitMs: this.host.writingMs, turnMs: 0, finishedMs: this.host.takeFinishedMs() })),
      events: {
        alive: (node, isAlive) => {
          this.#fullReplicas.alive(node, isAlive);
          this.router.aliveChanged(node, isAlive);
          if (!isAlive) this.route.suspected(node);
          this.mover.lifeChanged();
          events.alive(node, isAlive);
        },
        claimed: (node, claims) => {
          this.host.claimed(node, claims);
          this.#leaders.claimed(node, claims);
        },
        campaign: (groups) => {
          events.campaigns?.(groups.length);
          this.host.campaign(this.#contestable(groups));
        },
        shouldLead: (shouldLead, reason, fix) => {
          events.shouldLead(shouldLead, reason, fix);
          this.mover.wake();
        },
        diskSlow: (isSlow) => {
          events.diskSlow?.(isSlow);
          this.mover.wake();
        },
        probeDisk: () => {
          if (parts.isRoomLow?.(true) !== true) this.host.probeDisk();
        },
        refused: (node, reason) => events.refused(node, reason, null),
      },
    });
  }

  /** Leaves out the shards that a live peer leads, while this node's terms may be of a history that the cluster has lost. */
  #contestable(shards: readonly ShardId[]): readonly ShardId[] {
    const leaders = this.liveness.peers().filter(({ status, isFit }) => status === 'alive' && isFit);
    const led = new Set(leaders.flatMap(({ claims }) => claims.map(([shard]) => shard)));
    const free = shards.filter((shard) => !led.has(shard));
    return free.length < shards.length && this.membership.awaitsCheck() ? free : shards;
  }

  /** A witness stores no mail, so it keeps replicating on a full disk. */
  #isFull(): boolean {
    return this.#o.isWitness !== true && (this.#isDiscarding || this.#o.parts.isRoomLow?.(true) === true);
  }

  #newFullReplicas(): FullReplicas {
    const { self, shardCount, isExhausted = () => false } = this.#o.parts;
    return new FullReplicas({ self, shardCount, isExhausted, host: () => this.host, isFull: () => this.#isFull() });
  }

  #newMembership(commands: MetadataClient): Membership {
    const { parts, about, incarnation, marks, found, events } = this.#o;
    const { self, clock, fatal } = parts;
    return new Membership({
      self,
      clock,
      about,
      incarnation,
      marks,
      commands,
      fatal,
      readMap: () => this.#readMap(),
      found: found === undefined ? undefined : () => found(commands),
      changed: (map) => this.#mapChanged(map),
      diverged: (evidence) => void this.#diverged(evidence),
      waits: (error) => events.waits(error),
    });
  }
}
