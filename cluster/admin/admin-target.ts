/** Adds the calls that administer and observe the whole cluster to the target of a node's edges. */
import { kpiPort } from '../../runtime/node/kpi-port.ts';
import { logsApi } from '../../runtime/observe/logs/api.ts';
import type { CoreTarget } from '../../runtime/threads/core-target.ts';
import type { Liveness } from '../membership/liveness/liveness.ts';
import type { LinkSlack } from '../mesh/link-slack.ts';
import { type EdgeTargetParts, wholeTarget } from '../rpc/edge-target.ts';
import { clusterApi } from './api.ts';
import { answeringDrain, askingDrain } from './operations/peer-drain.ts';
import { withRebuild } from './rebuild/rebuild-target.ts';
import { BulletinBoard, bulletinTopic } from './status/bulletin-board.ts';
import { withLogSearch } from './status/log-search.ts';
import { withMergedReports } from './status/merged-report.ts';
import { withNodeHealth } from './status/node-health.ts';

export interface AdminTargetParts extends Omit<EdgeTargetParts, 'peerTopics'> {
  readonly liveness: Liveness;
  readonly slackMs: LinkSlack;
  readonly rebuild: Parameters<typeof withRebuild>[2];
}

/** The topics that this node answers for other nodes. */
const peerTopics = [
  clusterApi.ledGroups.name,
  clusterApi.nodeHealth.name,
  clusterApi.drainHere.name,
  bulletinTopic,
  kpiPort.recent.name,
  kpiPort.history.name,
  logsApi.search.name,
];

export function adminTarget(local: CoreTarget, { slackMs, rebuild, ...edge }: AdminTargetParts): CoreTarget {
  const { liveness } = edge;
  const { self, clock } = edge.parts;
  const board = new BulletinBoard({
    self,
    clock,
    clusterId: async () => (await clusterApi.report.call(local)).clusterId,
    peers: () => liveness.peers(),
  });
  const { target, gathering } = wholeTarget(board.answering(withNodeHealth(answeringDrain(local))), {
    ...edge,
    peerTopics,
  });
  const searchable = withLogSearch(board.asking(askingDrain(target, gathering), gathering), {
    self,
    peers: () => liveness.peers().map(({ node }) => node),
    isAlive: (node) => liveness.isAlive(node),
    inspectAt: (node, topic, argument) => gathering.inspectAt(node, topic, argument),
  });
  return withRebuild(withMergedReports(searchable, gathering, clock, slackMs), gathering, rebuild);
}
