/**
 * Stores a batch of an import, and then makes its coming meetings ones that can be run: the importer becomes the organiser of their
 * own, and rooms are booked. It sends no message.
 *
 * It works on the stored copies, so a repetition finishes an interrupted run, and also covers the meetings of an earlier import.
 * A meeting changes hands only if the batch names its organiser. Otherwise the outcome asks.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { adoptionOf } from '../../delivery/scheduling/former-organiser.ts';
import { isComing } from '../../delivery/scheduling/hand-over.ts';
import {
  addressOf,
  having,
  Meeting,
  mapPeople,
  sequenceOf,
  withoutRecords,
  withSequence,
} from '../../delivery/scheduling/meeting.ts';
import type { SchedulingContext } from '../../delivery/scheduling/message.ts';
import { isRoomLine } from '../../delivery/scheduling/room-requests.ts';
import {
  attendingAddress,
  copyOf,
  isOwnAddress,
  putOf,
  untilWritten,
  write,
} from '../../delivery/scheduling/stored.ts';
import { type Property, parameterOf, propertiesOf } from '../../mail/calendar/content-lines.ts';
import { newProperty, serialise, withParameter, withValue } from '../../mail/calendar/edit.ts';
import { isGoogleCalendar } from '../../mail/calendar/import/ics-file.ts';
import {
  accountOfMailbox,
  areColleagues,
  partyAt,
  queriesAtOnceMax,
  roomOf,
  type User,
} from '../../user-data/collection-access/people.ts';
import {
  type Batch,
  type MeetingOutcome,
  type Outcome,
  stillAsImported,
  storeBatch,
} from '../../user-data/collection-import/store-batch.ts';
import { RoomBooker, withoutAcceptance } from './book-rooms.ts';

interface Import {
  readonly context: SchedulingContext;
  readonly account: User;
  readonly isByOperator: boolean;
  readonly isDryRun: boolean;
  /** The results of `identityOf` that stand for the importer. */
  readonly claimed: ReadonlySet<string>;
  readonly booker: RoomBooker;
}

type Settled = MeetingOutcome & { readonly meeting: Meeting };

/** Returns the address of a person, or else the path or URN by which their former server knew them. */
const identityOf = (person: Property): string => addressOf(person) || person.value.trim();

const withAddress = (person: Property, address: string): Property =>
  withValue(withParameter(person, 'EMAIL', null), `mailto:${address}`);

/** iCloud names people by a path. Their address is in EMAIL, of this or another line with that path, or is their name. */
function withMailAddresses(meeting: Meeting): Meeting {
  const isPath = ({ value }: Property): boolean => /^(?:https?:|urn:|\/)/i.test(value.trim());
  const people = [...meeting.parts.values()]
    .flatMap((part) => [...propertiesOf(part, 'ORGANIZER'), ...propertiesOf(part, 'ATTENDEE')])
    .filter(isPath);
  const byPath = new Map<string, string>();
  for (const person of people) if (addressOf(person) !== '') byPath.set(person.value, addressOf(person));

  const change = (person: Property, own: string): Property => {
    if (!isPath(person)) return person;
    const address = own || byPath.get(person.value) || addressOf(newProperty('ATTENDEE', parameterOf(person, 'CN')));
    return address === '' ? person : withAddress(person, address);
  };
  return meeting.map((part) => mapPeople(mapPeople(part, 'ORGANIZER', change), 'ATTENDEE', change));
}

/** RFC 5546 §3.2.2.4: a new organiser raises SEQUENCE. The former one attends as the importer, or not at all. */
function adopted(meeting: Meeting, { address, displayName }: User, isGuest: boolean): Meeting {
  const former = identityOf(meeting.organiserLine!);
  const line = having(newProperty('ORGANIZER', `mailto:${address}`), 'CN', displayName);
  const replace = (attendee: Property): Property | null => {
    if (identityOf(attendee) !== former) return attendee;
    return isGuest ? null : having(withAddress(attendee, address), 'CN', displayName);
  };
  return meeting.map((part) => {
    const organised = mapPeople(withoutRecords(part), 'ORGANIZER', () => line);
    return withSequence(mapPeople(organised, 'ATTENDEE', replace), sequenceOf(part) + 1);
  });
}

/** A shared calendar is in the export of each of its owners. Returns the colleague who has taken the meeting first, as far as its guests know. */
async function otherOrganiserOf({ context, account, booker }: Import, meeting: Meeting): Promise<string | undefined> {
  const named = await mapBounded(await booker.attendantsOf(meeting), queriesAtOnceMax, async (each) => {
    if (!(await areColleagues(context, account, each.account))) return undefined;

    const organiser = (await copyOf(context, each.account.mailboxId, meeting.uid))?.meeting.organiser;
    const party = organiser ? await partyAt(context, organiser) : null;
    return party !== null && party.id !== account.accountId ? organiser : undefined;
  });
  return named.find(Boolean);
}

/** An invitation that names the importer is another's meeting, unless its organiser can be the importer too. */
function mayBeOwn({ account, claimed }: Import, meeting: Meeting, isGuest: boolean): boolean {
  const { organiser, organiserLine, attendees } = meeting;
  if (![...attendees.keys()].some((each) => each !== organiser && each !== account.address)) return false;

  const name = parameterOf(organiserLine, 'CN').toLowerCase();
  if (organiser === '' || isGoogleCalendar(organiser)) return true;
  if (name !== '' && name === account.displayName.toLowerCase()) return true;
  return !isGuest && ![...attendees.keys()].some((each) => claimed.has(each));
}

async function withRooms(job: Import, meeting: Meeting, source: Meeting, formerOrganiser?: string): Promise<Settled> {
  const { booker, isDryRun } = job;
  const result = await booker.book({ meeting, source, formerOrganiser, isDryRun });
  const notes = result.declined.map(
    ({ address, reason }) =>
      `The room ${address} is not booked for all dates. ${reason} Edit the meeting, and choose another room or time.`,
  );

  let shown = result.meeting;
  const rooms = (await booker.attendantsOf(meeting)).filter(({ room }) => room !== null);
  for (const [address, line] of meeting.attendees) {
    if (!isRoomLine(line) || rooms.some((each) => each.address === address)) continue;

    shown = withoutAcceptance(shown, address);
    notes.push(
      `The room ${parameterOf(line, 'CN') || address} is not booked, because it is not a room of this server. Edit the meeting, and choose one.`,
    );
  }
  return { meeting: shown, roomsBooked: result.booked.length, notes };
}

async function decide(job: Import, stored: Meeting, given: Meeting): Promise<Settled> {
  const { context, account, claimed, booker } = job;
  const meeting = withMailAddresses(stored);
  const source = withMailAddresses(given);
  if (await isOwnAddress(context, account, meeting.organiser)) return await withRooms(job, meeting, source);

  const asGuest = async (more: MeetingOutcome): Promise<Settled> => ({
    ...more,
    meeting: await booker.withoutLostRooms(meeting),
  });
  const organiser = identityOf(meeting.organiserLine!);
  const isClaimed = claimed.has(organiser);
  if (meeting.organiser !== '' && (await partyAt(context, meeting.organiser)) !== null)
    return await asGuest(isClaimed ? { notes: [`It stays with ${organiser}, which is in use on this server.`] } : {});

  const isGuest = (await attendingAddress(context, account, meeting)) !== undefined;
  if (!isClaimed && (organiser === '' || !mayBeOwn(job, meeting, isGuest))) return await asGuest({});

  const other = await otherOrganiserOf(job, meeting);
  if (other !== undefined) return await asGuest({ notes: [`${other} organises it on this server.`] });
  if (!isClaimed) return await asGuest({ undecided: { organiser, name: parameterOf(meeting.organiserLine, 'CN') } });

  return { ...(await withRooms(job, adopted(meeting, account, isGuest), source, meeting.organiser)), isAdopted: true };
}

async function settle(job: Import, given: Meeting, { kind }: Outcome): Promise<MeetingOutcome> {
  const { context, account, isByOperator, isDryRun } = job;
  const owner = account.mailboxId;
  return await untilWritten(context, `${owner} ${given.uid}`, async () => {
    const copy = await copyOf(context, owner, given.uid);
    const stored = isDryRun && (kind === 'imported' || kind === 'updated') ? given : copy?.meeting;
    if (stored?.organiserLine === undefined || !isComing(context, stored)) return {};

    const { meeting, ...outcome } = await decide(job, stored, given);
    if (isDryRun || meeting.text === stored.map((part) => part).text) return outcome;

    const text = serialise(stillAsImported(stored.calendar, meeting.calendar));
    const value = { formerOrganiser: withMailAddresses(stored).organiser, isByOperator };
    const memo = outcome.isAdopted && { memo: { ...(await adoptionOf(context, owner, given.uid)), value } };
    await write(context, owner, { changes: [putOf(copy, { text }, false)], ...memo });
    return outcome;
  });
}

/** Returns an outcome for each text. The caller has checked that the user may write as the owner. */
export async function importBatch(
  context: SchedulingContext,
  { mailboxId, isByOperator }: { readonly mailboxId: string; readonly isByOperator: boolean },
  batch: Batch,
): Promise<Outcome[]> {
  const outcomes = await storeBatch(context, mailboxId, batch);
  const account = batch.type === 'calendar' ? await accountOfMailbox(context, mailboxId) : null;
  if (account === null || (await roomOf(context, account)) !== null) return outcomes;

  const claimed = new Set(batch.organisers?.map((each) => identityOf(newProperty('ORGANIZER', each))));
  const booker = new RoomBooker(context, account);
  const job = { context, account, isByOperator, isDryRun: batch.dryRun, claimed, booker };

  // In the order of the file, so that the first of two meetings gets a room.
  for (const [at, outcome] of outcomes.entries()) {
    const text = batch.texts[at]!;
    const given = outcome.kind !== 'refused' && /^ORGANIZER[;:]/im.test(text) ? Meeting.of(text) : null;
    if (given === null || !isComing(context, given)) continue;

    const meeting = await settle(job, given, outcome).catch((error: unknown) => {
      if (!(error instanceof OperationError) || error.transient) throw error;
      return { notes: [`Its organiser and rooms are as in the file. ${error.message}`] };
    });
    outcomes[at] = { ...outcome, meeting };
  }
  return outcomes;
}
