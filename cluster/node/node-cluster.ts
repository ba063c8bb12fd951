/**
 * Assembles the cluster side of a running node: its identity (`member-state.ts`), the mesh (`node-mesh.ts`), the `Cluster` on top
 * of them, and the services that administer it.
 *
 *     identity files, marks ─> WebSocketTransport <─ addresses ─ map, gossip, configuration
 *                                   │ links                        ^
 *                                   v                              │
 *                                Cluster ── map changed ───────────┴─> mesh.json; certificates renewed; tokens taken over
 *
 * When `open` resolves, a single node serves all its shards. A member of a larger cluster may still be waiting for its peers, and
 * routes requests in the meantime.
 */
import { type Explanation, explained } from '../../runtime/base/errors.ts';
import { unlessAborted } from '../../runtime/base/waiting.ts';
import { formatTime } from '../../runtime/cli/units.ts';
import { meshAddress } from '../mesh/advertised-address.ts';
import type { CoreParts } from '../../runtime/node/core.ts';
import type { Inspection } from '../../runtime/node/core-target.ts';
import type { FeatureFlag } from '../../runtime/node/feature-flags.ts';
import type { Readings } from '../../runtime/observe/metric-table.ts';
import { type AboutNode, type AnnouncedListeners, aboutNode } from '../membership/node-description.ts';
import { Cluster } from '../cluster.ts';
import { EvictionDetector } from './eviction-detector.ts';
import { loadEveryMs, openLoadMeter } from '../membership/gossip/load.ts';
import { AuthorityKeeper } from '../identity/authority-keeper.ts';
import { openIdentity } from '../identity/founding.ts';
import { type Identity, readLeft, readDiverged, writeDiverged } from '../identity/identity-files.ts';
import { type Marks, openMarks, readMarks } from '../identity/boot-records.ts';
import { directoryIsCopy } from '../identity/codes.ts';
import { readCopyMarker } from '../identity/whereabouts.ts';
import { featureOff } from '../membership/metadata/codes.ts';
import { isOn, judgeFeatures, requireFeature } from '../membership/metadata/features.ts';
import { JoinService } from './join-service.ts';
import { scrapeTargetsOf } from './scrape-targets.ts';
import { scrapeTargets } from '../../runtime/node/scrape-port.ts';
import { publicHostsOf, publicNodesOf } from '../membership/metadata/duties.ts';
import { type ClusterMap, theCluster } from '../membership/metadata/protocol.ts';
import type { SpaceReport } from '../admin/status/report.ts';
import { MemberOperations, type AskedOrder } from '../admin/operations/member-operations.ts';
import { hasLeft } from '../admin/operations/codes.ts';
import { SpareReplicaMonitor } from '../admin/status/spare-replica-monitor.ts';
import { MetadataClient } from '../membership/metadata-client.ts';
import { type Promotion, readPromotionOf } from '../admin/quorum-recovery/apply-promotion.ts';
import { promotionFiles } from '../admin/quorum-recovery/promotion-files.ts';
import { PromotionCoordinator } from '../admin/quorum-recovery/promotion-coordinator.ts';
import { LagMonitor } from '../standby/lag-monitor.ts';
import { pointsFile } from '../standby/points-file.ts';
import { backupFactsOf } from './backup-facts.ts';
import { readingsOf, standbyReadings } from './readings.ts';
import { regionSettingHandlers } from './region-settings.ts';
import { StatusReporter } from '../admin/status/status-reporter.ts';
import { loggedEvents } from './event-logging.ts';
import { clusterApi } from '../admin/api.ts';
import { clusterPort } from '../../runtime/node/cluster-port.ts';
import type { ActorKind } from '../../runtime/actor/actor.ts';
import { type ClusterConfig, livenessSettingsOf } from '../membership/config.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { Join } from '../mesh/mesh-listener.ts';
import type { Transport } from '../mesh/transport.ts';
import { MemberState } from './member-state.ts';
import { NodeMesh } from './node-mesh.ts';
import { type AskListener, TwinWatch } from './twin-watch.ts';
import { untilServedAlone } from './served-alone.ts';
import type { SharedListeners } from '../identity/join-protocol.ts';
import { commitsLost } from '../replication/codes.ts';

export interface NodeClusterOptions {
  readonly config: Pick<
    ClusterConfig,
    'mesh' | 'node' | 'failureDetection' | 'dns' | 'discovery' | 'hostname' | 'store'
  >;
  readonly announced?: AnnouncedListeners;
  /** Reaches a node through one of its inbound listeners, if its mesh is on loopback. */
  readonly askListener?: AskListener;
  /** The listeners that a joining node may copy. */
  readonly sharedListeners?: SharedListeners;
  /** Answers the calls of a fixed group of peers. */
  readonly peerEndpoint?: Join | undefined;
  /** True if `mesh.listen` is the default. The node then starts even if the port is taken. */
  readonly isDefaultListen: boolean;
  readonly version: string;
  /** What this program can do (`cluster/membership/metadata/features.ts`). */
  readonly features: readonly string[];
  readonly kinds: readonly ActorKind[];
  /** Kinds of actors whose changes other nodes are told of. */
  readonly hintedKinds: readonly string[];
  readonly log: Logger;
  /** A sentence that names the application's commands for getting damaged data back. */
  readonly restoreAdvice?: string;
  /** Makes the listeners refuse new sessions, until it is called with null. */
  readonly closeFor: (reason: string | null) => void;
  /** Called when this leaving node has handed over all its replicas and should stop. */
  readonly movedOff: () => void;
  /** Restarts the node with the same arguments. */
  readonly restart: () => void;
}

/** The cluster-wide replication settings. */
export interface CopySettings {
  /** Downtime after which a node's replicas are rebuilt elsewhere. 0 disables that. */
  readonly repairAfterMs: number;
  /** Rate limit for receiving snapshots. With 0, they use the capacity that mail leaves free. */
  readonly copyBytesPerSecond: number;
}

/** Applies until the cluster settings are known. */
const repairAfterMsDefault = 15 * 60_000;
/** A disk that was copied while its node ran is found out by the marks made since. */
const markEveryMs = 10 * 60_000;
/** While a peer is down, one reverted disk can cost committed entries. */
const degradedMarkEveryMs = 60_000;
const addressCheckEveryMs = 60_000;

export class NodeCluster {
  readonly cluster: Cluster;
  readonly twins: TwinWatch;
  readonly #o: NodeClusterOptions;
  readonly #parts: CoreParts;
  readonly #about: AboutNode;
  readonly #marks: Marks;
  readonly #state: MemberState;
  readonly #mesh: NodeMesh;
  readonly #commands: MetadataClient;
  readonly #reporting: StatusReporter;
  readonly #operating: MemberOperations;
  readonly #spares: SpareReplicaMonitor;
  readonly #keeper: AuthorityKeeper;
  readonly #joining: JoinService;
  readonly #cancels = new Map<string, () => void>();
  readonly #promotions: PromotionCoordinator;
  readonly #lag: LagMonitor;
  readonly #eviction: EvictionDetector;
  #transportClosed: Promise<void> | undefined;
  #copySettings: CopySettings = { repairAfterMs: repairAfterMsDefault, copyBytesPerSecond: 0 };

  private constructor(
    o: NodeClusterOptions,
    parts: CoreParts,
    identity: Identity,
    marks: Marks,
    promotion: Promotion | null,
  ) {
    this.#o = o;
    this.#parts = parts;
    this.#state = new MemberState(parts, identity, o.log, () => this.#mesh.transport.identityChanged());
    this.#marks = marks;
    this.#about = aboutNode(o.config, o);
    const address = (): string | null => this.#about.address || null;
    const { clock, self, shardCount, directory } = parts;
    const own = { clock, self, version: o.version, incarnation: marks.incarnation, meshAddress: address };
    this.#reporting = new StatusReporter({ ...own, shardCount, clusterId: directory.header.clusterId });
    this.twins = new TwinWatch({
      parts,
      marks,
      log: o.log,
      identity: () => this.#state.identity,
      address: () => this.#about.address,
      listeners: o.announced?.inbound ?? [],
      askListener: o.askListener,
      mesh: () => this.#mesh,
      markAgain: () => this.#markAgain(),
    });
    this.#eviction = new EvictionDetector({
      self,
      isLinked: (peer) => this.#mesh.transport.isLinked(peer),
      isCopy: (evidence) => this.twins.isCopy(evidence),
      fatal: parts.fatal,
      isAccepted: () => this.cluster.membership.isAccepted,
      turnedAway: () => this.cluster.turnedAway(),
      map: () => this.#state.map,
      remembered: () => this.#state.identity.nodes,
    });
    this.#mesh = new NodeMesh({
      ...o,
      parts,
      marks,
      about: this.#about,
      state: this.#state,
      reporting: this.#reporting,
      twinWatch: this.twins,
      joinEndpoint: () => (request, binding) => {
        const isFromPeer = typeof request === 'object' && request !== null && 'peerGroup' in request;
        return isFromPeer && o.peerEndpoint ? o.peerEndpoint(request, binding) : this.#joining.endpoint(request);
      },
      refused: (refusal) => {
        if (!this.#promotions.follows(refusal)) this.#eviction.refused(refusal);
      },
      clusterOver: (transport) => this.#newCluster(transport),
    });
    this.cluster = this.#mesh.cluster;
    this.#commands = new MetadataClient(this.cluster.router, self, parts.random);
    this.#reporting.of(this.cluster, this.#mesh.transport, this.#mesh.gossip);
    this.#keeper = this.#newKeeper();
    this.#joining = new JoinService({
      clock,
      random: parts.random,
      commands: this.#commands,
      log: o.log,
      address,
      directory: directory.path,
      identity: () => this.#state.identity,
      staleToken: (refusal) => void this.#reporting.refused('a joining node', refusal),
      ...(identity.isWitness === true ? {} : { listeners: o.sharedListeners }),
      planOf: (map, newcomer) => this.#operating.planOfJoin(map, newcomer),
    });
    this.#spares = new SpareReplicaMonitor({
      clock,
      log: o.log,
      status: () => this.cluster.host.status(),
      isAlive: (node) => this.cluster.liveness.isAlive(node),
    });
    this.#lag = new LagMonitor({ parts, cluster: this.cluster, file: pointsFile(directory.path), log: o.log });
    this.#promotions = new PromotionCoordinator({
      parts,
      order: promotion,
      cluster: this.cluster,
      log: o.log,
      restart: o.restart,
      kinds: o.kinds,
      lostMs: (peer) => this.#reporting.lostMs(peer),
      recoveryPointOf: (shard) => this.#lag.pointOf(shard),
      generation: () => this.#state.generation,
      identity: () => this.#state.identity,
      files: promotionFiles(directory.path),
    });
    this.#operating = new MemberOperations({
      self,
      clock,
      commands: this.#commands,
      stepAside: (reason) => this.stepAside(reason),
      measures: () => ({ ...this.#copySettings, shardBytes: this.#shardBytes() }),
    });
  }

  /** @throws {OperationError} what is wrong with the identity, the marks, the log, or the address to listen on */
  static async open(o: NodeClusterOptions, parts: CoreParts): Promise<NodeCluster> {
    const { self, clock, random, tree, directory } = parts;
    const place = { dataDirectory: directory.path, clusterId: directory.header.clusterId, node: self, clock };
    const left = await readLeft(directory.path);
    if (left !== null) throw hasLeft(directory.path, self, formatTime(left.atMs));
    const evidence = await readDiverged(directory.path);
    if (evidence !== null) throw commitsLost(evidence);
    const original = await readCopyMarker(directory.path, readMarks(tree).marks);
    if (original !== null) throw directoryIsCopy(directory.path, self, original);
    const there = await openIdentity({ ...place, address: meshAddress(o.config) ?? '' }, tree);
    const { promotion, identity } = await readPromotionOf(promotionFiles(directory.path), there, parts);
    const unfit = judgeFeatures(identity.features ?? [], { node: self, version: o.version, features: o.features });
    if (unfit !== null) throw unfit;
    const node = new NodeCluster(o, parts, identity, await openMarks(tree, random), promotion);
    try {
      await node.twins.check();
      await unlessAborted(parts.failed, node.#promotions.carryOut());
      await node.#mesh.listen();
      // A node with bad state must send nothing more.
      parts.failed?.addEventListener('abort', () => void node.#closeTransport());
      node.#mesh.start();
      await unlessAborted(parts.failed, untilServedAlone(node.cluster.host, parts));
    } catch (error) {
      // Its timers would keep alive a process that serves nobody, and whoever watches over it would see no end of it.
      await node.cluster.stop();
      throw error;
    }
    return node;
  }

  /** What is asked of the core and is the cluster's to answer. */
  get inspections(): ReadonlyMap<string, Inspection> {
    const founded = (): Promise<void> => this.#state.untilFounded();
    return new Map<string, Inspection>([
      clusterApi.report.handledBy(() => {
        const standby = this.#lag.report();
        return {
          ...this.#reporting.report(this.#state.map),
          space: this.#space(),
          ...(standby === null ? {} : { standby }),
        };
      }),
      clusterApi.ledGroups.handledBy((which) => this.#reporting.ledHere(which === 'lacking')),
      clusterApi.createJoinToken.handledBy((order) => founded().then(() => this.#joining.create(order))),
      clusterApi.rotateAuthority.handledBy(() => founded().then(() => this.#keeper.change(this.#state.map))),
      // `withMergedReports` has added the report by now.
      clusterApi.orderMembers.handledBy((order) => this.#operating.take(order as AskedOrder)),
      clusterApi.promote.handledBy((wish) => this.#promotions.asked(wish)),
      ...regionSettingHandlers(this.#commands, founded),
      clusterPort.publicHosts.handledBy(() => (this.#state.map === null ? [] : publicHostsOf(this.#state.map))),
      clusterPort.publicNodes.handledBy(async () => {
        const map = this.#state.map && (await this.latestMap());
        return map === null ? [] : publicNodesOf(map);
      }),
      scrapeTargets.handledBy((query) => scrapeTargetsOf(this.#state.map, this.#o.config.node.id, query)),
      clusterPort.answerTwin.handledBy((question) => this.twins.answer(question)),
      clusterPort.backupFacts.handledBy(() => backupFactsOf(this.#state.map, this.#parts.directory.header.application)),
      clusterPort.requireFeature.handledBy((name) => {
        if (this.#state.map !== null) requireFeature(this.#state.map, name);
        else if (!isOn(this.#state.identity, name)) throw featureOff(name, []);
      }),
    ]);
  }

  /** Uses the remembered features until the cluster map is readable. */
  hasFeature(name: FeatureFlag): boolean {
    return isOn(this.#state.map ?? this.#state.identity, name);
  }

  set copySettings(settings: CopySettings) {
    this.#copySettings = settings;
  }

  /** Moves leadership away and refuses new sessions, until it is called with null. */
  stepAside(reason: Explanation | string | null): void {
    const message = reason === null ? null : explained(reason);
    if (message !== null) this.#reporting.drainReason = message;
    this.#o.closeFor(message?.text ?? null);
    this.cluster.liveness.stepAside(message?.text ?? null);
  }

  #space(): SpaceReport {
    const { sizeBytes, sizeBytesMax, reusableBytes, freeBytes } = this.#parts.store.stats();
    const growthBytes = Math.min(freeBytes - this.#o.config.store.freeBytesMin, sizeBytesMax - sizeBytes);
    return { usedBytes: sizeBytes - reusableBytes, roomBytes: Math.max(0, growthBytes + reusableBytes) };
  }

  /** Mean size of a shard here. */
  #shardBytes(): number {
    const held = this.cluster.host.status().filter(({ last, isPurged }) => last > 0 && !isPurged).length;
    return Math.round(this.#parts.store.stats().sizeBytes / Math.max(1, held));
  }

  readings(): Readings {
    const readings = readingsOf(this.#mesh.transport, this.cluster, this.#spares, this.#parts.shardCount);
    return { ...readings, ...standbyReadings(this.#lag.report()) };
  }

  #connected(): void {
    const load = openLoadMeter();
    const say = () =>
      this.#mesh.gossip.say({ address: this.#about.address, version: this.#about.version, load: load() });
    say();
    this.#every('gossip', loadEveryMs, async () => say());
    this.#keeper.start();
    let sinceMarkMs = 0;
    this.#every('mark', degradedMarkEveryMs, async () => {
      sinceMarkMs += degradedMarkEveryMs;
      const isDegraded = this.cluster.liveness.peers().some(({ status }) => status !== 'alive');
      if (sinceMarkMs < markEveryMs && !isDegraded) return;
      sinceMarkMs = 0;
      await this.#markAgain();
    });
    this.#every('address', addressCheckEveryMs, () => this.twins.noteAddress());
    void this.#joining.takeOver();
    this.#spares.start();
    void this.#promotions.close(this.#commands);
  }

  async #markAgain(): Promise<void> {
    await this.#marks.next();
    this.cluster.membership.say();
  }

  async #stop(): Promise<void> {
    for (const cancel of this.#cancels.values()) cancel();
    const parts = [this.#promotions, this.#spares, this.#keeper, this.#joining, this.#mesh, this.twins];
    for (const part of parts) part.stop();
    await this.#lag.stop();
    await this.#closeTransport();
    await this.#state.written;
  }

  #closeTransport(): Promise<void> {
    return (this.#transportClosed ??= this.#mesh.transport.close());
  }

  /** Again and again; what fails is tried again the next time. */
  #every(name: string, everyMs: number, act: () => Promise<void>): void {
    const { clock } = this.#parts;
    this.#cancels.set(
      name,
      clock.after(everyMs, () => {
        this.#every(name, everyMs, act);
        act().catch((err: unknown) => this.#o.log.warn({ err }, `${name} update failed; it will be retried`));
      }),
    );
  }

  #mapChanged(map: ClusterMap): void {
    this.#state.mapChanged(map);
    this.#reporting.mapChanged(map);
    this.#keeper.mapChanged(map);
    this.#lag.mapChanged(map);
    this.#mesh.gossip.membersAre(this.#state.remember(map).map(({ id }) => id));
    this.#mesh.findPeers();
  }

  #newKeeper(): AuthorityKeeper {
    const { clock, self: node, directory } = this.#parts;
    return new AuthorityKeeper({
      node,
      dataDirectory: directory.path,
      commands: this.#commands,
      clock,
      identity: () => this.#state.identity,
      changed: (identity) => this.#state.replaceIdentity(identity),
      failed: (err) => this.#o.log.warn({ err }, 'certificate check failed; it will be retried'),
    });
  }

  /** Null until the map is known and is of this node's generation. */
  get currentMap(): ClusterMap | null {
    return this.#state.currentMap;
  }

  /** Reads the map from its leader. @throws {OperationError} without a quorum */
  latestMap(): Promise<ClusterMap | null> {
    return this.#commands.query(theCluster, { kind: 'map' });
  }

  #newCluster(transport: Transport): Cluster {
    const { directory: _directory, failed: _failed, ...parts } = this.#parts;
    const { log, kinds, hintedKinds } = this.#o;
    const { role, isWitness = false, nodes } = this.#state.identity;
    return new Cluster({
      parts,
      transport,
      about: this.#about,
      kinds,
      hintedKinds,
      incarnation: this.#marks.incarnation,
      marks: () => this.#marks.marks(),
      livenessSettings: livenessSettingsOf(this.#o.config),
      known: nodes.map(({ id }) => id),
      repairAfterMs: () => this.#copySettings.repairAfterMs,
      host: { copyBytesPerSecond: () => this.#copySettings.copyBytesPerSecond },
      isWitness,
      found: role === 'joined' ? undefined : (commands) => this.#state.found(commands, this.#about),
      events: {
        ...loggedEvents(log, this.#reporting, this.#o.restoreAdvice),
        mapChanged: (map) => this.#mapChanged(map),
        movedOff: () => this.#o.movedOff(),
        gone: (isKnown) => this.#state.gone(isKnown),
        diverged: (evidence) => writeDiverged(this.#parts.directory.path, evidence),
        connected: () => this.#connected(),
        stopped: () => this.#stop(),
      },
    });
  }
}
