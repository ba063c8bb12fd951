/** The built-in roles, and the rights that follow from a list of roles. */
import type { Permission } from '../../../runtime/cli/admin-row.ts';
import type { Caller } from './caller.ts';
import { isKnownPermission, type KnownPermission } from './permissions.ts';

export interface Role {
  readonly name: string;
  readonly summary: string;
  readonly permissions: Caller['permissions'];
  /** True when an operator with this role must be limited to domains. */
  readonly needsDomains: boolean;
}

const lookups: readonly KnownPermission[] = [
  'domain.read',
  'dkim.read',
  'dns.read',
  'account.read',
  'address.read',
  'trace.read',
  'queue.read',
  'suppression.read',
  'logs.read',
  'webhook.read',
];

export const builtInRoles: readonly Role[] = [
  { name: 'admin', summary: 'Everything, including message content', permissions: 'all', needsDomains: false },
  {
    name: 'support',
    summary: 'Trace mail, work on the queue and reset passwords; no message content',
    permissions: [...lookups, 'status.read', 'queue.write', 'suppression.write', 'password.write'],
    needsDomains: false,
  },
  {
    name: 'observer',
    summary: 'Read-only; no message content and no secrets',
    permissions: [
      ...lookups,
      'status.read',
      'cluster.read',
      'store.read',
      'settings.read',
      'certificate.read',
      'backup.read',
      'operator.read',
      'audit.read',
      'deadLetters.read',
      'spam.read',
    ],
    needsDomains: false,
  },
  {
    name: 'domain-admin',
    summary: 'Manage the accounts, aliases, DKIM keys and queued mail of named domains; no message content',
    permissions: [
      ...lookups,
      'audit.read',
      'domain.write',
      'dkim.write',
      'account.write',
      'password.write',
      'address.write',
      'webhook.write',
      'queue.write',
      'suppression.write',
    ],
    needsDomains: true,
  },
];

export type Rights = Pick<Caller, 'permissions' | 'domains'>;

/** Returns the permissions of the roles together. An unknown role or permission adds nothing, and a built-in name wins. */
export function rightsOf(
  roles: readonly string[],
  customRoles: readonly { readonly name: string; readonly permissions: readonly string[] }[],
): Caller['permissions'] {
  const held = new Set<Permission>();
  for (const name of roles) {
    const builtIn = builtInRoles.find((role) => role.name === name);
    const permissions = builtIn?.permissions ?? customRoles.find((role) => role.name === name)?.permissions ?? [];
    if (permissions === 'all') return 'all';
    for (const permission of permissions) if (isKnownPermission(permission)) held.add(permission);
  }
  return [...held].sort();
}

export function holds({ permissions }: Pick<Rights, 'permissions'>, permission: string): boolean {
  if (!isKnownPermission(permission)) return false;
  // Its holder could sign in as an admin, so no list of permissions may stand for less.
  return permissions === 'all' || (permission !== 'signIn.write' && permissions.includes(permission));
}

/** Returns true when `giver` has every permission and every domain of `given`. No operator may give out more than that. */
export function covers(giver: Rights, given: Rights): boolean {
  const hasPermissions =
    given.permissions === 'all'
      ? giver.permissions === 'all'
      : given.permissions.every((permission) => holds(giver, permission));
  const { domains } = giver;
  return hasPermissions && (domains === null || (given.domains?.every((name) => domains.includes(name)) ?? false));
}
