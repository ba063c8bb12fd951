/** Works out what must protect the mail of a `mailbox restore`, and collects the warnings on what could not. */
import { fallback } from '../../../../runtime/base/errors.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import type { FolderId, Protection } from '../../../user-data/mailbox/protocol.ts';
import type { BackedUpAccount, BackedUpFolder } from './backed-up-mailbox.ts';
import { mailboxRestoreProtection, type NotedOutcome, type WantedHolding } from './restore-admin.ts';
import type { RecoveryOutcome } from './retention-admin.ts';

export interface RestoreProtection {
  readonly warnings: Set<string>;
  /** Null if they cannot be restored. */
  readonly holdings: readonly WantedHolding[] | null;
  /** Returns the field of a request. The rights that the folder had last replace those of the backup. */
  of(folderId: FolderId): { readonly protection?: Protection };
  /** Moves the warnings of an answer to `warnings`. */
  plain(outcomes: readonly NotedOutcome[]): RecoveryOutcome[];
}

export async function readProtection(
  cli: Cli,
  { address, accountId, mailboxId }: BackedUpAccount,
  folders: ReadonlyMap<FolderId, BackedUpFolder>,
): Promise<RestoreProtection> {
  // A folder that only arriving mail needs has a negative id.
  const folderIds = [...folders.keys()].filter((id) => id > 0);
  const now = await cli.node
    .call(mailboxRestoreProtection, { address, accountId, mailboxId, folderIds })
    .catch(fallback(null, 'unknownCommand'));
  const latest = new Map(folderIds.map((id, at) => [id, now?.folders[at]]));
  const check = `Check the rights with "ringpost shared show ${address}".`;

  const warnings = new Set<string>();
  if (now?.isRemoved === true)
    warnings.add(
      `The removed mailbox is still kept. "ringpost account undelete ${address}" also brings back the mail since the backup.`,
    );

  return {
    warnings,
    holdings: now?.holdings ?? null,
    of(folderId) {
      const backedUp = folders.get(folderId)!.protection;
      if (now?.isSupported !== true && backedUp.rights?.length !== 0)
        warnings.add(`The rights on single folders may not be restored until every node is upgraded. ${check}`);
      // It may have been hidden between the backup and its deletion.
      if (now?.isShared === true && latest.get(folderId) === null) {
        warnings.add(`To share a folder that returns hidden: ringpost shared grant ${address} USER read --folder NAME`);
        return { protection: { ...backedUp, rights: null } };
      }
      if (now?.isSupported === true && now.isShared && folderId > 0 && latest.get(folderId) === undefined)
        warnings.add(
          `A folder that was hidden from another account only after the backup is no longer hidden. ${check}`,
        );
      return now === null ? {} : { protection: latest.get(folderId) ?? backedUp };
    },
    plain: (outcomes) =>
      outcomes.map((outcome) => {
        if (typeof outcome === 'string' || !('warnings' in outcome)) return outcome;

        for (const warning of outcome.warnings) warnings.add(warning);
        return 'added';
      }),
  };
}
