/** The catalogue of permissions. A permission that is not listed here is held by the local socket only. */
import type { Permission } from '../../../runtime/cli/admin-row.ts';

export interface PermissionFacts {
  readonly summary: string;
  /**
   * What the holder can obtain with it, directly or by a detour. `content`: the text of messages. `secrets`: credentials or keys.
   * `accounts`: the mail of an account, but only after a notice to its user. The built-in roles are tested against this.
   */
  readonly exposes?: 'content' | 'secrets' | 'accounts';
}

export const permissionCatalogue = {
  'self.read': { summary: 'See your own name and rights; every operator has it' },
  'self.write': { summary: 'Change your own password; every operator has it' },
  'status.read': { summary: 'See node health, alerts and KPIs' },
  'alerts.write': { summary: 'Silence and test alerts' },
  'cluster.read': { summary: 'See nodes, shards and leaders' },
  'cluster.write': { summary: 'Drain, remove and rebuild nodes, move shards, recover the quorum' },
  'join.write': { summary: 'Create join tokens; a new node receives all data', exposes: 'content' },
  'store.read': { summary: 'See the state of the store and the progress of its maintenance' },
  'store.write': { summary: 'Compact the store' },
  'storeKey.write': { summary: 'Rotate the key of the encrypted store; a new key opens its disk', exposes: 'content' },
  'settings.read': { summary: 'See the cluster settings, without secrets' },
  'settings.write': { summary: 'Change cluster settings, including relays, filters and backups', exposes: 'content' },
  'signIn.write': {
    summary: 'Change the settings of sign-in and OpenID Connect; only admin has it',
    exposes: 'content',
  },
  'certificate.read': { summary: 'See ACME certificates' },
  'certificate.write': { summary: 'Order ACME certificates' },
  'backup.read': { summary: 'See the state of backups' },
  'backup.run': { summary: 'Read all data for a backup, and the credentials of its target', exposes: 'content' },
  'operator.read': { summary: 'See operators, roles, and their tokens and sessions' },
  'operator.write': { summary: 'Manage operators, roles and tokens, within your own rights', exposes: 'secrets' },
  'audit.read': { summary: 'Read the audit log' },
  'logs.read': { summary: 'Search the logs' },
  'logs.write': { summary: 'Send a test record to the log destinations' },
  'deadLetters.read': { summary: 'List dead letters' },
  'deadLetters.write': { summary: 'Retry or discard dead letters' },
  'domain.read': { summary: 'See domains and their DMARC and TLS reports' },
  'domain.write': { summary: 'Add, change and remove domains', exposes: 'accounts' },
  'relay.write': { summary: 'Change the relay host or the detail separator of a domain', exposes: 'content' },
  'reports.write': { summary: 'Import DMARC and TLS reports' },
  'dkim.read': { summary: 'See public DKIM keys' },
  'dkim.write': { summary: 'Rotate DKIM keys' },
  'dns.read': { summary: 'See and check DNS records' },
  'account.read': { summary: 'See accounts, their quota, limits and tokens' },
  'account.write': {
    summary: 'Add, change and remove accounts, with forwards and vacation replies',
    exposes: 'accounts',
  },
  'password.write': { summary: 'Reset the password of an account', exposes: 'accounts' },
  'token.write': { summary: 'Create access tokens and app passwords for accounts', exposes: 'content' },
  'limit.write': { summary: 'Change the sending limits of an account' },
  'address.read': { summary: 'See aliases and forwards' },
  'address.write': { summary: 'Add and remove aliases and forwards', exposes: 'accounts' },
  'sieve.read': { summary: 'Read the Sieve scripts of accounts', exposes: 'content' },
  'sieve.write': { summary: 'Change the Sieve scripts of accounts', exposes: 'accounts' },
  'trace.read': { summary: 'Trace messages by their envelope, without subjects' },
  'queue.read': { summary: 'See the envelopes of queued messages' },
  'queue.write': { summary: 'Retry, hold, release and drop queued messages, and pause queues' },
  'reroute.write': { summary: 'Send queued messages to another host', exposes: 'content' },
  'suppression.read': { summary: 'See and export suppressed addresses' },
  'suppression.write': { summary: 'Add, import and remove suppressed addresses' },
  'webhook.read': { summary: 'See webhooks and their backlog, without secrets' },
  'webhook.write': { summary: 'Manage webhooks; they receive subjects only if you have mail.read' },
  'spam.read': { summary: 'See the state of the spam classifier' },
  'spam.write': { summary: 'Train, test and reset the spam classifier' },
  'mail.read': { summary: 'Read messages, their subjects and folder names', exposes: 'content' },
  'mail.write': { summary: 'Import, restore, delete and send messages', exposes: 'content' },
} as const satisfies Record<Permission, PermissionFacts>;

export type KnownPermission = keyof typeof permissionCatalogue;

export const knownPermissions = Object.keys(permissionCatalogue) as readonly KnownPermission[];

export function isKnownPermission(name: string): name is KnownPermission {
  return Object.hasOwn(permissionCatalogue, name);
}

export function readsContent(permission: Permission): boolean {
  const facts: PermissionFacts | undefined = isKnownPermission(permission)
    ? permissionCatalogue[permission]
    : undefined;
  return permission.endsWith('.read') && facts?.exposes === 'content';
}

/** The audit log records all changes, and all reads of content. */
export function isAudited(permission: Permission): boolean {
  return !permission.endsWith('.read') || readsContent(permission);
}
