/** Compares the mailboxes of a restored cluster with those of the destroyed one. Pure. */
import type { LedgerMail } from '../harness/ledger.ts';
import type { ListedMail } from '../harness/process-mailboxes.ts';

export type Listing = ReadonlyMap<string, readonly Pick<ListedMail, 'uid' | 'messageId' | 'flags'>[]>;

export interface RestoreEvidence {
  /** The messages that were accepted before the backup began. */
  readonly owed: readonly LedgerMail[];
  /** The mailboxes just before the backup began. */
  readonly before: Listing;
  /** The mailboxes just before the cluster was destroyed. No flag was changed after the backup began. */
  readonly original: Listing;
  readonly restored: Listing;
}

export interface RestoreVerdict {
  /** All counts are of copies: a message for three mailboxes counts three times. */
  readonly owed: number;
  readonly restored: number;
  readonly flagged: number;
  readonly lost: number;
  readonly duplicated: number;
  /** Copies whose UID or flags differ, or that the destroyed cluster never had. */
  readonly changed: number;
  /** Copies that are missing although another recipient of the message has its copy. */
  readonly torn: number;
  readonly faults: readonly string[];
}

const bare = (messageId: string): string => messageId.replace(/^<|>$/g, '');

function copiesOf(listing: Listing) {
  return [...listing].flatMap(([mailbox, mails]) =>
    mails.map(({ uid, messageId, flags }) => ({
      uid,
      messageId: bare(messageId),
      name: `${bare(messageId)} in ${mailbox}`,
      state: `UID ${uid} (${flags.toSorted().join(' ')})`,
      isFlagged: flags.length > 0,
    })),
  );
}

export function judgeRestore(evidence: RestoreEvidence): RestoreVerdict {
  const [original, restored] = [copiesOf(evidence.original), copiesOf(evidence.restored)];
  const statesBefore = new Map(original.map(({ name, state }) => [name, state]));
  const copies = Map.groupBy(restored, ({ name }) => name);
  const restoredIds = new Set(restored.map(({ messageId }) => messageId));
  const owed = evidence.owed.flatMap(({ messageId, mailboxOf }) =>
    [...new Set(mailboxOf.values())].map((mailbox) => `${bare(messageId)} in ${mailbox}`),
  );
  const lost = owed.filter((name) => !copies.has(name));
  const duplicated = [...copies].filter(([, all]) => all.length > 1).map(([name]) => name);
  // A delivery that was on its way during the backup gets its UID from the restored cluster, above all earlier ones.
  const lastUid = Math.max(0, ...original.map(({ uid }) => uid));
  const delivered = new Set(copiesOf(evidence.before).map(({ name }) => name));
  const changed = restored.filter(({ name, state, uid }) => {
    const wasOnItsWay = uid > lastUid && statesBefore.has(name) && !delivered.has(name);
    return !wasOnItsWay && statesBefore.get(name) !== state;
  });
  const torn = original.filter(({ name, messageId }) => restoredIds.has(messageId) && !copies.has(name));
  return {
    owed: owed.length,
    restored: restored.length,
    flagged: restored.filter(({ isFlagged }) => isFlagged).length,
    lost: lost.length,
    duplicated: duplicated.length,
    changed: changed.length,
    torn: torn.length,
    faults: [
      ...lost.map((name) => `${name} is lost`),
      ...duplicated.map((name) => `${name} is duplicated`),
      ...changed.map(({ name, state }) => `${name} has ${state}, and had ${statesBefore.get(name) ?? 'no copy'}`),
      ...torn.map(({ name }) => `${name} is missing, but other recipients have it`),
    ],
  };
}
