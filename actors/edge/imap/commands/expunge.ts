/** EXPUNGE and UID EXPUNGE (RFC 9051 §6.4.3, §6.4.9). */
import { mailboxes, type Uid } from '../../../user-data/mailbox/protocol.ts';
import { chosenMessages, uidLists } from '../chosen-messages.ts';
import type { NumberRange, SelectedFolder } from '../mirror/selected-folder.ts';
import { requireWritable } from '../sharing/selection-rights.ts';
import { highestModSeqCode } from '../update-lines.ts';
import { command, type Dialogue, requireSelection, type Selection } from '../dialogue.ts';

export const expunge = command({
  needs: 'selection',
  hasUidForm: true,
  updates: 'none',
  parse: (reader, isUid) => (isUid ? reader.sequenceSet() : null),
  async run(dialogue, set) {
    const selection = requireSelection(dialogue);
    requireWritable(selection, 'e');
    if (set === null) await expungeAll(dialogue, selection);
    else {
      const ranges = chosenMessages(selection, set, true);
      for (const uids of uidLists(dialogue, ranges)) await remove(dialogue, selection.folder, uids);
    }
    await selection.folder.sync();
    return await reportExpunges(dialogue, selection, set !== null, 'Expunged');
  },
});

/**
 * Ends EXPUNGE and MOVE. RFC 7162 §3.2.7, §3.2.9: the tagged OK has the HIGHESTMODSEQ that includes the removals.
 * @returns the text of the tagged OK
 */
export async function reportExpunges(
  dialogue: Dialogue,
  selection: Selection,
  withUid: boolean,
  text: string,
): Promise<string | undefined> {
  await dialogue.rest();
  await dialogue.sendUpdates({ mayExpunge: true, withUid });
  return dialogue.enabled.has('CONDSTORE') ? `${highestModSeqCode(selection)} ${text}` : undefined;
}

/**
 * All that have \Deleted. Where they are many, first those that are known here, in lists: one command for a hundred thousand
 * messages takes longer than an answer is waited for.
 */
export async function expungeAll(dialogue: Dialogue, { folder }: Selection): Promise<void> {
  const deleted: NumberRange[] = [];
  for (let number = 1; number <= folder.messages; number++) {
    if (folder.flagsAt(number).includes('\\Deleted')) deleted.push([number, number]);
  }
  for (const uids of uidLists(dialogue, deleted)) {
    if (uids.length === dialogue.edge.limits.uidsAskedMax) await remove(dialogue, folder, uids);
  }
  await remove(dialogue, folder, null);
}

async function remove(
  dialogue: Dialogue,
  { mailboxId, folderId }: SelectedFolder,
  uids: readonly Uid[] | null,
): Promise<void> {
  const ref = mailboxes.ref(mailboxId);
  await dialogue.edge.core.ask(ref, { kind: 'expunge', folderId, uids, onlyDeleted: true }, dialogue.options);
}
