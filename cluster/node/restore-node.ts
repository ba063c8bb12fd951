/** Creates the data directory of a single node from a backup: the restored store, and the files that `ringpost init` writes. */
import { configOf, type FormingOrder, keepConfig } from '../admin/cli/forming.ts';
import { prepareFounding } from '../identity/founding.ts';
import type { ClusterConfig } from '../membership/config.ts';
import { isKindFeature, missingFeatures } from '../membership/metadata/features.ts';
import { meshAddress } from '../mesh/advertised-address.ts';
import { nextGeneration, ordinalOf } from '../mesh/generation.ts';
import { restoreNeedsNewerVersion } from '../../runtime/backup/restore/codes.ts';
import { requireEmpty, restoreDirectory, storeBytesOf } from '../../runtime/backup/restore/directory.ts';
import type { NodeOrder, NodeRestore, NodeRestorer, RestoredNode } from '../../runtime/backup/restore/node-restore.ts';
import { type RestoredStore, restoreStore, type StoreRestore } from '../../runtime/backup/restore/restore-store.ts';
import { nodeId } from '../../runtime/base/ids.ts';
import { loadStoreKey } from '../../runtime/store/sealing/key-source.ts';
import { restoredLogRows } from '../replication/recovery/restored-logs.ts';
import type { OfflineProgram } from './offline-program.ts';

export const nodeRestorer = (program: OfflineProgram): NodeRestorer => ({
  canRead: ({ cluster }) => missingFeatures(cluster.features, program.features).length === 0,
  check(order) {
    const { data, store } = configOf(formingOf(program, order));
    requireEmpty(data);
    return { isStoreEncrypted: [store.keyFile, store.keyCredential, store.keyCommand].some((source) => source !== '') };
  },
  async restore(order) {
    const forming = formingOf(program, order);
    const config = configOf(forming);
    return await writeNode(program, order, config, () => keepConfig(forming, config));
  },
});

function formingOf(program: OfflineProgram, { sources, node, clock, random }: NodeOrder): FormingOrder {
  return { configSchema: program.configSchema, sources: program.nodeSources(sources), node, clock, random };
}

/** The command does not have the kinds of a library cluster, so every row is copied unchanged. */
function restoreLibraryStore(restore: StoreRestore): Promise<RestoredStore> {
  const words = { events: 'the events', unknownNotice: '' };
  return restoreStore(restore, { kinds: new Map(), steps: new Map(), words, logStart: restoredLogRows });
}

/** @param keepKeys saves the configuration of a server in its directory, and returns the file */
export async function writeNode(
  program: OfflineProgram,
  order: NodeRestore,
  config: ClusterConfig,
  keepKeys: () => string | null,
): Promise<RestoredNode> {
  const { reader, clock, random, progress, signal, isRehearsal = false } = order;
  const { id, programVersion, cluster } = reader.summary;
  const { clusterId, shardCount, application } = cluster;
  const isLibrary = application === 'library';
  const fillStore = isLibrary ? restoreLibraryStore : program.server().restoreStore;
  const { features } = program;
  // `startNode` checks the kinds of a library cluster.
  const missing = missingFeatures(cluster.features, features).filter((name) => !(isLibrary && isKindFeature(name)));
  if (missing.length > 0) throw restoreNeedsNewerVersion(id, programVersion, missing);
  const { data: dataDirectory, store: limits } = config;
  const node = nodeId(config.node.id);
  const generation = nextGeneration(Math.max(cluster.generation, ...order.knownGenerations), random);
  const generations = ordinalOf(generation) - ordinalOf(cluster.generation);
  const directory = {
    path: dataDirectory,
    identity: { application, clusterId, nodeId: node, shardCount, isRehearsal: isRehearsal || undefined },
    clock,
    random,
    // The key need not open what a killed restore has left, because that is removed.
    storeKey: order.storeKey ?? (await loadStoreKey(config.store, { clock, environment: order.sources.env ?? {} })),
    neededBytes: storeBytesOf(reader.summary) + limits.freeBytesMin,
    mapBytesMax: limits.mapBytesMax,
    compresses: limits.compression,
  };
  return await restoreDirectory(directory, async (store, requireSpace) => {
    const restored = await fillStore({
      reader,
      later: order.later,
      isExact: order.isExact,
      store,
      generations,
      nowMs: clock.nowMs(),
      beforeWrite: requireSpace,
      progress(doneBytes, totalBytes) {
        signal.throwIfAborted();
        progress(doneBytes, totalBytes);
      },
    });
    signal.throwIfAborted();
    // A library node gets its address and its configuration from its program.
    const address = isLibrary ? null : meshAddress(config);
    const place = { dataDirectory, clusterId, node, address: address ?? '', clock };
    const continued = { generation, features: isLibrary ? cluster.features : features };
    if (order.isTrial !== true) await prepareFounding({ ...place, restored: continued });
    const nodeFile = isLibrary ? null : keepKeys();
    const facts = { clusterId, generation: ordinalOf(generation), node, dataDirectory, meshAddress: address, nodeFile };
    return { ...facts, isRehearsal, ...restored };
  });
}
