/** Errors of quorum recovery. */
import { isStandalone, joinByOptions } from '../../../runtime/base/embedding.ts';
import { type OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';

const list = (nodes: readonly string[]): string => nodes.join(', ');

export const noMapYet = (): OperationError =>
  refused('promotionRefused', {
    problem: 'This node has no cluster map, so it cannot determine what would be lost.',
    fix: 'run "ringpost promote" on a node that has been a member for longer.',
  });

export const alreadySingleNode = (node: NodeId): OperationError =>
  refused('promotionRefused', {
    problem: `${node} is the only node of its cluster and already has a quorum.`,
    fix: 'run "ringpost status" to look for other problems.',
  });

export const witnessCannotPromote = (node: NodeId): OperationError =>
  refused('promotionRefused', {
    problem: `${node} is a witness and stores no data.`,
    fix: 'run "ringpost promote" on a node that stores data.',
  });

export const quorumIntact = (alive: number, all: number): OperationError =>
  refused('promotionRefused', {
    problem: `${alive} of ${all} nodes are up, which is a majority. The cluster is accepting writes or will be shortly, so it needs no recovery.`,
    fix:
      'run "ringpost cluster status". If shards stay unavailable, a node with a corrupt log may be unable to vote: stop that node ' +
      'and try again.',
  });

export const quorumIntactWithWitness = (alive: number, all: number, witnesses: readonly NodeId[]): OperationError =>
  refused('promotionRefused', {
    problem:
      `${alive} of ${all} nodes are up, which is a majority with the witness. All shards accept writes, except those whose newest ` +
      'changes exist only on the missing node.',
    fix:
      'start the missing node. If it is permanently lost and "ringpost cluster status" keeps showing unavailable shards, ' +
      `stop the witness (${list(witnesses)}) and try again. This discards those changes.`,
  });

export const survivorsMissing = (nodes: readonly NodeId[]): OperationError =>
  refused('promotionRefused', {
    problem: `This node cannot reach ${list(nodes)}, which another node can reach or which took part in an unfinished promotion.`,
    fix:
      'start the nodes that are down and try again. If they are also permanently lost, stop the surviving nodes, delete ' +
      'promotion.json from their data directories, and start them again.',
  });

export const lossNotAccepted = (count: number, shards: string): OperationError =>
  refused('promotionRefused', {
    problem: `No running node has a complete replica of ${formatPlural(count, 'shard')} (${shards}).`,
    fix: `start a node that has one. If there is none, --accept-loss ${count} permanently discards all missing data.`,
  });

export const noLossToAccept = (): OperationError =>
  refused('promotionRefused', {
    problem: 'Every shard has a complete replica, which does not match --accept-loss.',
    fix: 'check which nodes would be removed, and omit --accept-loss.',
  });

export const planChanged = (): OperationError =>
  tryLater('promotionCutOff', {
    problem: 'The set of running nodes has changed since the plan was shown.',
    fix: 'run the command again.',
  });

export const noAnswer = (node: NodeId): OperationError =>
  tryLater('promotionCutOff', {
    problem: `${node} did not answer.`,
    fix: 'check that it is running the same version as this node, then run the command again.',
  });

export const promotionOvertaken = (node: NodeId): OperationError =>
  tryLater('promotionCutOff', {
    problem: `${node} has restarted or is taking part in another promotion.`,
    fix: 'run the command again, on one node only.',
  });

export const replicaFoundCorrupt = (count: number, shards: string): OperationError =>
  refused('promotionRefused', {
    problem: `The promotion was cancelled: this node's replica of ${formatPlural(count, 'shard')} (${shards}) was found to be corrupt.`,
    fix: 'start this node again, which changes nothing. Then start a node that has an intact replica, or promote that node.',
  });

export const generationOver = (node: NodeId, by: string): OperationError =>
  refused('generationOver', {
    problem:
      `${by} belongs to a newer generation of this cluster, created by "ringpost promote" without ${node}. ${node} is stopping, ` +
      'because continuing would duplicate or lose data.',
    fix:
      'keep its data directory if it may contain data that the other nodes lack. Join with an empty directory and a new name: ' +
      (!isStandalone() ? `${joinByOptions}.` : '"ringpost join <host:port> --token <token>".'),
  });
