/** Presents the folders of a mailbox as Mailbox records (RFC 8621 §2). */
import { type EmailFolder, mailboxes, type Rights } from '../../../user-data/mailbox/protocol.ts';
import { mailboxIdOf } from '../accounts.ts';
import type { Account, Call } from '../call.ts';

export type MailboxRecord = ReturnType<typeof recordOf>;

export const countNames = ['totalEmails', 'unreadEmails', 'totalThreads', 'unreadThreads'] as const;
export const settableNames = ['name', 'parentId', 'role', 'sortOrder', 'isSubscribed'] as const;

export function myRightsOf(rights: Rights, isInbox: boolean): Readonly<Record<string, boolean>> {
  const has = (letters: string): boolean => letters.split('').every((letter) => rights.includes(letter));
  return {
    mayReadItems: has('lr'),
    mayAddItems: has('i'),
    mayRemoveItems: has('te'),
    maySetSeen: has('s'),
    maySetKeywords: has('w'),
    mayCreateChild: has('k'),
    mayRename: has('x') && !isInbox,
    mayDelete: has('x') && !isInbox,
    maySubmit: has('p'),
    // Not in RFC 8621. Cyrus has it, and its clients expect it.
    mayAdmin: has('a'),
  };
}

export function recordOf(account: Account, { folderId, parentId, rights, ...properties }: EmailFolder) {
  return {
    id: mailboxIdOf(account, folderId),
    parentId: parentId === 0 ? null : mailboxIdOf(account, parentId),
    ...properties,
    myRights: myRightsOf(rights, properties.role === 'inbox'),
  };
}

/** Reads the subscriptions of a shared account after its folders, so that they are at least as new as the state. */
export async function recordsOf(
  { services, caller, options }: Call,
  account: Account,
  folders: readonly EmailFolder[],
): Promise<readonly MailboxRecord[]> {
  if (account.viewer === null) return folders.map((folder) => recordOf(account, folder));
  const query = { kind: 'unsubscribedShared', mailboxId: account.mailboxId } as const;
  const unsubscribed = new Set(await services.core.query(mailboxes.ref(caller.facts.mailboxId), query, options));
  return folders.map((folder) => recordOf(account, { ...folder, isSubscribed: !unsubscribed.has(folder.folderId) }));
}

export async function readMailboxes(
  call: Call,
  account: Account,
): Promise<{ readonly state: string; readonly records: readonly MailboxRecord[] }> {
  const query = { kind: 'emailFolders', viewer: account.viewer } as const;
  const { state, folders } = await call.services.core.query(account.ref, query, call.options);
  return { state, records: await recordsOf(call, account, folders) };
}

/** Returns the items with each parent directly before its descendants. Siblings keep their order. */
export function inTreeOrder<Item extends { readonly id: string; readonly parentId: unknown }>(
  items: readonly Item[],
): Item[] {
  const ids = new Set<unknown>(items.map(({ id }) => id));
  const children = Map.groupBy(items, ({ parentId }) => (ids.has(parentId) ? parentId : null));
  const ordered: Item[] = [];
  const visit = (parentId: string | null): void => {
    for (const item of children.get(parentId) ?? []) {
      ordered.push(item);
      visit(item.id);
    }
  };
  visit(null);
  return ordered;
}
