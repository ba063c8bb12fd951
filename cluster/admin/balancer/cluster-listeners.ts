/** Collects the client listeners of all nodes. They are in each node's own configuration, and not in the cluster map. */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { Listener } from '../../../runtime/config/listeners.ts';
import { coreMethod } from '../../../runtime/threads/core-method.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import type { NodeRecord } from '../../membership/metadata/protocol.ts';
import { clusterApi } from '../api.ts';
import type { ClusterReport } from '../status/report.ts';

/** By configuration key, such as `smtp.listen`. It is sent between nodes. */
export type ListenersByKey = Readonly<Record<string, readonly Listener[]>>;

export interface NodeListeners {
  readonly node: string;
  /** `host:port`, or empty if the mesh is off. */
  readonly meshAddress: string;
  readonly isStandby: boolean;
  /** `unsupported`: the node runs a release that does not report its listeners. */
  readonly listeners: ListenersByKey | 'unreachable' | 'unsupported';
}

export const listenersApi = {
  /** The composition root answers it. Older nodes reject it with `unknownTopic`. */
  own: coreMethod<null, ListenersByKey>('nodeListeners'),
  /** Returns an entry for each node that has started and is no witness, ordered by name. */
  all: coreMethod<null, readonly NodeListeners[]>('clusterListeners'),
};

export interface ListenerSources {
  readonly self: NodeId;
  readonly isAlive: (node: NodeId) => boolean;
  readonly inspectAt: (node: NodeId, topic: string, argument: unknown) => Promise<unknown>;
}

export function withClusterListeners(target: CoreTarget, sources: ListenerSources): CoreTarget {
  const [topic, handler] = listenersApi.all.handledBy(async () => {
    const members = membersOf(await clusterApi.report.call(target));
    return await Promise.all(
      members.map(async ({ id, address, isStandby = false }) => {
        return { node: id, meshAddress: address, isStandby, listeners: await listenersOf(id, sources) };
      }),
    );
  });
  return {
    ...target,
    inspect: async (name, argument) => await (name === topic ? handler(argument) : target.inspect(name, argument)),
  };
}

function membersOf({ map }: ClusterReport): NodeRecord[] {
  return (map?.nodes ?? [])
    .filter(({ state, role, started }) => state !== 'removed' && role !== 'witness' && started !== null)
    .sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
}

async function listenersOf(node: NodeId, sources: ListenerSources): Promise<NodeListeners['listeners']> {
  if (node !== sources.self && !sources.isAlive(node)) return 'unreachable';
  try {
    return (await sources.inspectAt(node, listenersApi.own.name, null)) as ListenersByKey;
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return error.code === 'unknownTopic' ? 'unsupported' : 'unreachable';
  }
}
