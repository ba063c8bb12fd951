/**
 * The state of `ringpost mailbox sync`: which folder and which message here came from where.
 *
 * A message and its origin are written in one turn, so an interrupted or concurrent run cannot store a message twice. The admin
 * endpoints validate the ids, and the command line decides what to copy.
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { append } from './deliver.ts';
import { setSpecialUse, touchWithPeers } from './emails/folder-changes.ts';
import { combineFlags, flagsMax, normaliseFlags } from './flag-names.ts';
import { fullNameOf, parseFolderName } from './folder-names.ts';
import { folderNamed, parseSpecialUse } from './folders.ts';
import { changeFlags } from './messages.ts';
import { countFolderChange, type OpenFolder, type OpenMailbox, openMailbox } from './open-mailbox.ts';
import {
  digestOfBody,
  type MailboxAnswers,
  type MailboxCommand,
  type MailboxQuery,
  type Origin,
  type SyncLink,
} from './protocol.ts';
import { inboxId, linkKey, type LinkRow, messageKey, type MessageRow, originKey, type OriginRow } from './rows.ts';
import { subscribe } from './subscriptions.ts';

type Command<Kind> = MailboxCommand & { readonly kind: Kind };
type Query<Kind> = MailboxQuery & { readonly kind: Kind };

const pageRows = 1_000;

export function syncLink(turn: Turn, command: Command<'syncLink'>): MailboxAnswers['syncLink'] {
  const { link, isSubscribed } = command;
  const box = openMailbox(turn);
  const known = turn.get<LinkRow>(linkKey(link));
  const linked = known === undefined ? null : box.folderOrRemains(known[0]);
  const folder = linked === null || linked.row.isGone ? linkNewFolder(box, command) : linked;
  box.save();
  if (folder === linked && known?.[1] === isSubscribed) return { folderId: folder.id };
  turn.put(linkKey(link), [folder.id, isSubscribed] satisfies LinkRow);
  // The first run leaves the subscription of a folder that is already in use here.
  if (isSubscribed || folder === linked || folder.row.messages === 0) {
    subscribe(turn, { kind: isSubscribed ? 'subscribe' : 'unsubscribe', name: fullNameOf(turn, folder.row) });
  }
  return { folderId: folder.id };
}

function linkNewFolder(box: OpenMailbox, { name, specialUse, specialUseHolder }: Command<'syncLink'>): OpenFolder {
  const folder = folderNamed(box, name);
  if (folder.id === inboxId) return folder;
  // Clients know the folder by the source's spelling, such as "SENT" for the default folder "Sent".
  if (folder.row.uidNext === 1) folder.row.name = parseFolderName(name).at(-1) as string;
  box.changed(folder);
  touchWithPeers(box, folder);
  countFolderChange(box.head);
  const holder = specialUseHolder === null ? null : box.folderOrRemains(specialUseHolder);
  if (specialUse === null || (holder !== null && holder.row.messages > 0)) return folder;
  if (holder !== null) setSpecialUse(box, holder, null);
  setSpecialUse(box, folder, parseSpecialUse(specialUse));
  return folder;
}

export function syncAppend(turn: Turn, command: Command<'syncAppend'>): MailboxAnswers['syncAppend'] {
  const { link, source, folderId, again } = command;
  const folder = fullNameOf(turn, openMailbox(turn).folder(folderId).row);
  let added = 0;
  for (const { sourceUid, ...synced } of command.messages) {
    const key = originKey(link, [source, sourceUid]);
    const known = turn.get<OriginRow>(key);
    if (known !== undefined && (!again || turn.get(messageKey(known[0], known[1])) !== undefined)) continue;
    const keptUid = { source, uid: sourceUid };
    const { uid } = append(turn, {
      ...synced,
      kind: 'append',
      folder,
      fingerprint: null,
      createFolder: false,
      keptUid,
    });
    turn.put(key, [folderId, uid, digestOfBody(synced.message.body.hash), synced.flags, true] satisfies OriginRow);
    added++;
  }
  return { added };
}

export function syncUpdate(turn: Turn, { link, origins }: Command<'syncUpdate'>): MailboxAnswers['syncUpdate'] {
  const box = openMailbox(turn);
  let changed = 0;
  for (const { id, folderId, uid, digest, flags, isCopy, flagsBefore } of origins) {
    turn.put(originKey(link, id), [folderId, uid, digest, flags, isCopy] satisfies OriginRow);
    const folder = box.folderOrRemains(folderId);
    const message = turn.get<MessageRow>(messageKey(folderId, uid));
    if (folder === null || folder.row.isGone || message === undefined) continue;
    const merged = mergeFlags(message.flags, flagsBefore, normaliseFlags(flags));
    if (merged === null) continue;
    changeFlags(box, folder, uid, message, merged);
    changed++;
  }
  box.save();
  return { changed };
}

/** Applies the source's changes and keeps those made here. Returns null if nothing changes. */
function mergeFlags(here: readonly string[], before: readonly string[], now: readonly string[]) {
  const without = (flags: readonly string[], others: readonly string[]): readonly string[] =>
    combineFlags(flags, 'remove', others) ?? flags;
  const kept = without(here, without(before, now));
  const added = without(without(now, before), kept).slice(0, flagsMax - kept.length);
  return combineFlags(here, 'replace', [...kept, ...added]);
}

export function syncForget(turn: Turn, { link, ids }: Command<'syncForget'>): Record<string, never> {
  openMailbox(turn);
  for (const id of ids) turn.delete(originKey(link, id));
  return {};
}

export function syncLinks(view: View, { afterLink }: Query<'syncLinks'>): readonly SyncLink[] {
  const from = afterLink === null ? {} : { from: linkKey(afterLink) };
  return view
    .range<LinkRow>({ prefix: ['sl'], ...from, limit: pageRows })
    .map(({ key, value: [folderId, isSubscribed] }) => ({ link: String(key[1]), folderId, isSubscribed }));
}

export function syncOrigins(view: View, { link, afterOrigin }: Query<'syncOrigins'>): readonly Origin[] {
  const from = afterOrigin === null ? {} : { from: originKey(link, afterOrigin) };
  return view
    .range<OriginRow>({ prefix: ['so', link], ...from, limit: pageRows })
    .map(({ key, value: [folderId, uid, digest, flags, isCopy] }) => {
      return { id: [String(key[2]), Number(key[3])], folderId, uid, digest, flags, isCopy };
    });
}
