/**
 * Reads, writes and expands the iCalendar text of the scenario `meetings`. It shares no code with the server, and knows only the forms
 * that occur here: UTC and Berlin in spring 2030, and daily or weekly rules. Any other form fails the seed.
 */
import assert from 'node:assert/strict';
import { dayMs, hourMs, minuteMs } from '../../../../../runtime/base/durations.ts';

export interface Line {
  readonly name: string;
  parameters: Record<string, string>;
  value: string;
}

export interface Component {
  readonly name: string;
  lines: Line[];
  children: Component[];
}

/** The original start of a date of a series. Null for the master, and for a meeting that does not repeat. */
export type Key = number | null;

export interface Occurrence {
  readonly key: Key;
  readonly startMs: number;
  readonly endMs: number;
  /** The master or override that describes it. */
  readonly part: Component;
}

export const berlin = 'Europe/Berlin';
export const windowsBerlin = 'W. Europe Standard Time';
export const unanswered = 'NEEDS-ACTION';

const summerTimeMs = Date.UTC(2030, 2, 31, 1);
/** A series without an end is expanded up to here. */
const horizonMs = Date.UTC(2030, 4, 20);

export const wallOf = (ms: number): number => ms + (ms < summerTimeMs ? 1 : 2) * hourMs;
export const instantOf = (wallMs: number): number => wallMs - (wallMs < summerTimeMs + hourMs ? 1 : 2) * hourMs;

export const line = (name: string, value: string, parameters: Line['parameters'] = {}): Line => ({
  name,
  parameters,
  value,
});

/** Takes content lines, with or without folding. */
export function parse(text: string): Component {
  const open: Component[] = [{ name: '', lines: [], children: [] }];
  for (const row of text.replaceAll(/\r?\n[ \t]/g, '').split(/\r?\n/)) {
    if (row === '') continue;

    const found = /^([\w-]+)((?:;[\w-]+=(?:"[^"]*"|[^";:])*)*):(.*)$/.exec(row);
    assert.ok(found, `This is no content line: ${row}`);
    const [, name, listed, value] = found as unknown as [string, string, string, string];
    if (name === 'BEGIN') open.push({ name: value, lines: [], children: [] });
    else if (name === 'END') open.at(-2)!.children.push(open.pop()!);
    else {
      const pairs = [...listed.matchAll(/;([\w-]+)=((?:"[^"]*"|[^";])*)/g)];
      const parameters = Object.fromEntries(pairs.map(([, key, each]) => [key!, each!.replaceAll('"', '')]));
      open.at(-1)!.lines.push(line(name, value, parameters));
    }
  }
  return open[0]!.children[0]!;
}

export function write({ name, lines, children }: Component): string {
  const quoted = (value: string): string => (/[:;,]/.test(value) ? `"${value}"` : value);
  const rows = lines.map((each) => {
    const parameters = Object.entries(each.parameters).map(([key, value]) => `;${key}=${quoted(value)}`);
    return `${`${each.name}${parameters.join('')}:${each.value}`.replaceAll(/.{74}(?=.)/g, '$&\r\n ')}\r\n`;
  });
  return `BEGIN:${name}\r\n${rows.join('')}${children.map(write).join('')}END:${name}\r\n`;
}

export const linesOf = (part: Component, name: string): Line[] => part.lines.filter((each) => each.name === name);
export const valueOf = (part: Component, name: string): string => linesOf(part, name)[0]?.value ?? '';

export function drop(part: Component, ...names: string[]): void {
  part.lines = part.lines.filter(({ name }) => !names.includes(name));
}

/** Replaces all lines of that name. */
export function put(part: Component, added: Line): void {
  drop(part, added.name);
  part.lines.push(added);
}

const digitsOf = (ms: number): string => new Date(ms).toISOString().replaceAll(/[-:]|\.\d+Z/g, '');
export const utcText = (ms: number): string => `${digitsOf(ms)}Z`;

/** @param zone null for UTC */
export const timeLine = (name: string, ms: number, zone: string | null = berlin): Line =>
  zone === null ? line(name, utcText(ms)) : line(name, digitsOf(wallOf(ms)), { TZID: zone });

function readTime(text: string, zone?: string): number {
  const ms = Date.parse(text.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z?$/, '$1-$2-$3T$4:$5:$6Z'));
  const isKnown = text.endsWith('Z') || zone === berlin || zone === windowsBerlin;
  assert.ok(isKnown && !Number.isNaN(ms), `A time has an unexpected form: ${text} in the zone ${zone}.`);
  return text.endsWith('Z') ? ms : instantOf(ms);
}

export const timesOf = (part: Component, name: string): number[] =>
  linesOf(part, name).flatMap(({ value, parameters }) =>
    value.split(',').map((text) => readTime(text, parameters['TZID'])),
  );

export const startOf = (part: Component): number => timesOf(part, 'DTSTART')[0]!;
export const keyOf = (part: Component): Key => timesOf(part, 'RECURRENCE-ID')[0] ?? null;
export const sequenceOf = (part: Component): number => Number(valueOf(part, 'SEQUENCE'));
export const isCancelled = (part: Component): boolean => valueOf(part, 'STATUS') === 'CANCELLED';

export function lengthOf(part: Component): number {
  const [endMs] = timesOf(part, 'DTEND');
  if (endMs !== undefined) return endMs - startOf(part);

  const found = /^PT(?:(\d+)H)?(?:(\d+)M)?$/.exec(valueOf(part, 'DURATION'));
  assert.ok(found, `A duration has an unexpected form: ${valueOf(part, 'DURATION')}.`);
  return Number(found[1] ?? 0) * hourMs + Number(found[2] ?? 0) * minuteMs;
}

export const partsOf = ({ children }: Component): Component[] => children.filter(({ name }) => name === 'VEVENT');
export const uidOf = (calendar: Component): string => valueOf(partsOf(calendar)[0]!, 'UID');

export const partAt = (calendar: Component, key: Key): Component | undefined =>
  partsOf(calendar).find((part) => keyOf(part) === key);

export const addressOf = ({ value }: Line): string => value.replace(/^mailto:/i, '').toLowerCase();

export const attendeeOf = (part: Component, address: string): Line | undefined =>
  linesOf(part, 'ATTENDEE').find((each) => addressOf(each) === address);

export const answerIn = (part: Component, address: string): string =>
  attendeeOf(part, address)?.parameters['PARTSTAT'] ?? unanswered;

export interface Rule {
  readonly FREQ?: string;
  readonly COUNT?: string;
  readonly UNTIL?: string;
}

export const ruleOf = (master: Component): Rule =>
  Object.fromEntries(
    valueOf(master, 'RRULE')
      .match(/[^;]+/g)
      ?.map((word) => word.split('=')) ?? [],
  );

export const periodOf = (master: Component): number => (ruleOf(master).FREQ === 'DAILY' ? dayMs : 7 * dayMs);

/** Returns the starts that the rule gives, with the excluded ones. Empty if the master does not repeat. */
export function ruledStarts(master: Component): number[] {
  const { FREQ, COUNT = Infinity, UNTIL } = ruleOf(master);
  if (FREQ === undefined) return [];

  const firstMs = wallOf(startOf(master));
  const weekday = ['SU', 'MO', 'TU', 'WE', 'TH', 'FR', 'SA'][new Date(firstMs).getUTCDay()];
  const known = new RegExp(`^(?:(?:FREQ=(?:DAILY|WEEKLY)|(?:COUNT|UNTIL|WKST)=\\w+|BYDAY=${weekday})(?:;|$))+$`);
  assert.match(valueOf(master, 'RRULE'), known, `A rule has an unexpected form: ${valueOf(master, 'RRULE')}.`);
  assert.ok(!valueOf(master, 'DTSTART').endsWith('Z'), 'A series has lost its time zone.');

  const lastMs = UNTIL === undefined ? horizonMs : Math.min(horizonMs, readTime(UNTIL));
  const starts: number[] = [];
  for (let wallMs = firstMs; starts.length < Number(COUNT) && instantOf(wallMs) <= lastMs; wallMs += periodOf(master))
    starts.push(instantOf(wallMs));
  return starts;
}

/** Returns the dates that take place, in the order of their keys. */
export function occurrencesOf(calendar: Component | null): Occurrence[] {
  const parts = new Map((calendar === null ? [] : partsOf(calendar)).map((part) => [keyOf(part), part]));
  const master = parts.get(null);
  if (master !== undefined && isCancelled(master)) return [];

  const ruled = master === undefined ? [] : ruledStarts(master);
  const excluded = new Set<Key>(master === undefined ? [] : timesOf(master, 'EXDATE'));
  if (master !== undefined && valueOf(master, 'RRULE') !== '') excluded.add(null);

  return [...new Set([...ruled, ...parts.keys()])]
    .sort((a, b) => Number(a) - Number(b))
    .flatMap((key) => {
      const part = parts.get(key) ?? master!;
      const startMs = parts.has(key) ? startOf(part) : key!;
      return excluded.has(key) || isCancelled(part) ? [] : { key, startMs, endMs: startMs + lengthOf(part), part };
    });
}

export function setTime(part: Component, startMs: number, lengthMs = lengthOf(part)): void {
  drop(part, 'DURATION');
  put(part, timeLine('DTSTART', startMs));
  put(part, timeLine('DTEND', startMs + lengthMs));
}

/** Returns a copy of the part with that key, which it derives from the master if there is no override. */
export function copyAt(calendar: Component, key: Key): Component {
  const own = partAt(calendar, key);
  const part = structuredClone(own ?? partAt(calendar, null)!);
  if (own !== undefined) return part;

  drop(part, 'RRULE', 'EXDATE');
  setTime(part, key!);
  put(part, timeLine('RECURRENCE-ID', key!));
  return part;
}

const observance = (name: string, start: string, from: string, to: string, rule = ''): string =>
  `BEGIN:${name}\nDTSTART:${start}\nTZOFFSETFROM:${from}\nTZOFFSETTO:${to}\n${rule}\nEND:${name}\n`;

/** @param pastYears the years before 1996 that get observances of their own */
export function zoneOf(name: string, pastYears = 0): Component {
  const past = Array.from({ length: pastYears }, (_, at) => 1995 - at).map(
    (year) =>
      observance('DAYLIGHT', `${year}0328T020000`, '+0100', '+0200') +
      observance('STANDARD', `${year}0926T030000`, '+0200', '+0100'),
  );
  const current =
    observance('DAYLIGHT', '19960331T020000', '+0100', '+0200', 'RRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU') +
    observance('STANDARD', '19961027T030000', '+0200', '+0100', 'RRULE:FREQ=YEARLY;BYMONTH=10;BYDAY=-1SU');
  return parse(`BEGIN:VTIMEZONE\nTZID:${name}\n${past.reverse().join('')}${current}END:VTIMEZONE`);
}

export const calendarOf = (parts: readonly Component[], zones = [zoneOf(berlin)]): Component => ({
  name: 'VCALENDAR',
  lines: [line('VERSION', '2.0'), line('PRODID', '-//Model//EN')],
  children: [...zones, ...parts],
});
