/**
 * Chooses the witness node, and decides when a shard uses it. Two full nodes and a witness tolerate the loss of any one.
 *
 * Guarantees: a witness votes only beside exactly two full replicas, so it never replaces one. For the metadata shard it holds
 * a full replica and votes like any node.
 * Leaves to others: what a witness is sent, and when it counts (`../raft/witness.ts`).
 */
import type { NodeId } from '../../runtime/base/ids.ts';
import { isWitness, type NodeRecord } from '../membership/metadata/protocol.ts';
import type { GroupView } from './next-move.ts';
import type { Goal } from './desired-placement.ts';

/** Beside so many copies. */
const copiesBesideWitness = 2;

/** @param started members that have started */
export function witnessOf(started: readonly NodeRecord[]): NodeId | null {
  const [first] = started.filter((node) => isWitness(node) && node.state === 'member').map(({ id }) => id);
  return first ?? null;
}

/** @param copies nodes that should hold the shard */
export const takesWitness = (copies: readonly NodeId[]): boolean => copies.length === copiesBesideWitness;

/** All that should hold the mail vote already. */
export const mayWitnessVote = ({ configuration }: Pick<GroupView, 'configuration'>, goal: Goal): boolean =>
  goal.voters.every((node) => node === goal.witness || configuration.voters.includes(node));
