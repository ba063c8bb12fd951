/** COPY and MOVE, with and without UID (RFC 9051 §6.4.7, §6.4.8): COPYUID says which message became which. */
import { mailboxes, type Uid } from '../../../mailbox/protocol.ts';
import { chosenMessages, uidLists } from '../chosen-messages.ts';
import { command, type Command, type Dialogue, Refusal, requireAccount, requireSelection } from '../dialogue.ts';
import { requireFolder } from '../folder-names.ts';
import type { NumberRange } from '../mirror/selected-folder.ts';
import { formatRanges, rangesOf } from '../syntax/sequence-set.ts';
import { reportExpunges } from './expunge.ts';

export const copy = transferring('copy');
export const move = transferring('move');

function transferring(kind: 'copy' | 'move'): Command {
  return command({
    needs: 'selection',
    hasUidForm: true,
    updates: kind === 'move' ? 'none' : 'all',
    parse(reader) {
      const set = reader.sequenceSet();
      reader.space();
      return { set, name: reader.mailboxName() };
    },
    async run(dialogue, { set, name }, isUid) {
      const selection = requireSelection(dialogue);
      const { folder } = selection;
      if (kind === 'move' && selection.isReadOnly) throw new Refusal('CANNOT', 'Folder is open read-only');
      const target = await requireFolder(dialogue, name, 'TRYCREATE');
      const ref = mailboxes.ref(requireAccount(dialogue).facts.mailboxId);
      const pairs: (readonly [Uid, Uid])[] = [];
      const chosen = chosenMessages(selection, set, isUid);
      if (kind === 'copy') await requireRoom(dialogue, chosen);
      const { core, limits } = dialogue.edge;
      const options = { ...dialogue.options, timeoutMs: limits.addingMsMax };
      const where = { folderId: folder.folderId, toFolderId: target.folderId };
      for (const uids of uidLists(dialogue, chosen)) {
        pairs.push(...(await core.ask(ref, { kind, uids, ...where } as const, options)).pairs);
      }
      // It may have happened in the folder that is open here.
      await folder.syncIfPossible();
      const uids = pairs.map(([from]) => from);
      const copies = pairs.map(([, to]) => to);
      const said = `[COPYUID ${target.uidValidity} ${formatRanges(rangesOf(uids))} ${formatRanges(rangesOf(copies))}]`;
      if (kind === 'copy') return pairs.length === 0 ? undefined : `${said} Copied`;
      // RFC 9051 §6.4.8: in front of the EXPUNGEs.
      if (pairs.length > 0) dialogue.untagged(`OK ${said} Moved`);
      return await reportExpunges(dialogue, selection, isUid, 'Moved');
    },
  });
}

/**
 * RFC 9051 §6.4.7: all are copied or none. The mailbox looks again at each message, but in several turns, and what the first ones
 * have copied stays: a client that tries again would have it twice. @throws {Refusal}
 */
async function requireRoom(dialogue: Dialogue, chosen: readonly NumberRange[]): Promise<void> {
  const { folder } = requireSelection(dialogue);
  const ref = mailboxes.ref(requireAccount(dialogue).facts.mailboxId);
  const { quotaBytes, usedBytes } = await dialogue.edge.core.query(ref, { kind: 'summary' }, dialogue.options);
  // Nothing in the mailbox is larger than all of it.
  if (quotaBytes === 0 || 2 * usedBytes <= quotaBytes) return;
  let bytes = usedBytes;
  for await (const page of folder.read(chosen)) for (const { sizeBytes } of page) bytes += sizeBytes;
  if (bytes > quotaBytes)
    throw new Refusal('OVERQUOTA', 'Not enough quota for these messages; delete messages or ask for a larger quota');
}
