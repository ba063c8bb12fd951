/** Reads the first event of a calendar part, for the methods that compare it with the user's own calendars. */
import { z } from 'zod';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { isCancelled, Meeting } from '../../../delivery/scheduling/meeting.ts';
import { textOf } from '../../../mail/calendar/content-lines.ts';
import { meetingsToAnswer, withOneUid } from '../../../mail/calendar/invitation.ts';
import { instantOf, type Occurrence, occurrencesOf } from '../../../mail/calendar/occurrences.ts';
import { entriesOf } from '../../../mail/calendar/text.ts';
import { parameterized, parameterOf } from '../../../mail/mime/parameters.ts';
import type { CollectionContext } from '../calendar/context.ts';
import { idText, invalidArguments } from '../call.ts';
import { invitationArguments, readCalendar } from './invitation.ts';

export interface Mailed {
  readonly method: string;
  readonly message: Meeting;
  readonly author: string;
}

export const mailedArguments = invitationArguments.pick({ blobId: true, type: true }).extend({
  /** The account that has the message, which can be a shared one. */
  fromAccountId: idText,
  /** The From address of the message. */
  author: z.string().max(1_000).default(''),
});

export async function readMailed(
  { call }: CollectionContext,
  { fromAccountId, blobId, type, author }: z.output<typeof mailedArguments>,
): Promise<Mailed> {
  const calendar = await readCalendar(call, await call.account(fromAccountId), blobId, type);
  const first = calendar && entriesOf(calendar)[0];
  if (!first) throw invalidArguments('The file has no event, or exceeds 1 MiB.');

  const method = textOf(calendar, 'METHOD') || (parameterOf(parameterized(type).parameters, 'method') ?? '');
  const message = new Meeting(meetingsToAnswer(calendar)[0] ?? withOneUid(calendar, textOf(first, 'UID')));
  return { method: method.toUpperCase(), message, author };
}

/** Returns the next occurrence, or else the first. */
export function shownOccurrence(
  { calendar, series, parts }: Meeting,
  nowMs: number,
  zone: string,
): Occurrence | undefined {
  const [first] = parts.values();
  const start = first?.name === 'VEVENT' ? series.startOf(first) : null;
  if (start === null) return undefined;

  const firstFrom = (startMs: number): Occurrence | undefined =>
    occurrencesOf(calendar, { startMs, endMs: startMs + 366 * dayMs }, zone).occurrences.find(
      ({ component }) => component === first || !isCancelled(component),
    );
  return firstFrom(Math.max(nowMs, instantOf(start, zone))) ?? firstFrom(instantOf(start, zone));
}
