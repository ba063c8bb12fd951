/**
 * A guest's proposal of another time (RFC 5546 §3.2.7). It changes no calendar, because only the organiser decides. So it is a message
 * also between colleagues, and needs no stored task.
 */
import { refused } from '../../../runtime/base/errors.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import { type Component, firstOf, textOf } from '../../mail/calendar/content-lines.ts';
import { escaped, newProperty, overrideOf, timeProperty, withParameter } from '../../mail/calendar/edit.ts';
import type { Occurrence } from '../../mail/calendar/occurrences.ts';
import { keyOf } from '../../mail/calendar/series.ts';
import { accountAt } from '../../user-data/collection-access/people.ts';
import { answerIn, attendeeOf, having, isCancelled, type Meeting } from './meeting.ts';
import type { SchedulingContext } from './message.ts';
import { newId } from './stored.ts';

interface Proposal {
  /** The owner of the calendar. */
  readonly account: AccountFacts;
  /** The guest's address in the meeting. */
  readonly sender: string;
  /** The address of the person who writes to a shared calendar. */
  readonly sentBy?: string | undefined;
  /** As the organiser has sent it, so that no note of the guest leaves. */
  readonly meeting: Meeting;
  /** Outlook takes a proposal only for one date of a series. */
  readonly occurrence: Occurrence;
  readonly proposed: Pick<Occurrence, 'start' | 'end'>;
  readonly comment: string;
}

const copiedNames = ['UID', 'RECURRENCE-ID', 'SEQUENCE', 'SUMMARY'];

/** In Outlook, an organiser can turn proposals off. */
export const takesProposals = (part: Component): boolean =>
  !isCancelled(part) && textOf(part, 'X-MICROSOFT-DISALLOW-COUNTER').toUpperCase() !== 'TRUE';

function counterOf({ account, sender, sentBy, meeting, occurrence, proposed, comment }: Proposal): Meeting {
  const part = overrideOf(meeting.series, occurrence);
  const bare = newProperty('ATTENDEE', attendeeOf(part, sender)?.value ?? `mailto:${sender}`, {
    PARTSTAT: answerIn(part, sender),
  });
  const guest = having(bare, 'CN', account.displayName);

  const properties = [
    ...copiedNames.flatMap((name) => firstOf(part, name) ?? []),
    timeProperty('DTSTART', proposed.start),
    timeProperty('DTEND', proposed.end),
    timeProperty('X-MS-OLK-ORIGINALSTART', occurrence.start),
    timeProperty('X-MS-OLK-ORIGINALEND', occurrence.end),
    meeting.organiserLine!,
    sentBy === undefined ? guest : withParameter(guest, 'SENT-BY', `mailto:${sentBy}`),
    ...(comment === '' ? [] : [newProperty('COMMENT', escaped(comment))]),
  ];
  return meeting.withParts([{ name: part.name, properties, components: [] }]);
}

/**
 * A permanent refusal of the message is reported in the owner's inbox.
 * @throws {OperationError} `organiserOnly`, `invalidTime`, or a transient one such as `sendLimitReached`
 */
export async function proposeTime(context: SchedulingContext, proposal: Proposal): Promise<void> {
  const { account, sender, meeting, occurrence, proposed } = proposal;
  if (!takesProposals(occurrence.component))
    throw refused('organiserOnly', {
      problem: 'The meeting is cancelled, or its organiser takes no proposals.',
      fix: 'write to the organiser.',
    });
  if (keyOf(proposed.start) === keyOf(occurrence.start) && keyOf(proposed.end) === keyOf(occurrence.end))
    throw refused('invalidTime', { problem: 'The meeting already has that time.', fix: 'choose another one.' });

  const address = meeting.organiser;
  const { sendByMail } = await import('./imip/send.ts');
  await sendByMail(context, {
    id: newId(context),
    account,
    message: { method: 'COUNTER', sender, text: counterOf(proposal).asMessage('COUNTER', context.clock.nowMs()) },
    isUpdate: false,
    recipients: [{ address, isColleague: (await accountAt(context, address)) !== null }],
  });
}
