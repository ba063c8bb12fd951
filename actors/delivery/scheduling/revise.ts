/** Turns the version of a meeting that its organiser's client sends into the version to store (RFC 6638 §3.2). Nothing here has side effects. */
import { type Component, type Property, parameterOf, propertiesOf } from '../../mail/calendar/content-lines.ts';
import { newProperty, withAdded } from '../../mail/calendar/edit.ts';
import {
  addressOf,
  answered,
  answerIn,
  answerOf,
  attendeeOf,
  comparedDates,
  hasMoved,
  hasNewDate,
  having,
  isCancelled,
  isRegular,
  isServerScheduled,
  keysOf,
  type Meeting,
  mapPeople,
  recordPrefix,
  sequenceOf,
  unanswered,
  withAnswer,
  withoutRecords,
  withPersonal,
  withSequence,
} from './meeting.ts';

const uninvitedName = `${recordPrefix}UNINVITED`;
/** A guest who was removed before the groups were invited. */
const unlistedName = `${recordPrefix}UNLISTED`;
const uninvitedMax = 500;
/** The overrides that one change may add to keep the answers for the dates that stay. */
const separatedMax = 30;

const recordedIn = ({ parts }: Meeting, name: string): string[] =>
  [...parts.values()].flatMap((part) => propertiesOf(part, name).map(({ value }) => value));

/** Returns the addresses that the organiser has removed. No forward brings them back. */
export const uninvitedOf = (meeting: Meeting): Set<string> =>
  new Set([...recordedIn(meeting, unlistedName), ...recordedIn(meeting, uninvitedName)]);

/** Returns the removed guests who stay out even if they are members of an invited group. */
export const leftOutOf = (meeting: Meeting): Set<string> => new Set(recordedIn(meeting, uninvitedName));

function withUninvited(stored: Meeting, meeting: Meeting): Meeting {
  const { attendees, parts } = meeting;
  const source = stored.isEmpty ? meeting : stored;
  const unlisted = new Set(recordedIn(source, unlistedName));
  const lines = [...new Set([...uninvitedOf(source), ...stored.attendees.keys()])]
    .filter((each) => !attendees.has(each))
    .map((each) => newProperty(unlisted.has(each) ? unlistedName : uninvitedName, each));
  const [first] = parts.keys();
  return meeting.map((part, key) =>
    withAdded(withoutRecords(part), ...(key === first ? lines.slice(-uninvitedMax) : [])),
  );
}

/** Lets the mail of groups reach the former guests. It must outrank the cancellation that those of this change get. */
export function withGroupsOpen(stored: Meeting, meeting: Meeting): Meeting {
  const { attendees } = meeting;
  const sequenceMin = [...stored.attendees.keys()].every((each) => attendees.has(each)) ? 0 : stored.sequence + 2;
  const opened = (line: Property): Property =>
    line.name === uninvitedName ? newProperty(unlistedName, line.value) : line;
  return meeting.map((part) =>
    withSequence({ ...part, properties: part.properties.map(opened) }, Math.max(sequenceOf(part), sequenceMin)),
  );
}

/** Copies the answers of all attendees but `own` from another version. */
export function withAnswersOf(source: Meeting, meeting: Meeting, own: string): Meeting {
  return meeting.map((part, key) =>
    mapPeople(part, 'ATTENDEE', (attendee, address) => {
      const known = attendeeOf(source.at(key), address);
      return known && address !== own && isServerScheduled(attendee) ? answered(attendee, answerOf(known)) : attendee;
    }),
  );
}

/**
 * Adds the overrides that the answers of all attendees but `own` need. An answer for one occurrence adds one without changing the
 * Schedule-Tag, so neither the organiser's client nor the other guests may have it.
 */
export function withSingleAnswers(stored: Meeting, sent: Meeting, own = ''): Meeting {
  const addresses = [...stored.attendees.keys()].filter((each) => each !== own);
  const missing = [...stored.parts].flatMap(([key, part]): Component | [] => {
    if (sent.parts.has(key) || !isRegular(stored, key) || hasMoved(stored, sent, key)) return [];
    const hasOwnAnswer = addresses.some((each) => answerIn(part, each) !== answerIn(stored.at(null), each));
    return hasOwnAnswer ? (sent.at(key) ?? []) : [];
  });
  return sent.withParts([...sent.parts.values(), ...missing]);
}

const isRoom = (line: Property): boolean => /^ROOM$/i.test(parameterOf(line, 'CUTYPE'));

/** Restores the overrides that a client has dropped although they hold people's answers. Dropping a room's refusal asks it again. */
function withDroppedAnswers(stored: Meeting, sent: Meeting, organiser: string): Meeting {
  const people = stored.map((part) => mapPeople(part, 'ATTENDEE', (line) => (isRoom(line) ? null : line)));
  const whole = withSingleAnswers(people, sent, organiser);
  const restored = withAnswersOf(people, whole, organiser);
  return whole.map((part, key) => (sent.parts.has(key) ? part : restored.parts.get(key)!));
}

/** True if a change takes back what attendees have been sent. All later messages must outrank that, whichever part they are for. */
function withdraws(stored: Meeting, next: Meeting): boolean {
  if (hasNewDate(next, stored) && !hasMoved(stored, next, null)) return true;

  return keysOf(stored, next).some((key) => {
    const old = stored.at(key);
    const part = next.at(key);
    if (old === undefined || isCancelled(old)) return false;
    if (part === undefined || isCancelled(part) || (!next.parts.has(key) && sequenceOf(part) < sequenceOf(old)))
      return true;
    return propertiesOf(old, 'ATTENDEE').some((each) => !attendeeOf(part, addressOf(each)));
  });
}

/**
 * A series has one answer for all its regular occurrences. If it gains some, overrides separate them from those that stay: for the new
 * ones, or else for the old ones. With too many of both, the guests answer the entire series again.
 */
export function withSeparatedDates(stored: Meeting, sent: Meeting, counts: (address: string) => boolean): Meeting {
  const master = stored.at(null);
  // A room answers again by itself.
  const isAnswered = (line: Property): boolean =>
    counts(addressOf(line)) && answerOf(line) !== unanswered && !isRoom(line);
  if (!master || !sent.parts.has(null) || isCancelled(master) || !propertiesOf(master, 'ATTENDEE').some(isAnswered))
    return sent;
  if (!hasNewDate(stored, sent) && reinstatedKeys(stored, sent).length === 0) return sent;

  const added = new Set(reinstatedKeys(stored, sent));
  const staying: number[] = [];
  for (const { key, isNew } of comparedDates(stored, sent)) {
    if (sent.parts.has(key) || added.has(key)) continue;

    if (isNew) added.add(key);
    else staying.push(key);
    if (Math.min(added.size, staying.length) > separatedMax) return sent;
  }

  const hasSameStart = stored.timeOf(master) === sent.timeOf(sent.at(null)!);
  const keys = hasSameStart && staying.length > 0 && added.size <= separatedMax ? [...added] : staying;
  return keys.length > separatedMax
    ? sent
    : sent.withParts([...sent.parts.values(), ...keys.flatMap((key) => sent.at(key) ?? [])]);
}

const reinstatedKeys = (stored: Meeting, sent: Meeting): number[] =>
  [...stored.excluded].filter((key) => !sent.parts.has(key) && sent.at(key) !== undefined);

/**
 * Resets the answers for each part that has moved, and raises its SEQUENCE if the client has not.
 * @param keepsAnswers true if the client may not have seen the stored answers (§3.2.10.1)
 * @param organiser the address by which the organiser attends
 */
export function reviseAsOrganiser(
  stored: Meeting,
  sent: Meeting,
  keepsAnswers: boolean,
  organiser: string = sent.organiser,
): Meeting {
  const known = keepsAnswers
    ? withAnswersOf(stored, withSingleAnswers(stored, sent), organiser)
    : withDroppedAnswers(stored, sent, organiser);
  const merged = withSeparatedDates(stored, known, (address) => address !== organiser);
  const isReinstated = reinstatedKeys(stored, merged).length > 0;
  const sequenceMin = merged !== known || withdraws(stored, merged) ? stored.sequence + 1 : 0;

  return withUninvited(stored, merged).map((part, key) => {
    const old = stored.at(key);
    const isMoved = hasMoved(stored, merged, key) || (key === null && isReinstated);
    const revised = mapPeople(part, 'ATTENDEE', (attendee, address) => {
      if (address === organiser || address === '' || !isServerScheduled(attendee)) return attendee;

      const former = attendeeOf(old, address);
      const marked = having(attendee, 'SCHEDULE-STATUS', parameterOf(former, 'SCHEDULE-STATUS'));
      if (!isMoved && former !== undefined) return marked;

      // An answer has removed RSVP, and Outlook sends none without it (MS-OXCICAL §2.1.3.1.1.20.2.5).
      const hasAnswered = answerOf(former ?? attendeeOf(stored.at(null), address)) !== unanswered;
      return answered(hasAnswered ? having(marked, 'RSVP', 'TRUE') : marked, unanswered);
    });

    const base = old ?? stored.at(null);
    if (base === undefined) return revised;

    return withSequence(revised, Math.max(sequenceOf(part), sequenceOf(base) + Number(isMoved), sequenceMin));
  });
}

/** Takes only the attendee's answers and alarms from a version that was made from a message, and not from the stored copy. */
export function withOwnAnswers(stored: Meeting, sent: Meeting, own: string): Meeting {
  const parts = new Map(stored.parts);
  for (const [key, part] of stored.align(sent)) {
    const old = stored.at(key);
    if (old === undefined) continue;

    if (key !== null && stored.timeOf(old) !== sent.timeOf(part)) {
      // The client can have the message before the calendar has.
      if (sequenceOf(part) > sequenceOf(old)) parts.set(key, part);
      continue;
    }

    parts.set(key, withAnswer(part.components.length > 0 ? withPersonal(old, part) : old, own, answerIn(part, own)));
  }
  return stored.withParts(parts.values(), sent);
}

/** True if a version differs from the stored one in its times, and is not a later one of the organiser. */
export function contradicts(stored: Meeting, sent: Meeting): boolean {
  return [...sent.parts].some(([key, part]) => {
    const old = stored.at(key);
    return old !== undefined && hasMoved(stored, sent, key) && sequenceOf(part) <= sequenceOf(old);
  });
}
