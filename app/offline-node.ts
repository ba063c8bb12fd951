/**
 * Opens a single node inside a command, for `ringpost setup`. It has no workers, no mesh and no background services, so it neither
 * listens nor connects.
 */
import type { SetupParts } from '../actors/admin/start/setup/setup.ts';
import { newClusterSettings } from '../actors/base/settings/seeds.ts';
import { readMembership } from '../cluster/identity/identity-files.ts';
import { meshAddress } from '../cluster/mesh/advertised-address.ts';
import { composeNode } from '../cluster/node/compose-node.ts';
import { systemClock } from '../runtime/base/clock.ts';
import { certificateUseOf } from '../runtime/lifecycle/certificate-problems.ts';
import { exitOnFatalError } from '../runtime/lifecycle/node-process.ts';
import { openLogger } from '../runtime/observe/logger.ts';
import type { StoreKey } from '../runtime/store/sealing/store-key.ts';
import type { CoreApi } from '../runtime/threads/core-api.ts';
import { announcedListeners, askListener, type Config, configSchema } from './config.ts';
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
  let core: CoreApi | undefined;
  const { node, afterStop } = composeNode({
    config: { ...config, mesh },
    clock: systemClock,
    storeKey,
    version,
    newClusterSettings,
    kinds,
    metrics,
    log,
    features,
    hintedKinds,
    services: [],
    isDefaultListen: false,
    announced: announcedListeners(config),
    askListener,
    certificateUse: certificateUseOf(config),
    setUp: async (given) => void (core = given),
    fatal: (error) => exitOnFatalError(log, error),
  });
  await node.start();
  try {
    await work(core!);
  } finally {
    await node.stop();
    afterStop();
    log.flush();
  }
}
