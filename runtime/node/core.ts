/**
 * Opens the core of a node: the data directory, store, body tracker, log and actor engine.
 *
 * Each part is opened after the parts that it needs. Closing waits until every accepted command is durable, then goes in reverse
 * order. A failure while opening leaves nothing locked. Mail, threads and replication are left to the caller.
 */
import type { ActorKind } from '../actor/actor.ts';
import type { DurabilityGate } from '../actor/durability.ts';
import { Engine, type EngineReports } from '../actor/engine.ts';
import type { GroupCommit, LogParts, NodeLog } from '../actor/log.ts';
import type { NoticeRoute } from '../actor/notice-route.ts';
import type { KindGate } from '../actor/turn-runner.ts';
import { BackgroundPacer } from '../base/background-pacer.ts';
import type { Clock } from '../base/clock.ts';
import { type NodeId, randomText, type ShardId } from '../base/ids.ts';
import type { Limits } from '../base/limits.ts';
import type { Random } from '../base/random.ts';
import { sleep } from '../base/waiting.ts';
import { decodeRow, encodeRow } from '../codec/row.ts';
import { keepFirstSettings } from '../config/first-settings.ts';
import { BodyTracker } from '../store/bodies.ts';
import { StoreConverter } from '../store/conversion/store-converter.ts';
import { type Application, type DataDirectory, openDataDirectory } from '../store/data-directory.ts';
import type { Erasure, StoreCompactor } from '../store/store-compactor.ts';
import type { JournaledStore } from '../store/journaled-store.ts';
import { keyspace, rowKey } from '../store/keys.ts';
import { LayeredStore, type ReadableStore } from '../store/layered-store.ts';
import { openNodeStore } from '../store/node-store.ts';
import type { FramedStore } from '../store/sealing/framed-store.ts';
import { type KeyRing, requireKeyOpens } from '../store/sealing/key-ring.ts';
import type { StoreKey } from '../store/sealing/store-key.ts';
import { keepSpare } from '../store/spare-file.ts';
import { SpaceGuard } from '../store/space-guard.ts';
import type { Store } from '../store/store.ts';
import { dataForeign } from '../store/store-errors.ts';
import type { CoreTarget } from '../threads/core-target.ts';
import { ProcessWatchdog, type ProcessWatchdogOptions } from '../watchdog/process-watchdog.ts';
import { CoreCloser } from './core-closer.ts';
import { readSavedTime, savedTimeRow, TimeKeeper } from './time-keeper.ts';

/** Fixed when a cluster is created, because the shard of an actor is derived from its key and this count. */
export const shardCountOfNewCluster = 256;

/** The parts from which `openLog` builds the log. */
export interface CoreParts extends LogParts {
  readonly directory: DataDirectory;
  /** Aborted with the first fatal error, if the process survives it. */
  readonly failed?: AbortSignal;
}

/** The log of a node, and the other nodes where there are any. */
export interface CoreCluster {
  readonly log: NodeLog;
  /** Brings notices to shards that are led elsewhere. */
  readonly route?: NoticeRoute;
  /** All nodes find dedup records in slots. */
  mayReuseSlots?(): boolean;
  /** All nodes support bodies in an object store. */
  mayTier?(): boolean;
  /** All nodes keep the index of terms. */
  mayIndex?(): boolean;
  /** True once all nodes can open a store with frames, so that none of them is downgraded any more. */
  mayConvertStore?(): boolean;
  /** True once all nodes understand compressed bodies. */
  mayCompressBodies?(): boolean;
  /** True if the shard can commit only with a node whose disk is full. */
  needsFullNode?(shard: ShardId): boolean;
  /** True if the cluster has no other member. */
  isSingleNode?(): boolean;
  /** Returns the wall clocks of the peers that are up, each less this node's monotonic clock. */
  peerClockOffsets?(): readonly number[];
  /** Enforces a durability level above the majority. */
  readonly durability?: DurabilityGate;
  readonly kindGate?: KindGate | undefined;
  /** The engine is there, and does not run yet. */
  connect?(engine: Engine): void;
  /** Returns a target that also reaches actors on other nodes. */
  wholeTarget?(local: CoreTarget): CoreTarget;
  /** The node is about to stop: settles when others lead what it led, or after a moment. */
  handOver?(): Promise<void>;
  /** Stops all communication. Writes in progress still reach the disk. */
  stop(): void | Promise<void>;
}

export interface CoreOptions {
  readonly dataPath: string;
  /** Default: the server. */
  readonly application?: Application | undefined;
  readonly nodeId: NodeId;
  /** Makes a new cluster of one when the directory is empty; else an empty one is refused. */
  readonly mayCreate: boolean;
  /** Settings of a cluster that is created now, as `key=value`. They are saved until a start has applied them. */
  readonly newClusterSettings?: readonly string[] | undefined;
  /** Replaces `shardCountOfNewCluster` in tests. */
  readonly shardCount?: number | undefined;
  readonly kinds: ReadonlyMap<string, ActorKind>;
  /** Opens the replicated log, which the runtime knows only through `NodeLog`. */
  readonly openLog: (parts: CoreParts) => Promise<CoreCluster>;
  /** The key for encryption at rest, if one is configured. */
  readonly storeKey?: StoreKey | undefined;
  readonly mapBytesMax?: number;
  readonly compresses?: boolean;
  readonly freeBytesMin?: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly limits: Limits;
  readonly reports: EngineReports;
  /** Default: handlers run unguarded. */
  readonly watchdog?: Omit<ProcessWatchdogOptions, 'dataPath'>;
  readonly observe: (commit: GroupCommit) => void;
  /** The node must stop at once: a failed commit or a broken invariant. */
  readonly fatal: (error: unknown) => void;
  /** Brings a fatal error from outside the core, as its reason. */
  readonly failed?: AbortSignal | undefined;
}

export interface Core {
  readonly directory: DataDirectory;
  readonly store: ReadableStore;
  /** The wrapper that compresses and encrypts the values of the tree. */
  readonly framed: FramedStore;
  readonly ring: KeyRing;
  /** Converts existing rows to frames, or to a new key. The caller starts it, and `close` stops it. */
  readonly converter: StoreConverter;
  readonly engine: Engine;
  readonly log: NodeLog;
  readonly cluster: CoreCluster;
  readonly guard: SpaceGuard;
  readonly pacer: BackgroundPacer;
  readonly time: TimeKeeper;
  /** Sets disk space aside for the time when the disk is full. Call it periodically. */
  readonly refillReserves: () => void;
  /** Returns the compactor of the store's file, which is loaded at the first call. */
  compactor(): Promise<StoreCompactor>;
  /** Makes a compaction remove deleted data from the log and the journal too. */
  readonly erasure: Erasure;
  /** Rejects new commands, waits until the accepted ones are durable, closes the store and unlocks the directory. */
  close(): Promise<void>;
  /** True if the store was halted instead of finishing its writes (`core-closer.ts`). */
  isHalted(): boolean;
}

/** @throws {OperationError} what keeps the data directory or its store from being opened */
export async function openCore(given: CoreOptions): Promise<Core> {
  const closer = new CoreCloser(given);
  const options = { ...given, fatal: closer.fatal };
  const { clock, random, limits, kinds, fatal, nodeId, freeBytesMin } = options;
  // A wrong key must be found before the directory is locked, because locking writes to it.
  requireKeyOpens(options.dataPath, options.storeKey, random);
  const directory = openDirectory(options);
  closer.add(() => (closer.isStoreStuck ? undefined : directory.close()));
  try {
    const { lmdb, reserving, ring, framed, tree } = closer.addStore(await openNodeStore(directory, options));
    await confirmStore(directory, tree);
    const store = new LayeredStore(tree, random);
    const { shardCount } = directory.header;
    const guard = new SpaceGuard({ store, clock, ...(freeBytesMin === undefined ? {} : { freeBytesMin }) });
    const pacer = new BackgroundPacer(clock);
    const bodies = new BodyTracker(store);
    const reclaim = (): Promise<void> => closer.unlessHalted(cluster.log.reclaim()).then(() => tree.checkpoint());
    let loaded: Promise<StoreCompactor> | undefined;
    const compactor = (): Promise<StoreCompactor> =>
      (loaded ??= import('../store/store-compactor.ts').then(
        ({ StoreCompactor }) =>
          new StoreCompactor({
            store: lmdb,
            path: directory.storePath,
            clock,
            freeBytesMin,
            isLow: () => guard.isLow(),
            reclaim,
          }),
      ));
    const cluster: CoreCluster = await options.openLog({
      self: nodeId,
      directory,
      tree,
      store,
      bodies,
      shardCount,
      clock,
      random,
      limits,
      pacer,
      writing: (bytes) => guard.noteWrite(bytes),
      isRoomLow: (isNeeded) => (isNeeded ? guard.isFull() : guard.isLow()),
      isExhausted: () => guard.isExhausted(),
      shrinkStore: async () => await (await compactor()).shrink(),
      observe: options.observe,
      failed: closer.failed,
      fatal,
    });
    closer.add(() => cluster.stop());
    const { log, route } = cluster;
    const { time, isRestored } = openTime(options, tree, guard, cluster);
    closer.add(() => time.stop());
    const watchdog = options.watchdog && new ProcessWatchdog({ ...options.watchdog, dataPath: directory.path });
    closer.add(() => watchdog?.close());
    const engine = new Engine({
      watchdog,
      isInterruptionTransient: options.application !== 'library',
      isRestored,
      kinds,
      shardCount,
      store,
      log,
      hasBody: (hash) => bodies.isExpected(hash),
      isStorageFull: (bringsBodies) => (bringsBodies ? guard.isLow() : guard.isFull()),
      space: guard,
      clock,
      random,
      limits,
      reports: options.reports,
      ...(route === undefined ? {} : { route }),
      needsFullNode: (shard) => cluster.needsFullNode?.(shard) === true,
      durability: cluster.durability,
      kindGate: cluster.kindGate,
      mayReuseSlots: () => cluster.mayReuseSlots?.() ?? true,
      mayTier: () => cluster.mayTier?.() ?? true,
      mayIndex: () => cluster.mayIndex?.() ?? true,
      fatal,
    });
    closer.add(() => engine.stop());
    cluster.connect?.(engine);
    engine.start();
    const isAllowed = (): boolean => cluster.mayConvertStore?.() ?? true;
    const converter = new StoreConverter({ directory, lmdb, framed, ring, tree, guard, compactor, isAllowed, clock });
    const stopUpkeep = async () => void (await Promise.all([converter.stop(), loaded?.then((each) => each.stop())]));
    closer.add(stopUpkeep);
    const isHalted = (): boolean => closer.isHalted;
    const close = () =>
      closer.close([stopUpkeep, () => cluster.handOver?.(), () => drain(engine, log, clock, isHalted)]);
    const refillReserves = (): void => {
      keepSpare(directory.path, directory.journalPath);
      reserving.refill();
    };
    const storage = { directory, store, framed, ring, converter, guard, refillReserves, compactor };
    return { ...storage, erasure: erasureOf(log, tree), engine, log, cluster, pacer, time, close, isHalted };
  } catch (error) {
    await closer.close();
    throw error;
  }
}

function erasureOf(log: NodeLog, tree: JournaledStore): Erasure {
  return {
    async clearLog() {
      const isCleared = await log.clearHistory();
      await tree.checkpoint();
      return isCleared;
    },
    eraseJournal: () => tree.eraseOldRecords(),
  };
}

function openTime(
  { clock, fatal }: CoreOptions,
  tree: Store,
  guard: SpaceGuard,
  cluster: CoreCluster,
): { readonly time: TimeKeeper; readonly isRestored: boolean } {
  const saved = readSavedTime(tree);
  const isRestored = saved?.isRestored === true;
  let saves = 0;
  const save = (confirmedMs: number): void => {
    // The first save can precede the repair of a restored store.
    const row = savedTimeRow({ confirmedMs, ...(isRestored && saves++ === 0 && { isRestored }) });
    if (!guard.isFull()) tree.write([row]).catch(fatal);
  };
  const peerOffsets = (): readonly number[] => cluster.peerClockOffsets?.() ?? [];
  return { time: new TimeKeeper({ clock, savedMs: saved?.confirmedMs, peerOffsets, save }), isRestored };
}

function openDirectory(options: CoreOptions): DataDirectory {
  const { dataPath, application = 'server', clock, random, nodeId, mayCreate, newClusterSettings } = options;
  const create = () => {
    // Saved before the node exists, so that they survive a first start that fails.
    if (newClusterSettings !== undefined) keepFirstSettings(dataPath, newClusterSettings);
    return { clusterId: randomText(random, 26), nodeId, shardCount: options.shardCount ?? shardCountOfNewCluster };
  };
  return openDataDirectory({
    path: dataPath,
    application,
    clock,
    expect: { nodeId },
    ...(mayCreate ? { create } : {}),
  });
}

const identityKey = rowKey([keyspace.meta, 'identity']);

/**
 * Checks that the store belongs to this node, so that a data file copied from another node is rejected. The first write also
 * proves that the store is writable before any message is accepted.
 * @throws {OperationError} `dataForeign`
 */
export async function confirmStore(directory: DataDirectory, store: Store): Promise<void> {
  const { clusterId, nodeId: node, shardCount, formatVersion, hasStore } = directory.header;
  const row = store.get(identityKey);
  if (row !== undefined) {
    const found = decodeRow(row).value as { readonly clusterId: string; readonly node: string };
    // An earlier start may have ended between its first write and the note that the store exists.
    if (found.clusterId === clusterId && found.node === node) return directory.confirmStore();
    throw dataForeign(directory.storePath, `it belongs to node ${found.node} of cluster ${found.clusterId}`);
  }
  if (hasStore) throw dataForeign(directory.storePath, 'it does not record which node owns it');
  await store.write([{ key: identityKey, value: encodeRow(1, { clusterId, node, shardCount, formatVersion }) }]);
  directory.confirmStore();
}

const drainStepMs = 5;

async function drain(engine: Engine, log: NodeLog, clock: Clock, isHalted: () => boolean): Promise<void> {
  engine.stop();
  while (!engine.isDrained && !isHalted()) await sleep(clock, drainStepMs);
  if (!isHalted()) await log.drained();
}
