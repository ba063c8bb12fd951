/** Connects the runtime, the cluster and the mail subsystems into one node. */
import { acmeCertificates } from './acme-certificates.ts';
import { ClientDrain, drainTimesOf } from '../actors/edge/client-drain.ts';
import { clientListeners } from '../actors/base/config/config.ts';
import { httpWarnings } from '../actors/base/config/http.ts';
import { sharedListenersOf } from '../actors/base/config/shared-listeners.ts';
import { readTraffic, readUnconfirmed } from '../actors/edge/traffic.ts';
import { withLessons } from '../actors/user-data/mailbox/lessons-target.ts';
import { withRetention } from '../actors/user-data/mailbox/retention-target.ts';
import { type SettingsAnswers, settingDefaults } from '../actors/base/settings/protocol.ts';
import { replicationValuesOf } from '../actors/base/settings/replication.ts';
import { newClusterSettings } from '../actors/base/settings/seeds.ts';
import { listenersApi } from '../cluster/admin/cluster-listeners.ts';
import { isOn } from '../cluster/membership/metadata/features.ts';
import { isDefaultMeshListen } from '../cluster/mesh/advertised-address.ts';
import { durabilityProblems } from '../cluster/node/durability-report.ts';
import { leadersFound, watchCutOff } from '../cluster/node/leaders-found.ts';
import { NodeCluster, type NodeClusterOptions } from '../cluster/node/node-cluster.ts';
import { systemClock } from '../runtime/base/clock.ts';
import { assertLimits } from '../runtime/base/limits.ts';
import type { LoadedConfig } from '../runtime/config/load.ts';
import { drainProgress } from '../runtime/lifecycle/drain-progress.ts';
import { exitOnFatalError, type ManagedNode } from '../runtime/lifecycle/node-process.ts';
import { ShutdownRequest } from '../runtime/lifecycle/shutdown-request.ts';
import { Node, type NodeOptions } from '../runtime/node/node.ts';
import { NodeScrub } from '../runtime/node/node-scrub.ts';
import type { CoreTarget } from '../runtime/threads/core-target.ts';
import type { Config } from './config.ts';
import { features, kinds, hintedKinds } from './kinds.ts';
import { kpisOf } from './kpis.ts';
import type { NodeLogs } from './logs.ts';
import { metrics } from './metrics.ts';
import { allServices } from '../runtime/node/service.ts';
import { systemRandom } from '../runtime/base/random.ts';
import { settingCatalogue } from './catalogues.ts';
import type { ServiceContext } from './feature.ts';
import { collect, merged } from './features.ts';
import { currentSettings } from './topics.ts';
import { isRehearsal } from '../runtime/node/rehearsal.ts';

export interface NodeParts extends Required<Pick<NodeOptions, 'version' | 'log' | 'edges' | 'setUp'>> {
  readonly loaded: LoadedConfig<Config>;
  readonly storeKey: NodeOptions['storeKey'];
  readonly isWitness: boolean;
  readonly logs: NodeLogs;
}

/** A witness must fit in 256 MB. Its garbage collection pauses delay no message, because two other nodes form the quorum. */
const witnessHeap = { workingBytesMax: 48 * 1024 * 1024 };

export async function composeNode(given: NodeParts): Promise<ManagedNode & { readonly node: Node }> {
  const { loaded, version, isWitness, log, logs, edges, setUp } = given;
  const { config } = loaded;
  assertLimits();
  const shutdown = new ShutdownRequest();
  const clients = new ClientDrain(edges, systemClock, drainTimesOf(config));
  // `openLog` sets it before the node calls any other option.
  let opened: NodeCluster | undefined;
  let wholeTarget: CoreTarget | undefined;
  let unfollowSettings = (): void => undefined;
  let latestSettings: SettingsAnswers['all'] | null = null;
  const context: ServiceContext = {
    clock: systemClock,
    random: systemRandom,
    config,
    version,
    isWitness,
    log,
    map: () => opened!.cluster.membership.map,
    currentMap: () => opened!.currentMap,
    node: () => node,
  };
  const serviceList = await collect(({ service, runsInRehearsal = false }) =>
    isRehearsal() && !runsInRehearsal ? undefined : service?.(context),
  );
  const services = allServices(serviceList, log);
  const topics = Object.entries(merged(await collect((each) => each.topics?.())));
  const node: Node = new Node({
    ...plainOptionsOf(given),
    async setUp(core) {
      await setUp(core);
      services.start(core, wholeTarget!);
    },
    async openLog(parts) {
      serviceList.push(new NodeScrub({ parts, config: config.scrub, log, target: () => wholeTarget! }));
      opened = await NodeCluster.open(clusterOptionsOf(given, node, shutdown, clients), parts);
      return opened.cluster;
    },
    beforeEdges: () => leadersFound(opened!.cluster, systemClock),
    watchCutOff: (tell) => watchCutOff(opened!.cluster, systemClock, tell),
    problems: () => [...services.problems(), ...durabilityProblems(opened!.cluster.host.regionGate.closedShards)],
    warnings: () => [...httpWarnings(config), ...services.warnings()],
    topics({ engine }) {
      const { router, hints } = opened!.cluster;
      const sources = { engine, router, hints, clock: systemClock };
      unfollowSettings = currentSettings(sources)((settings) => {
        latestSettings = settings as SettingsAnswers['all'];
        opened!.copySettings = replicationValuesOf(latestSettings);
        services.settingsChanged(latestSettings);
      });
      return new Map(topics.map(([name, make]) => [name, make(sources)]));
    },
    acmeCertificates({ engine }) {
      const { router, hints } = opened!.cluster;
      return acmeCertificates({ engine, router, hints, clock: systemClock });
    },
    wrapTarget(target) {
      wholeTarget = target;
      return withLessons(
        withRetention(target, { settings: () => latestSettings, isSupported: () => opened!.keepsDeletedMail }),
        () => isOn(opened!.cluster.membership.map, 'spamLearning'),
      );
    },
    inspections: (core) =>
      new Map([
        ...opened!.inspections,
        ...services.inspections,
        settingDefaults.handledBy(() => settingCatalogue.defaults),
        ...logs.start(core),
        ...edgeInspections(given, clients),
      ]),
    readings(core, counts) {
      services.attach(core, counts);
      const read = async () => ({ ...(await services.readings()), ...(await logs.readings()), ...opened!.readings() });
      return { read, close: services.detach };
    },
  });
  return {
    node,
    shutdown,
    // Other nodes take over leadership first, so that the open sessions can finish.
    async beforeStop() {
      opened?.stepAside({ problem: 'The node is stopping.', fix: 'start it again.' });
      // A node that has left or must restart cannot serve the clients of a load balancer meanwhile.
      const clientsLeft = shutdown.isRequested ? undefined : clients.beforeStop(servingNodeCount(opened));
      await Promise.all([clientsLeft, edges.finishWork(), services.stop()]);
    },
    afterStop() {
      unfollowSettings();
      void services.stop();
      services.close();
    },
  };
}

function servingNodeCount(opened: NodeCluster | undefined): number {
  const nodes = opened?.cluster.membership.map?.nodes ?? [];
  return nodes.filter(({ state, role, started }) => state !== 'removed' && role !== 'witness' && started !== null)
    .length;
}

function edgeInspections({ loaded: { config }, edges }: NodeParts, clients: ClientDrain) {
  return [
    listenersApi.own.handledBy(async () => Object.fromEntries(clientListeners(config))),
    drainProgress.handledBy(async () => ({
      unconfirmed: await readUnconfirmed(edges),
      graceMs: config.shutdown.graceMs,
      clients: await clients.progress(),
    })),
  ];
}

/** Returns the options of the node that need none of its running parts. */
function plainOptionsOf({ loaded: { config }, storeKey, version, log, edges, isWitness }: NodeParts) {
  return {
    config,
    storeKey,
    version,
    newClusterSettings,
    kinds,
    metrics,
    kpisOf,
    log,
    edges,
    listeners: clientListeners(config),
    traffic: readTraffic,
    ...(isWitness ? { heap: witnessHeap } : {}),
    fatal: (error) => exitOnFatalError(log, error),
  } satisfies Partial<NodeOptions>;
}

function clusterOptionsOf(
  { loaded, log, version }: NodeParts,
  node: Node,
  shutdown: ShutdownRequest,
  clients: ClientDrain,
): NodeClusterOptions {
  return {
    config: loaded.config,
    sharedListeners: sharedListenersOf(loaded.config),
    isDefaultListen: isDefaultMeshListen(loaded),
    log,
    version,
    features,
    kinds: [...kinds.values()],
    hintedKinds,
    closeFor(reason) {
      clients.setDrained(reason !== null);
      node.closeFor(reason);
    },
    restart: () => shutdown.restart(),
    movedOff: () => shutdown.stop(),
  };
}
