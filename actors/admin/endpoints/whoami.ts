/** The endpoint `whoami`: the caller's identity and rights. The console uses it to hide what the operator may not do. */
import { z } from 'zod';
import type { Caller } from '../../operations/calls/caller.ts';
import { adminRow } from './admin-context.ts';
import { isRehearsal } from '../../../runtime/node/rehearsal.ts';

export interface Identity extends Caller {
  /** The host name of the node that answered. */
  readonly hostname: string;
  /** The endpoints that the caller may use with at least some arguments. */
  readonly endpoints: readonly string[];
  /** The endpoints that can destroy or refuse mail. They have a preview, and their answers may have `warnings`. */
  readonly guardedEndpoints: readonly string[];
  /** Present only on a node of a rehearsal. */
  readonly isRehearsal?: true;
}

export const whoami = adminRow({
  name: 'whoami',
  permission: 'self.read',
  summary: 'Show your operator name, roles and permissions',
  args: z.strictObject({}),
  access: { scope: 'filtered', isUnmasked: true },
  async run({ caller, permissionCatalogue, hostname, endpoints: loadEndpoints }): Promise<Identity> {
    // Imported here, because the command line loads this file too and does not need the access rules.
    const { mayCall } = await import('./authorise.ts');
    const rows = (await loadEndpoints?.()) ?? [];
    const endpoints = rows.filter((row) => mayCall(row, { caller, permissionCatalogue })).map(({ name }) => name);
    const guardedEndpoints = rows.filter(({ isGuarded }) => isGuarded).map(({ name }) => name);
    return { ...caller, hostname, endpoints, guardedEndpoints, ...(isRehearsal() ? { isRehearsal: true } : {}) };
  },
});
