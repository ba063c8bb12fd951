/** Describes the mail server as an application of the actor runtime. */
import { acmeCertificates } from './acme-certificates.ts';
import { restoreAdvice } from '../actors/admin/cluster-wording.ts';
import { NodeKpis } from '../actors/operations/kpis/node-kpis.ts';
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
import { type NodeApplication, type ComposedNode, composeNode } from '../cluster/node/compose-node.ts';
import { groupPortsOf, replicasCondition } from '../cluster/node/group-ports.ts';
import type { NodeCluster } from '../cluster/node/node-cluster.ts';
import { systemClock } from '../runtime/base/clock.ts';
import type { LoadedConfig } from '../runtime/config/load.ts';
import { certificateUseOf } from '../runtime/lifecycle/certificate-problems.ts';
import { drainProgress } from '../runtime/lifecycle/drain-progress.ts';
import { exitOnFatalError } from '../runtime/lifecycle/node-process.ts';
import type { NodeOptions } from '../runtime/node/node.ts';
import { RestingHeap } from '../runtime/threads/resting-heap.ts';
import { announcedListeners, askListener, type Config } from './config.ts';
import { features, kinds, hintedKinds } from './kinds.ts';
import { kpisOf } from './kpis.ts';
import { needsLogThread, type NodeLogs } from './logs.ts';
import { metrics } from './metrics.ts';
import type { Service } from '../runtime/node/service.ts';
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

type Settings = SettingsAnswers['all'];

export async function composeMailNode(given: NodeParts): Promise<ComposedNode<Settings>> {
  const { loaded, version, isWitness, log, logs, edges } = given;
  const { config } = loaded;
  const clients = new ClientDrain(edges, systemClock, drainTimesOf(config));
  const member = (): NodeCluster => composed.member()!;
  let unfollowSettings = (): void => undefined;
  let latestSettings: Settings | null = null;
  const context: ServiceContext = {
    clock: systemClock,
    random: systemRandom,
    config,
    version,
    isWitness,
    log,
    map: () => member().cluster.membership.map,
    currentMap: () => member().currentMap,
    node: () => composed.node,
  };
  const services = await collect(({ service, runsInRehearsal = false }) =>
    isRehearsal() && !runsInRehearsal ? undefined : service?.(context),
  );
  const topics = Object.entries(merged(await collect((each) => each.topics?.())));
  const group = config.join.peers.length === 0 ? null : await openGroupMember(given, () => composed);
  const composed: ComposedNode<Settings> = composeNode<Settings>({
    ...plainOptionsOf(given),
    hasWatcher: needsLogThread(config),
    ...(group && { peerEndpoint: group.endpoint, conditions: [replicasCondition], isDefaultListen: false }),
    services: [
      { warnings: () => httpWarnings(config), readings: () => logs.readings(), close: () => unfollowSettings() },
      ...services,
      ...(group === null ? [] : [group]),
      heapService(isWitness),
    ],
    topics({ engine }) {
      const { router, hints } = member().cluster;
      const sources = { engine, router, hints, clock: systemClock };
      unfollowSettings = currentSettings(sources)((settings) => {
        latestSettings = settings as Settings;
        member().copySettings = replicationValuesOf(latestSettings);
        composed.settingsChanged(latestSettings);
      });
      return new Map(topics.map(([name, make]) => [name, make(sources)]));
    },
    acmeCertificates({ engine }) {
      const { router, hints } = member().cluster;
      return acmeCertificates({ engine, router, hints, clock: systemClock });
    },
    wrapTarget: (target) =>
      withLessons(
        withRetention(target, {
          settings: () => latestSettings,
          isSupported: (feature) => member().hasFeature(feature),
        }),
        () => isOn(member().cluster.membership.map, 'spamLearning'),
      ),
    inspections: (core) =>
      new Map([
        settingDefaults.handledBy(() => settingCatalogue.defaults),
        ...logs.start(core),
        ...edgeInspections(given, clients),
      ]),
    setDrained: (isDrained) => clients.setDrained(isDrained),
    finishClients: () => clients.beforeStop(servingNodeCount(composed.member())),
  });
  return composed;
}

async function openGroupMember({ loaded: { config }, log }: NodeParts, composed: () => ComposedNode<Settings>) {
  const { GroupMember } = await import('../cluster/admin/peer-group/group-member.ts');
  return await GroupMember.open({
    config,
    environment: process.env,
    clock: systemClock,
    random: systemRandom,
    log,
    ...groupPortsOf(composed),
  });
}

/** The server owns its process, so it may collect the garbage of the core's thread. */
function heapService(isWitness: boolean): Service {
  let heap: RestingHeap | undefined;
  return {
    attach() {
      heap = new RestingHeap(systemClock, { ...(isWitness ? witnessHeap : {}), isCore: true });
    },
    close: () => heap?.stop(),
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
function plainOptionsOf({ loaded, storeKey, version, log, edges, setUp }: NodeParts) {
  const { config } = loaded;
  return {
    config,
    clock: systemClock,
    storeKey,
    version,
    newClusterSettings,
    kinds,
    hintedKinds,
    features,
    metrics,
    kpis: (sources) => new NodeKpis({ ...sources, kpisOf }),
    restoreAdvice,
    log,
    edges,
    setUp,
    isDefaultListen: isDefaultMeshListen(loaded),
    listeners: clientListeners(config),
    announced: announcedListeners(config),
    askListener,
    sharedListeners: sharedListenersOf(config),
    certificateUse: certificateUseOf(config),
    traffic: () => readTraffic(edges),
    fatal: (error) => exitOnFatalError(log, error),
  } satisfies Partial<NodeApplication<Settings>>;
}
