/**
 * Unsafe quorum recovery: on an operator's order, this replica becomes the only member of its group.
 *
 * This is not Raft. Entries committed without this replica are lost, and if the other voters are alive, two groups continue.
 * The caller must exclude them permanently, which a new cluster generation does (`../admin/quorum-recovery/`).
 *
 * Guarantees: idempotent. The host starts the election afterwards.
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
