/**
 * The components of one UID as a series: its master, its overrides, and the times that they state. It expands no rule.
 *
 * An occurrence is named by its key: its original start as an instant, or as a wall time if the series has dates or floating times.
 * The key is the same in whichever form a client writes RECURRENCE-ID or EXDATE.
 */
import { dayMs } from '../../../runtime/base/durations.ts';
import {
  type Component,
  componentsOf,
  firstOf,
  type Property,
  parameterOf,
  propertiesOf,
  textOf,
} from './content-lines.ts';
import { type Moment, meantDayMs, momentOf } from './times.ts';
import { durationOf } from './values.ts';
import { Zones } from './zones.ts';

/** Days follow the calendar, and the rest follows the clock. */
export interface Length {
  readonly days: number;
  readonly exactMs: number;
}

/** Returns the events, tasks and journal entries. */
export const membersOf = (calendar: Component): Component[] => componentsOf(calendar, 'VEVENT', 'VTODO', 'VJOURNAL');

export const masterOf = (calendar: Component): Component | undefined =>
  membersOf(calendar).find((each) => firstOf(each, 'RECURRENCE-ID') === undefined);

export const keyOf = ({ ms, wallMs }: Moment): number => ms ?? wallMs;
export const midnightOf = (wallMs: number): number => Math.floor(wallMs / dayMs) * dayMs;
export const endNameOf = ({ name }: Component): string => (name === 'VTODO' ? 'DUE' : 'DTEND');
const sequenceOf = (component: Component): number => Number(textOf(component, 'SEQUENCE')) || 0;

export class Series {
  readonly zones: Zones;
  readonly master: Component | undefined;
  /** The start of the master. */
  readonly start: Moment | null;
  /** By key. If two have the same, the higher SEQUENCE counts, and then the later one. */
  readonly overrides = new Map<number, Component>();
  #isFromExchange: boolean | undefined;
  #otherStarts: ((key: number) => boolean) | undefined;

  constructor(calendar: Component) {
    this.zones = new Zones(calendar);
    this.master = masterOf(calendar);
    this.start = this.master ? this.startOf(this.master) : null;

    for (const member of membersOf(calendar)) {
      const key = this.keyOf(member);
      if (key !== null && sequenceOf(member) >= sequenceOf(this.overrides.get(key) ?? member))
        this.overrides.set(key, member);
    }
  }

  /** Null if the property is missing or malformed. @param text one of its values */
  read(property: Property | undefined, text: string = property?.value ?? ''): Moment | null {
    return property ? momentOf(this.zones, text, parameterOf(property, 'TZID')) : null;
  }

  /** A task without a start has its deadline. */
  startOf(member: Component): Moment | null {
    return this.read(firstOf(member, 'DTSTART') ?? firstOf(member, 'DUE') ?? firstOf(member, 'RECURRENCE-ID'));
  }

  /** Null for a master. */
  keyOf(member: Component): number | null {
    const id = this.read(firstOf(member, 'RECURRENCE-ID'));
    return id && keyOf(this.originalStart(id));
  }

  /** Returns a moment of the same kind and zone as `like`. */
  atWallTime({ isDate, zone }: Moment, wallMs: number): Moment {
    return { wallMs, isDate, zone, ms: zone === null ? null : this.zones.instantOf(zone, wallMs) };
  }

  atKey(like: Moment, key: number): Moment {
    if (like.ms === null) return { ...like, wallMs: key };
    return { ...like, ms: key, wallMs: this.zones.wallTimeAt(like.zone!, key) };
  }

  /** Converts to the kind and zone of `like`. A date gets its time of day. */
  aligned(moment: Moment, like: Moment | null = this.start): Moment {
    if (like === null) return moment;
    if (like.isDate || moment.isDate)
      return this.atWallTime(like, midnightOf(moment.wallMs) + like.wallMs - midnightOf(like.wallMs));
    if (like.zone === moment.zone) return moment;
    return like.ms === null || moment.ms === null ? this.atWallTime(like, moment.wallMs) : this.atKey(like, moment.ms);
  }

  /**
   * Returns the original start that a RECURRENCE-ID or EXDATE means. Exchange names an occurrence by the midnight of its date
   * (MS-OXCICAL §2.1.3.1.1.20.20), also if it starts later or has no time.
   */
  originalStart(id: Moment): Moment {
    const { master, start } = this;
    if (master === undefined || start === null || id.isDate) return this.aligned(id);

    const onDay = (wallMs: number): Moment => this.aligned({ wallMs, isDate: true, ms: null, zone: null });
    if (start.isDate) {
      this.#isFromExchange ??= master.properties.some(({ name }) => name.startsWith('X-MICROSOFT-'));
      return this.#isFromExchange ? onDay(meantDayMs(id)) : this.aligned(id);
    }

    const exact = this.aligned(id);
    const midnight = [exact, id].find(({ wallMs }) => wallMs === midnightOf(wallMs));
    if (midnight === undefined || exact.wallMs === onDay(exact.wallMs).wallMs) return exact;
    return (this.#otherStarts ??= this.#readOtherStarts(master))(keyOf(exact)) ? exact : onDay(midnight.wallMs);
  }

  /** Returns a test of whether an occurrence may start at a key although that is not the master's time of day. */
  #readOtherStarts(master: Component): (key: number) => boolean {
    if (propertiesOf(master, 'RRULE').some(({ value }) => /HOUR|MINUTE|SECOND/i.test(value))) return () => true;

    const added = propertiesOf(master, 'RDATE').flatMap((line) =>
      line.value.split(',').flatMap((text) => this.read(line, text.split('/', 1)[0]) ?? []),
    );
    const keys = new Set(added.map((each) => keyOf(this.aligned(each))));
    return (key) => keys.has(key);
  }

  /** Returns the last wall time at which an UNTIL lets an occurrence start. */
  lastWallMs(until: Moment): number {
    if (until.isDate) return until.wallMs + dayMs - 1_000;
    return this.start?.isDate ? meantDayMs(until) : this.aligned(until).wallMs;
  }

  /** Gives a changed occurrence without a title that of its series. */
  titled(member: Component): Component {
    const title = this.master && firstOf(this.master, 'SUMMARY');
    if (title === undefined || textOf(member, 'SUMMARY') !== '') return member;
    return { ...member, properties: [title, ...member.properties] };
  }

  /** An end before the start counts as missing. RFC 5545 §3.6.1, §3.8.5.3 */
  lengthOf(member: Component, start: Moment): Length {
    const end = this.read(firstOf(member, endNameOf(member)));
    const length = end ? this.lengthBetween(start, end) : durationOf(textOf(member, 'DURATION'));
    if (length !== null && length.days + length.exactMs > 0) return length;
    return { days: start.isDate && member.name !== 'VTODO' ? 1 : 0, exactMs: 0 };
  }

  lengthBetween(start: Moment, end: Moment): Length {
    const exactMs = start.ms === null || end.ms === null ? end.wallMs - start.wallMs : end.ms - start.ms;
    return { days: 0, exactMs: Math.max(0, exactMs) };
  }

  after(start: Moment, { days, exactMs }: Length): Moment {
    const day = days === 0 ? start : this.atWallTime(start, start.wallMs + days * dayMs);
    return this.atKey(start, keyOf(day) + exactMs);
  }
}
