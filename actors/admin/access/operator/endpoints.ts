/** The endpoints for operators, their tokens and roles. */
import type { AdminRow } from '../../../../runtime/admin/admin-row.ts';
import { operatorAdd, operatorList, operatorRemove, operatorSet, ownPassword } from './operator-admin.ts';
import { permissionList, roleAdd, roleList, roleRemove, roleSet } from './role-admin.ts';
import { operatorTokenCreate, operatorTokenList, operatorTokenRevoke } from './token-admin.ts';
import { whoami } from '../../endpoints/whoami.ts';

export const operatorAdmin: readonly AdminRow[] = [
  whoami,
  ownPassword,
  operatorAdd,
  operatorList,
  operatorSet,
  operatorRemove,
  operatorTokenCreate,
  operatorTokenList,
  operatorTokenRevoke,
  roleList,
  permissionList,
  roleAdd,
  roleSet,
  roleRemove,
];
