/**
 * Keeps what the organiser has sent apart from what a guest's client stores. Nothing here has side effects.
 *
 * The guest owns their answers, alarms, notes and deleted dates. The copy shows those, and records beside them what the organiser has:
 *
 *     X-RINGPOST-SENT-SUMMARY (and so on)  the organiser's lines of that name, where the guest has changed them
 *     X-RINGPOST-SENT-TIME, -SENT-SERIES   the organiser's times of an override or of the master, likewise
 *     X-RINGPOST-DELETED                   the key and the time of an occurrence that the guest has deleted
 *     X-RINGPOST-SEQUENCE                  the last SEQUENCE that the server has seen, if only the client has applied a later one
 *
 * The records are part of the item, so they move, are backed up and are restored with it. An item without them is as it was sent.
 */
import {
  type Component,
  firstOf,
  type Property,
  parameterOf,
  propertiesOf,
  propertyOf,
  textOf,
  unescaped,
} from '../../mail/calendar/content-lines.ts';
import { escaped, newProperty, withAdded, withoutProperties, withProperty } from '../../mail/calendar/edit.ts';
import {
  addressOf,
  answerIn,
  attendeeOf,
  contentNames,
  hasMoved,
  hasNewDate,
  having,
  isCancelled,
  isRegular,
  type Key,
  linesNamed,
  type Meeting,
  newDates,
  recordPrefix,
  sequenceOf,
  unanswered,
  valuesOf,
  withAnswer,
  withLine,
  withoutRecords,
} from './meeting.ts';
import { timeNames } from './regular-dates.ts';

const sentPrefix = `${recordPrefix}SENT-`;
const deletedName = `${recordPrefix}DELETED`;
const sequenceName = `${recordPrefix}SEQUENCE`;
const noteNames = ['SUMMARY', 'LOCATION', 'DESCRIPTION'];
/** The occurrences that a guest can delete by ending the series. */
const endedDatesMax = 400;

/** Takes the lines with these names from `source`. The part stays as it is if it has them. */
function withLinesOf(part: Component, source: Component, names: readonly string[]): Component {
  if (linesNamed(part, names) === linesNamed(source, names)) return part;
  return withAdded(withoutProperties(part, ...names), ...source.properties.filter(({ name }) => names.includes(name)));
}

const withRecord = (part: Component, sent: Component, label: string, names: readonly string[] = [label]): Component =>
  withLine(part, sentPrefix + label, escaped(linesNamed(sent, names)));

/** Returns a part of a guest's copy with the organiser's texts and times. */
export function asOrganised(part: Component): Component {
  let organised = part;
  for (const { name, value } of part.properties.filter((each) => each.name.startsWith(sentPrefix))) {
    const label = name.slice(sentPrefix.length);
    organised = withoutProperties(organised, name);
    // An occurrence that is derived from the master inherits its records.
    if (label === 'SERIES' && firstOf(part, 'RECURRENCE-ID')) continue;

    const lines = unescaped(value)
      .split('\n')
      .flatMap((line) => propertyOf(line) ?? []);
    const names = label === 'SERIES' || label === 'TIME' ? timeNames : [label];
    organised = withLinesOf(organised, { ...part, properties: lines }, names);
  }
  return organised;
}

export const organisedOf = (copy: Meeting): Meeting =>
  [...copy.parts.values()].every((part) => asOrganised(part) === part) ? copy : copy.map(asOrganised);

/** Returns the lowest SEQUENCE that a current message of the organiser can have. */
export const confirmedSequenceOf = (part: Component): number =>
  firstOf(part, sequenceName) ? Number(textOf(part, sequenceName)) : sequenceOf(part);

/** Returns the occurrences that the guest has deleted, each with the time that it had then. */
export function deletedDatesOf({ series: { master }, excluded }: Meeting): Map<number, string> {
  const records = (master ? propertiesOf(master, deletedName) : []).map(({ value }) => value.split(' '));
  return new Map(records.flatMap(([key, time = '']) => (excluded.has(Number(key)) ? [[Number(key), time]] : [])));
}

export function withDeletedDates(meeting: Meeting, dates: ReadonlyMap<number, string>): Meeting {
  const records = [...dates].map(([key, time]) => newProperty(deletedName, `${key} ${time}`));
  return meeting
    .without([...dates.keys()])
    .map((part, key) => withLinesOf(part, { ...part, properties: key === null ? records : [] }, [deletedName]));
}

/** Carries the guest's notes over to a later version of the organiser. A note that replaced a text ends when that text changes. */
export function withNotesOf(copy: Meeting, meeting: Meeting): Meeting {
  if (organisedOf(copy) === copy) return meeting;

  return meeting.map((part, key) => {
    const own = copy.at(key) ?? copy.at(null);
    let noted = part;
    for (const name of contentNames) {
      if (own === undefined || !firstOf(own, sentPrefix + name) || valuesOf(own, name) === valuesOf(part, name))
        continue;

      const former = asOrganised(own);
      const [before, after, note] = [former, part, own].map((each) => textOf(each, name)) as [string, string, string];
      if (valuesOf(former, name) === valuesOf(part, name)) noted = withLinesOf(noted, own, [name]);
      else if (noteNames.includes(name) && note !== '' && note.includes(before))
        noted = withLine(noted, name, escaped(note.replace(before, () => (before === '' ? `${after} ` : after))));
      else continue;

      noted = withRecord(noted, part, name);
    }
    return noted;
  });
}

/**
 * Removes a guest's note from the titles of a copy that has no record of it: one of an earlier release, or one that a client has
 * uploaded. It adds no text that the guest lacks, so a title without the organiser's is left out.
 */
export function withTitlesOf(original: Meeting, copy: Meeting): Meeting {
  return organisedOf(copy).map((part, key) => {
    const sent = original.at(key) ?? original.at(null);
    if (sent === undefined) return part;

    const isKnown = textOf(part, 'SUMMARY').includes(textOf(sent, 'SUMMARY'));
    return isKnown ? withLinesOf(part, sent, ['SUMMARY']) : withoutProperties(part, 'SUMMARY');
  });
}

export interface GuestSave {
  /** The guest's address in the meeting. */
  readonly own: string;
  /** False if the organiser's calendar here shows that the client has no later version. */
  readonly mayBeUpdate: boolean;
  /** True if a new answer for the series also counts for the overrides that have none of their own. */
  readonly answersOverrides: boolean;
  /** An override before this time keeps its answer. */
  readonly nowMs?: number;
}

/** Outlook's add-on raises SEQUENCE at each save, so the number alone is no sign that the client has applied the organiser's mail. */
function isLaterVersion(organised: Meeting, sent: Meeting): boolean {
  return [...sent.parts].some(([key, part]) => {
    const old = organised.at(key) ?? organised.at(null);
    if (old !== undefined && sequenceOf(part) <= sequenceOf(old)) return false;
    if (old === undefined || isCancelled(old) !== isCancelled(part) || hasMoved(organised, sent, key)) return true;
    return valuesOf(old, 'LOCATION') !== valuesOf(part, 'LOCATION') || (key === null && hasNewDate(sent, organised));
  });
}

function withContent(part: Component, old: Component): Component {
  return contentNames.reduce((next, name) => {
    if (valuesOf(part, name) === valuesOf(old, name)) return next;
    // Android has no place for links and attachments.
    return noteNames.includes(name) || firstOf(part, name)
      ? withRecord(next, old, name)
      : withLinesOf(next, old, [name]);
  }, part);
}

/** The stored line says who may speak for the organiser. The client says only who sends the answer. */
function withOrganiser(part: Component, stored: Property, sent: Property): Component {
  const take = (line: Property, name: string): Property => having(line, name, parameterOf(sent, name));
  return withProperty(part, ['SCHEDULE-AGENT', 'SCHEDULE-FORCE-SEND'].reduce(take, stored));
}

function withAttendees(part: Component, old: Component, own: string, keepsAdded: boolean): Component {
  const known = propertiesOf(old, 'ATTENDEE').map((line) => {
    const mine = addressOf(line) === own ? attendeeOf(part, own) : undefined;
    return mine ? having(mine, 'MEMBER', parameterOf(line, 'MEMBER')) : line;
  });
  const added = propertiesOf(part, 'ATTENDEE').filter(
    (line) => !attendeeOf(old, addressOf(line)) && (keepsAdded || addressOf(line) === own),
  );
  return withLinesOf(part, { ...part, properties: [...known, ...added] }, ['ATTENDEE']);
}

/** Returns the occurrences that the client has removed: by EXDATE, by ending the series, or as Android does, by cancelling them. */
function removedKeys(organised: Meeting, sent: Meeting, isUpdate: boolean): number[] {
  if (!sent.parts.has(null) || !organised.parts.has(null)) return [];

  const isSameSeries = !isUpdate && !isCancelled(sent.at(null)!) && !hasNewDate(organised, sent);
  const cancelled = [...sent.series.overrides].flatMap(([key, part]) => (isCancelled(part) ? key : []));
  const ended: number[] = [];
  for (const key of isSameSeries ? newDates(sent, organised) : []) if (ended.push(key) > endedDatesMax) break;

  const keys = [...sent.excluded, ...(isSameSeries ? cancelled : []), ...(ended.length > endedDatesMax ? [] : ended)];
  return keys.filter((key) => organised.at(key) && !isCancelled(organised.at(key)!));
}

function withSeriesAnswer(organised: Meeting, meeting: Meeting, own: string, nowMs: number): Meeting {
  const before = answerIn(organised.at(null), own);
  const after = answerIn(meeting.at(null), own);
  if (before === after) return meeting;

  return meeting.map((part, key) => {
    const answer = answerIn(part, own);
    const isUntouched = organised.parts.has(key) && answer === answerIn(organised.at(key), own);
    const follows =
      isUntouched && isRegular(organised, key) && (answer === unanswered || (answer === before && key! >= nowMs));
    return follows ? withAnswer(part, own, after) : part;
  });
}

/**
 * Turns the version that a guest's client sends into the version to store.
 * @returns also the people whom the guest has added, and so forwards the invitation to
 */
export function reviseAsGuest(
  stored: Meeting,
  sent: Meeting,
  { own, mayBeUpdate, answersOverrides, nowMs = -Infinity }: GuestSave,
): { readonly meeting: Meeting; readonly added: readonly string[] } {
  const organised = organisedOf(stored);
  const deleted = deletedDatesOf(stored);
  const isUpdate = mayBeUpdate && isLaterVersion(organised, sent);
  const isStale = sent.sequence < organised.sequence;
  const removed = removedKeys(organised, sent, isUpdate);
  const hasOwnDates = hasNewDate(organised, sent) || hasNewDate(sent, organised.without(removed));

  const revised = (given: Component, key: Key): Component | [] => {
    const part = withOrganiser(withoutRecords(given), stored.organiserLine!, sent.organiserLine!);
    const old = organised.at(key);
    if (old === undefined) {
      const isRestored = key !== null && deleted.has(key);
      const model = organised.at(null) ?? given;
      return isRestored || isUpdate || (mayBeUpdate && !isStale) ? withContent(part, model) : [];
    }

    if (isUpdate) return withLine(withContent(part, old), sequenceName, String(confirmedSequenceOf(old)));

    const hasOwnTime = key === null ? hasOwnDates : organised.timeOf(old) !== sent.timeOf(part);
    // The answer would be for a time that the organiser has changed since.
    if (hasOwnTime && isStale) return stored.at(key) ?? old;

    let next = withLinesOf(withContent(part, old), old, ['SEQUENCE', 'DTSTAMP', sequenceName]);
    next = withAttendees(next, old, own, !isStale);
    next =
      hasOwnTime && mayBeUpdate
        ? withRecord(next, old, key === null ? 'SERIES' : 'TIME', timeNames)
        : withLinesOf(next, old, timeNames);
    return isCancelled(part) && !isCancelled(old)
      ? withAnswer(withRecord(next, old, 'STATUS'), own, 'DECLINED')
      : withLinesOf(next, old, ['STATUS']);
  };

  const parts = new Map(
    [...sent.parts].flatMap(([key, part]) => [revised(part, key)].flat().map((each) => [key, each] as const)),
  );
  if (parts.size === 0) return { meeting: stored, added: [] };

  // Some clients leave out the occurrences that the organiser has changed, or the series of the one that they answer.
  if (!isUpdate && organised.parts.has(null) && !(mayBeUpdate && hasMoved(organised, sent, null))) {
    const isWhole = sent.parts.has(null);
    for (const [key, part] of stored.parts)
      if (!parts.has(key) && !sent.excluded.has(key!) && !(isWhole && isRegular(organised, key))) parts.set(key, part);
  }

  let meeting = sent.withParts(parts.values(), stored);
  if (!isUpdate) meeting = meeting.without([...organised.excluded].filter((key) => !deleted.has(key)));
  for (const key of deleted.keys()) if (!meeting.excluded.has(key)) deleted.delete(key);
  for (const key of removed) deleted.set(key, organised.timeOf(organised.at(key)!));
  meeting = withDeletedDates(meeting, deleted);

  const known = stored.attendees;
  const isAdded = (address: string): boolean => ![own, stored.organiser].includes(address) && !known.has(address);
  return {
    meeting: answersOverrides ? withSeriesAnswer(organised, meeting, own, nowMs) : meeting,
    added: isUpdate ? [] : [...meeting.attendees.keys()].filter(isAdded),
  };
}
