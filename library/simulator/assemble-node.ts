/**
 * A node out of the real parts, on a disk, a clock and a network of the world's: what `runtime/node/core.ts` and
 * `cluster/node/node-cluster.ts` put together, around the same `Cluster`. A single node is one whose network has nobody else.
 *
 * Leaves to others: data directory, LMDB, sockets and certificates (process tests).
 */
import { Cluster } from '../../cluster/cluster.ts';
import { channel } from '../../cluster/mesh/channel-multiplexer.ts';
import { Engine, type EngineReports } from '../../runtime/actor/engine.ts';
import type { LogParts } from '../../runtime/actor/log.ts';
import { coreTarget } from '../../runtime/node/core-target.ts';
import type { Core } from '../../runtime/node/core.ts';
import { NodeCounts } from '../../runtime/observe/metric-table.ts';
import { runtimeMetrics } from '../../runtime/node/metrics.ts';
import { BodyTracker } from '../../runtime/store/bodies.ts';
import { LayeredStore } from '../../runtime/store/layered-store.ts';
import { SpaceGuard } from '../../runtime/store/space-guard.ts';
import { Greeter } from './greeter.ts';
import type { NodeEvents, NodePlace, SimNode } from './sim-node.ts';
import { WatchedLog } from './watched-log.ts';
import { TimeKeeper, readSavedTime } from '../../runtime/node/time-keeper.ts';

/** A node whose logs are read. It hears and serves nobody yet: this is when a promotion is carried out. */
export interface OpenedNode {
  readonly parts: LogParts;
  readonly cluster: Cluster;
  readonly guard: SpaceGuard;
}

export function openNode(place: NodePlace): OpenedNode {
  const { id, tree, clock, random, shardCount, limits, freeBytesMin, events } = place;
  const store = new LayeredStore(tree);
  const guard = new SpaceGuard({ store, clock, freeBytesMin });
  const bodies = new BodyTracker(store);
  const fatal = (error: unknown): void => events.fatal(error);
  const parts: LogParts = {
    self: id,
    tree,
    store,
    bodies,
    shardCount,
    clock,
    random,
    limits,
    fatal,
    writing: (bytes) => guard.noteWrite(bytes),
    isRoomLow: (isNeeded) => (isNeeded ? guard.isFull() : guard.isLow()),
    isExhausted: () => guard.isExhausted(),
    observe: (commit) => place.observe?.(commit),
  };
  const cluster: Cluster = new Cluster({
    parts,
    ...aboutCluster(place, () => cluster),
    transport: place.cluster.transport,
    hintedKinds: place.hintedKinds,
  });
  return { parts, cluster, guard };
}

/** @param generation of the cluster, as this node says it in its hello */
export function assembleNode(place: NodePlace, { parts, cluster, guard }: OpenedNode, generation = 1): SimNode {
  const { id, marks, events } = place;
  const { store, bodies, shardCount, clock, random, limits, fatal } = parts;
  const { host } = cluster;
  place.cluster.opened?.(host);
  const log = new WatchedLog(host, events);
  const { hardware } = place;
  const save = (confirmedMs: number): void => void (hardware.savedMs = confirmedMs);
  const time = new TimeKeeper({ clock, savedMs: hardware.savedMs, save, peerOffsets: cluster.peerClockOffsets });
  const engine = new Engine({
    isRestored: readSavedTime(place.tree)?.isRestored === true,
    kinds: place.kinds,
    watchdog: place.watchdog,
    shardCount,
    store,
    log,
    clock,
    random,
    limits,
    fatal,
    route: cluster.route,
    hasBody: (hash) => bodies.isExpected(hash),
    isStorageFull: (bringsBodies) => (bringsBodies ? guard.isLow() : guard.isFull()),
    space: guard,
    needsFullNode: cluster.needsFullNode,
    mayReuseSlots: () => place.cluster.isMapless || cluster.mayReuseSlots(),
    mayTier: cluster.mayTier,
    mayIndex: cluster.mayIndex,
    kindGate: cluster.kindGate,
    durability: cluster.durability,
    reports: engineReports(events),
  });
  const core = { directory: { header: { shardCount } }, store, engine, log, cluster, guard, time } as unknown as Core;
  const {
    topics = new Map(),
    inspections = new Map(),
    counts = new NodeCounts(runtimeMetrics),
  } = place.attach?.(core) ?? {};
  const target = cluster.wholeTarget(
    coreTarget({
      core,
      clock,
      topics,
      inspections,
      counts,
      unknownMetric: (name) => events.bug(`there is no metric ${name}`, new Error(name)),
    }),
  );
  cluster.connect(engine);
  engine.start();
  return {
    store,
    log,
    engine,
    host,
    cluster,
    marks,
    target,
    tiering: engine.tiering,
    greeter: new Greeter({
      self: id,
      about: place.cluster.about,
      marks,
      generation,
      map: () => cluster.membership.map,
      clock,
      transport: cluster.channel(channel.twins),
      movedMs: place.cluster.movedMs ?? (() => null),
      metTwin: () => void marks.next().then(() => cluster.membership.say(), fatal),
    }),
    ask: (request, settle) => target.ask(request, settle),
    query: (request, settle) => target.query(request, settle),
    readBody: (hash) => target.readBody(hash, undefined),
    inspect: (topic, argument) => target.inspect(topic, argument),
    work: () => engine.stats,
    get isQuiet() {
      return engine.isDrained && engine.stats.noticesUnderWay === 0;
    },
  };
}

type ClusterOptions = ConstructorParameters<typeof Cluster>[0];

function aboutCluster(
  place: NodePlace,
  cluster: () => Cluster,
): Omit<ClusterOptions, 'parts' | 'transport' | 'hintedKinds'> {
  const { marks, events } = place;
  const { about, known, found, configurationOf, isMapless, isWitness, host } = place.cluster;
  return {
    about,
    known,
    found,
    isWitness,
    incarnation: marks.incarnation,
    marks: () => marks.marks(),
    ...(configurationOf === undefined ? {} : { configurationOf }),
    host,
    repairAfterMs: () => place.cluster.repairAfterMs,
    events: {
      movedOff: () => place.cluster.movedOff?.(),
      gone: (isKnown) => Promise.resolve(place.cluster.gone?.(isKnown)),
      mapChanged: (map) => place.cluster.mapChanged(map, cluster().desired!),
      refused(from, what, error) {
        // One that was admitted later than this node's map was made, or that was replaced, may be heard.
        if (what !== 'not a member') events.bug(`${what} of ${from} was refused`, error ?? new Error(what));
      },
      alive: () => undefined,
      shouldLead(shouldLead) {
        if (!shouldLead && isMapless) void cluster().handOver();
      },
      undeliverable: (error) => events.bug('a notice cannot be delivered', error),
      damage(what) {
        if (what.startsWith('replicas differ')) events.bug(what, new Error(what));
      },
      waits: () => undefined,
      campaigns: (count) => place.cluster.counted?.('campaigns', count),
    },
  };
}

function engineReports(events: NodeEvents): EngineReports {
  return {
    bug: (what, error) => events.bug(what, error),
    turn: () => undefined,
    slow: () => undefined,
    noticeFailed(_kind, what, error, isDead) {
      if (isDead) events.bug(`dead letter: ${what}`, error);
    },
  };
}
