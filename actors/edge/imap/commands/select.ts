/** SELECT and EXAMINE (RFC 9051 §6.3.2, §6.3.3), with CONDSTORE and QRESYNC (RFC 7162 §3.1.8, §3.2.5). */
import { allRights, hasAnyRight } from '../../../user-data/mailbox/protocol.ts';
import { command, type Command, type Dialogue, type Selection } from '../dialogue.ts';
import { FlagResponses } from '../flag-responses.ts';
import { missingFolder, objectIdOf, ownMailboxId, requireSharedFolder, sharedNameOf } from '../folder-names.ts';
import type { NumberRange, SelectedFolder } from '../mirror/selected-folder.ts';
import { flagsLine } from '../update-lines.ts';
import { updateRecent } from '../recent-messages.ts';
import type { ArgumentReader } from '../syntax/argument-reader.ts';
import { BadSyntax, shown } from '../../../mail/bad-syntax.ts';
import { formatMailboxName } from '../syntax/response.ts';
import { formatRanges, hasNumber, mergeRanges } from '../syntax/sequence-set.ts';

/** What the client knew when it was here last. */
interface Known {
  readonly uidValidity: number;
  readonly modSeq: number;
  readonly uids: readonly NumberRange[] | null;
}

interface Arguments {
  readonly name: string;
  readonly hasCondStore: boolean;
  readonly known: Known | null;
}

export const select = opening(false);
export const examine = opening(true);

function opening(isExamine: boolean): Command {
  return command({
    needs: 'login',
    updates: 'none',
    parse: readArguments,
    async run(dialogue, args) {
      const { enabled } = dialogue;
      if (args.known !== null && !enabled.has('QRESYNC'))
        throw new BadSyntax('Send ENABLE QRESYNC before using QRESYNC');
      // RFC 9051 §6.3.2: one that fails leaves nothing selected.
      const hadOne = dialogue.selection !== null;
      dialogue.selection = null;
      if (hadOne) dialogue.untagged('OK [CLOSED] Previous folder closed');
      const opened = await open(dialogue, args.name);
      const { folder, rights } = opened;
      // RFC 4314 §5.2. All flags are shared between the users of a folder.
      const isReadOnly = isExamine || !hasAnyRight(rights, 'ieswt');
      if (args.hasCondStore) dialogue.enable('CONDSTORE');
      const flags = new FlagResponses(folder, isReadOnly ? '' : rights);
      const selection: Selection = { ...opened, flags, name: args.name, isReadOnly, saved: [], reportedRecent: 0 };
      dialogue.selection = selection;
      try {
        if (!enabled.has('IMAP4REV2')) selection.reportedRecent = await updateRecent(dialogue, selection);
        // Read first: a client must not see the new HIGHESTMODSEQ unless the expunges below it follow.
        const known = args.known?.uidValidity === folder.uidValidity ? args.known : null;
        const vanished = known === null ? [] : await folder.vanishedSince(known.modSeq, known.uids);
        tellFolder(dialogue, selection);
        if (known !== null) await tellChanges(dialogue, selection, known, vanished);
      } catch (error) {
        dialogue.selection = null;
        throw error;
      }
      return `[READ-${isReadOnly ? 'ONLY' : 'WRITE'}] Folder selected`;
    },
  });
}

async function open(dialogue: Dialogue, name: string): Promise<Pick<Selection, 'folder' | 'rights' | 'rightsReadMs'>> {
  const { mirrors, clock } = dialogue.edge;
  const shared = await sharedNameOf(dialogue, name);
  if (shared === null) {
    const folder = await mirrors.select(ownMailboxId(dialogue), name);
    if (folder === null) throw missingFolder();
    return { folder, rights: allRights, rightsReadMs: null };
  }
  const found = await requireSharedFolder(dialogue, shared, 'r');
  const rightsReadMs = clock.monotonicMs();
  const folder = await mirrors.select(found.mailboxId, found.name);
  // The name may have passed to another folder since the rights were checked.
  if (folder?.folderId === found.folderId) return { folder, rights: found.rights, rightsReadMs };
  folder?.close();
  throw missingFolder();
}

function readArguments(reader: ArgumentReader): Arguments {
  const name = reader.mailboxName();
  let [hasCondStore, known]: [boolean, Known | null] = [false, null];
  if (reader.take(' ')) {
    reader.listOf(() => {
      const option = reader.keyword();
      if (option === 'CONDSTORE') hasCondStore = true;
      else if (option === 'QRESYNC') known = readKnown(reader);
      else throw new BadSyntax(`Unknown SELECT option ${shown(option)}; expected CONDSTORE or QRESYNC`);
    }, true);
  }
  return { name, hasCondStore: hasCondStore || known !== null, known };
}

/** `(67890007 90060115194045000 41:211,214:541 (1,3 41,45))`; the last pair only saves work that is none here. */
function readKnown(reader: ArgumentReader): Known {
  reader.space();
  reader.expect('(');
  const uidValidity = reader.number();
  reader.space();
  const modSeq = reader.modSeq();
  let uids: readonly NumberRange[] | null = null;
  if (reader.take(' ') && !reader.isNext('(')) {
    uids = reader.sequenceSet().ranges;
    reader.take(' ');
  }
  if (reader.take('(')) {
    reader.sequenceSet();
    reader.space();
    reader.sequenceSet();
    reader.expect(')');
  }
  reader.expect(')');
  return { uidValidity, modSeq, uids };
}

function tellFolder(dialogue: Dialogue, { folder, flags, name, reportedRecent }: Selection): void {
  const { enabled, hasUtf8 } = dialogue;
  dialogue.send(flags.takeAnnouncement());
  dialogue.untagged(`${folder.messages} EXISTS`);
  // RFC 9051 appendix E: these two are no more, and old clients wait for them.
  if (!enabled.has('IMAP4REV2')) {
    dialogue.untagged(`${reportedRecent} RECENT`);
    const unseen = firstUnseen(folder);
    if (unseen > 0) dialogue.untagged(`OK [UNSEEN ${unseen}] First unseen message`);
  }
  dialogue.untagged(`OK [UIDVALIDITY ${folder.uidValidity}] UIDs valid`);
  dialogue.untagged(`OK [UIDNEXT ${folder.uidNext}] Predicted next UID`);
  dialogue.untagged(`OK [HIGHESTMODSEQ ${folder.highestModSeq}] Highest mod-sequence`);
  dialogue.untagged(`OK [MAILBOXID (${objectIdOf(dialogue, folder)})] Folder id`);
  if (enabled.has('IMAP4REV2')) dialogue.untagged(`LIST () "/" ${formatMailboxName(name, hasUtf8)}`);
}

function firstUnseen(folder: SelectedFolder): number {
  for (let number = 1; number <= folder.messages; number++) {
    if (!folder.flagsAt(number).includes('\\Seen')) return number;
  }
  return 0;
}

/** RFC 7162 §3.2.5.1: what is gone since, then what has changed. */
async function tellChanges(
  dialogue: Dialogue,
  selection: Selection,
  known: Known,
  vanished: readonly NumberRange[],
): Promise<void> {
  const { folder } = selection;
  if (vanished.length > 0) dialogue.untagged(`VANISHED (EARLIER) ${formatRanges(vanished)}`);
  // A recovery may have brought back messages that the client has dropped from its list.
  const uids = known.modSeq < folder.recoveredModSeq ? [] : mergeRanges(known.uids ?? []);
  // Messages that arrived since are reported too, although the client does not know them.
  const lastKnown = uids.at(-1)?.[1] ?? 0;
  for (const number of folder.changedSince(known.modSeq)) {
    const uid = folder.uidAt(number);
    if (uid <= lastKnown && !hasNumber(uids, uid)) continue;
    dialogue.send(flagsLine(selection, number, true, dialogue.enabled));
    await dialogue.rest();
  }
}
