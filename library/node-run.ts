/** One run of a library node, from its start to its stop. A restart within the process is a new run. */
import type { GroupMember } from '../cluster/admin/peer-group/group-member.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { discoveryMetrics } from '../cluster/discovery/metrics.ts';
import { clusterActor } from '../cluster/membership/metadata/cluster-actor.ts';
import { type ComposedNode, composeNode } from '../cluster/node/compose-node.ts';
import { groupPortsOf, replicasCondition } from '../cluster/node/group-ports.ts';
import { clusterMetrics } from '../cluster/node/metrics.ts';
import type { ActorKind } from '../runtime/actor/actor.ts';
import { type Clock, stoppableClock } from '../runtime/base/clock.ts';
import { systemRandom as random } from '../runtime/base/random.ts';
import { sleep, waitAtMost } from '../runtime/base/waiting.ts';
import { joinSecretVariable } from '../runtime/config/join-variables.ts';
import { clockMetrics, clockService } from '../runtime/node/clock-status.ts';
import { type RuntimeMetrics, runtimeMetrics } from '../runtime/node/metrics.ts';
import type { Logger } from '../runtime/observe/logger.ts';
import { mergeMetrics } from '../runtime/observe/metric-table.ts';
import { scrubMetrics } from '../runtime/store/scrub/metrics.ts';
import { unlockDirectory } from '../runtime/store/sealing/key-source.ts';
import { LocalCore } from '../runtime/threads/local-core.ts';
import type { ClusterAccess } from './actor-client.ts';
import type { ActorKind as Definition } from './actor-types.ts';
import { serveAdmin } from './admin.ts';
import type { LibraryConfig } from './config.ts';
import { effectService } from './effect-service.ts';
import { limitActor } from './limit-actor.ts';
import { listThrough } from './list-actors.ts';
import type { MetricsListener } from './operations/metrics.ts';
import { backupSchedule, operationsOf } from './operations/services.ts';
import type { NodeReadiness, RunHealth } from './readiness.ts';
import type { ServeClients } from './remote/listener.ts';

/** The facts that all runs of a node share. */
export interface NodePlan {
  readonly config: LibraryConfig;
  readonly version: string;
  /** The kinds of the application. */
  readonly kinds: readonly ActorKind[];
  /** The kinds whose effects this node runs. */
  readonly effectKinds: readonly Definition[];
  /** True with `runEffects: false`, which marks the test of a restored backup. */
  readonly isTrial: boolean;
  readonly features: readonly string[];
  /** Set in a fixed group of peers. */
  readonly joinSecret: string | undefined;
  readonly serveClients: ServeClients | undefined;
  readonly log: Logger;
  /** Aborted when the node begins to refuse the calls of its application, including those of effects. */
  readonly closing: AbortController;
  readonly readiness: NodeReadiness;
  readonly metricsListener: MetricsListener | undefined;
}

export interface NodeRun extends RunHealth {
  readonly cluster: ClusterAccess;
  /** The cluster's request to stop or restart this node. */
  readonly shutdown: ComposedNode['shutdown'];
  /** Aborted with the first fatal error, which halts the node. */
  readonly failed: AbortSignal;
  /** Releases all that the run holds. Never rejects. */
  stop(): Promise<void>;
}

export const systemKinds: readonly ActorKind[] = [clusterActor, backupSchedule, limitActor];

const metrics = [runtimeMetrics, clusterMetrics, scrubMetrics, clockMetrics, discoveryMetrics];

const clientGraceMs = 3_000;
const adminGraceMs = 3_000;
/** A service may be waiting for a write to a full disk. */
const servicesStopMsMax = 5_000;

/** @throws what keeps the node from starting. Nothing stays open then. */
export async function startRun(plan: NodePlan): Promise<NodeRun> {
  const { config } = plan;
  let isStopping = false;
  const log: Logger = {
    ...plan.log,
    // Warnings are printed by default, and these two belong to a normal start and stop.
    warn(fields, text) {
      const isExpected = fields['kind'] === clusterActor.kind || (isStopping && fields['shouldLead'] === false);
      plan.log[isExpected ? 'info' : 'warn'](fields, text);
    },
  };
  const failure = new AbortController();
  const { signal: failed } = failure;
  const fatal = (error: unknown): void => failure.abort(error);
  const clock = stoppableClock(fatal);
  const environment = process.env;
  const storeKey = await unlockDirectory(config, { clock, random, environment });
  const operations = await operationsOf({
    ...plan,
    clock,
    log,
    map: () => composed.member()?.cluster.membership.map ?? null,
  });
  const services = [clockService(clock, log), ...operations.services];
  if (plan.metricsListener !== undefined) services.push(plan.metricsListener.service);
  const closing = plan.closing.signal;
  services.push(await effectService({ kinds: operations.effectKinds, clock, log, fatal, failed, closing }));
  if (config.discovery.url.length > 0) {
    const { discoveryService } = await import('../cluster/node/node-discovery.ts');
    services.push(discoveryService({ ...plan, listeners: new Map(), clock, environment, node: () => composed.node }));
  }
  const group = await openGroupMember(plan, clock, () => composed);
  if (group !== undefined) services.push(group);
  let admin: Awaited<ReturnType<typeof serveAdmin>> | undefined;
  let list: ClusterAccess['list'];
  const composed: ComposedNode = composeNode({
    ...plan,
    application: 'library',
    kinds: new Map([...systemKinds, ...operations.kinds].map((kind) => [kind.kind, kind])),
    hintedKinds: [],
    isDefaultListen: false,
    isCutOffFromStart: true,
    ...(group && { peerEndpoint: group.endpoint, conditions: [replicasCondition] }),
    log,
    clock,
    storeKey,
    metrics: mergeMetrics([...metrics, ...operations.metrics]) as RuntimeMetrics,
    services,
    fatal,
    failed,
    async setUp(_core, target) {
      list = listThrough((topic, argument) => target.inspect(topic, argument));
      admin = await serveAdmin({
        config,
        core: new LocalCore({ target, clock, random }),
        clock,
        random,
        log,
      });
    },
  });
  let clients: Awaited<ReturnType<ServeClients>> | undefined;
  const stop = async (): Promise<void> => {
    isStopping = true;
    await clients?.stop(failed.aborted ? 0 : clientGraceMs).catch(fatal);
    await waitAtMost(clock, failed.aborted ? 0 : servicesStopMsMax, composed.beforeStop()).catch(fatal);
    await admin?.stop(failed.aborted ? 0 : adminGraceMs).catch(fatal);
    await composed.node.stop();
    composed.afterStop();
    clock.stop();
  };
  try {
    await composed.node.start();
    const { cluster } = composed.member()!;
    await untilAccepted(cluster, clock, failed);
    if (group?.isFormed === false) await untilFormed(composed, clock, failed);
    const { router, watches } = operations.accessTo(cluster);
    const access = { router, watches, list: list! };
    clients = await plan.serveClients?.({ ...access, membership: cluster.membership }, clock, log);
    failed.throwIfAborted();
    const health = { health: () => composed.node.health, isAccepted: () => cluster.membership.isAccepted };
    return { ...health, cluster: access, shutdown: composed.shutdown, failed, stop };
  } catch (error) {
    const cause: unknown = failed.aborted ? failed.reason : error;
    await stop();
    throw cause;
  }
}

async function openGroupMember(
  { config, joinSecret, log }: NodePlan,
  clock: Clock,
  composed: () => ComposedNode,
): Promise<GroupMember | undefined> {
  if (joinSecret === undefined) return undefined;

  const { GroupMember } = await import('../cluster/admin/peer-group/group-member.ts');
  const environment = { [joinSecretVariable]: joinSecret };
  return await GroupMember.open({ config, environment, clock, random, log, ...groupPortsOf(composed) });
}

const forming = { checkMs: 50, msMax: 60_000 } as const;

/** A new group refuses commands until its replicas exist, and a program expects that its first call works. */
async function untilFormed({ node }: ComposedNode, clock: Clock, failed: AbortSignal): Promise<void> {
  const endMs = clock.monotonicMs() + forming.msMax;
  const isFormed = (): boolean => node.health.conditions.some(({ name, isMet }) => name === replicasCondition && isMet);
  while (!isFormed() && clock.monotonicMs() < endMs) await sleep(clock, forming.checkMs, failed);
}

const acceptance = { checkMs: 5, msMax: 10_000 } as const;

/**
 * Waits until the cluster has recorded this start, so that a refusal fails the start. A node that reaches no majority does not wait:
 * after a full stop, the other nodes may be started only when this one is up.
 */
async function untilAccepted({ membership, liveness }: Cluster, clock: Clock, failed: AbortSignal): Promise<void> {
  const endMs = clock.monotonicMs() + acceptance.msMax;
  while (!membership.isAccepted && clock.monotonicMs() < endMs) {
    const peers = liveness.peers();
    if (membership.map !== null && 2 * peers.filter(({ status }) => status === 'alive').length < peers.length) return;
    await sleep(clock, acceptance.checkMs, failed);
  }
}
