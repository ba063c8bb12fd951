/**
 * Opens a single node inside a command, for `ringpost setup`. It has no workers, no mesh and no background services, so it neither
 * listens nor connects.
 */
import type { SetupParts } from '../actors/admin/setup/setup.ts';
import { readTraffic } from '../actors/edge/traffic.ts';
import { newClusterSettings } from '../actors/base/settings/seeds.ts';
import { readMembership } from '../cluster/identity/identity-files.ts';
import { meshAddress } from '../cluster/mesh/advertised-address.ts';
import { leadersFound } from '../cluster/node/leaders-found.ts';
import { NodeCluster } from '../cluster/node/node-cluster.ts';
import { systemClock } from '../runtime/base/clock.ts';
import { exitOnFatalError } from '../runtime/lifecycle/node-process.ts';
import { Edges } from '../runtime/node/edges.ts';
import { Node } from '../runtime/node/node.ts';
import { openLogger } from '../runtime/observe/logger.ts';
import type { StoreKey } from '../runtime/store/sealing/store-key.ts';
import type { CoreApi } from '../runtime/threads/core-api.ts';
import { type Config, configSchema } from './config.ts';
import { features, kinds, hintedKinds } from './kinds.ts';
import { metrics } from './metrics.ts';
import { holdings, permissionCatalogue, settingCatalogue } from './catalogues.ts';

export function setupParts(program: string, version: string): SetupParts<Config> {
  return {
    configSchema,
    settingCatalogue,
    permissionCatalogue,
    holdings,
    program,
    meshAddress,
    async hasPeers(dataDirectory) {
      const identity = await readMembership(dataDirectory);
      return identity !== null && (identity.nodes.length > 1 || identity.role === 'joined');
    },
    withOfflineNode: (config, storeKey, work) => withOfflineNode(config, storeKey, version, work),
  };
}

async function withOfflineNode(
  config: Config,
  storeKey: StoreKey | undefined,
  version: string,
  work: (core: CoreApi) => Promise<void>,
): Promise<void> {
  const log = openLogger({ node: config.node.id, level: 'error' });
  // The cluster map gets the address that the node will have when it runs.
  const mesh = { listen: [], seeds: [], dial: [], advertise: meshAddress(config) ?? '' };
  const ignore = (): void => undefined;
  let opened: NodeCluster | undefined;
  let core: CoreApi | undefined;
  const node = new Node({
    config,
    storeKey,
    version,
    newClusterSettings,
    kinds,
    metrics,
    log,
    edges: new Edges([], { clock: systemClock, log }, metrics),
    listeners: new Map(),
    traffic: readTraffic,
    async openLog(parts) {
      const own = { config: { ...config, mesh }, log, version, features, kinds: [...kinds.values()], hintedKinds };
      const reactions = { closeFor: ignore, restart: ignore, movedOff: ignore };
      opened = await NodeCluster.open({ ...own, ...reactions, isDefaultListen: false, sharedListeners: {} }, parts);
      return opened.cluster;
    },
    beforeEdges: () => leadersFound(opened!.cluster, systemClock),
    topics: () => new Map(),
    inspections: () => opened!.inspections,
    setUp: async (given) => void (core = given),
    fatal: (error) => exitOnFatalError(log, error),
  });
  await node.start();
  try {
    await work(core!);
  } finally {
    await node.stop();
    log.flush();
  }
}
