/**
 * The one check of the admin API. The socket, the remote API and the console run every endpoint through `invoke`.
 *
 * It denies by default: an operator reaches only an endpoint that has an access declaration and a permission of the catalogue.
 */
import type { Principal } from '../../runtime/actor/actor.ts';
import { type OperationError, refused } from '../../runtime/base/errors.ts';
import type { AdminRow, Permission } from '../../runtime/cli/admin-row.ts';
import type { AdminContext } from '../admin/admin-context.ts';
import type { Access } from './access.ts';
import type { Caller } from './caller.ts';
import { builtInRoles, holds } from './roles.ts';
import { accessOf } from './rules/table.ts';
import { seesDomain } from './scope.ts';

/** What a node provides to every request. */
export type NodeContext = Omit<AdminContext, 'principal' | 'caller'>;

/**
 * Authorises a request, runs it, and limits the answer to what the caller may see.
 * @throws {OperationError} `notAllowed`, `badArguments`, or the errors of the endpoint
 */
export async function invoke(
  row: AdminRow,
  caller: Caller,
  node: NodeContext,
  args: unknown,
  upload: Uint8Array = new Uint8Array(0),
): Promise<unknown> {
  const context: AdminContext = { ...node, caller, principal: principalOf(caller) };
  if (caller.kind === 'local') return await row.handle(context, args, upload);
  const access = admitted(row, caller);
  const parsed = row.parse(args);
  const missing = permissionsFor(row, access, parsed).find((permission) => !isGranted(caller, permission));
  if (missing !== undefined) throw lacksPermission(row, missing);
  const domains = (await access.domains?.(parsed, context)) ?? [];
  const isUnnamed = access.scope === 'named' && caller.domains !== null && domains.length === 0;
  if (isUnnamed || !domains.every((domain) => seesDomain(caller, domain))) throw outsideDomains(row, caller);
  const answer = await row.run(context, parsed, upload);
  return access.limit === undefined ? answer : await access.limit(answer, context, parsed);
}

/** Returns true when the caller may use the endpoint with at least some arguments. */
export function mayCall(row: AdminRow, caller: Caller): boolean {
  return caller.kind === 'local' || refusalOf(row, caller, accessOf(row)) === null;
}

/** Returns the declaration of an endpoint that the caller may use. @throws {OperationError} `notAllowed` */
function admitted(row: AdminRow, caller: Caller): Access {
  const access = accessOf(row);
  const refusal = refusalOf(row, caller, access);
  if (refusal !== null || access === undefined) throw refusal ?? localOnly(row);
  return access;
}

function refusalOf(row: AdminRow, caller: Caller, access: Access | undefined): OperationError | null {
  if (access === undefined) return localOnly(row);
  const hasAlternative = access.instead !== undefined && isGranted(caller, access.instead.permission);
  if (!isGranted(caller, row.permission) && !hasAlternative) return lacksPermission(row, row.permission);
  return caller.domains !== null && access.scope === 'cluster' ? outsideDomains(row, caller) : null;
}

function isGranted(caller: Caller, permission: Permission): boolean {
  if (caller.kind !== 'operator') return false;
  if (permission === 'self.read') return true;
  // A domain admin whose record lacks its domains must not become an admin of all domains.
  const needsDomains = builtInRoles.some((role) => role.needsDomains && caller.roles.includes(role.name));
  return holds(caller, permission) && !(needsDomains && caller.domains === null);
}

function permissionsFor(row: AdminRow, { instead, also = [] }: Access, args: unknown): readonly Permission[] {
  const further = also.filter((one) => one.when(args)).map(({ permission }) => permission);
  return [instead?.when(args) === true ? instead.permission : row.permission, ...further];
}

function principalOf({ kind, name }: Caller): Principal {
  return { kind: kind === 'account' ? 'account' : 'operator', id: name };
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

/** Names only the caller's own domains, so that the text reveals nothing about another one. */
const outsideDomains = (row: AdminRow, { domains }: Caller): OperationError =>
  refused('notAllowed', {
    problem: `This ${row.name} request reaches beyond your domains (${domains?.join(', ') || 'none'}).`,
    fix: 'name only your own domains and their accounts, or ask an operator who is not limited to domains.',
  });
