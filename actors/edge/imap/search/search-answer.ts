/** The responses to SEARCH and SORT: plain, ESEARCH (RFC 4731, RFC 5267 §3), and the saved result `$` (RFC 5182). */
import type { Uid } from '../../../user-data/mailbox/protocol.ts';
import { type Dialogue, requireSelection } from '../dialogue.ts';
import { hasSequenceNumbers, type SearchKey, type SearchRequest, type SearchReturn } from '../syntax/search-keys.ts';
import { formatRanges, rangesOf } from '../syntax/sequence-set.ts';
import type { SearchContext } from './search.ts';

interface AnswerForm extends SearchRequest {
  /** Name of the plain response. */
  readonly name: 'SEARCH' | 'SORT';
  readonly isUid: boolean;
}

export function searchContextOf(dialogue: Dialogue): SearchContext {
  const { core, searches: memory, structures, clock } = dialogue.edge;
  const { folder, saved } = requireSelection(dialogue);
  const { mailboxId } = folder;
  return { core, mailboxId, folder, saved, memory, structures, nowMs: clock.nowMs(), rest: () => dialogue.rest() };
}

/** @param find gives the result in the order of the response */
export async function answerSearch(
  dialogue: Dialogue,
  form: AnswerForm,
  find: () => Promise<readonly Uid[]>,
): Promise<void> {
  const selection = requireSelection(dialogue);
  const isSaving = form.returns?.includes('save') === true;
  if (form.hasModSeq) dialogue.enable('CONDSTORE');
  let uids: readonly Uid[];
  try {
    uids = await find();
  } catch (error) {
    // RFC 5182 §2.1: a search that fails leaves nothing in `$`.
    if (isSaving) selection.saved = [];
    throw error;
  }
  if (isSaving) selection.saved = rangesOf(Uint32Array.from(returnedOf(uids, form.returns ?? [])).sort());
  respond(dialogue, form, uids);
  await reportUpdates(dialogue, form.key, form.isUid);
}

/** RFC 7162 §3.2.10.2: expunges are not reported during a UID command whose criteria contain sequence numbers either. */
export async function reportUpdates(dialogue: Dialogue, key: SearchKey, isUid: boolean): Promise<void> {
  await dialogue.rest();
  await dialogue.sendUpdates({ mayExpunge: isUid && !hasSequenceNumbers(key), withUid: isUid });
}

/** With MIN or MAX alone, only those messages are saved (RFC 5182 §2.4) and count for MODSEQ (RFC 4731 §3.2). */
function returnedOf(uids: readonly Uid[], returns: readonly SearchReturn[]): readonly Uid[] {
  if (returns.includes('all') || returns.includes('count')) return uids;
  const ends = [
    ...(returns.includes('min') ? uids.slice(0, 1) : []),
    ...(returns.includes('max') ? uids.slice(-1) : []),
  ];
  return returns.includes('min') || returns.includes('max') ? [...new Set(ends)] : uids;
}

function respond(dialogue: Dialogue, { name, returns, hasModSeq, isUid }: AnswerForm, uids: readonly Uid[]): void {
  const { folder } = requireSelection(dialogue);
  const numbers = isUid ? uids : uids.map((uid) => folder.sequenceOf(uid)).filter((number) => number > 0);
  const highest = (of: readonly Uid[]): number =>
    of.reduce((max, uid) => Math.max(max, folder.modSeqAt(folder.sequenceOf(uid))), 0);
  if (returns === null) {
    const modSeq = hasModSeq && uids.length > 0 ? ` (MODSEQ ${highest(uids)})` : '';
    dialogue.untagged(`${name}${numbers.length > 0 ? ' ' : ''}${numbers.join(' ')}${modSeq}`);
    return;
  }
  // RFC 5182 §2.2: SAVE alone has no response.
  if (returns.length === 1 && returns[0] === 'save') return;
  const parts = [`ESEARCH (TAG "${dialogue.tag}")`, ...(isUid ? ['UID'] : [])];
  if (numbers.length > 0) {
    if (returns.includes('min')) parts.push(`MIN ${numbers[0]}`);
    if (returns.includes('max')) parts.push(`MAX ${numbers.at(-1)}`);
    // Only ascending runs become ranges, so a sorted result keeps its order.
    if (returns.includes('all')) parts.push(`ALL ${formatRanges(rangesOf(numbers))}`);
  }
  if (returns.includes('count')) parts.push(`COUNT ${numbers.length}`);
  if (hasModSeq && uids.length > 0) parts.push(`MODSEQ ${highest(returnedOf(uids, returns))}`);
  dialogue.untagged(parts.join(' '));
}
