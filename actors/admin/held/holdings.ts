/** Ends the held mail of a group or a domain that is removed, so that a later owner of the address does not get it. */
import { formatPlural } from '../../../runtime/cli/units.ts';
import { heldMailOf, heldPartitions } from '../../delivery/held-mail/protocol.ts';
import type { AdminContext } from '../admin-context.ts';
import { ask } from '../directory.ts';
import { type Holding, runIfOn } from '../life-cycle/holding.ts';

/** Returns the number of deleted messages. @param scope a normalised address, or `@domain` */
export async function discardHeldMail(context: AdminContext, scope: string): Promise<number> {
  const partitions = scope.startsWith('@') ? heldPartitions : [heldMailOf(scope)];
  const answers = await Promise.all(partitions.map((ref) => ask(context, ref, { kind: 'discard', scope })));
  return answers.reduce((sum, { count }) => sum + count, 0);
}

const ofGroups = { unchanged: 'It belongs to groups, and waits for their owners.' };

export const heldMailHolding: Holding = {
  kind: 'heldMail',
  title: 'Held mail',
  group: 'data',
  bound: 'The settings heldMail.addressMessagesMax and heldMail.bytesMax, for each group.',
  list: () => Promise.resolve([]),
  secure: ofGroups,
  offboard: ofGroups,
  rename: ofGroups,
  remove: ofGroups,
  removeDomain: {
    effect: 'The mail that is held for its addresses is deleted.',
    run: runIfOn('0.2.0', async (context, domain: string) => {
      const count = await discardHeldMail(context, `@${domain}`);
      return count === 0 ? [] : [`Deleted ${formatPlural(count, 'held message', 'held messages')}.`];
    }),
  },
  restore: ofGroups,
};
