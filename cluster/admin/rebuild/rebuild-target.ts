/** Adds `ringpost rebuild` to the methods of a node's core. Its code is loaded at the first call. */
import { coreMethod } from '../../../runtime/threads/core-method.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import type { ScatterGather } from '../../rpc/scatter-gather.ts';
import { clusterApi } from '../api.ts';
import { groupsLedElsewhere } from '../status/merged-report.ts';
import type { RebuildAction, RebuildState, ReplicaRebuild, ReplicaRebuildOptions } from './replica-rebuild.ts';

export const rebuildMethod = coreMethod<RebuildAction, RebuildState>('rebuildReplicas');

/** Long enough for a slow link. */
const leaderWaitMs = 5_000;

export function withRebuild(
  target: CoreTarget,
  gathering: Pick<ScatterGather, 'inspectAt'>,
  options: Omit<ReplicaRebuildOptions, 'ledElsewhere'>,
): CoreTarget {
  const ledElsewhere: ReplicaRebuildOptions['ledElsewhere'] = async () => {
    // Every leader must list all its shards, so that a missing answer cannot pass for a healthy shard.
    const own = await clusterApi.report.call(target);
    return await groupsLedElsewhere(own, {
      clock: options.clock,
      ask: (node, topic, argument) => gathering.inspectAt(node, topic, argument),
      waitMs: () => leaderWaitMs,
    });
  };
  let loaded: Promise<ReplicaRebuild> | undefined;
  const [method, handle] = rebuildMethod.handledBy(async (action) => {
    loaded ??= import('./replica-rebuild.ts').then(
      ({ ReplicaRebuild }) => new ReplicaRebuild({ ...options, ledElsewhere }),
    );
    return await (await loaded).run(action);
  });
  return {
    ...target,
    inspect: async (name, argument) => await (name === method ? handle(argument) : target.inspect(name, argument)),
  };
}
