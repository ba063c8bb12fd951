/** The vacation reply of the user's own account. */
import { z } from 'zod';
import { accountVacation, vacationNotice } from '../../../admin/sieve/account-vacation.ts';
import { ownEndpoint, runAsOwner } from './endpoint.ts';

export const vacationShow = ownEndpoint({
  effect: 'read',
  args: z.strictObject({}),
  run: (context) => runAsOwner(context, accountVacation, {}),
});

export const vacationSet = ownEndpoint({
  effect: 'change',
  /** Null ends it. */
  args: z.strictObject({ vacation: vacationNotice.nullable() }),
  audited: ({ vacation }) => ({ enabled: vacation !== null }),
  run: (context, args) => runAsOwner(context, accountVacation, args),
});
