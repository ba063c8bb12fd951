/** Adds the repair of damaged data to the methods of a node's core. Its code is loaded at the first call. */
import { repairApi } from '../../../runtime/store/scrub/damage.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import { repairPeerApi } from './peer-api.ts';
import type { RepairSource, RepairSourceOptions } from './repair-source.ts';
import type { StoreRepairer, StoreRepairerOptions } from './store-repairer.ts';

export const repairPeerTopics = [repairPeerApi.row.name, repairPeerApi.condition.name];

/** Answers other nodes from the replicas of this one. */
export function answeringRepairs(local: CoreTarget, options: RepairSourceOptions): CoreTarget {
  let loaded: Promise<RepairSource> | undefined;
  const source = (): Promise<RepairSource> =>
    (loaded ??= import('./repair-source.ts').then(({ RepairSource }) => new RepairSource(options)));
  return withMethods(local, [
    repairPeerApi.row.handledBy(async (question) => (await source()).row(question)),
    repairPeerApi.condition.handledBy(async (shard) => (await source()).condition(shard)),
  ]);
}

export function withRepairs(target: CoreTarget, options: StoreRepairerOptions): CoreTarget {
  let loaded: Promise<StoreRepairer> | undefined;
  const repairer = (): Promise<StoreRepairer> =>
    (loaded ??= import('./store-repairer.ts').then(({ StoreRepairer }) => new StoreRepairer(options)));
  return withMethods(target, [
    repairApi.repair.handledBy(async (damage) => await (await repairer()).repair(damage)),
    repairApi.isRebuilding.handledBy(async (shard) => await (await repairer()).isRebuilding(shard)),
    repairApi.writeBody.handledBy(async (body) => await (await repairer()).writeBody(body)),
  ]);
}

function withMethods(target: CoreTarget, entries: readonly [string, (argument: unknown) => unknown][]): CoreTarget {
  const methods = new Map(entries);
  return {
    ...target,
    inspect(name, argument) {
      const method = methods.get(name);
      return method === undefined ? target.inspect(name, argument) : Promise.resolve(method(argument));
    },
  };
}
