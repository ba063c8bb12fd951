/** Resolves the message set of a command to ranges of sequence numbers. */
import { type Dialogue, requireSelection, type Selection } from './dialogue.ts';
import type { NumberRange } from './mirror/selected-folder.ts';
import type { Uid } from '../../user-data/mailbox/protocol.ts';
import type { SequenceSet } from './syntax/sequence-set.ts';

/** Ascending, none twice; what is nobody's number is left out. */
export function chosenMessages(
  { folder, saved }: Selection,
  { isSaved, ranges }: SequenceSet,
  isUid: boolean,
): readonly NumberRange[] {
  return isSaved ? folder.numbersIn(saved, 'uid') : folder.numbersIn(ranges, isUid ? 'uid' : 'sequence');
}

export function* numbersOf(ranges: readonly NumberRange[]): Iterable<number> {
  for (const [from, to] of ranges) for (let number = from; number <= to; number++) yield number;
}

/** Lists of UIDs as long as one command to the mailbox takes. */
export function* uidLists(dialogue: Dialogue, ranges: readonly NumberRange[]): Iterable<readonly Uid[]> {
  const { folder } = requireSelection(dialogue);
  let uids: Uid[] = [];
  for (const number of numbersOf(ranges)) {
    uids.push(folder.uidAt(number));
    if (uids.length < dialogue.edge.limits.uidsAskedMax) continue;
    yield uids;
    uids = [];
  }
  if (uids.length > 0) yield uids;
}
