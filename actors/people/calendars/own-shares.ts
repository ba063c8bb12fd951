/** Changes a share or link on behalf of its signed-in owner, with the security notice, daily bound and audit record that shared folders have. */
import type { Phrases } from '../../base/notice-language.ts';
import { audited } from '../../operations/audit/record.ts';
import type { Handle } from '../../user-data/collection-access/home.ts';
import { createLink, linksOf, revokeLink } from '../../user-data/collection-access/links.ts';
import type { Asker } from '../../user-data/collection-access/people.ts';
import { share } from '../../user-data/collection-access/sharing.ts';
import { type Assistance, assistanceOf, assistantRights, type Right } from '../../user-data/collections/protocol.ts';
import { announceChange, countChange, type UserContext } from '../access/own-changes.ts';

export async function shareOwn(
  context: UserContext & Asker,
  handle: Handle,
  address: string,
  right: Right,
  assistance: Assistance = {},
): Promise<void> {
  const { owner, collection } = handle;
  await share(context, handle, address, right, assistance, async ({ share: sharee, isRaised, run }) => {
    if (isRaised) {
      await announceChange(context, 'share', [
        ({ acts }) => acts.giveRights[collection.type](sharee.address, owner.address),
        ...assistantRights
          .filter((name) => sharee[name])
          .map(
            (name) =>
              ({ acts }: Phrases) =>
                acts.assist[name](sharee.address, owner.address),
          ),
      ]);
    } else if (!(await countChange(context, 'rightsRemoved'))) {
      // Rights can always be taken away, so only the record is left out.
      return await run();
    }

    const act = {
      actor: { kind: 'account', name: owner.address, ...context.caller },
      action: right === 'none' ? 'calendar-unshare' : 'calendar-share',
      args: {
        address: owner.address,
        type: collection.type,
        user: sharee.address,
        level: right,
        ...assistanceOf(sharee),
      },
      auditFields: ['type', 'user', 'level', ...assistantRights],
      domains: [owner.address, sharee.address],
    } as const;
    await audited(context, act, run);
  });
}

/** Replaces the secret link of the user's own calendar, and returns its path. The right `none` revokes it. */
export async function linkOwn(
  context: UserContext & Asker,
  calendar: Handle,
  right: Exclude<Right, 'write'>,
): Promise<string | null> {
  const { owner } = calendar;
  const act = {
    actor: { kind: 'account', name: owner.address, ...context.caller },
    action: right === 'none' ? 'calendar-unlink' : 'calendar-link',
    args: { address: owner.address, isBusyOnly: right === 'freeBusy' },
    domains: [owner.address],
  } as const;

  if (right === 'none') {
    if (linksOf(calendar).length > 0) await audited(context, act, () => revokeLink(context, owner, calendar));
    return null;
  }

  await announceChange(context, 'share', [({ acts }) => acts.linkCalendar(owner.address)]);
  return await audited(context, act, () => createLink(context, owner, calendar, right));
}
