/** An event or task with an organiser, read as its parts: the master and each changed occurrence. Nothing here has side effects. */
import { parseSender } from '../../mail/address.ts';
import {
  type Component,
  componentsOf,
  firstOf,
  type Property,
  parameterOf,
  parseCalendar,
  propertiesOf,
  textOf,
} from '../../mail/calendar/content-lines.ts';
import {
  newProperty,
  overrideOf,
  serialise,
  timeProperty,
  withParameter,
  withProperty,
  withoutProperties,
  withValue,
} from '../../mail/calendar/edit.ts';
import { personOf } from '../../mail/calendar/invitation.ts';
import { listedDates } from '../../mail/calendar/occurrences.ts';
import { keyOf, membersOf, midnightOf, Series } from '../../mail/calendar/series.ts';
import type { Moment } from '../../mail/calendar/times.ts';
import { utcText, wallTimeOf } from '../../mail/calendar/values.ts';
import type { Method } from './message.ts';
import { RegularDates, timeNames } from './regular-dates.ts';

/** The key of an occurrence (`series.ts`), or null for the master. */
export type Key = number | null;

export const unanswered = 'NEEDS-ACTION';

const knownAddresses = new WeakMap<Property, string>();
const knownAttendees = new WeakMap<Component, ReadonlyMap<string, Property>>();

/** Returns the normalised address of an ORGANIZER or ATTENDEE, or '' if it has none. */
export function addressOf(person: Property | undefined): string {
  if (person === undefined) return '';
  if (!knownAddresses.has(person)) {
    const email = personOf(person)[0]?.email;
    knownAddresses.set(person, email ? parseSender(email).normalised : '');
  }
  return knownAddresses.get(person)!;
}

export function attendeeOf(part: Component | undefined, address: string): Property | undefined {
  if (part === undefined) return undefined;
  if (!knownAttendees.has(part))
    knownAttendees.set(part, new Map(propertiesOf(part, 'ATTENDEE').map((each) => [addressOf(each), each])));
  return knownAttendees.get(part)!.get(address);
}

export const answerOf = (attendee: Property | undefined): string =>
  parameterOf(attendee, 'PARTSTAT').toUpperCase() || unanswered;
export const answerIn = (part: Component | undefined, address: string): string => answerOf(attendeeOf(part, address));
export const isCancelled = (part: Component): boolean => textOf(part, 'STATUS').toUpperCase() === 'CANCELLED';
export const sequenceOf = (part: Component): number => Number(/^\d{1,15}$/.exec(textOf(part, 'SEQUENCE'))?.[0] ?? 0);

/** RFC 6638 §7.1 */
export const isServerScheduled = (person: Property | undefined): boolean =>
  /^(?:SERVER)?$/i.test(parameterOf(person, 'SCHEDULE-AGENT'));

/** Leaves the line as it is if it has that value. '' removes the parameter. */
export const having = (property: Property, name: string, value: string): Property =>
  parameterOf(property, name) === value ? property : withParameter(property, name, value || null);

export const answered = (attendee: Property, answer: string): Property =>
  answerOf(attendee) === answer ? attendee : withParameter(attendee, 'PARTSTAT', answer);

export const withLine = (part: Component, name: string, value: string): Component =>
  withProperty(part, newProperty(name, value));

export const withSequence = (part: Component, sequence: number): Component =>
  sequenceOf(part) === sequence ? part : withLine(part, 'SEQUENCE', String(sequence));

/** Null removes the person. */
export function mapPeople(
  part: Component,
  name: 'ATTENDEE' | 'ORGANIZER',
  change: (person: Property, address: string) => Property | null,
): Component {
  const properties = part.properties.flatMap((each) =>
    each.name === name ? (change(each, addressOf(each)) ?? []) : each,
  );
  return { ...part, properties };
}

export const withAnswer = (part: Component, address: string, answer: string): Component =>
  mapPeople(part, 'ATTENDEE', (attendee, each) => (each === address ? answered(attendee, answer) : attendee));

export function withoutParameters(part: Component, ...names: string[]): Component {
  const strip = (person: Property): Property => names.reduce((line, name) => having(line, name, ''), person);
  return mapPeople(mapPeople(part, 'ATTENDEE', strip), 'ORGANIZER', strip);
}

/** Each participant has their own values for these, as for alarms. */
const isPersonal = ({ name }: Property): boolean =>
  /^(?:CATEGORIES$|COLOR$|X-MOZ-|X-APPLE-TRAVEL-|X-EVOLUTION-|X-MICROSOFT-CDO-BUSYSTATUS$)/.test(name);

/** Replaces the alarms and the personal lines by those of `own`. */
export function withPersonal(part: Component, own: Component | undefined): Component {
  const kept = own?.properties.filter((each) => isPersonal(each) || each.name === 'TRANSP') ?? [];
  const shared = own && firstOf(own, 'TRANSP') ? withoutProperties(part, 'TRANSP') : part;
  return {
    name: part.name,
    properties: [...shared.properties.filter((each) => !isPersonal(each)), ...kept],
    components: [
      ...part.components.filter(({ name }) => name !== 'VALARM'),
      ...(own ? componentsOf(own, 'VALARM') : []),
    ],
  };
}

/** The server keeps its records about an item in lines that start with this. No client or message can change them. */
export const recordPrefix = 'X-RINGPOST-';

export const withoutRecords = (part: Component): Component => ({
  ...part,
  properties: part.properties.filter(({ name }) => !name.startsWith(recordPrefix)),
});

/** RFC 6047 §2.3. iCloud names a person by a path. */
const withMailto = (person: Property, address: string): Property =>
  address === '' || /^mailto:/i.test(person.value.trim())
    ? person
    : withValue(person, `mailto:${personOf(person)[0]!.email}`);

/** Returns a part as other people get it (RFC 6638 §7). */
export function asShared(part: Component): Component {
  const common = withoutRecords(withPersonal(part, undefined));
  const named = mapPeople(mapPeople(common, 'ATTENDEE', withMailto), 'ORGANIZER', withMailto);
  return withoutParameters(named, 'SCHEDULE-AGENT', 'SCHEDULE-STATUS', 'SCHEDULE-FORCE-SEND');
}

/** Returns the lines with these names in a form that can be compared. */
export const linesNamed = ({ properties }: Component, names: readonly string[]): string =>
  properties
    .flatMap(({ name, line }) => (names.includes(name) ? line : []))
    .sort()
    .join('\n');

export class Meeting {
  readonly calendar: Component;
  readonly series: Series;
  /** The master comes first. */
  readonly parts: ReadonlyMap<Key, Component>;
  readonly uid: string;
  readonly organiserLine: Property | undefined;
  /** '' for an item that is no meeting. */
  readonly organiser: string;
  readonly #derived = new Map<number, Component | undefined>();
  #excluded: ReadonlySet<number> | undefined;
  #dates: RegularDates | undefined;
  #text: string | undefined;

  constructor(calendar: Component) {
    this.calendar = calendar;
    this.series = new Series(calendar);
    const { master, overrides } = this.series;
    this.parts = new Map<Key, Component>([...(master ? [[null, master] as const] : []), ...overrides]);

    const parts = [...this.parts.values()];
    this.uid = parts[0] ? textOf(parts[0], 'UID') : '';
    this.organiserLine = parts.flatMap((part) => firstOf(part, 'ORGANIZER') ?? [])[0];
    this.organiser = parts[0]?.name === 'VJOURNAL' ? '' : addressOf(this.organiserLine);
  }

  /** Null, like unreadable text, gives a meeting without parts. */
  static of(text: string | null | undefined): Meeting {
    return new Meeting(parseCalendar(text ?? '') ?? { name: 'VCALENDAR', properties: [], components: [] });
  }

  get isEmpty(): boolean {
    return this.parts.size === 0;
  }

  get text(): string {
    return (this.#text ??= serialise(this.calendar));
  }

  /** One line for each address. */
  get attendees(): ReadonlyMap<string, Property> {
    const lines = [...this.parts.values()].reverse().flatMap((part) => propertiesOf(part, 'ATTENDEE'));
    return new Map(lines.filter((each) => addressOf(each) !== '').map((each) => [addressOf(each), each]));
  }

  get excluded(): ReadonlySet<number> {
    return (this.#excluded ??= new Set(
      listedDates(this.series, 'EXDATE').map(({ start }) => keyOf(this.series.originalStart(start))),
    ));
  }

  /** Undefined without a master. */
  get dates(): RegularDates | undefined {
    const { master } = this.series;
    return (this.#dates ??= master && RegularDates.of(this.calendar, master));
  }

  /** The highest of all parts. */
  get sequence(): number {
    return Math.max(0, ...[...this.parts.values()].map(sequenceOf));
  }

  /** The number of changed, added and excluded occurrences. */
  get exceptionCount(): number {
    return this.series.overrides.size + this.excluded.size + listedDates(this.series, 'RDATE').length;
  }

  /** Returns the part with that key, or derives it from the master. Undefined if there is no such occurrence. */
  at(key: Key): Component | undefined {
    if (key === null) return this.series.master;
    return this.excluded.has(key) ? undefined : (this.parts.get(key) ?? this.regularAt(key));
  }

  /** Returns an occurrence as the master alone describes it. */
  regularAt(key: number): Component | undefined {
    const { master } = this.series;
    if (master === undefined || this.excluded.has(key)) return undefined;

    if (!this.#derived.has(key)) {
      const found = this.dates!.find(key);
      this.#derived.set(
        key,
        found?.recurrenceId ? overrideOf(this.series, { ...found, component: master }) : undefined,
      );
    }
    return this.#derived.get(key);
  }

  /** Returns the parts of a message by the keys that they have here. The keys differ if it gives a time for a date. */
  align(message: Meeting): Map<Key, Component> {
    const series = message.series.start === null ? this.series : message.series;
    const keyFor = (id: Moment): number => {
      const key = keyOf(series.originalStart(id));
      if (series.start !== null || this.parts.has(key) || id.wallMs !== midnightOf(id.wallMs)) return key;

      // A guest of single occurrences has no master that gives the time of day.
      const isOnDay = (part: Component): boolean =>
        midnightOf(this.series.read(firstOf(part, 'RECURRENCE-ID'))!.wallMs) === id.wallMs;
      const onDay = [...this.series.overrides].filter(([, part]) => isOnDay(part));
      return onDay.length === 1 ? onDay[0]![0] : key;
    };
    return new Map(
      [...message.parts.values()].map((part) => {
        const id = message.series.read(firstOf(part, 'RECURRENCE-ID'));
        return [id && keyFor(id), part];
      }),
    );
  }

  /** @param source the origin of some parts, whose time zones they need */
  withParts(parts: Iterable<Component>, source?: Meeting): Meeting {
    const members = new Set(membersOf(this.calendar));
    const zones = source ? componentsOf(source.calendar, 'VTIMEZONE') : [];
    const added = zones.filter((zone) => !this.series.zones.definitionOf(textOf(zone, 'TZID')));
    const others = this.calendar.components.filter((each) => !members.has(each));
    return new Meeting({ ...withoutProperties(this.calendar, 'METHOD'), components: [...others, ...added, ...parts] });
  }

  /** Null removes the part. */
  map(change: (part: Component, key: Key) => Component | null): Meeting {
    return this.withParts([...this.parts].flatMap(([key, part]) => change(part, key) ?? []));
  }

  /** Removes these parts, and excludes their occurrences from the master. */
  without(keys: readonly Key[]): Meeting {
    const removed = new Set(keys);
    const { start } = this.series;
    const dates = [...removed].flatMap((key) =>
      key === null || start === null || this.excluded.has(key)
        ? []
        : timeProperty('EXDATE', this.series.atKey(start, key)),
    );
    return this.map((part, key) => {
      if (removed.has(key)) return null;
      return key === null ? { ...part, properties: [...part.properties, ...dates] } : part;
    });
  }

  /** Takes back the exclusion of these occurrences. */
  including(keys: Iterable<Key>): Meeting {
    const included = new Set(keys);
    const others = [...this.excluded].filter((key) => !included.has(key));
    if (others.length === this.excluded.size) return this;
    return this.map((part) => withoutProperties(part, 'EXDATE')).without(others);
  }

  /** Returns the start and end of a part in a form that can be compared. */
  timeOf(part: Component): string {
    const start = this.series.startOf(part);
    return start === null
      ? ''
      : `${keyOf(start)}/${keyOf(this.series.after(start, this.series.lengthOf(part, start)))}`;
  }

  asMessage(method: Method, stampMs: number): string {
    const { calendar } = this.map((part) => withLine(asShared(part), 'DTSTAMP', utcText(stampMs)));
    const properties = [
      newProperty('VERSION', '2.0'),
      newProperty('PRODID', '-//Ringpost//Calendar//EN'),
      newProperty('METHOD', method),
    ];
    return serialise({ ...calendar, properties });
  }
}

/** Leaves all messages to the server. A change that it makes itself has no client to send them. */
export const withServerAgent = (meeting: Meeting): Meeting =>
  meeting.isEmpty ? meeting : meeting.map((part) => withoutParameters(part, 'SCHEDULE-AGENT'));

/** Clients write the same rule in different ways. */
export function repetitionOf(part: Component): { pattern: string; count: number; untilMs: number } {
  const words = propertiesOf(part, 'RRULE').flatMap(({ value }) => value.toUpperCase().split(';'));
  const valueOf = (name: string): string => words.find((each) => each.startsWith(name))?.slice(name.length) ?? '';
  return {
    pattern: words
      .filter((each) => !/^(?:COUNT=|UNTIL=|INTERVAL=1$|WKST=MO$|$)/.test(each))
      .sort()
      .join(';'),
    count: Number(valueOf('COUNT=')) || Infinity,
    untilMs: wallTimeOf(valueOf('UNTIL=')) ?? Infinity,
  };
}

/** Two endless series that agree this far agree on their rule and, through a year, on their zone. */
const endlessDatesMax = 400;

/** Yields the regular occurrences of `after`, and whether the master of `before` lacks each. Its EXDATE is left to the caller. */
export function* comparedDates(before: Meeting, after: Meeting): Generator<{ key: number; isNew: boolean }> {
  const { dates } = after;
  let countLeft = dates?.isEndless && before.dates?.isEndless ? endlessDatesMax : Infinity;
  for (const [key, { endMs }] of dates?.entries() ?? []) {
    if (countLeft-- === 0) return;
    if (!after.excluded.has(key)) yield { key, isNew: before.dates?.find(key)?.endMs !== endMs };
  }
}

/** Yields the regular occurrences that only `after` has, however the two write their rules, ends and zones. */
export function* newDates(before: Meeting, after: Meeting): Generator<number> {
  const old = before.at(null);
  const master = after.at(null);
  const isSameText = old && master && linesNamed(old, timeNames) === linesNamed(master, timeNames);
  if (isSameText && before.timeOf(old) === after.timeOf(master)) return;

  for (const { key, isNew } of comparedDates(before, after)) if (isNew) yield key;
}

export const hasNewDate = (before: Meeting, after: Meeting): boolean => newDates(before, after).next().done !== true;

/** True if a part takes time that it did not take before (RFC 6638 §3.2.8). A new occurrence with a part of its own counts there. */
export function hasMoved(before: Meeting, after: Meeting, key: Key): boolean {
  const old = before.at(key);
  const part = after.at(key);
  if (part === undefined || isCancelled(part)) return false;
  if (old === undefined || isCancelled(old)) return true;

  const hasOtherTime = before.timeOf(old) !== after.timeOf(part);
  if (key !== null) return hasOtherTime;

  for (const date of newDates(before, after)) if (hasOtherTime || !after.parts.has(date)) return true;
  return false;
}

/** The texts and links of a meeting. */
export const contentNames: readonly string[] = ['SUMMARY', 'LOCATION', 'DESCRIPTION', 'URL', 'ATTACH', 'CONFERENCE'];

/** Leaves out how a client escapes and trims them. */
export const valuesOf = (part: Component, name: string): string =>
  JSON.stringify(
    propertiesOf(part, name)
      .flatMap(({ value }) => value.replaceAll('\\', '').trim() || [])
      .sort(),
  );

const contentOf = (meeting: Meeting, part: Component): string =>
  JSON.stringify([meeting.organiser, isCancelled(part), contentNames.map((name) => valuesOf(part, name))]);

/** Returns the facts of one occurrence whose change is worth a message. */
export const essenceOf = (meeting: Meeting, part: Component | undefined): string =>
  part === undefined ? '' : `${meeting.timeOf(part)} ${contentOf(meeting, part)}`;

/** True if the change of an occurrence, or of the series, is worth a message. */
export function differsAt(before: Meeting, after: Meeting, key: Key): boolean {
  const old = before.at(key);
  const part = after.at(key);
  if (key !== null || !old || !part) return essenceOf(before, old) !== essenceOf(after, part);
  return contentOf(before, old) !== contentOf(after, part) || hasNewDate(before, after) || hasNewDate(after, before);
}

/** True for an override that differs from its series only in who attends, or in personal lines. */
export const isRegular = (meeting: Meeting, key: Key): boolean =>
  key !== null && essenceOf(meeting, meeting.at(key)) === essenceOf(meeting, meeting.regularAt(key));

/** Returns the keys at which two versions can differ. */
export const keysOf = (a: Meeting, b: Meeting): Key[] => [
  ...new Set([null, ...a.parts.keys(), ...b.parts.keys(), ...a.excluded, ...b.excluded]),
];
