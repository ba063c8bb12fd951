/** EXPUNGE and UID EXPUNGE (RFC 9051 §6.4.3, §6.4.9). */
import type { Uid } from '../../../user-data/mailbox/protocol.ts';
import { chosenMessages, uidLists } from '../chosen-messages.ts';
import { OwnChanges } from '../mirror/own-changes.ts';
import type { SelectedFolder } from '../mirror/selected-folder.ts';
import { requireWritable } from '../sharing/selection-rights.ts';
import { highestModSeqCode } from '../update-lines.ts';
import { command, type Dialogue, requireSelection, type Selection } from '../dialogue.ts';

/** A list saves the mailbox its search, but needs a second command if the mailbox has changed meanwhile. */
const listedMin = 100;

export const expunge = command({
  needs: 'selection',
  hasUidForm: true,
  updates: 'none',
  parse: (reader, isUid) => (isUid ? reader.sequenceSet() : null),
  async run(dialogue, set) {
    const selection = requireSelection(dialogue);
    requireWritable(selection, 'e');
    const isMirrored =
      set === null
        ? await expungeAll(dialogue, selection)
        : await remove(dialogue, selection.folder, uidLists(dialogue, chosenMessages(selection, set, true)));
    if (!isMirrored) await selection.folder.sync();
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
 * @returns true if the mirror is up to date
 */
export async function expungeAll(dialogue: Dialogue, { folder }: Selection): Promise<boolean> {
  const deleted = deletedUids(folder);
  const { uidsAskedMax } = dialogue.edge.limits;
  if (deleted.length >= Math.min(listedMin, uidsAskedMax)) {
    const lists: Uid[][] = [];
    for (let at = 0; at < deleted.length; at += uidsAskedMax) lists.push(deleted.slice(at, at + uidsAskedMax));
    if ((await remove(dialogue, folder, lists)) && deletedUids(folder).length === 0) return true;
  }
  return await remove(dialogue, folder, [null]);
}

function deletedUids({ mirror, folderId }: SelectedFolder): Uid[] {
  const { uids, flags, sets, length } = mirror.folder(folderId).messages;
  const deleted: Uid[] = [];
  for (let at = 0; at < length; at++) if (sets.at(flags[at]!).includes('\\Deleted')) deleted.push(uids[at]!);
  return deleted;
}

/** @returns true if the mirror is up to date */
async function remove(
  dialogue: Dialogue,
  { mirror, folderId }: SelectedFolder,
  lists: Iterable<readonly Uid[] | null>,
): Promise<boolean> {
  const own = new OwnChanges(mirror, dialogue.edge.core, dialogue.options);
  for (const uids of lists) await own.expunge({ kind: 'expunge', folderId, uids, onlyDeleted: true });
  return own.isMirrored;
}
