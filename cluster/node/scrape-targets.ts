/**
 * Lists the nodes for Prometheus. It reads only the local copy of the cluster map, so it works without a quorum, and a node that
 * is down stays listed: its failing scrape is what raises the alert.
 */
import { tryLater } from '../../runtime/base/errors.ts';
import { formatHostPort, type HostPort, parseHostPort } from '../../runtime/config/host-ports.ts';
import { isLoopback } from '../../runtime/config/loopback.ts';
import type { ScrapeQuery, TargetGroup } from '../../runtime/node/scrape-port.ts';
import { type ClusterMap, isWitness, type NodeRecord } from '../membership/metadata/protocol.ts';

/** @throws {OperationError} `targetsUnknown`, because an empty list would make Prometheus drop the targets that it has */
export function scrapeTargetsOf(map: ClusterMap | null, self: string, query: ScrapeQuery): readonly TargetGroup[] {
  const own = map?.nodes.find(({ id }) => id === self)?.duties?.metricsListeners;
  if (map === null || own === undefined) {
    throw tryLater('targetsUnknown', {
      problem: 'This node has not yet recorded its start in the cluster map.',
      fix: 'wait a moment, or ask another node.',
    });
  }
  const nodes = map.nodes.filter((node) => node.state !== 'removed' && node.started !== null && !isWitness(node));
  return nodes.flatMap((node) => {
    const reported = node.duties?.metricsListeners;
    // An older version does not report its listeners. It probably uses the same port as this node.
    const listener = (reported ?? own)[query.listener];
    if (listener === null) return [];
    const address = addressOf(node, reported === undefined ? '::' : listener.host, node.id === self);
    const host = query.by === 'hostname' ? (node.duties?.hostname ?? address) : address;
    return [{ targets: [formatHostPort({ host, port: listener.port })], labels: labelsOf(map, node) }];
  });
}

function addressOf(node: NodeRecord, listenerHost: HostPort['host'], isSelf: boolean): string {
  const meshHost = parseHostPort(node.address)?.host ?? '127.0.0.1';
  if (listenerHost === '::' || listenerHost === '0.0.0.0') return meshHost;
  // The loopback address of another machine would scrape the wrong node. A target that is down shows the mistake instead.
  return isLoopback(listenerHost) && !isSelf && !isLoopback(meshHost) ? meshHost : listenerHost;
}

/** Prometheus drops `__meta_` labels after relabelling, so they cannot collide with the labels of the metrics. */
function labelsOf({ clusterId }: ClusterMap, node: NodeRecord): TargetGroup['labels'] {
  return {
    __meta_ringpost_cluster_id: clusterId,
    __meta_ringpost_node: node.id,
    __meta_ringpost_role: node.isStandby === true ? 'standby' : 'full',
    __meta_ringpost_region: node.region ?? '',
    __meta_ringpost_zone: node.zone,
    __meta_ringpost_host: node.host,
    __meta_ringpost_version: node.started?.version ?? '',
  };
}
