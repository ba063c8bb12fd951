/**
 * Which node is the witness of all shards, and when a shard takes one: two full nodes and a witness survive the loss of any
 * one of three.
 *
 * Promises: a witness votes only beside two that hold the mail, so it never stands in for a copy; with three full nodes it
 * votes nowhere. The metadata has no mail: there a witness holds a copy and votes like any other.
 * Leaves to others: what a witness may know, and when it counts (`raft/witness.ts`).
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
