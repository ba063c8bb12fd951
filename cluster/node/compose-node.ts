/**
 * Connects the runtime and the cluster into one node, for any application.
 *
 * The application supplies its kinds of actors, feature flags, listeners, edge workers, services and replication settings.
 * Leaves to others: the process, with its signals, its log and its reaction to a fatal error or a request to restart.
 */
import { assertLimits } from '../../runtime/base/limits.ts';
import type { ManagedNode } from '../../runtime/lifecycle/node-process.ts';
import { ShutdownRequest } from '../../runtime/lifecycle/shutdown-request.ts';
import { Node, type NodeOptions } from '../../runtime/node/node.ts';
import { NodeScrub } from '../../runtime/node/node-scrub.ts';
import { allServices, type Service } from '../../runtime/node/service.ts';
import type { ScrubConfig } from '../../runtime/store/scrub/config.ts';
import type { CoreTarget } from '../../runtime/threads/core-target.ts';
import type { ClusterConfig } from '../membership/config.ts';
import { rowUpdatesBehind } from '../rpc/row-updates.ts';
import { durabilityProblems } from './durability-report.ts';
import { leadersFound, watchCutOff } from './leaders-found.ts';
import { NodeCluster, type NodeClusterOptions } from './node-cluster.ts';

export interface NodeApplication<Settings>
  extends Omit<NodeOptions, 'openLog' | 'beforeEdges' | 'watchCutOff' | 'problems' | 'warnings' | 'readings' | 'busy'>,
    Omit<NodeClusterOptions, 'kinds' | 'closeFor' | 'restart' | 'movedOff'> {
  readonly config: ClusterConfig & { readonly scrub: ScrubConfig };
  readonly services: readonly Service<Settings>[];
  /** Reports a node as cut off even if it has never reached the leaders since its start. */
  readonly isCutOffFromStart?: boolean;
  /** Called when the node begins or ceases to refuse new sessions. */
  readonly setDrained?: (isDrained: boolean) => void;
  /** Lets the clients finish before a stop, while leadership moves to other nodes. Never rejects. */
  readonly finishClients?: () => Promise<void>;
}

export interface ComposedNode<Settings = unknown> extends ManagedNode {
  readonly node: Node;
  /** Undefined until the log is open, which is before the node calls any function of the application. */
  readonly member: () => NodeCluster | undefined;
  /** Passes the cluster-wide settings of the application to its services. */
  readonly settingsChanged: (settings: Settings) => void;
}

export function composeNode<Settings>(application: NodeApplication<Settings>): ComposedNode<Settings> {
  const { config, clock, log, edges } = application;
  assertLimits();
  const shutdown = new ShutdownRequest();
  const serviceList = [...application.services];
  const services = allServices(serviceList, log);
  let member: NodeCluster | undefined;
  let wholeTarget: CoreTarget | undefined;
  /** The threads of services need the application's amendments, like those of the edges. */
  let workerTarget: CoreTarget | undefined;
  const clusterOptions: NodeClusterOptions = {
    ...application,
    kinds: [...application.kinds.values()],
    closeFor(reason) {
      application.setDrained?.(reason !== null);
      node.closeFor(reason);
    },
    restart: () => shutdown.restart(),
    movedOff: () => shutdown.stop(),
  };
  const node: Node = new Node({
    ...application,
    async setUp(core, target) {
      await application.setUp?.(core, target);
      services.start(core, workerTarget!);
    },
    async openLog(parts) {
      serviceList.push(new NodeScrub({ parts, config: config.scrub, log, target: () => wholeTarget! }));
      member = await NodeCluster.open(clusterOptions, parts);
      return member.cluster;
    },
    beforeEdges: () => leadersFound(member!.cluster, clock),
    watchCutOff: (tell) => watchCutOff(member!.cluster, clock, tell, application.isCutOffFromStart),
    problems: () => [
      ...services.problems(),
      ...member!.twins.problems(),
      ...durabilityProblems(member!.cluster.host.regionGate.closedShards),
    ],
    warnings: services.warnings,
    async busy() {
      const silent = await member!.cluster.hints.receiveSent();
      const updates = (await rowUpdatesBehind.call(wholeTarget!)) ? ['updates of followed rows'] : [];
      return [...silent.map((peer) => `no answer from ${peer}`), ...updates, ...(await services.busy())];
    },
    wrapTarget(target) {
      wholeTarget = target;
      return (workerTarget = application.wrapTarget?.(target) ?? target);
    },
    inspections: (core) =>
      new Map([...member!.inspections, ...services.inspections, ...(application.inspections?.(core) ?? [])]),
    readings(core, counts) {
      services.attach(core, counts);
      return { read: async () => ({ ...(await services.readings()), ...member!.readings() }), close: services.detach };
    },
  });
  return {
    node,
    shutdown,
    member: () => member,
    settingsChanged: services.settingsChanged,
    // Other nodes take over leadership first, so that the open sessions can finish.
    async beforeStop() {
      member?.stepAside({ problem: 'The node is stopping.', fix: 'start it again.' });
      // A node that has left or must restart cannot serve the clients of a load balancer meanwhile.
      const clientsLeft = shutdown.isRequested ? undefined : application.finishClients?.();
      await Promise.all([clientsLeft, edges?.finishWork(), services.stop()]);
    },
    afterStop() {
      void services.stop();
      services.close();
    },
  };
}
