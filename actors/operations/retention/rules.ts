/** Works out the rules of a mailbox from the policies of its scopes, including the values that stay in force while a change waits. */
import type { MailboxPolicy } from '../../user-data/mailbox/protocol.ts';
import { type EarlierValue, mailboxUses, policyFolders, type StoredPolicies } from './protocol.ts';

export type Folders = StoredPolicies['folders'];
export type Policies = Pick<StoredPolicies, 'folders' | 'earlier'>;
type Rules = Pick<MailboxPolicy, 'deleteAfterMs' | 'minimumsMs'>;

export const noPolicy = { deleteAfterMs: null, keepAtLeastMs: null, isLocked: false, changedMs: 0 } as const;

/** The first deletion age applies, and the longest minimum. @param scopes the most specific first */
export function rulesOf(scopes: readonly Folders[]): Rules {
  const deleteAfterMs: Record<string, number> = {};
  const minimumsMs: Record<string, number> = {};
  for (const folder of policyFolders) {
    const policies = scopes.flatMap((folders) => [folders[folder], folders.all]).filter((one) => one !== undefined);
    const ageMs = policies.find((one) => one.deleteAfterMs !== null)?.deleteAfterMs;
    const minimumMs = Math.max(0, ...policies.map((one) => one.keepAtLeastMs ?? 0));
    if (typeof ageMs === 'number') deleteAfterMs[mailboxUses[folder]] = ageMs;
    if (minimumMs > 0) minimumsMs[mailboxUses[folder]] = minimumMs;
  }
  return { deleteAfterMs, minimumsMs };
}

const withEarlier = (folders: Folders, { use, field, value, isLocked }: EarlierValue): Folders => ({
  ...folders,
  [use]: { ...noPolicy, ...folders[use], [field]: value, ...(isLocked && { isLocked }) },
});

/** Returns the policies of a scope as they were set, and as they were before the changes that wait. */
export const versionsOf = ({ folders, earlier }: Policies): Folders[] =>
  earlier === undefined ? [folders] : [folders, earlier.reduce(withEarlier, folders)];

/** One change can shorten the age of one folder and lengthen that of another, so each folder gets the longest times of any version. */
export function rulesInForce(scopes: readonly Policies[]): Rules {
  return scopes
    .map(versionsOf)
    .reduce<Folders[][]>((chains, versions) => chains.flatMap((chain) => versions.map((one) => [...chain, one])), [[]])
    .map(rulesOf)
    .reduce(longerRules);
}

function longerRules(a: Rules, b: Rules): Rules {
  const deleteAfterMs: Record<string, number> = {};
  const minimumsMs: Record<string, number> = {};
  for (const use of Object.values(mailboxUses)) {
    const ageMs = Math.max(a.deleteAfterMs[use] ?? Infinity, b.deleteAfterMs[use] ?? Infinity);
    const minimumMs = Math.max(a.minimumsMs[use] ?? 0, b.minimumsMs[use] ?? 0);
    if (ageMs !== Infinity) deleteAfterMs[use] = ageMs;
    if (minimumMs > 0) minimumsMs[use] = minimumMs;
  }
  return { deleteAfterMs, minimumsMs };
}
