/** The JMAP identities of an account that make clients add a Reply-To or a Bcc to each message. */
import { errorData } from '../../../runtime/base/errors.ts';
import {
  addressesNamedBy,
  allRecords,
  type IdentityRecord,
  mailboxes,
  recordLimits,
  type Stored,
} from '../../user-data/mailbox/protocol.ts';
import type { AdminContext } from '../admin-context.ts';
import { ask, query } from '../directory.ts';
import { type Account, type Holding, keptById, listIfOn } from '../life-cycle/holding.ts';

const fieldNames = { replyTo: 'Reply-To', bcc: 'Bcc' } as const;

async function readIdentities(
  context: AdminContext,
  { mailboxId }: Account,
): Promise<readonly Stored<IdentityRecord>[]> {
  const ref = mailboxes.ref(mailboxId);
  try {
    return (
      await allRecords<IdentityRecord>((after) => query(context, ref, { kind: 'records', type: 'identity', after }))
    ).records;
  } catch (error) {
    if (errorData(error).code === 'noSuchMailbox') return [];
    throw error;
  }
}

export const identityHolding: Holding = {
  ...keptById,
  kind: 'identities',
  title: 'JMAP identities',
  group: 'out',
  bound: `${recordLimits.identity.count} identities of 64 KiB, and the records of the last ${recordLimits.submission.count} submissions.`,
  list: listIfOn('0.2.0', async (context, account) =>
    (await readIdentities(context, account)).flatMap(({ id, value: identity }) => {
      const added = addressesNamedBy(identity).map(([field, email]) => `${fieldNames[field]} ${email}`);
      const ending = {
        effect: 'Remove its Reply-To and Bcc addresses.',
        undo: 'The user sets them again in the mail client.',
      };
      return added.length === 0 ? [] : [{ id, label: `${identity.email}, which adds ${added.join(', ')}`, ending }];
    }),
  ),
  async end(context, account, id) {
    await ask(context, mailboxes.ref(account.mailboxId), { kind: 'clearIdentity', id });
  },
  secure: 'end',
  offboard: 'end',
  rename: { unchanged: 'They change to the new address at the next JMAP request, and keep their signatures.' },
};
