/** Why a node is not promoted, and what became of those that were left behind. */
import { type OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';

const list = (nodes: readonly string[]): string => nodes.join(', ');

export const noMapYet = (): OperationError =>
  refused(
    'promotionRefused',
    'this node does not know who is in the cluster, so it cannot say what would be lost. Cure: promote a node that has been a ' +
      'member for longer',
  );

export const isLone = (node: NodeId): OperationError =>
  refused('promotionRefused', `${node} is the only node of its cluster and waits for nobody. Cure: ringpost status`);

export const isWitnessHere = (node: NodeId): OperationError =>
  refused('promotionRefused', `${node} is a witness and holds no mail. Cure: promote a node that does`);

export const majorityLives = (alive: number, all: number): OperationError =>
  refused(
    'promotionRefused',
    `${alive} of ${all} nodes are alive, which is a majority: mail goes on, or will in a moment, and nothing has to be given up. ` +
      'Cure: ringpost cluster status says what is wrong. If it keeps showing shards that are not served, a node whose log was ' +
      'damaged may give no vote: stop that one and repeat this',
  );

export const majorityByWitness = (alive: number, all: number, witnesses: readonly NodeId[]): OperationError =>
  refused(
    'promotionRefused',
    `${alive} of ${all} nodes are alive, which is a majority with the witness: mail goes on, except in shards whose newest changes ` +
      'only the missing node has. Cure: bring that node back. If it is gone for good, and ringpost cluster status keeps showing ' +
      `shards that are not served: stop the witness (${list(witnesses)}) and repeat this, which gives those changes up`,
  );

export const fellowsMissing = (nodes: readonly NodeId[]): OperationError =>
  refused(
    'promotionRefused',
    `not heard here: ${list(nodes)}, which another node hears, or with which a promotion was begun. Cure: start what is down, and ` +
      'repeat this. If it is gone for good, too: stop the nodes that are left, delete promotion.json in their data directories, and start them',
  );

export const notWhole = (count: number, shards: string): OperationError =>
  refused(
    'promotionRefused',
    `no node that lives has a whole copy of ${count} shards (${shards}). Cure: start a node that has them. If there is none, ` +
      `--accept-loss ${count} gives up for ever the mail, accounts, addresses, domains and settings that are missing of them`,
  );

export const nothingLacks = (): OperationError =>
  refused(
    'promotionRefused',
    'every shard has a whole copy, so this is not the loss that was accepted. Cure: see who would be given up, and leave out --accept-loss',
  );

export const planChanged = (): OperationError =>
  tryLater('promotionCutOff', 'a node has come or gone since the plan was shown. Cure: repeat the command');

export const noAnswer = (node: NodeId): OperationError =>
  tryLater(
    'promotionCutOff',
    `${node} did not answer. Cure: see that it runs, with the version of this node, and repeat the command`,
  );

export const isOvertaken = (node: NodeId): OperationError =>
  tryLater(
    'promotionCutOff',
    `${node} has started anew meanwhile, or follows another ringpost promote. Cure: repeat the command, on one node only`,
  );

export const notWholeAnyMore = (count: number, shards: string): OperationError =>
  refused(
    'promotionRefused',
    `since the promotion was ordered, the copy of ${count} shards (${shards}) on this disk was found damaged, so it was not done and the ` +
      'order is withdrawn. Cure: start this node again, which changes nothing; then bring back a node that has them, or promote that one',
  );

export const generationOver = (node: NodeId, by: string): OperationError =>
  refused(
    'generationOver',
    `${by} belongs to a newer generation of this cluster: it was promoted when most nodes were thought to be gone for good, and ${node} ` +
      'was left behind, or promoted as well. Its mail would be doubled or missing there, so it stops. Cure: keep its data directory if it may have mail ' +
      'that the others lack; join with an empty one under another name: ringpost join <host:port> --token <token>',
  );
