/** Every refusal of an order about members, by code. Each text ends with what cures it. */
import { type OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';

export const mapUnknown = (): OperationError =>
  tryLater(
    'mapUnknown',
    'this node does not know yet who is in the cluster. Cure: wait a moment, or ask another node (--data DIR)',
  );

const orPromote = 'if they are gone for good: ringpost promote';

export const metadataStopped = (voters: string): OperationError =>
  tryLater(
    'metadataStopped',
    `nobody leads the metadata, so nothing can be changed about the members. Cure: bring back enough of ${voters}; ${orPromote}`,
  );

export const removeSelf = (node: string): OperationError =>
  refused(
    'removeSelf',
    `${node} is the node that you ask, and it lives. Cure: ringpost leave, which moves its copies off first`,
  );

export const nodeLives = (node: string): OperationError =>
  refused(
    'nodeLives',
    `${node} lives, and would be cut off with copies that others still count on. Cure: on its machine, ringpost leave; or stop ` +
      'it first; or say --force',
  );

export const neededForMajority = (node: string): OperationError =>
  refused(
    'neededForMajority',
    `${node} lives, and the cluster has no majority without it: all would stop, --force or not. Cure: on its machine, ringpost leave; ` +
      'or first start those that are dead',
  );

export const majorityLost = (node: string, what: string, others: string): OperationError =>
  refused(
    'majorityLost',
    `${what} without ${node}. Cure: start ${others} again, then repeat this; where it died just now, others may still be taking ` +
      'over, so repeat it in a moment. If the disks are gone for good: ringpost promote; --force removes it and leaves these shards stopped',
  );

export const belowQuorum = (what: string, cure: string): OperationError =>
  tryLater('belowQuorum', `${what}, so no copy can be moved now. Cure: ${cure}, then repeat this; ${orPromote}`);

export const noSuchCopy = (shard: number, node: string, holders: string): OperationError =>
  refused(
    'noSuchCopy',
    `${node} has no copy of shard ${shard}: they are at ${holders}. Cure: name one of these with --from`,
  );

export const copyThere = (shard: number, node: string): OperationError =>
  refused('copyThere', `${node} has a copy of shard ${shard} already. Cure: name another node with --to`);

export const nodeDead = (node: string): OperationError =>
  tryLater('nodeDead', `${node} does not answer, so nothing can be copied to it. Cure: start it, or name another node`);

export const nodeStarting = (node: string): OperationError =>
  tryLater(
    'nodeStarting',
    `${node} runs, but the cluster has not noted its start yet. Cure: repeat this in a moment; if it stays so, read the log of ${node}`,
  );

export const hasLeft = (directory: string, node: string, at: string): OperationError =>
  refused(
    'nodeLeft',
    `node ${node} left its cluster at ${at}: its copies are on the others, and its name is not given again. Cure: to use this ` +
      `machine again, move ${directory} away and let it join under another name: ringpost join <host:port> --token <token>`,
  );
