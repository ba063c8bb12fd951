/** Resolves a folder name from a client to the folder. */
import { type Folder, mailboxes } from '../../mailbox/protocol.ts';
import { type Dialogue, Refusal, requireAccount } from './dialogue.ts';

/** INBOX first, the others by name. */
export function foldersOf(dialogue: Dialogue): Promise<readonly Folder[]> {
  const ref = mailboxes.ref(requireAccount(dialogue).facts.mailboxId);
  return dialogue.edge.core.query(ref, { kind: 'folders' }, dialogue.options);
}

/**
 * @param code TRYCREATE where the client may make it and try again (RFC 9051 §6.3.12, §6.4.7)
 * @throws {Refusal}
 */
export async function requireFolder(
  dialogue: Dialogue,
  name: string,
  code: 'NONEXISTENT' | 'TRYCREATE' = 'NONEXISTENT',
): Promise<Folder> {
  const ref = mailboxes.ref(requireAccount(dialogue).facts.mailboxId);
  // No change is after this one: only the folder is told, at the price of one, however many there are.
  const query = { kind: 'feed', since: Number.MAX_SAFE_INTEGER, removedSince: null, limit: 1, folder: name } as const;
  const { folder } = await dialogue.edge.core.query(ref, query, dialogue.options);
  if (folder === null) throw new Refusal(code, 'Folder does not exist');
  return folder;
}

/** Names are alike in any case of letters (`mailbox/folder-names.ts`). */
export const foldName = (name: string): string => name.replace(/\/$/, '').normalize('NFC').toLowerCase();

/** RFC 8474 §4: unique among the folders of a mailbox, and the same for ever. */
export const mailboxIdOf = (folderId: number): string => `F${folderId}`;
