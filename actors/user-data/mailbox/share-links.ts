/** The other mailboxes in which the owner of this one may have rights, and the owner's subscriptions there. */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { isKeyText } from '../../../runtime/store/keys.ts';
import { countFolderChange, findMailbox, openMailbox } from './open-mailbox.ts';
import { type FolderId, type MailboxAnswers, type MailboxCommand, mailboxes, type ShareLink } from './protocol.ts';
import { folders } from './queries.ts';
import { badId, tooManyShares, tooManySubscriptions } from './refusals.ts';
import { type HeadRow, headKey, type Key, shareKey, type ShareRow } from './rows.ts';
import { subscriptionsAmong } from './subscriptions.ts';

type Command<Kind> = MailboxCommand & { readonly kind: Kind };

/** LIST queries each of them. */
const sharesMax = 500;
const unsubscribedMax = 1_000;

function keyOf(mailboxId: string): Key {
  if (!isKeyText(mailboxId)) throw badId();
  return shareKey(mailboxId);
}

export function linkShare(
  turn: Turn,
  { mailboxId, hasPassedOn, deputyUntilMs }: Command<'linkShare'>,
): Record<string, never> {
  const box = openMailbox(turn);
  const stored = turn.get<ShareRow>(keyOf(mailboxId));
  if (stored === undefined && links(turn).length >= sharesMax) throw tooManyShares(sharesMax);
  turn.put(keyOf(mailboxId), {
    unsubscribed: [],
    ...stored,
    ...(hasPassedOn && { hasPassedOn }),
    ...(deputyUntilMs !== undefined && { deputyUntilMs: Math.max(deputyUntilMs, stored?.deputyUntilMs ?? 0) }),
    linkedMs: turn.nowMs,
  } satisfies ShareRow);
  countFolderChange(box.head);
  box.save();
  return {};
}

/** A notice has no caller that could be refused. */
export function receiveShare(turn: Turn, mailboxId: string): void {
  if (findMailbox(turn) !== null && links(turn).length < sharesMax) linkShare(turn, { kind: 'linkShare', mailboxId });
}

export function unlinkShare(turn: Turn, { mailboxId, linkedMs }: Command<'unlinkShare'>): Record<string, never> {
  const stored = turn.get<ShareRow>(keyOf(mailboxId));
  const isKept = stored?.hasPassedOn === true || (stored?.deputyUntilMs ?? 0) > turn.earliestMs;
  if (stored?.linkedMs === linkedMs && !isKept) turn.delete(keyOf(mailboxId));
  return {};
}

export function subscribeShared(turn: Turn, command: Command<'subscribeShared'>): Record<string, never> {
  const { mailboxId, folderId, isSubscribed } = command;
  linkShare(turn, { kind: 'linkShare', mailboxId });
  const link = turn.get<ShareRow>(keyOf(mailboxId))!;
  const unsubscribed = [...link.unsubscribed.filter((id) => id !== folderId), ...(isSubscribed ? [] : [folderId])];
  if (unsubscribed.length > unsubscribedMax) throw tooManySubscriptions();
  turn.put(keyOf(mailboxId), { ...link, unsubscribed } satisfies ShareRow);
  // A prepared mailbox proves that all nodes know the notice.
  const notifies = command.notifies === true || turn.get<HeadRow>(headKey)!.emails !== undefined;
  if (notifies && link.unsubscribed.includes(folderId) === isSubscribed)
    turn.tell(mailboxes.ref(mailboxId), { kind: 'folderTouched', folderId });
  return {};
}

/** JMAP shows the subscription of another account as a property of the folder, so the state of the folders must change. */
export function folderTouched(turn: Turn, { folderId }: { readonly folderId: FolderId }): void {
  const box = findMailbox(turn);
  const folder = box?.folderOrRemains(folderId);
  if (box === null || folder == null || folder.row.isGone) return;
  box.touchFolder(folder);
  box.save();
}

export const unsubscribedShared = (view: View, { mailboxId }: { readonly mailboxId: string }): readonly FolderId[] =>
  view.get<ShareRow>(keyOf(mailboxId))?.unsubscribed ?? [];

function links(view: View): readonly ShareLink[] {
  const rows = view.range<ShareRow>({ prefix: ['share'], limit: sharesMax });
  return rows.map(({ key, value }) => ({ mailboxId: String(key[1]), ...value }));
}

export function listing(view: View): MailboxAnswers['listing'] {
  const own = folders(view);
  return { folders: own, subscriptions: subscriptionsAmong(view, own), shares: links(view) };
}
