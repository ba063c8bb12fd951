/**
 * Splits an iCalendar file into one item per UID, each with the zones that it uses (RFC 4791 §4.1). Time is linear in the file and
 * the items. Lines are kept, apart from times that depend on X-WR-TIMEZONE, which an item cannot carry.
 */
import {
  calendarBytesMax,
  type Component,
  firstOf,
  linesOf,
  parameterOf,
  parseComponents,
  type Property,
  propertyOf,
  textOf,
  unfold,
  writeLines,
} from '../content-lines.ts';
import { utcText, wallTimeOf } from '../values.ts';
import { Zones } from '../zones.ts';
import {
  type Block,
  contentHash,
  entireFile,
  type Entry,
  type FileText,
  type Place,
  type ReadOptions,
  tooLarge,
  truncated,
  type Uids,
  unreadable,
} from './entries.ts';

/** One VCALENDAR of the file. Its entries are parsed only when their turn comes. */
interface Section {
  readonly head: Component;
  readonly byUid: Map<string | number, Block[]>;
}

interface Parsed extends Place {
  readonly component: Component;
}

export const dateTimeText = (ms: number): string => utcText(ms).slice(0, -1);

export const itemText = (lines: readonly string[]): string =>
  writeLines(['BEGIN:VCALENDAR', 'VERSION:2.0', 'PRODID:-//Ringpost//EN', ...lines, 'END:VCALENDAR']);

const parsed = (file: FileText, { raw }: Block, onFault?: (cause: string) => void): Component | undefined =>
  parseComponents(file.decode(unfold(raw)), onFault)[0];

/** Skips alarms, to which Apple gives UIDs of their own. */
function uidOf({ raw }: Block): string {
  let depth = 0;
  for (const [, word = '', value = ''] of unfold(raw).matchAll(/^(BEGIN|END|UID)(?:;[^:\n]*)?:(.*)/gim)) {
    const name = word.toUpperCase();
    if (name !== 'UID') depth += name === 'BEGIN' ? 1 : -1;
    else if (depth === 1) return value.trim();
  }
  return '';
}

function sectionsOf(file: FileText): Section[] {
  const sections: Section[] = [];
  for (const block of file.blocks()) {
    if (block.name === 'VCALENDAR' || sections.length === 0) {
      const properties = block.name === 'VCALENDAR' ? (parsed(file, block)?.properties ?? []) : [];
      sections.push({ head: { name: 'VCALENDAR', properties, components: [] }, byUid: new Map() });
    }

    const { head, byUid } = sections.at(-1)!;
    if (block.name === 'VTIMEZONE') head.components.push(...parseComponents(file.decode(unfold(block.raw))));
    else if (block.name !== 'VCALENDAR') {
      const key = uidOf(block) || block.line;
      if (!byUid.has(key)) byUid.set(key, []);
      byUid.get(key)!.push(block);
    }
  }
  return sections;
}

const sequenceOf = (entry: Component): number => Number(textOf(entry, 'SEQUENCE')) || 0;
const changedMsOf = (entry: Component): number =>
  wallTimeOf(textOf(entry, 'LAST-MODIFIED') || textOf(entry, 'DTSTAMP')) ?? 0;
const identityOf = (entry: Component): string =>
  ['SUMMARY', 'DTSTART', 'DUE'].map((name) => textOf(entry, name)).join('\n');

/** Positive if `a` is the later version. */
function compareVersions(a: readonly Component[], b: readonly Component[]): number {
  const lead = (valueOf: (entry: Component) => number): number =>
    Math.max(...a.map(valueOf)) - Math.max(...b.map(valueOf));
  return lead(sequenceOf) || lead(changedMsOf);
}

/** A later time stamp is not enough, because simple programs use the UIDs of last year's file again. */
export function isLaterVersion(a: readonly Component[], b: readonly Component[]): boolean {
  const [first] = a;
  const [other] = b;
  if (first === undefined || other === undefined || compareVersions(a, b) <= 0) return false;

  const isSame = (name: string): boolean => textOf(first, name) !== '' && textOf(first, name) === textOf(other, name);
  return sequenceOf(first) > sequenceOf(other) || ['CREATED', 'DTSTART', 'DUE'].some(isSame);
}

/** Sorts out the entries of one UID. Exports repeat versions of an event, and simple programs give all events the same UID. */
function sortOut(entries: readonly Parsed[]): { current: Parsed[]; unrelated: Parsed[]; outdated: Parsed[] } {
  const current = new Map<string, Parsed & { identity: string; sequence: number }>();
  const contents = new Set<string>();
  const unrelated: Parsed[] = [];
  const outdated: Parsed[] = [];
  for (const entry of entries.toSorted((a, b) => compareVersions([b.component], [a.component]))) {
    const { component } = entry;
    if (entries.length > 1 && contents.size === contents.add(contentHash([component])).size) continue;

    const id = textOf(component, 'RECURRENCE-ID');
    const own = { ...entry, identity: identityOf(component), sequence: sequenceOf(component) };
    const other = current.get(id);
    if (other === undefined) current.set(id, own);
    else if (id === '' && other.sequence === own.sequence && other.identity !== own.identity) unrelated.push(entry);
    else outdated.push(entry);
  }
  // Some clients take the first component for the series.
  return { current: [...current.keys()].sort().map((id) => current.get(id)!), unrelated, outdated };
}

/** A series gets the zone, so that it follows summer time. Other floating times become UTC, which needs no VTIMEZONE. */
function inZone(entries: Component[], zone: string, zones: Zones, movesUtc: boolean): Component[] {
  const isSeries =
    entries.some((each) => firstOf(each, 'RRULE') !== undefined) && !/^(?:Etc\/)?(?:UTC|GMT)$/i.test(zone);
  const toUtc = (text: string): string => {
    const wallMs = wallTimeOf(text);
    return wallMs === null ? text : utcText(zones.instantOf(zone, wallMs)!);
  };
  const toLocal = (text: string): string => {
    const ms = wallTimeOf(text);
    return ms === null || !text.endsWith('Z') ? text : dateTimeText(zones.wallTimeAt(zone, ms));
  };

  const moved = (property: Property): Property => {
    const { name, value, line } = property;
    if (name === 'RRULE') return propertyOf(line.replace(/(?<=UNTIL=)\d{8}T\d{6}\b/, toUtc))!;
    if (!/^(?:DTSTART|DTEND|DUE|RECURRENCE-ID|EXDATE|RDATE)$/.test(name)) return property;
    if (property.parameters.has('TZID') || !/^\d{8}T/.test(value)) return property;
    if (value.includes('Z') && !(isSeries && movesUtc)) return property;

    const start =
      line.slice(0, -value.length - 1) + (isSeries ? `;TZID=${/[;:,]/.test(zone) ? `"${zone}"` : zone}` : '');
    return propertyOf(`${start}:${value.replace(/\d{8}T\d{6}Z?/g, isSeries ? toLocal : toUtc)}`) ?? property;
  };
  const needsZone = (entry: Component): boolean => {
    const start = firstOf(entry, 'DTSTART') ?? firstOf(entry, 'DUE');
    return start !== undefined && start.value.includes('T') && !start.parameters.has('TZID');
  };
  return entries.map((each) => (needsZone(each) ? { ...each, properties: each.properties.map(moved) } : each));
}

function withZones(entries: readonly Component[], zones: Zones): string {
  const names = new Set(entries.flatMap(({ properties }) => properties.map((each) => parameterOf(each, 'TZID'))));
  const definitions = new Set([...names].flatMap((name) => zones.definitionOf(name) ?? []));
  return itemText([...definitions, ...entries].flatMap(linesOf));
}

/** A Google calendar other than a person's main one is itself the organiser of its meetings. */
export const isGoogleCalendar = (address: string): boolean => /@group\.calendar\.google\.com$/i.test(address);

function ownOrganiserOf(components: readonly Component[], calendarTitle: string): string | undefined {
  const line = components.flatMap((each) => firstOf(each, 'ORGANIZER') ?? [])[0];
  const name = parameterOf(line, 'CN').replace(/\\(?=[,;])/g, '');
  return line && isGoogleCalendar(line.value) && name !== '' && name === calendarTitle ? line.value : undefined;
}

function* sectionEntries(file: FileText, { head, byUid }: Section, options: ReadOptions, uids: Uids): Generator<Entry> {
  const zones = new Zones(head);
  const ownZone = textOf(head, 'X-WR-TIMEZONE');
  const zone = [ownZone, options.timeZone].find((name) => name && zones.instantOf(name, 0) !== null);
  if (ownZone !== '' && !zone)
    yield { kind: 'note', ...entireFile, problem: `The time zone "${ownZone}" is unknown.`, option: 'timeZone' };

  const method = textOf(head, 'METHOD').toUpperCase();
  const collection = {
    title: textOf(head, 'X-WR-CALNAME') || textOf(head, 'NAME'),
    color: /^#[\da-f]{6}(?:[\da-f]{2})?$/i.exec(textOf(head, 'X-APPLE-CALENDAR-COLOR'))?.[0] ?? null,
  };

  for (const [uid, blocks] of byUid) {
    const entries: Parsed[] = [];
    for (const block of blocks) {
      const faults: string[] = [];
      const component = parsed(file, block, (cause) => faults.push(cause));
      const readable = component ?? parsed(file, { ...block, raw: block.raw.slice(0, calendarBytesMax / 32) });
      const place = { line: block.line, title: readable === undefined ? '' : textOf(readable, 'SUMMARY') };
      if (component === undefined || !block.isComplete)
        yield { kind: 'refused', ...place, problem: block.isComplete ? tooLarge : truncated };
      else if (/^(?:REPLY|CANCEL|COUNTER|DECLINECOUNTER|REFRESH)$/.test(method))
        yield {
          kind: 'refused',
          ...place,
          problem: `It is a ${method} message about a meeting. Import the meeting itself.`,
        };
      else {
        if (faults.length > 0)
          yield { kind: 'note', ...place, problem: `${faults.slice(0, 3).join(' ')} Check the entry.` };
        entries.push({ ...place, component });
      }
    }

    const item = ({ line, title }: Place, components: Component[]): Entry => {
      const text = withZones(zone ? inZone(components, zone, zones, zone === ownZone) : components, zones);
      const ownOrganiser = ownOrganiserOf(components, collection.title);
      return { kind: 'item', line, title, text, share: blocks[0]!.share, collection, ownOrganiser };
    };
    const { current, unrelated, outdated } =
      typeof uid === 'string' ? sortOut(entries) : { current: [], unrelated: entries, outdated: [] };
    if (current[0] !== undefined)
      yield item(
        current[0],
        current.map(({ component }) => component),
      );
    for (const { line, title } of outdated)
      yield { kind: 'note', line, title, problem: 'Skipped, because the file has a later version with the same UID.' };
    for (const { component, ...place } of unrelated) {
      if (!uids.add(contentHash([component]))) continue;
      const properties = component.properties.filter(({ name }) => name !== 'UID');
      properties.unshift(propertyOf(`UID:${uids.derive(identityOf(component))}`)!);
      yield item(place, [{ ...component, properties }]);
    }
  }
}

export function* icsEntries(file: FileText, options: ReadOptions, uids: Uids): Generator<Entry> {
  const sections = sectionsOf(file);
  if (sections.some(({ head }) => textOf(head, 'VERSION') === '1.0'))
    throw unreadable('The file is vCalendar 1.0. Export it as iCalendar (.ics).');

  for (const section of sections) yield* sectionEntries(file, section, options, uids);
  if (/^BEGIN:VCALENDAR/im.test(file.raw) && !/^END:VCALENDAR/im.test(file.raw))
    yield { kind: 'refused', ...entireFile, problem: truncated };
}
