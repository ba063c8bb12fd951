/**
 * Gives recovered mail what protected it, so that no account can read it that could not read its former folder.
 *
 * Recovery only takes rights away. A share of a deleted folder does not return, because no revocation can reach it meanwhile: an
 * intruder could share a folder and delete it. All functions leave `save` to the caller.
 */
import type { View } from '../../../runtime/actor/actor.ts';
import { partCharactersMax } from './folder-names.ts';
import { keptPathOf, protectionOf } from './kept-folders.ts';
import type { OpenFolder, OpenMailbox } from './open-mailbox.ts';
import { type FolderId, type Grant, type Protection, type RecoveryNote, type Rights, rightsOn } from './protocol.ts';
import { deputyGrants, grants, restrictRights } from './rights.ts';
import { folderKey, type FolderRow } from './rows.ts';
import { pathOf, subscribedFolder } from './target-folders.ts';

const privateSuffix = ' (private)';

const formerRights = ({ rights }: Protection, grant: Grant): Rights =>
  rights === null ? '' : (rights.find(([accountId]) => accountId === grant.accountId)?.[1] ?? grant.rights);

/** Limits the rights on a folder to the former ones, and adds the former uses. */
function protect(box: OpenMailbox, folder: OpenFolder, former: Protection, notes: RecoveryNote[]): void {
  const name = pathOf(box, folder);
  const granted = grants(box.turn);
  const entries = new Map(former.rights);
  for (const grant of granted) {
    if (!entries.has(grant.accountId))
      restrictRights(box, grant.accountId, folder.id, formerRights(former, grant), false);
  }
  if (former.rights === null) for (const { accountId } of deputyGrants(box.turn)) entries.set(accountId, '');
  for (const [accountId, rights] of entries) {
    if (restrictRights(box, accountId, folder.id, rights, true) !== rights)
      notes.push({ kind: 'notShared', folder: name, accountId, rights });
  }
  if (former.rights === null && granted.length > 0) notes.push({ kind: 'hidden', folder: name });

  if (former.uses.length === 0) return;
  folder.row.formerUses = [...new Set([...(folder.row.formerUses ?? []), ...former.uses])];
  box.changed(folder);
}

/**
 * Opens a folder, and protects the folders that this creates.
 * @param parents by their full names. Any other new parent is protected like the folder.
 */
export function openProtected(
  box: OpenMailbox,
  open: () => OpenFolder,
  former: Protection,
  notes: RecoveryNote[],
  parents: ReadonlyMap<string, Protection> = new Map(),
): OpenFolder {
  const firstNewId = box.head.nextFolderId;
  const folder = open();
  for (let id = firstNewId; id < box.head.nextFolderId; id++) {
    const created = box.folder(id);
    const own = id === folder.id ? former : parents.get(pathOf(box, created));
    protect(box, created, own ?? former, own === undefined ? [] : notes);
  }
  return folder;
}

/** Returns the folder, or a private one beside it if it has further readers. They keep the mail that it already has. */
export function withoutNewReaders(
  box: OpenMailbox,
  folder: OpenFolder,
  former: Protection,
  notes: RecoveryNote[],
): OpenFolder {
  const isNewReader = (grant: Grant): boolean =>
    rightsOn(grant, folder.id).includes('r') && !formerRights(former, grant).includes('r');
  if (![...grants(box.turn), ...deputyGrants(box.turn)].some(isNewReader)) return folder;

  const wanted = pathOf(box, folder);
  const excess = Math.max(0, folder.row.name.length + privateSuffix.length - partCharactersMax);
  const beside = subscribedFolder(box, wanted.slice(0, wanted.length - excess).toWellFormed() + privateSuffix);
  notes.push({ kind: 'diverted', folder: pathOf(box, beside), wanted });
  protect(box, beside, former, notes);
  return beside;
}

export function folderProtection(view: View, { folderId }: { readonly folderId: FolderId }): Protection | null {
  const row = view.get<FolderRow>(folderKey(folderId));
  if (row?.isGone === false) return protectionOf(view, folderId, row, grants(view));

  const kept = [...keptPathOf(view, folderId).values()].at(-1);
  return kept === undefined ? null : { rights: kept.rights, uses: kept.uses };
}
