/**
 * Stores the annotations of folders (RFC 5464). The IMAP edge checks names and rights.
 *
 * A row has all entries of one holder on one folder, so its key reveals no name and survives a rename. A holder is an account, for
 * private entries, or the mailbox, for shared ones. Each has its own bounds, so a reader cannot use up the owner's space.
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { isKeyText } from '../../../runtime/store/keys.ts';
import {
  isSharedEntry,
  type MetadataAnswers,
  type MetadataCommand,
  metadataLimits,
  type MetadataQuery,
} from './metadata-protocol.ts';
import { type OpenMailbox, openMailbox } from './open-mailbox.ts';
import { entireMailbox, type FolderId, type Grant } from './protocol.ts';
import { badId, noSuchFolder } from './refusals.ts';
import { grantKey, type HeadRow, headKey, metadataKey, type MetadataRow } from './rows.ts';

type Query<Kind> = MetadataQuery & { readonly kind: Kind };

/** Takes the place of the account id in the keys of shared entries. */
const sharedHolder = '*';

export function setMetadata(turn: Turn, { accountId, folderId, entries }: MetadataCommand): Record<string, never> {
  const box = openMailbox(turn);
  const holders = holdersFor(accountId);
  if (folderId !== entireMailbox) box.folder(folderId);
  // A revocation has overtaken the command. Nothing would remove the entries later.
  if (accountId !== box.head.accountId && turn.get(grantKey(accountId)) === undefined) throw noSuchFolder();
  for (const holder of holders) {
    const changes = entries.filter(([name]) => isSharedEntry(name) === (holder === sharedHolder));
    if (changes.length > 0) changeRow(box, holder, folderId, new Map(changes));
  }
  box.save();
  return {};
}

function changeRow(
  { turn, head }: OpenMailbox,
  holder: string,
  folderId: FolderId,
  changes: ReadonlyMap<string, string | null>,
): void {
  const key = metadataKey(holder, folderId);
  head.metadataChanges = (head.metadataChanges ?? 0) + 1;
  const row = (turn.get<MetadataRow>(key) ?? []).filter(([name]) => !changes.has(name));
  for (const [name, value] of changes) if (value !== null) row.push([name, value, head.metadataChanges]);
  if (row.length === 0) return turn.delete(key);
  const all = [...row, ...rowsOf(turn, holder).flatMap((other) => (other.key[2] === folderId ? [] : other.value))];
  const bytes = all.reduce((sum, [name, value]) => sum + name.length + value.length, 0);
  const isGrantee = holder !== sharedHolder && holder !== head.accountId;
  const bytesMax = isGrantee ? metadataLimits.granteeBytesMax : metadataLimits.bytesMax;
  if (all.length > metadataLimits.entriesMax || bytes > bytesMax) {
    throw refused('tooMuchMetadata', {
      problem: `Annotations in this mailbox are limited to ${metadataLimits.entriesMax} entries and ${bytesMax} bytes.`,
      fix: 'remove other entries first.',
    });
  }
  turn.put(key, row);
}

export function metadata(view: View, { accountId, folderId }: Query<'metadata'>): MetadataAnswers['metadata'] {
  return holdersFor(accountId)
    .flatMap((holder) => view.get<MetadataRow>(metadataKey(holder, folderId)) ?? [])
    .map(([name, value]) => [name, value]);
}

export function metadataVersions(
  view: View,
  { accountId, knownVersion }: Query<'metadataVersions'>,
): MetadataAnswers['metadataVersions'] {
  const version = view.get<HeadRow>(headKey)?.metadataChanges ?? 0;
  if (version === knownVersion) return null;
  const entries = holdersFor(accountId)
    .flatMap((holder) => rowsOf(view, holder))
    .flatMap(({ key, value }) => value.map(([name, , setAt]) => [Number(key[2]), name, setAt] as const));
  return { version, entries };
}

export function forgetFolderMetadata({ turn, head }: OpenMailbox, folderId: FolderId, grants: readonly Grant[]): void {
  for (const holder of [sharedHolder, head.accountId, ...grants.map(({ accountId }) => accountId)]) {
    const key = metadataKey(holder, folderId);
    if (turn.get(key) !== undefined) turn.delete(key);
  }
}

/** Removes the private entries of an account that loses its last right on the mailbox. */
export function forgetAccountMetadata(turn: Turn, accountId: string): void {
  for (const { key } of rowsOf(turn, accountId)) turn.delete(key);
}

function holdersFor(accountId: string): readonly string[] {
  if (!isKeyText(accountId)) throw badId();
  return [accountId, sharedHolder];
}

const rowsOf = (view: View, holder: string) =>
  view.range<MetadataRow>({ prefix: ['md', holder], limit: metadataLimits.entriesMax });
