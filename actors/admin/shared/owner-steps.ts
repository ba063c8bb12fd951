/** The steps of shares at a removal and a restore. A restored account has its old id, so the rights of that id must not outlast it. */
import { z } from 'zod';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { sharedDirectory } from '../../directory/shared-directory/protocol.ts';
import { mailboxes } from '../../user-data/mailbox/protocol.ts';
import { addressesAtOnceMax } from '../account/address-scan.ts';
import type { AdminContext } from '../admin-context.ts';
import { ask, query } from '../directory.ts';
import { type BackedUpRow, rowsOf } from '../life-cycle/backed-up-rows.ts';
import { type OwnerSteps, type RestoreStep, runIfOn } from '../life-cycle/holding.ts';

const idsIn = (rows: readonly BackedUpRow[], first: string): string[] =>
  rowsOf(rows, first, z.unknown()).map(({ name }) => name);

/** Returns nothing for an account that no longer exists. */
async function addressOf(context: AdminContext, accountId: string | null): Promise<string[]> {
  const facts = accountId === null ? null : await query(context, accounts.ref(accountId), { kind: 'facts' });
  return facts?.exists === true ? [facts.address] : [];
}

const ownerOf = async (context: AdminContext, mailboxId: string): Promise<string | null> =>
  (await query(context, mailboxes.ref(mailboxId), { kind: 'summary' })).accountId;

async function revokeIn(context: AdminContext, mailboxIds: readonly string[], accountId: string): Promise<void> {
  await mapBounded(mailboxIds, addressesAtOnceMax, async (mailboxId) => {
    if ((await ownerOf(context, mailboxId)) === null) return;
    await ask(context, mailboxes.ref(mailboxId), { kind: 'revokeRights', accountId });
  });
}

export const restoreShares: RestoreStep = {
  effect: 'Left out and listed. A shared mailbox returns as a shared mailbox.',
  isLeftOut: true,
  rows: ({ accountId, mailboxId }) => [
    { ...mailboxes.ref(mailboxId), prefix: ['acl'] },
    { ...sharedDirectory, prefix: ['m', accountId] },
  ],
  list: async (rows, _account, context) =>
    (await mapBounded(idsIn(rows, 'acl'), addressesAtOnceMax, (id) => addressOf(context, id))).flat(),
  run: runIfOn('sharedMailboxes', async (context, { accountId, rows }) => {
    if (idsIn(rows, 'm').length > 0) await ask(context, sharedDirectory, { kind: 'add', accountId });
  }),
};

export const heldRightsSteps: OwnerSteps = {
  remove: {
    effect: 'Revokes them.',
    run: runIfOn('sharedMailboxes', async (context, { accountId, mailboxId }) => {
      if ((await ownerOf(context, mailboxId)) === null) return;
      const { shares } = await query(context, mailboxes.ref(mailboxId), { kind: 'listing' });
      await revokeIn(
        context,
        shares.map((share) => share.mailboxId),
        accountId,
      );
    }),
  },
  restore: {
    effect: 'Left out and listed.',
    isLeftOut: true,
    rows: ({ mailboxId }) => [{ ...mailboxes.ref(mailboxId), prefix: ['share'] }],
    async list(rows, _account, context) {
      const owners = await mapBounded(idsIn(rows, 'share'), addressesAtOnceMax, async (id) =>
        addressOf(context, await ownerOf(context, id)),
      );
      return owners.flat();
    },
    // An earlier release left them in place when it removed the account.
    run: runIfOn('sharedMailboxes', (context, { accountId, rows }) =>
      revokeIn(context, idsIn(rows, 'share'), accountId),
    ),
  },
};
