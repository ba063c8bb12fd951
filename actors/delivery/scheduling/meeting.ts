/** An event or task with an organiser, read as its parts: the master and each changed occurrence. Nothing here has side effects. */
import { LruCache } from '../../../runtime/base/lru-cache.ts';
import { parseSender } from '../../mail/address.ts';
import {
  type Component,
  componentsOf,
  firstOf,
  linesOf,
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
} from '../../mail/calendar/edit.ts';
import { personOf } from '../../mail/calendar/invitation.ts';
import { allTime, eachOccurrence, listedDates, type Occurrence, rulesOf } from '../../mail/calendar/occurrences.ts';
import { keyOf, membersOf, Series } from '../../mail/calendar/series.ts';
import { utcText, wallTimeOf } from '../../mail/calendar/values.ts';
import type { Method } from './message.ts';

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
export const sequenceOf = (part: Component): number => Number(/^\d{1,10}$/.exec(textOf(part, 'SEQUENCE'))?.[0] ?? 0);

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

/** Returns a part as other people get it (RFC 6638 §7). */
export const asShared = (part: Component): Component =>
  withoutParameters(withPersonal(part, undefined), 'SCHEDULE-AGENT', 'SCHEDULE-STATUS', 'SCHEDULE-FORCE-SEND');

type Finder = (key: number) => Occurrence | null;

const finders = new LruCache<string, Finder>(4);
const timeNames = ['DTSTART', 'DTEND', 'DUE', 'DURATION', 'RRULE', 'RDATE'];

/**
 * Looks up occurrences without regard to exclusions. One search can be as slow as expanding the entire rule, so all versions and
 * copies of a meeting share one walk through it.
 */
function finderOf(calendar: Component, { name, properties }: Component): Finder {
  const master = { name, properties: properties.filter((each) => timeNames.includes(each.name)), components: [] };
  const bare = { name: calendar.name, properties: [], components: [...componentsOf(calendar, 'VTIMEZONE'), master] };
  const signature = linesOf(bare).join('\n');
  const known = finders.get(signature);
  if (known !== undefined) return known;

  const series = new Series(bare);
  const walk = eachOccurrence(series, allTime, null);
  const found = new Map<number, Occurrence>();
  // The listed dates come first, and then those of the rule in order.
  const unorderedCount = rulesOf(master, 'RRULE').length > 1 ? Infinity : listedDates(series, 'RDATE').length;
  let reachedKey = -Infinity;

  const finder: Finder = (key) => {
    while (reachedKey < key && !found.has(key)) {
      const next = walk.next();
      if (next.done || next.value === null) break;

      found.set(keyOf(next.value.start), next.value);
      if (found.size > unorderedCount) reachedKey = keyOf(next.value.start);
    }
    return found.get(key) ?? null;
  };
  finders.set(signature, finder);
  return finder;
}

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
  #finder: Finder | undefined;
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
      listedDates(this.series, 'EXDATE').map(({ start }) => keyOf(this.series.aligned(start))),
    ));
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
      const found = (this.#finder ??= finderOf(this.calendar, master))(key);
      this.#derived.set(
        key,
        found?.recurrenceId ? overrideOf(this.series, { ...found, component: master }) : undefined,
      );
    }
    return this.#derived.get(key);
  }

  /** Returns the parts of a message by the keys that they have here. The keys differ if it gives a time for a date. */
  align(message: Meeting): Map<Key, Component> {
    return new Map(
      [...message.parts.values()].map((part) => {
        const id = message.series.read(firstOf(part, 'RECURRENCE-ID'));
        return [id && keyOf(this.series.aligned(id, message.series.start ?? this.series.start)), part];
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

/** True if a part takes time that it did not take before (RFC 6638 §3.2.8). EXDATE is left to the caller. */
export function hasMoved(before: Meeting, after: Meeting, key: Key): boolean {
  const old = before.at(key);
  const part = after.at(key);
  if (part === undefined || isCancelled(part)) return false;
  if (old === undefined || isCancelled(old) || before.timeOf(old) !== after.timeOf(part)) return true;
  if (key !== null) return false;

  const was = repetitionOf(old);
  const is = repetitionOf(part);
  const dates = new Set(listedDates(before.series, 'RDATE').map(({ start }) => keyOf(start)));
  const hasNewDate = listedDates(after.series, 'RDATE').some(({ start }) => !dates.has(keyOf(start)));
  return hasNewDate || is.pattern !== was.pattern || is.count > was.count || is.untilMs > was.untilMs;
}

const announcedNames = ['SUMMARY', 'LOCATION', 'DESCRIPTION', 'URL', 'ATTACH', 'CONFERENCE', 'RDATE'];

/** Returns the facts of a part whose change is worth a message. */
export function essenceOf(meeting: Meeting, part: Component | undefined): string {
  if (part === undefined) return '';
  const values = announcedNames.map((name) =>
    propertiesOf(part, name)
      .flatMap(({ value }) => value.replaceAll('\\', '').trim() || [])
      .sort(),
  );
  return JSON.stringify([meeting.organiser, meeting.timeOf(part), repetitionOf(part), isCancelled(part), values]);
}

/** True for an override that differs from its series only in who attends, or in personal lines. */
export const isRegular = (meeting: Meeting, key: Key): boolean =>
  key !== null && essenceOf(meeting, meeting.at(key)) === essenceOf(meeting, meeting.regularAt(key));

/** Returns the keys at which two versions can differ. */
export const keysOf = (a: Meeting, b: Meeting): Key[] => [
  ...new Set([null, ...a.parts.keys(), ...b.parts.keys(), ...a.excluded, ...b.excluded]),
];
