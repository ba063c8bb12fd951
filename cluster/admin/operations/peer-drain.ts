/**
 * Drains a node by its name, through any node. A load balancer stops sending requests to a drained node, so a remote operator
 * could otherwise neither choose the node nor end its drain.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import type { ScatterGather } from '../../rpc/scatter-gather.ts';
import { clusterApi } from '../api.ts';
import { drainNotReached, drainUnsupported, noNodeToDrain } from './codes.ts';
import type { DrainOrder, MemberAnswer } from './orders.ts';

/** Lets this node take a drain order from a peer. */
export function answeringDrain(local: CoreTarget): CoreTarget {
  return {
    ...local,
    async inspect(topic, argument) {
      if (topic !== clusterApi.drainHere.name) return await local.inspect(topic, argument);
      const { isDrained, isPlan } = argument as DrainOrder;
      const order = { kind: isDrained ? 'drain' : 'undrain' } as const;
      const withReport = { order, isPlan, report: await clusterApi.report.call(local) };
      return await clusterApi.orderMembers.call(local, withReport);
    },
  };
}

/** Lets this node send a drain order to the node that it names. */
export function askingDrain(target: CoreTarget, gathering: Pick<ScatterGather, 'inspectAt'>): CoreTarget {
  const [name, handler] = clusterApi.drainNode.handledBy(async ({ node, ...order }) => {
    await requireUp(target, node);
    try {
      return (await gathering.inspectAt(node, clusterApi.drainHere.name, order)) as MemberAnswer;
    } catch (error) {
      throw error instanceof OperationError && error.code === 'unknownTopic' ? drainUnsupported(node) : error;
    }
  });
  return {
    ...target,
    inspect: async (topic, argument) => await (topic === name ? handler(argument) : target.inspect(topic, argument)),
  };
}

async function requireUp(target: CoreTarget, node: NodeId): Promise<void> {
  const { self, peers } = await clusterApi.report.call(target);
  if (node === self.id) return;
  const peer = peers.find(({ id }) => id === node);
  if (peer === undefined) throw noNodeToDrain(node, [self, ...peers].map(({ id }) => id).sort());
  if (peer.status !== 'alive') throw drainNotReached(node);
}
