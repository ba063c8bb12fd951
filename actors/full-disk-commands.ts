/**
 * The commands that are accepted on a full disk: deletions, and the small steps that lead to one or let a node start.
 *
 * Queries, notices without bodies and timers always run. Commands that bring a message body never do.
 */
import type { ActorKind } from '../runtime/actor/actor.ts';
import { accounts } from './directory/account/protocol.ts';
import { addresses } from './directory/address/protocol.ts';
import { auditLogs } from './operations/audit-log/protocol.ts';
import { deliveryDomains } from './delivery/delivery-domain/protocol.ts';
import { localDomains } from './directory/local-domain/protocol.ts';
import { mailboxes } from './user-data/mailbox/protocol.ts';
import { objectKeys } from './operations/object-storage/protocol.ts';
import { clusterOperators } from './directory/operators/protocol.ts';
import { sesResources } from './tracking/ses-resources/protocol.ts';
import { ipPools } from './delivery/pools/protocol.ts';
import { scheduledMail } from './delivery/scheduled-mail/protocol.ts';
import { senders } from './tracking/senders/protocol.ts';
import { clusterSettings } from './base/settings/protocol.ts';
import { sharedDirectory } from './directory/shared-directory/protocol.ts';
import { signIns } from './directory/sign-in/protocol.ts';
import { suppressions } from './tracking/suppression/protocol.ts';
import { webhookProgress, webhookRegistry } from './tracking/webhooks/protocol.ts';

type Rule = NonNullable<ActorKind['runsOnFullDisk']>;

const only =
  (...commands: readonly string[]): Rule =>
  (command) =>
    commands.includes(command);

export const fullDiskCommands: ReadonlyMap<string, Rule> = new Map<string, Rule>([
  [accounts.kind, only('setEnabled', 'remove', 'removeCredential', 'finishRequest', 'releaseRequest')],
  // Removing an account retargets the aliases that include it.
  [addresses.kind, only('release', 'retarget')],
  // A remote operator's deletion is recorded before it runs.
  [auditLogs.kind, only('store')],
  // Every step of a delivery leads to the removal of the message from its queue.
  [deliveryDomains.kind, (command) => command !== 'enqueue'],
  // The couriers need it to empty the queues.
  [ipPools.kind, () => true],
  [scheduledMail.kind, only('cancel')],
  [localDomains.kind, only('forget', 'remove', 'removeKey', 'clearRelayRecipients')],
  // SELECT claims recent messages, and many clients delete a message by moving it to the trash.
  [
    mailboxes.kind,
    only(
      'claimRecent',
      'setFlags',
      'move',
      'expunge',
      'deleteFolder',
      'unsubscribe',
      'removeAddress',
      'purge',
      'purgeKept',
      'setRetention',
      'revokeRights',
    ),
  ],
  // Moving mail to object storage frees space.
  [objectKeys.kind, only('add')],
  // Access must be revocable at any time.
  [clusterOperators.kind, only('update', 'remove', 'revokeTokens', 'removeRole')],
  // Its rows are few and small, and a full disk must not keep a session from being revoked or an operator from looking.
  [signIns.kind, () => true],
  [sesResources.kind, (command) => command === 'erase' || command.startsWith('delete')],
  [senders.kind, only('pause', 'resume')],
  [suppressions.kind, only('remove', 'dropList')],
  [sharedDirectory.kind, only('remove')],
  [clusterSettings.kind, only('seed', 'set', 'removeDomain')],
  // Its rows are bounded, and without them the same events would be sent again and again.
  [webhookProgress.kind, () => true],
  [webhookRegistry.kind, only('update', 'rotate', 'remove')],
]);
