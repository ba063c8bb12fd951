/** Finishes interrupted changes on the node that leads their actor. Without one, it loads and runs nothing. */
import { runAnnounced } from '../../../runtime/actor/announced-work.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { timeOrderedId } from '../../../runtime/base/ids.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import type { Random } from '../../../runtime/base/random.ts';
import type { Core } from '../../../runtime/node/core.ts';
import type { Service } from '../../../runtime/node/service.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import {
  announceMsMax,
  type Change,
  changeList,
  type Incarnation,
  incarnationOf,
  isFailing,
  isHalted,
} from '../../directory/changes/protocol.ts';
import type { PeopleContext } from '../context.ts';
import type { NodePart } from '../../operations/calls/context.ts';

interface ServiceParts {
  readonly node: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Pick<Logger, 'warn'>;
}

/** An import or a directory sync runs this many changes at once, and a node that dies leaves them all. They share no address. */
const changesAtOnceMax = 64;

const options = { principal: { kind: 'node', id: changeList.kind } } as const;

export function changeService(
  { node, clock, random, log }: ServiceParts,
  loadContext: (core: CoreApi) => Promise<NodePart<PeopleContext>>,
): Service {
  const holder: Incarnation = { node, boot: timeOrderedId(clock.nowMs(), random) };
  const failed = (err: unknown): void => log.warn({ err }, 'could not finish an interrupted change; will retry');
  let core: Core;
  let api: CoreApi;
  let unwatch: (() => void) | undefined;
  let stuck = 0;

  const list = (): Promise<readonly Change[]> => api.query(changeList, { kind: 'list' }, options);

  const finishAll = async (): Promise<void> => {
    await api.ask(changeList, { kind: 'noteStart', holder }, options);
    const interrupted = (await list()).filter(({ state }) => state === 'interrupted');
    await mapBounded(interrupted, changesAtOnceMax, async (change) => {
      const { finishChange } = await import('./finish.ts');
      await finishChange({ ...(await loadContext(api)), ...options }, change, holder).catch(failed);
    });
    stuck = (await list()).filter((change) => isFailing(change) || isHalted(change)).length;
  };

  return {
    attach: (attached) => void (core = attached),
    start(started) {
      api = started;
      unwatch = runAnnounced(core.engine, {
        kind: changeList.kind,
        repeatMsMax: 2 * announceMsMax,
        run: finishAll,
        failed,
      });
    },
    stop() {
      unwatch?.();
      return Promise.resolve();
    },
    inspections: [incarnationOf.handledBy(() => holder)],
    levels() {
      const isReported = stuck > 0 && core.log.serves(shardOf(changeList.kind, changeList.key, api.shardCount));
      return Promise.resolve(isReported ? { changesUnfinished: stuck } : null);
    },
  };
}
