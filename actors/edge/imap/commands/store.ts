/** STORE and UID STORE (RFC 9051 §6.4.6), with UNCHANGEDSINCE (RFC 7162 §3.1.3). */
import { allRights, hasAnyRight, permittedFlags, type Uid } from '../../../user-data/mailbox/protocol.ts';
import { chosenMessages, numbersOf, uidLists } from '../chosen-messages.ts';
import { command, type Dialogue, Refusal, requireSelection, type Selection } from '../dialogue.ts';
import { OwnChanges } from '../mirror/own-changes.ts';
import type { NumberRange } from '../mirror/selected-folder.ts';
import { requireWritable } from '../sharing/selection-rights.ts';
import { flagsLine } from '../update-lines.ts';
import { parseStore, type StoreRequest } from '../syntax/store-items.ts';
import { formatRanges, rangesOf } from '../syntax/sequence-set.ts';

export const store = command({
  needs: 'selection',
  hasUidForm: true,
  updates: 'noExpunge',
  parse(reader) {
    const set = reader.sequenceSet();
    reader.space();
    return { set, request: parseStore(reader) };
  },
  async run(dialogue, { set, request }, isUid) {
    const selection = requireSelection(dialogue);
    requireFlagRights(selection, request);
    requireWritable(selection, '');
    if (request.unchangedSince !== null) dialogue.enable('CONDSTORE');
    const chosen = chosenMessages(selection, set, isUid);
    // RFC 7162 §3.1.3: a conditional STORE reports each message even with .SILENT.
    const isSilent = request.isSilent && request.unchangedSince === null;
    const expected = isSilent ? expectedFlags(selection, chosen, request) : null;
    const modified = await change(dialogue, selection, chosen, request);
    await tellFlags(dialogue, selection, chosen, expected, isUid);
    if (modified.length === 0) return undefined;
    const { folder } = selection;
    const numbers = isUid ? modified : modified.map((uid) => folder.sequenceOf(uid)).filter((number) => number > 0);
    const named = formatRanges(rangesOf(numbers.sort((a, b) => a - b)));
    return `[MODIFIED ${named}] Conditional STORE failed for these messages`;
  },
});

/** RFC 4314 §4: STORE fails only if the user may change none of its flags. The mailbox leaves the others as they are. */
function requireFlagRights({ rights }: Selection, { mode, flags }: StoreRequest): void {
  const isPermitted =
    mode === 'replace' || flags.length === 0 ? hasAnyRight(rights, 'swt') : permittedFlags(rights, flags).length > 0;
  if (!isPermitted)
    throw new Refusal('NOPERM', 'You lack the right to change these flags; ask the owner of the folder or an operator');
}

/** @returns UIDs of those that had changed since UNCHANGEDSINCE */
async function change(
  dialogue: Dialogue,
  { folder, rights }: Selection,
  chosen: readonly NumberRange[],
  { mode, flags, unchangedSince }: StoreRequest,
): Promise<Uid[]> {
  const own = new OwnChanges(folder.mirror, dialogue.edge.core, dialogue.options);
  const limited = rights === allRights ? {} : { rights };
  const modified: Uid[] = [];
  for (const uids of uidLists(dialogue, chosen)) {
    const wanted = {
      kind: 'setFlags',
      folderId: folder.folderId,
      uids,
      mode,
      flags,
      unchangedSince,
      ...limited,
    } as const;
    modified.push(...(await own.setFlags(wanted)).modified);
  }
  if (!own.isMirrored) await folder.sync();
  return modified;
}

/** What a client that asked for silence believes of its messages: by number, in lower case. */
function expectedFlags(
  { folder }: Selection,
  chosen: readonly NumberRange[],
  { mode, flags }: StoreRequest,
): ReadonlyMap<number, string> {
  const given = flags.map((flag) => flag.toLowerCase());
  // Most messages share a few lists of flags.
  const after = new Map<readonly string[], string>();
  const expected = new Map<number, string>();
  for (const number of numbersOf(chosen)) {
    const before = folder.flagsAt(number);
    let text = after.get(before);
    if (text === undefined) {
      const kept = before
        .map((flag) => flag.toLowerCase())
        .filter((flag) => mode !== 'remove' || !given.includes(flag));
      after.set(before, (text = nameOf(mode === 'replace' ? given : [...kept, ...(mode === 'add' ? given : [])])));
    }
    expected.set(number, text);
  }
  return expected;
}

const nameOf = (flags: readonly string[]): string =>
  [...new Set(flags.map((flag) => flag.toLowerCase()))].sort().join(' ');

async function tellFlags(
  dialogue: Dialogue,
  selection: Selection,
  chosen: readonly NumberRange[],
  expected: ReadonlyMap<number, string> | null,
  withUid: boolean,
): Promise<void> {
  const { folder } = selection;
  const hasModSeq = dialogue.enabled.has('CONDSTORE');
  const told = new Set<number>();
  const names = new Map<readonly string[], string>();
  const isNews = (number: number): boolean => {
    if (told.has(number)) return false;
    // RFC 7162 §3.1.3: the new mod-sequence is told also to who asked for silence.
    if (hasModSeq || expected === null) return true;

    const flags = folder.flagsAt(number);
    if (!names.has(flags)) names.set(flags, nameOf(flags));
    return expected.get(number) !== names.get(flags);
  };
  const isUntold = (number: number): boolean => isNews(number) && Boolean(told.add(number));
  await dialogue.sendUpdates({ mayExpunge: false, withUid, isNews: isUntold });
  if (expected !== null) return;
  // What was as wanted before is told too: the client asked how it is now.
  for (const number of numbersOf(chosen)) {
    if (!told.has(number)) dialogue.send(flagsLine(selection, number, withUid, dialogue.enabled));
    await dialogue.rest();
  }
}
