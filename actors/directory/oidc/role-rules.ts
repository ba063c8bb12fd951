/** The setting `oidc.roles`, which gives roles and domains to the groups of an identity provider. */
import { domainOrNone } from '../../base/setting-kinds.ts';

export interface Grant {
  readonly roles: readonly string[];
  /** Null means no limit. */
  readonly domains: readonly string[] | null;
}

export interface RoleRule extends Grant {
  readonly group: string;
}

/** A group may contain `=` and commas, as an LDAP name does, so the last `=` ends it. */
const ruleForm = /^([^\p{Cc}]+)=([^=:]+)(?::([^=:]+))?$/u;

const itemsOf = (list: string): string[] =>
  [...new Set(list.split(',').map((item) => item.trim().toLowerCase()))].sort();

/** Parses `GROUP=ROLE[,ROLE][:DOMAIN[,DOMAIN]]; …`. Returns null if the text is invalid. */
export function parseRoleRules(text: string): RoleRule[] | null {
  const rules = text
    .split(';')
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map(parseRule);
  return rules.every((rule) => rule !== null) ? rules : null;
}

function parseRule(text: string): RoleRule | null {
  const [, group, roleList, domainList] = ruleForm.exec(text) ?? [];
  if (group === undefined || roleList === undefined) return null;
  const roles = itemsOf(roleList);
  const domains =
    domainList === undefined ? null : itemsOf(domainList).map((name) => domainOrNone.canonical(name) ?? '');
  if (!roles.every((role) => /^[a-z0-9][a-z0-9_.-]*$/.test(role)) || domains?.includes('') === true) return null;
  if (roles.includes('domain-admin') && domains === null) return null;
  return { group: group.trim(), roles, domains };
}

export const formatRoleRules = (rules: readonly RoleRule[]): string =>
  rules
    .map(({ group, roles, domains }) => `${group}=${roles.join(',')}${domains === null ? '' : `:${domains.join(',')}`}`)
    .join('; ');

/**
 * Returns the rights of a member of the groups, or null if no rule matches.
 *
 * An operator has one list of domains for all roles. So a later rule is merged only if it has the same roles or the same domains as
 * the grant so far. Any other union would give a role in a domain for which no rule names it.
 */
export function grantOf(rules: readonly RoleRule[], groups: readonly string[]): Grant | null {
  let grant: Grant | null = null;
  for (const { group, roles, domains } of rules) {
    if (groups.includes(group)) grant = grant === null ? { roles, domains } : merged(grant, { roles, domains });
  }
  return grant;
}

function merged(grant: Grant, { roles, domains }: Grant): Grant {
  if (isSame(grant.domains, domains)) return { roles: union(grant.roles, roles), domains };
  if (!isSame(grant.roles, roles)) return grant;
  return { roles, domains: domains === null || grant.domains === null ? null : union(grant.domains, domains) };
}

const union = (a: readonly string[], b: readonly string[]): string[] => [...new Set([...a, ...b])].sort();
const isSame = (a: readonly string[] | null, b: readonly string[] | null): boolean => a?.join() === b?.join();
