/** Errors of `ringpost rebuild`. */
import { type OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';

export const rebuildNotNeeded = (node: string): OperationError =>
  refused('rebuildNotNeeded', {
    problem: `Cannot rebuild ${node}: the cluster does not list its disk as full, so it replicates deletions by itself.`,
    fix: 'run "ringpost store compact" to return the space of deleted data.',
  });

export const rebuildNeedsReplicas = (node: string, shards: string): OperationError =>
  refused('rebuildNeedsReplicas', {
    problem: `Cannot rebuild ${node}: the cluster keeps fewer than two other replicas of ${shards}.`,
    fix: 'delete data and run "ringpost store compact", enlarge the disk, or add a node.',
  });

export const rebuildUnsafe = (node: string, shards: string): OperationError =>
  tryLater('rebuildUnsafe', {
    problem: `Cannot rebuild ${node} now: the other nodes lack a leader or a majority of complete replicas for ${shards}.`,
    fix: 'start all other nodes, give them enough space, and wait until "ringpost cluster status" shows that they have caught up.',
  });

export const rebuildDoesNotFit = (node: string, shards: string): OperationError =>
  refused('rebuildDoesNotFit', {
    problem: `The disk of ${node} is full again, with ${shards} still to copy. The other nodes have all data.`,
    fix: 'free space on the disk, and the copy continues. Or delete more data and run "ringpost rebuild" again.',
  });
