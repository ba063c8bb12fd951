/**
 * Expires the held mail of one partition, and notifies the moderators of new mail. Any step can be repeated.
 *
 * A notice quotes nothing of the messages, because most are spam, and its link only opens the page.
 */
import type { ActorRef } from '../../../runtime/actor/actor.ts';
import { formatDuration, formatPlural } from '../../../runtime/cli/units.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';
import { heldMailSettings } from '../../delivery/routing/held-bounds.ts';
import type { DueNotice, HeldMailProtocol } from '../../delivery/held-mail/protocol.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { addresses } from '../../directory/address/protocol.ts';
import { groups } from '../../directory/group/protocol.ts';
import { digest } from '../../mail/fingerprint.ts';
import { domainOfAddress } from '../access/scope.ts';
import { mailboxesReached, type NoticeContext, storeInInbox } from '../access/user-notice.ts';
import { commandLine } from '../life-cycle/holding.ts';

interface Wording {
  readonly keepMs: number;
  /** '' if the cluster has no public address. */
  readonly publicUrl: string;
}

/** @throws {OperationError} the first failure, after it has tried every address */
export async function tendHeldMail(context: NoticeContext, partition: ActorRef<HeldMailProtocol>): Promise<void> {
  const { core, principal } = context;
  const settings = await core.query(clusterSettings, { kind: 'all' }, { principal });
  const keepMs = Number(settings['heldMail.retention']?.value ?? heldMailSettings['heldMail.retention'].byDefault);
  const wording = { keepMs, publicUrl: settings['auth.publicUrl']?.value ?? '' };
  const failures: unknown[] = [];
  for (const due of await core.ask(partition, { kind: 'tend', keepMs }, { principal })) {
    await notifyModerators(context, due, wording)
      .then(() => core.ask(partition, { kind: 'notified', address: due.address }, { principal }))
      .catch((error: unknown) => failures.push(error));
  }
  if (failures.length > 0) throw failures[0];
}

async function notifyModerators(context: NoticeContext, due: DueNotice, { keepMs, publicUrl }: Wording): Promise<void> {
  const { address, firstId, messages } = due;
  const owners = await ownerMailboxes(context, address);
  const mailboxIds =
    owners.length > 0 ? owners : await mailboxesReached(context, `postmaster@${domainOfAddress(address)}`);
  const steps =
    owners.length > 0
      ? [
          'You are an owner of this group. To release or reject them, open "Groups" in your account settings:',
          publicUrl === '' ? 'the page /account/groups of your mail server' : `${publicUrl}/account/groups`,
        ]
      : [
          'You get this notice as the postmaster, because the group has no active owner. Use the console, or run:',
          commandLine('held list', [], { address }),
        ];
  const subject = `${formatPlural(messages, 'message')} to ${address} ${messages === 1 ? 'is' : 'are'} held`;
  const lines = [
    `${subject} for a moderator.`,
    '',
    ...steps,
    '',
    `A held message is deleted after ${formatDuration(keepMs)}.`,
  ];
  const fingerprint = `held ${digest([address, firstId])}`;
  for (const mailboxId of mailboxIds) await storeInInbox(context, mailboxId, fingerprint, () => ({ subject, lines }));
}

async function ownerMailboxes({ core, principal }: NoticeContext, address: string): Promise<string[]> {
  const found = await core.query(addresses.ref(address), { kind: 'resolve' }, { principal });
  if (!found.known || found.target.type !== 'group') return [];
  const group = await core.query(groups.ref(found.target.groupId), { kind: 'facts' }, { principal });
  const owners = await Promise.all(
    (group?.owners ?? []).map((accountId) => core.query(accounts.ref(accountId), { kind: 'facts' }, { principal })),
  );
  return owners.flatMap((owner) => (owner.exists && owner.enabled ? [owner.mailboxId] : []));
}
