/**
 * Unsafe recovery: a majority of the voters is gone for good, and an operator says so. This replica goes on as the only member.
 *
 * Not Raft: what the others committed without this replica is lost, and if they lived, two groups would go on. Whoever asks for it
 * has to see that they are never heard again: that is what a new generation of the cluster is for (`../promotion/`).
 *
 * Promises: a change that is in force already is not made again. Campaigning, as a lone voter, is the host's next step.
 */
import { term } from '../../runtime/base/ids.ts';
import { invariant } from '../../runtime/base/invariant.ts';
import { commitUpTo } from './commit.ts';
import type { Draft } from './effects.ts';
import type { RaftGroup } from './group.ts';
import { appendOwn } from './proposals.ts';
import type { Position } from './protocol.ts';
import { adoptTerm } from './roles.ts';

export function standAlone(group: RaftGroup, out: Draft): void {
  const { self, configuration } = group;
  const { voters, learners } = configuration;
  if (voters.length === 1 && voters[0] === self && learners.length === 0) return;
  invariant(!group.isInstalling && group.damagedFrom === null, 'a replica that becomes the only voter is intact');
  // A term that nobody leads, so that the entry is like no other's.
  adoptTerm(group, out, term(group.term + 1));
  group.votedFor = self;
  appendOwn(group, out, 'configuration', 0, { voters: [self], learners: [], witness: null }, null);
}

/** This is the best copy that is left: any of its entries may have been committed, so all are. */
export function commitAll(group: RaftGroup, out: Draft): void {
  const { index } = readableEnd(group);
  if (!group.isInstalling && index > group.committedIndex) commitUpTo(group, out, index);
}

/** The last entry before any damage. */
export function readableEnd({ log, damagedFrom }: RaftGroup): Position {
  return damagedFrom === null ? log.last : log.positionAt(damagedFrom - 1);
}
