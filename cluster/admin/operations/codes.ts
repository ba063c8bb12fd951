/** Errors of the membership operations. */
import { isStandalone, joinByOptions } from '../../../runtime/base/embedding.ts';
import { explained, OperationError, problemOf, refused, tryLater } from '../../../runtime/base/errors.ts';

export const mapUnknown = (): OperationError =>
  tryLater('mapUnknown', {
    problem: 'This node has not received the cluster map yet.',
    fix: 'wait a moment, or run the command on another node (--data DIR).',
  });

const orPromote = 'If they are running, check the network. If they are permanently lost, run "ringpost promote".';

/** Replaces the fix of an error about a lost quorum, unless `fix` is null. */
export function withFix(error: OperationError, fix: string | null): OperationError {
  if (fix === null) return error;
  return new OperationError({ ...error.data, ...explained({ problem: problemOf(error.data), fix: `${fix}.` }) });
}

export const metadataStopped = (voters: string): OperationError =>
  tryLater('metadataStopped', {
    problem: 'Cannot change the membership: the metadata shard has no leader.',
    fix: `start enough of ${voters} to restore quorum. ${orPromote}`,
  });

export const removeSelf = (node: string): OperationError =>
  refused('removeSelf', {
    problem: `Cannot remove ${node}: it is the node this command is running on.`,
    fix: 'run "ringpost leave", which moves its replicas away first.',
  });

export const nodeLives = (node: string): OperationError =>
  refused('nodeLives', {
    problem: `Cannot remove ${node}: it is running and holds replicas the cluster needs.`,
    fix: `run "ringpost leave" on ${node}, stop ${node} first, or use --force.`,
  });

export const neededForMajority = (node: string): OperationError =>
  refused('neededForMajority', {
    problem: `Cannot remove ${node}, even with --force: it is running, and the cluster has no quorum without it.`,
    fix: `run "ringpost leave" on ${node}, or first start the nodes that are down.`,
  });

export const majorityLost = (node: string, what: string, others: string): OperationError =>
  refused('majorityLost', {
    problem: `Cannot remove ${node}: ${what}.`,
    fix:
      `start ${others} and try again. If a node has just failed, wait a moment for the failover. ${orPromote} ` +
      '--force removes the node and leaves these shards stopped.',
  });

export const belowQuorum = (what: string, voters: string): OperationError =>
  tryLater('belowQuorum', {
    problem: `Cannot move replicas: ${what}.`,
    fix: `start enough of ${voters} to restore quorum, then try again. ${orPromote}`,
  });

export const noSuchCopy = (shard: number, node: string, holders: string): OperationError =>
  refused('noSuchCopy', {
    problem: `${node} has no replica of shard ${shard}. The replicas are on ${holders}.`,
    fix: 'pass one of these nodes to --from.',
  });

export const copyThere = (shard: number, node: string): OperationError =>
  refused('copyThere', {
    problem: `${node} already has a replica of shard ${shard}.`,
    fix: 'pass another node to --to.',
  });

export const nodeDead = (node: string): OperationError =>
  tryLater('nodeDead', {
    problem: `Cannot move a replica to ${node}: it is down.`,
    fix: `start ${node}, or choose another node.`,
  });

export const nodeStarting = (node: string): OperationError =>
  tryLater('nodeStarting', {
    problem: `${node} is running, but the cluster has not recorded its start yet.`,
    fix: `try again in a moment. If this persists, check the log of ${node}.`,
  });

export const hasLeft = (directory: string, node: string, at: string): OperationError =>
  refused('nodeLeft', {
    problem: `Node ${node} left its cluster at ${at}. Its replicas moved to the other nodes, and its name cannot be reused.`,
    fix: isStandalone()
      ? `to reuse this machine, move ${directory} away and join under a new name with "ringpost join <host:port> --token <token>".`
      : `to reuse this machine, move ${directory} away, and ${joinByOptions} with a new nodeId.`,
  });

export const noNodeToDrain = (node: string, members: readonly string[]): OperationError =>
  refused('noSuchNode', { problem: `The cluster has no node "${node}".`, fix: `name one of ${members.join(', ')}.` });

export const drainNotReached = (node: string): OperationError =>
  tryLater('drainNotReached', {
    problem: `Cannot change the drain of ${node}: it is down.`,
    fix: `start ${node}. A restart also ends a drain.`,
  });

export const drainUnsupported = (node: string): OperationError =>
  refused('drainUnsupported', {
    problem: `${node} runs an older release, which cannot be drained through another node.`,
    fix: `run "ringpost drain" or "ringpost undrain" on ${node}.`,
  });

export const voterDown = (down: string, node: string): OperationError =>
  tryLater('nodeDead', {
    problem: `Cannot make ${node} a standby while ${down} is down: the shards may need its vote.`,
    fix: `start ${down}, or run "ringpost remove ${down}" if it is permanently lost.`,
  });

export const moveAcrossRegions = (shard: number, from: string, to: string): OperationError =>
  refused('moveAcrossRegions', {
    problem:
      `Cannot move this replica of shard ${shard}: ` +
      (to === '' ? 'the target node has no region.' : `region ${to} would hold too many of the shard's voters.`),
    fix: from === '' ? 'set node.region on every node.' : `choose a node in region ${from}.`,
  });

export const lastOfRegion = (region: string): OperationError =>
  refused('lastOfRegion', {
    problem: `This is the last node that stores data in region ${region}, and copies.durability = regions needs two regions.`,
    fix: 'add a node in a second region first, or run "ringpost set copies.durability majority".',
  });

export const copiesWouldDrop = (count: number): OperationError =>
  refused('copiesWouldDrop', {
    problem: `copies.count is 5, but after this change the nodes and their regions would allow only ${count} replicas of each shard.`,
    fix: 'first add a node that stores data, or run "ringpost set copies.count 3".',
  });

export const removalDropsCopies = (node: string, count: number): OperationError =>
  refused('copiesWouldDrop', {
    problem: `Without ${node}, shards would shrink to ${count} replicas instead of 5, so healthy replicas would be dropped too.`,
    fix: `join a new node and run "ringpost replace ${node} --with NEW", or accept that with --fewer-replicas.`,
  });
