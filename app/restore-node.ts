/** Creates the data directory of a single node from a backup: the restored store, and the files that `ringpost init` writes. */
import { splitSets } from '../actors/base/settings/seeds.ts';
import { configOf, keepConfig } from '../cluster/admin/cli/forming.ts';
import { prepareFounding } from '../cluster/identity/founding.ts';
import type { ClusterConfig } from '../cluster/membership/config.ts';
import { isKindFeature, missingFeatures } from '../cluster/membership/metadata/features.ts';
import { meshAddress } from '../cluster/mesh/advertised-address.ts';
import { nextGeneration, ordinalOf } from '../cluster/mesh/generation.ts';
import { restoreNeedsNewerVersion, settingAtRestore } from '../runtime/backup/restore/codes.ts';
import { requireEmpty, restoreDirectory, storeBytesOf } from '../runtime/backup/restore/directory.ts';
import type { NodeOrder, NodeRestore, NodeRestorer, RestoredNode } from '../runtime/backup/restore/node-restore.ts';
import { nodeId } from '../runtime/base/ids.ts';
import { loadStoreKey } from '../runtime/store/sealing/key-source.ts';
import { configSchema } from './config.ts';
import { features } from './kinds.ts';
import { restoreLibraryStore, restoreMailStore } from './restore-store.ts';
import { settingCatalogue } from './catalogues.ts';

export const nodeRestorer: NodeRestorer = {
  canRead: ({ cluster }) => missingFeatures(cluster.features, features).length === 0,
  check(order) {
    const { data, store } = configOf(formingOf(order));
    requireEmpty(data);
    return { isStoreEncrypted: [store.keyFile, store.keyCredential, store.keyCommand].some((source) => source !== '') };
  },
  restore,
};

function formingOf({ sources, node, clock, random }: NodeOrder) {
  const [setting] = splitSets(settingCatalogue, sources.sets ?? []).cluster;
  if (setting !== undefined) throw settingAtRestore(setting.key);
  return { configSchema, sources: { ...sources, alsoKnown: settingCatalogue.names }, node, clock, random };
}

async function restore(order: NodeRestore): Promise<RestoredNode> {
  const forming = formingOf(order);
  const config = configOf(forming);
  return await writeNode(order, config, () => keepConfig(forming, config));
}

/** @param keepKeys saves the configuration of a mail node in its directory, and returns the file */
export async function writeNode(
  order: NodeRestore,
  config: ClusterConfig,
  keepKeys: () => string | null,
): Promise<RestoredNode> {
  const { reader, clock, random, progress, signal, isRehearsal = false } = order;
  const { id, programVersion, cluster } = reader.summary;
  const { clusterId, shardCount, application } = cluster;
  const isLibrary = application === 'library';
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
    const restored = await (isLibrary ? restoreLibraryStore : restoreMailStore)({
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
