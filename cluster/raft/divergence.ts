/**
 * Recognizes messages that prove the loss of committed entries [R §3.6.3]. Pure.
 *
 * Raft assumes that a disk keeps what it has acknowledged. A voter that starts from an older copy of its disk can elect a leader that
 * lacks committed entries. Neither function returns true while that assumption holds.
 */
import type { RaftGroup } from './group.ts';
import type { RaftMessage } from './protocol.ts';

/**
 * True if a leader's log differs from what is committed here.
 * @param entries those of an append, each starting with its term; the message gets them only once their bodies are here
 */
export function contradictsCommitted(
  group: RaftGroup,
  message: RaftMessage,
  entries: readonly (readonly [term: number, ...unknown[]])[],
): boolean {
  if (message.kind !== 'append' && message.kind !== 'install') return false;
  // Such a replica has no state to protect, and after a quorum recovery its base may be of the abandoned log.
  if (group.isInstalling) return false;
  // The majority continues. The sender finds the difference itself when the current leader reaches it.
  if (message.term < group.term && group.leader !== null) return false;
  // A deposed leader may have entries that were replaced, but none among those that it knows to be committed.
  const upTo = message.term < group.term ? message.committed : Number.POSITIVE_INFINITY;
  const differs = (index: number, term: number): boolean => index <= upTo && isOffCommitted(group, index, term);
  const first = message.kind === 'install' ? message.base : message.previous;
  return differs(first.index, first.term) || entries.some(([term], at) => differs(first.index + 1 + at, term));
}

/** Terms never decrease along a log, which also decides about positions outside the retained entries. */
function isOffCommitted({ log, committedIndex }: RaftGroup, index: number, term: number): boolean {
  if (index === 0 || committedIndex === 0) return false;
  if (index > committedIndex) return term < log.termAt(committedIndex)!;
  return index < log.base.index ? term > log.base.term : term !== log.termAt(index);
}

/** True if a follower reports a committed entry that this leader lacks. */
export function acknowledgesUnknown({ role, term, log }: RaftGroup, message: RaftMessage): boolean {
  if (message.kind !== 'appendAnswer' || !message.isTaken || role !== 'leader' || message.term !== term) return false;
  return message.at.index >= log.base.index && !log.holds(message.at);
}
