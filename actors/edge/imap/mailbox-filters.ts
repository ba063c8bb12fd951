/** Parses the mailbox filters of NOTIFY (RFC 5465 §6) and ESEARCH (RFC 7377 §2.2), and tests folders against them. */
import { BadSyntax, shown } from '../../mail/bad-syntax.ts';
import type { Dialogue } from './dialogue.ts';
import { foldName, ownMailboxId } from './folder-names.ts';
import { type ListedFolder, listFolders, type Listing } from './sharing/listed-folders.ts';
import { sharedRoot } from './sharing/namespace.ts';
import type { ArgumentReader } from './syntax/argument-reader.ts';

const plainKinds = ['selected', 'selected-delayed', 'inboxes', 'personal', 'subscribed'] as const;
const namingKinds = ['subtree', 'subtree-one', 'mailboxes'] as const;

type FolderPlace = Pick<ListedFolder['folder'], 'mailboxId' | 'folderId'>;

export interface MailboxFilter {
  readonly kind: (typeof plainKinds | typeof namingKinds)[number];
  /** Folder names, in which `*` and `%` are no wildcards. Empty for the kinds that take none. */
  readonly names: readonly string[];
}

/** Reads one filter, such as `personal` or `subtree (Work Lists)`. @throws {BadSyntax} */
export function readMailboxFilter(reader: ArgumentReader): MailboxFilter {
  const word = reader.keyword().toLowerCase();
  const plain = plainKinds.find((kind) => kind === word);
  if (plain !== undefined) return { kind: plain, names: [] };
  const kind = namingKinds.find((each) => each === word);
  if (kind === undefined) {
    const known = [...plainKinds, ...namingKinds].join(', ');
    throw new BadSyntax(`Unknown mailbox filter ${shown(word)}; expected one of ${known}`);
  }
  reader.space();
  return { kind, names: reader.isNext('(') ? reader.listOf(() => reader.mailboxName()) : [reader.mailboxName()] };
}

/** Lists the folders with the right `l`. Other mailboxes are queried only if a filter can match there. */
export function listingFor(dialogue: Dialogue, filters: readonly MailboxFilter[]): Promise<Listing> {
  return listFolders(dialogue, reachesSharedFolders(filters) ? ['*'] : []);
}

export function reachesSharedFolders(filters: readonly MailboxFilter[]): boolean {
  const isShared = (name: string): boolean => foldName(name).split('/', 1)[0] === foldName(sharedRoot);
  return filters.some(({ kind, names }) => kind === 'subscribed' || names.some(isShared));
}

/** Returns a test for the folders that at least one of the filters names. The caller checks the right `r`. */
export function filterTest(
  dialogue: Dialogue,
  filters: readonly MailboxFilter[],
  subscriptions: Listing['subscriptions'],
): (listed: { readonly name: string; readonly folder: FolderPlace }) => boolean {
  const kinds = new Set(filters.map(({ kind }) => kind));
  const namesOf = (...wanted: readonly MailboxFilter['kind'][]): ReadonlySet<string> =>
    new Set(filters.flatMap(({ kind, names }) => (wanted.includes(kind) ? names.map(foldName) : [])));
  const [named, parents, roots] = [namesOf(...namingKinds), namesOf('subtree-one'), namesOf('subtree')];
  const subscribed = new Set(kinds.has('subscribed') ? subscriptions.map(foldName) : []);
  // RFC 5465 §6.3: a Sieve script can deliver to any folder, so `inboxes` is the same as `personal`.
  const personalId = kinds.has('personal') || kinds.has('inboxes') ? ownMailboxId(dialogue) : null;
  const hasSelected = kinds.has('selected') || kinds.has('selected-delayed');
  return ({ name, folder }) => {
    if (folder.mailboxId === personalId || (hasSelected && isSelected(dialogue, folder))) return true;
    const folded = foldName(name);
    if (named.has(folded) || subscribed.has(folded)) return true;
    const levels = folded.split('/');
    const above = levels.slice(1).map((_, depth) => levels.slice(0, depth + 1).join('/'));
    return above.some(
      (ancestor, depth) => roots.has(ancestor) || (depth === above.length - 1 && parents.has(ancestor)),
    );
  };
}

export function isSelected({ selection }: Dialogue, { mailboxId, folderId }: FolderPlace): boolean {
  return selection?.folder.mailboxId === mailboxId && selection.folder.folderId === folderId;
}
