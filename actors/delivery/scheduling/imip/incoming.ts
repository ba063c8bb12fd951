/**
 * Turns a delivered message into the scheduling message that its author may send (RFC 6047 §2.2.1). The author is authenticated, and
 * the mailbox has kept the message. `../apply.ts` then compares the sender with the stored organiser or attendees.
 */
import { tryLater } from '../../../../runtime/base/errors.ts';
import type { AccountFacts } from '../../../directory/account/protocol.ts';
import { ListCopy } from '../../../inbound/inspect/lists/list-copy.ts';
import { isWanting, standingsOf } from '../../../inbound/inspect/lists/own-allows.ts';
import { domainOfAddress } from '../../../mail/address.ts';
import { calendarBytesMax, type Property, parameterOf, textOf } from '../../../mail/calendar/content-lines.ts';
import { newProperty, serialise, withAdded } from '../../../mail/calendar/edit.ts';
import { decodeCalendarPart } from '../../../mail/mime/calendar-part.ts';
import { parameterOf as mimeParameterOf } from '../../../mail/mime/parameters.ts';
import { structureOf } from '../../../mail/mime/read-structure.ts';
import { accountAt, areColleagues, partyAt, roomOf } from '../../../user-data/collection-access/people.ts';
import type { DeliveredMail } from '../../../user-data/collections/protocol.ts';
import { noticeFor, tellAssistants } from '../assistants.ts';
import { addressOf, having, Meeting, mapPeople, unanswered, withLine } from '../meeting.ts';
import { attendeesMax, type ItipMessage, type Method, type SchedulingContext } from '../message.ts';
import { attendingAddress, copyOf } from '../stored.ts';
import { schedulingPartOf } from '../../accept/calendar-author.ts';
import { maskAt } from '../../routing/lookup.ts';

const methods: readonly Method[] = ['REQUEST', 'REPLY', 'CANCEL'];
/** Quoted-printable can triple the size. */
const encodedBytesMax = 3 * calendarBytesMax;

/** A Google calendar other than a person's main one is itself the organiser, and its messages come from the person. */
const isGoogleCalendar = (address: string): boolean => address.endsWith('.calendar.google.com');

const sentByOf = (person: Property | undefined): string =>
  addressOf(newProperty('ORGANIZER', parameterOf(person, 'SENT-BY')));

/** Records the person behind a Google calendar, so that no other can change the meeting later. */
export function withGoogleSender(meeting: Meeting, author: string): Meeting {
  if (!isGoogleCalendar(meeting.organiser)) return meeting;
  return meeting.map((part) => mapPeople(part, 'ORGANIZER', (line) => having(line, 'SENT-BY', `mailto:${author}`)));
}

/** Any author can write SENT-BY, so only that of the stored copy counts. */
async function speaksForOrganiser(
  context: SchedulingContext,
  author: string,
  { organiser }: Meeting,
  stored: Meeting,
): Promise<boolean> {
  if (author === organiser) return true;
  // A local delegate acts through the shared calendar, where the right can be withdrawn.
  if (author === sentByOf(stored.organiserLine)) return (await partyAt(context, organiser)) === null;
  // iCloud gives each meeting an address, and sends all messages from one.
  if (organiser.endsWith('@imip.me.com')) return author === 'noreply@email.apple.com';
  return stored.isEmpty && isGoogleCalendar(organiser);
}

/** Null for other methods, such as a proposal of a new time, which only a person can decide. */
export function readScheduling(bytes: Uint8Array): { readonly method: Method; readonly sent: Meeting } | null {
  const part = schedulingPartOf(structureOf(bytes).root);
  if (part === undefined || part.contentTo - part.contentFrom > encodedBytesMax) return null;

  const sent = Meeting.of(decodeCalendarPart(bytes.subarray(part.contentFrom, part.contentTo), part));
  const label = mimeParameterOf(part.parameters, 'method');
  const named = textOf(sent.calendar, 'METHOD') || label;
  const method = methods.find((each) => each === named?.toUpperCase());

  // A file without the label of RFC 6047 §2.4 has only been passed on. Apple's Calendar sends its replies that way.
  const isFile = part.disposition?.type === 'attachment' || mimeParameterOf(part.parameters, 'name') !== null;
  if (isFile && label === null && method !== 'REPLY') return null;
  return method === undefined || sent.uid === '' ? null : { method, sent };
}

/** True for a colleague, and for an author whom the user has written to or allows. A room has its own list of who may book it. */
async function isKnown(context: SchedulingContext, account: AccountFacts, author: string): Promise<boolean> {
  const { core, clock } = context;
  const local = await accountAt(context, author);
  if (local !== null && ((await areColleagues(context, account, local)) || (await roomOf(context, account))))
    return true;

  const [standing] = await standingsOf({ core, clock, lists: ListCopy.of(core, clock) }, author, [account.mailboxId]);
  if (standing !== 'unavailable') return isWanting(standing);
  throw tryLater('calendarBusy', { problem: 'The known senders of the account cannot be read.', fix: 'try again.' });
}

/** True if the meeting names a group or a shared address that has led here. The forward of another account does not count. */
async function isInvitedIndirectly(
  context: SchedulingContext,
  { address, via }: DeliveredMail,
  { attendees }: Meeting,
): Promise<boolean> {
  const reached = addressOf(newProperty('ATTENDEE', via ?? address));
  if (attendees.has(reached)) return (await partyAt(context, reached))?.type !== 'account';
  if (via === null) return false;

  // The group can be a member of the invited one.
  const neighbours = [...attendees.keys()].filter((each) => domainOfAddress(each) === domainOfAddress(via));
  for (const each of neighbours.slice(0, attendeesMax))
    if ((await partyAt(context, each))?.type === 'group') return true;
  return false;
}

/**
 * Returns null if the message must change nothing.
 * @throws {OperationError} `bodyMissing` if the task does not hold the message, and it was deleted
 */
export async function messageOfMail(
  context: SchedulingContext,
  account: AccountFacts,
  mail: DeliveredMail,
  taskId: string,
): Promise<ItipMessage | null> {
  const read = readScheduling(await context.core.readBody(mail.bodyHash));
  if (read === null) return null;

  const { author } = mail;
  const { method, sent } = read;
  const stored = (await copyOf(context, account.mailboxId, sent.uid))?.meeting ?? Meeting.of(null);
  const messageOf = (sender: string, { calendar }: Meeting): ItipMessage => ({
    method,
    sender,
    text: serialise(withLine(calendar, 'METHOD', method)),
  });
  if (method === 'REPLY') return stored.isEmpty ? null : messageOf(author, sent);
  if (!(await speaksForOrganiser(context, author, sent, stored))) return null;
  if (stored.isEmpty && !(await isKnown(context, account, author))) {
    await tellAssistants(context, account, taskId, noticeFor(messageOf(author, sent), undefined));
    // A cancellation files nothing, but is remembered, so that its invitation can no longer be accepted.
    if (method !== 'CANCEL' || author !== sent.organiser) return null;
  }

  const meeting = withGoogleSender(sent, author);
  if ((await attendingAddress(context, account, sent)) !== undefined) return messageOf(sent.organiser, meeting);

  // RFC 5546 §3.2.5: a CANCEL that names only others removes only those.
  const isInvited = await isInvitedIndirectly(context, mail, sent);
  if (method === 'CANCEL') return isInvited || sent.attendees.size === 0 ? messageOf(sent.organiser, meeting) : null;
  if (!isInvited && stored.isEmpty) return null;

  // A client offers an answer only to a listed attendee.
  const address =
    (await attendingAddress(context, account, stored)) ??
    (await maskAt(context, account.mailboxId, mail.address))?.address ??
    account.address;
  const own = newProperty('ATTENDEE', `mailto:${address}`, { PARTSTAT: unanswered, RSVP: 'TRUE' });
  return messageOf(
    sent.organiser,
    meeting.map((part) => withAdded(part, own)),
  );
}
