/**
 * Expires the held mail of one partition, notifies the reviewers of new mail and sends the digests. Any step can be repeated.
 *
 * A notice quotes nothing of the messages, because most are spam, and its link only opens the page.
 */
import type { ActorRef } from '../../../runtime/actor/actor.ts';
import { dayMs } from '../../../runtime/base/durations.ts';
import { commandLine } from '../../../runtime/cli/advice.ts';
import { formatDuration, formatPlural } from '../../../runtime/cli/units.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';
import { heldMailSettings } from '../routing/held-bounds.ts';
import { quarantineSettings } from '../routing/quarantine.ts';
import type { DueNotice, HeldMailProtocol } from './protocol.ts';
import { mailboxesReached, type NoticeContext, storeInInbox } from '../routing/server-notice.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { addresses } from '../../directory/address/protocol.ts';
import { groups } from '../../directory/group/protocol.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { digest } from '../../mail/fingerprint.ts';
import { pageOf, sendDigests, type Wording } from './send-digests.ts';

/** @throws {OperationError} the first failure, after it has tried every address */
export async function tendHeldMail(context: NoticeContext, partition: ActorRef<HeldMailProtocol>): Promise<void> {
  const { core, principal } = context;
  const settings = await core.query(clusterSettings, { kind: 'all' }, { principal });
  const keepMs = Number(settings['heldMail.retention']?.value ?? heldMailSettings['heldMail.retention'].byDefault);
  const wording = { keepMs, publicUrl: settings['auth.publicUrl']?.value ?? '' };
  const failures: unknown[] = [];
  for (const due of await core.ask(partition, { kind: 'tend', keepMs }, { principal })) {
    await (due.address.startsWith('@') ? remindPostmaster : notifyModerators)(context, due, wording)
      .then(() => core.ask(partition, { kind: 'notified', address: due.address }, { principal }))
      .catch((error: unknown) => failures.push(error));
  }
  const intervalKey = 'quarantine.digestInterval';
  const gapMs = Number(settings[intervalKey]?.value ?? quarantineSettings[intervalKey].byDefault);
  // Spam must not expire before its digest.
  failures.push(...(await sendDigests(context, partition, Math.min(gapMs, keepMs / 2), wording)));
  if (failures.length > 0) throw failures[0];
}

/** Every partition can ask for it. The mailbox stores one for each day. */
async function remindPostmaster(context: NoticeContext, { address }: DueNotice, wording: Wording): Promise<void> {
  const subject = `Mail of ${address.slice(1)} waits in the quarantine`;
  const lines = [
    'A rule has quarantined mail, which only an admin can release. You get this notice daily while such mail waits.',
    'If it is a rule of the server, ask an operator who is not limited to domains.',
    '',
    'Open "Quarantine" in the console, or run:',
    commandLine('quarantine list', [], { reason: 'rule' }),
    '',
    `A quarantined message is deleted after ${formatDuration(wording.keepMs)}.`,
  ];
  const fingerprint = `quarantine ${digest([address, String(Math.floor(context.clock.nowMs() / dayMs))])}`;
  for (const mailboxId of await mailboxesReached(context, `postmaster${address}`))
    await storeInInbox(context, mailboxId, fingerprint, () => ({ subject, lines }));
}

async function notifyModerators(context: NoticeContext, due: DueNotice, wording: Wording): Promise<void> {
  const { address, firstId, messages } = due;
  const owners = await ownerMailboxes(context, address);
  const mailboxIds =
    owners.length > 0 ? owners : await mailboxesReached(context, `postmaster@${domainOfAddress(address)}`);
  const steps =
    owners.length > 0
      ? [
          'You are an owner of this group. To release or reject them, open "Groups" in your account settings:',
          pageOf(wording, '/account/groups'),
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
    `A held message is deleted after ${formatDuration(wording.keepMs)}.`,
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
