/** STATUS (RFC 9051 §6.3.11). */
import { command, type Dialogue } from '../dialogue.ts';
import { type FoundFolder, objectIdOf, requireFolder } from '../folder-names.ts';
import type { SelectedFolder } from '../mirror/selected-folder.ts';
import { claimedUid } from '../recent-messages.ts';
import { parseStatusItems, type StatusItem } from '../syntax/list-options.ts';
import { formatMailboxName } from '../syntax/response.ts';

export const status = command({
  needs: 'login',
  parse(reader) {
    const name = reader.mailboxName();
    reader.space();
    return { name, items: parseStatusItems(reader) };
  },
  async run(dialogue, { name, items }) {
    const folder = await requireFolder(dialogue, name, 'r');
    dialogue.untagged(await statusLine(dialogue, folder, items, name));
  },
});

/** @param name as the client said it */
export async function statusLine(
  dialogue: Dialogue,
  folder: FoundFolder,
  items: readonly StatusItem[],
  name: string,
): Promise<string> {
  // RFC 7162 §3.1.7.
  if (items.includes('HIGHESTMODSEQ')) dialogue.enable('CONDSTORE');
  const recent = items.includes('RECENT') ? await countRecent(dialogue, folder) : 0;
  const deleted = items.includes('DELETED') ? await countDeleted(dialogue, folder) : 0;
  const values: Readonly<Record<StatusItem, string | number>> = {
    MESSAGES: folder.messages,
    RECENT: recent,
    UIDNEXT: folder.uidNext,
    UIDVALIDITY: folder.uidValidity,
    UNSEEN: folder.unseen,
    DELETED: deleted,
    SIZE: folder.sizeBytes,
    HIGHESTMODSEQ: folder.highestModSeq,
    MAILBOXID: `(${objectIdOf(dialogue, folder)})`,
    APPENDLIMIT: dialogue.edge.limits.messageBytesMax,
  };
  const text = items.map((item) => `${item} ${values[item]}`).join(' ');
  return `STATUS ${formatMailboxName(name, dialogue.hasUtf8)} (${text})`;
}

/** The messages that the next SELECT would report as recent. */
async function countRecent(dialogue: Dialogue, folder: FoundFolder): Promise<number> {
  const claimed = folder.messages === 0 ? null : await claimedUid(dialogue, folder, null);
  if (claimed === null || claimed >= folder.uidNext - 1) return 0;
  if (claimed === 0) return folder.messages;
  return await countMessages(dialogue, folder, (view, number) => view.uidAt(number) > claimed);
}

const countDeleted = (dialogue: Dialogue, folder: FoundFolder): Promise<number> =>
  countMessages(dialogue, folder, (view, number) => view.flagsAt(number).includes('\\Deleted'));

/** For the counts that the folder does not store. */
async function countMessages(
  dialogue: Dialogue,
  { mailboxId, folderId, messages, name }: FoundFolder,
  isCounted: (view: SelectedFolder, number: number) => boolean,
): Promise<number> {
  if (messages === 0) return 0;
  const view = await dialogue.edge.mirrors.select(mailboxId, name);
  if (view === null) return 0;
  try {
    // The name may have passed to another folder since the rights were checked.
    if (view.folderId !== folderId) return 0;
    let count = 0;
    for (let number = 1; number <= view.messages; number++) if (isCounted(view, number)) count++;
    return count;
  } finally {
    view.close();
  }
}
