/** The levels at which calendars and address books are shared, and the limits of a room. */
import { z } from 'zod';
import { minuteMs } from '../../../runtime/base/durations.ts';
import type { AccessContext } from '../../user-data/collection-access/people.ts';
import type { Assistance, Right } from '../../user-data/collections/protocol.ts';
import type { PeopleContext } from '../context.ts';

export const roomLimits = {
  capacity: z.int().min(1).max(1_000_000).nullable(),
  durationMsMax: z.int().min(minuteMs, 'must be at least a minute').nullable(),
  aheadMsMax: z.int().min(minuteMs, 'must be at least a minute').nullable(),
  allowsRecurring: z.boolean(),
};

export const wordings = {
  calendar: { word: 'calendar', noun: 'calendar', option: 'calendar' },
  addressBook: { word: 'contacts', noun: 'address book', option: 'book' },
} as const;

export const levelOf = (right: Right | 'owner'): string => (right === 'freeBusy' ? 'busy' : right);

/** Such as `write, meeting mail`. */
export const rightsText = (level: string, { getsMail, seesPrivate }: Assistance): string =>
  [level, getsMail && 'meeting mail', seesPrivate && 'private events'].filter(Boolean).join(', ');

export const accessOf = ({ core, clock, principal }: PeopleContext): AccessContext => ({
  core,
  clock,
  options: { principal },
});
