/**
 * Decides whether a caller may make a request.
 *
 * It denies by default: an operator reaches only an endpoint that has an access declaration and a permission of the catalogue.
 */
import { type OperationError, refused } from '../../../runtime/base/errors.ts';
import type { AdminRow, Permission } from '../../../runtime/admin/admin-row.ts';
import type { AdminContext } from './admin-context.ts';
import type { Access } from './access.ts';
import type { Caller } from '../../operations/calls/caller.ts';
import { builtInRoles, holds } from '../../people/access/roles.ts';
import { accessOf } from './rules/table.ts';
import { seesDomain } from '../../operations/calls/scope.ts';

type Requester = Pick<AdminContext, 'caller' | 'permissionCatalogue'>;

export interface AuthorisedRequest {
  readonly access: Access;
  readonly parsed: unknown;
  /** The domains that the request names. */
  readonly domains: readonly string[];
}

/** @throws {OperationError} `notAllowed`; `badArguments`, but only to a caller that may use the endpoint */
export async function authorise(row: AdminRow, context: AdminContext, args: unknown): Promise<AuthorisedRequest> {
  const { caller } = context;
  const access = accessOf(row);
  if (access === undefined) throw localOnly(row);
  const refusal = refusalOf(row, context, access);
  if (refusal !== null) throw refusal;
  const parsed = row.parse(args);
  const missing = permissionsFor(row, parsed).find((permission) => !isGranted(context, permission));
  if (missing !== undefined) throw lacksPermission(row, missing);
  const domains = [...new Set((await access.domains?.(parsed, context)) ?? [])];
  const isUnnamed = access.scope === 'named' && caller.domains !== null && domains.length === 0;
  if (isUnnamed && access.defaultsToServer === true) throw needsDomain(caller);
  if (isUnnamed || !domains.every((domain) => seesDomain(caller, domain))) throw outsideDomains(row, caller);
  const further = (await access.alsoFor?.(parsed, context))?.find((permission) => !isGranted(context, permission));
  if (further !== undefined) throw lacksPermission(row, further);
  return { access, parsed, domains };
}

export const hasPermission = (context: Requester, permission: Permission): boolean =>
  context.caller.kind === 'local' || isGranted(context, permission);

/** @param result a sentence about what the request would do @throws {OperationError} `notAllowed` */
export function requireForResult(context: Requester, permission: Permission, result: string): void {
  if (hasPermission(context, permission)) return;
  throw refused('notAllowed', {
    problem: `Nothing was changed, because this result requires the permission ${permission}: ${result}`,
    fix: 'ask an operator who has that permission.',
  });
}

/** Returns true when the caller may use the endpoint with at least some arguments. */
export function mayCall(row: AdminRow, context: Requester): boolean {
  const access = accessOf(row);
  return context.caller.kind === 'local' || (access !== undefined && refusalOf(row, context, access) === null);
}

/** Returns all permissions that a request with these arguments needs. */
export function permissionsFor(row: AdminRow, parsed: unknown): readonly Permission[] {
  const { instead, also = [] } = accessOf(row) ?? {};
  const further = also.filter((one) => one.when?.(parsed) ?? true).map(({ permission }) => permission);
  return [instead?.when?.(parsed) === true ? instead.permission : row.permission, ...further];
}

/** Makes the checks that need no arguments. */
function refusalOf(row: AdminRow, context: Requester, { instead, also = [], scope }: Access): OperationError | null {
  const main = instead !== undefined && isGranted(context, instead.permission) ? [] : [row.permission];
  const always = also.filter((one) => one.when === undefined).map(({ permission }) => permission);
  const missing = [...main, ...always].find((permission) => !isGranted(context, permission));
  if (missing !== undefined) return lacksPermission(row, missing);
  const { caller } = context;
  return caller.domains !== null && scope === 'cluster' ? outsideDomains(row, caller) : null;
}

function isGranted({ caller, permissionCatalogue }: Requester, permission: Permission): boolean {
  if (caller.kind !== 'operator' || !permissionCatalogue.isKnown(permission)) return false;
  if (permission === 'self.read' || permission === 'self.write') return true;
  // A domain admin whose record lacks its domains must not become an admin of all domains.
  const needsDomains = builtInRoles.some((role) => role.needsDomains && caller.roles.includes(role.name));
  return holds(caller, permission) && !(needsDomains && caller.domains === null);
}

const localOnly = (row: AdminRow): OperationError =>
  refused('notAllowed', {
    problem: `${row.name} is available only on the local admin socket.`,
    fix: 'run the command on a node, without --url.',
  });

const lacksPermission = (row: AdminRow, permission: Permission): OperationError =>
  refused('notAllowed', {
    problem: `${row.name} requires the permission ${permission}.`,
    fix: 'ask an operator who has that permission.',
  });

const needsDomain = ({ domains }: Caller): OperationError =>
  refused('notAllowed', {
    problem: `Without a domain, this applies to the whole server, but you are limited to domains (${domains?.join(', ') || 'none'}).`,
    fix: `add --domain ${domains?.length === 1 ? domains[0] : 'with one of them'}.`,
  });

/** Names only the caller's own domains, so that the text reveals nothing about another one. */
const outsideDomains = (row: AdminRow, { domains }: Caller): OperationError =>
  refused('notAllowed', {
    problem: `This ${row.name} request reaches beyond your domains (${domains?.join(', ') || 'none'}).`,
    fix: 'name only your own domains and their accounts, or ask an operator who is not limited to domains.',
  });
