/** Checks free space every second, refills the reserves, and reports each change to the log, the readiness and the edges. */
import type { Clock } from '../base/clock.ts';
import type { Logger } from '../observe/logger.ts';
import type { SpaceGuard, SpaceLimit } from '../store/space-guard.ts';
import type { Topic } from './core-target.ts';

export interface SpaceWatchOptions {
  readonly guard: Pick<SpaceGuard, 'isLow' | 'isFull' | 'limit' | 'describe'>;
  readonly clock: Clock;
  readonly log: Pick<Logger, 'info' | 'warn' | 'error'>;
  readonly refill: () => void;
  readonly isSingleNode: () => boolean;
  /** Receives the reason why the node is not ready, or null when it has enough space. */
  readonly report: (problem: string | null) => void;
}

type Level = 'enough' | 'low' | 'full';

const checkMs = 1_000;

/** What a node does at each level, and what the operator should do. Also shown by `ringpost status`. */
export const spaceProblems = {
  low: {
    effect: 'the node rejects new data and replicas',
    fix: 'free up space on the disk of the data directory, or lower store.freeBytesMin',
  },
  full: {
    effect:
      'the disk is full: the node accepts only deletions, and stops replicating while other nodes have a majority',
    fix: 'free up space or enlarge the disk. If that is impossible in a cluster, delete data and run "ringpost rebuild"',
  },
} as const;

const mapFix = 'delete data, or raise store.mapBytesMax and restart the node';
const mapFull = 'the store has reached store.mapBytesMax: the node accepts only deletions';
const mapProblems = {
  low: { effect: spaceProblems.low.effect, fix: mapFix },
  full: {
    effect: `${mapFull}, and stops replicating while other nodes have a majority`,
    fix: `${mapFix}. A node that has stopped replicating receives no deletions, so run "ringpost rebuild" after them`,
  },
} as const;

const fullSingleNode = {
  disk: {
    effect: 'the disk is full: the node accepts only deletions',
    fix: 'free up space, enlarge the disk, or delete data',
  },
  map: { effect: mapFull, fix: mapFix },
} as const;

type SpaceProblems = Readonly<Record<'low' | 'full', { readonly effect: string; readonly fix: string }>>;

export function spaceProblemsAt(limit: SpaceLimit, isSingleNode: boolean): SpaceProblems {
  const inCluster = limit === 'map' ? mapProblems : spaceProblems;
  if (!isSingleNode) return inCluster;

  return { low: { effect: 'the node rejects new data', fix: inCluster.low.fix }, full: fullSingleNode[limit] };
}

export function watchSpace(options: SpaceWatchOptions): { readonly topic: Topic; readonly end: () => void } {
  const { guard, clock, log, refill, report } = options;
  const publishers = new Set<(value: unknown) => void>();
  let level: Level = 'enough';
  let limit: SpaceLimit = 'disk';
  let cancel: (() => void) | undefined;
  const changed = (): void => {
    if (level === 'enough') {
      log.info({ space: level }, guard.describe());
      report(null);
    } else {
      const { effect, fix } = spaceProblemsAt(limit, options.isSingleNode())[level];
      log[level === 'full' ? 'error' : 'warn']({ space: level }, `${effect} (${guard.describe()}). Fix: ${fix}.`);
      report(level === 'full' ? `${effect} (${guard.describe()})` : guard.describe());
    }
    for (const publish of publishers) publish(level !== 'enough');
  };
  const check = (): void => {
    const before = { level, limit };
    level = guard.isFull() ? 'full' : guard.isLow() ? 'low' : 'enough';
    limit = guard.limit();
    if (level !== before.level || limit !== before.limit) changed();
    cancel = clock.after(checkMs, () => {
      refill();
      check();
    });
  };
  report(null);
  check();
  return {
    end: () => cancel?.(),
    topic(publish) {
      publishers.add(publish);
      publish(level !== 'enough');
      return () => void publishers.delete(publish);
    },
  };
}
