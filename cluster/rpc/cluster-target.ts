/**
 * Wraps a node's `CoreTarget` so that an edge on any node reaches every actor and body in the cluster.
 *
 * Counters, and all subscription topics except row topics, stay local to the node.
 */
import type { Settle } from '../../runtime/actor/request.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import type { CoreTarget } from '../../runtime/threads/core-target.ts';
import type { ScatterGather } from './scatter-gather.ts';
import type { RemoteBodies } from './remote-bodies.ts';
import type { ShardRouter } from './shard-router.ts';
import type { RowName, RowUpdates } from './row-updates.ts';

export interface ClusterTargetParts {
  readonly router: Pick<ShardRouter, 'ask' | 'query'>;
  readonly bodies: Pick<RemoteBodies, 'read'>;
  readonly gathering: Pick<ScatterGather, 'inspect'>;
  readonly news: Pick<RowUpdates, 'follow'>;
}

/** `row <kind> <key> <row>`: true when that row of an actor may have changed, and false when this node cannot tell (`row-updates.ts`). */
const rowTopic = /^row ([^ ]+) ([^ ]+) ([^ ]+)$/;

/** After these errors, another node may still have an intact copy of the body. */
const elsewhere = new Set(['bodyMissing', 'bodyDamaged']);
/** This node's location may be out of date, or belong to another shard than the one that the reader needs. */
const lostObject = new Set(['objectMissing', 'objectCorrupt']);

export function clusterTarget(local: CoreTarget, { router, bodies, gathering, news }: ClusterTargetParts): CoreTarget {
  const counted =
    (settle: Settle): Settle =>
    (outcome) => {
      if (!outcome.ok) local.count('ringpost_commands_refused_total', { code: outcome.error.code }, 1);
      settle(outcome);
    };
  return {
    shardCount: local.shardCount,
    compressedBytesMin: () => local.compressedBytesMin?.() ?? null,
    ask: (request, settle) => router.ask(request, counted(settle)),
    query: (request, settle) => router.query(request, counted(settle)),
    async readBody(hash, range, client) {
      try {
        return await local.readBody(hash, range, client);
      } catch (error) {
        if (!(error instanceof OperationError)) throw error;
        const isObjectLost = lostObject.has(error.code);
        if (!isObjectLost && !elsewhere.has(error.code)) throw error;
        // If no other node has the body, report the local corruption rather than `bodyMissing`.
        return await bodies.read(hash, range).catch((other: unknown) => {
          if (isObjectLost && other instanceof OperationError) throw error;
          throw error.code === 'bodyDamaged' && isMissing(other) ? error : other;
        });
      }
    },
    subscribe(topic, listener) {
      const row = rowTopic.exec(topic);
      if (row === null) return local.subscribe(topic, listener);
      return news.follow(row.slice(1) as unknown as RowName, listener);
    },
    inspect: (topic, argument) => gathering.inspect(topic, argument),
    count: (metric, labels, by) => local.count(metric, labels, by),
  };
}

const isMissing = (error: unknown): boolean => error instanceof OperationError && error.code === 'bodyMissing';
