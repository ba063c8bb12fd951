/** The parts of an item that a report can ask for (RFC 4791 §9.6, RFC 6352 §10.4). */
import { type Component, firstOf, linesOf } from './content-lines.ts';
import { inUtc, mapMembers, overrideOf, withTime, withValue } from './edit.ts';
import { hasName } from './filter.ts';
import type { TimeRange } from './item-facts.ts';
import { changesFuture, type FloatingZone, instantOf, occurrencesOf } from './occurrences.ts';
import { membersOf, Series } from './series.ts';

export interface Selection {
  readonly name: string;
  readonly properties: 'all' | readonly { readonly name: string; readonly withoutValue?: boolean }[];
  readonly components: 'all' | readonly Selection[];
}

const expandedLengthMax = 8 * 1024 * 1024;

export function selected(component: Component, { properties, components }: Selection): Component {
  return {
    name: component.name,
    properties: component.properties.flatMap((property) => {
      if (properties === 'all') return property;
      const wanted = properties.find(({ name }) => hasName(property, name));
      if (wanted === undefined) return [];
      return wanted.withoutValue ? withValue(property, '') : property;
    }),
    components: component.components.flatMap((inner) => {
      if (components === 'all') return inner;
      const wanted = components.find(({ name }) => name.toUpperCase() === inner.name);
      return wanted ? selected(inner, wanted) : [];
    }),
  };
}

/** §9.6.5: one component for each occurrence, in UTC. Null if the series is too complex, or the result too large. */
export function expanded(calendar: Component, range: TimeRange, floatingZone: FloatingZone = null): Component | null {
  const { occurrences, isComplete } = occurrencesOf(calendar, range, floatingZone);
  const lengths = new Map(membersOf(calendar).map((each) => [each, linesOf(each).join('\r\n').length]));
  const length = occurrences.reduce((sum, { component }) => sum + lengths.get(component)!, 0);
  if (!isComplete || length > expandedLengthMax) return null;

  const series = new Series(calendar);
  const instances = occurrences.map((each) => {
    const instance = overrideOf(series, { ...each, start: inUtc(each.start), end: inUtc(each.end) });
    const properties = instance.properties.map((property) => {
      const moment = property.parameters.has('TZID') ? series.read(property) : null;
      return moment ? withTime(property, inUtc({ ...moment, zone: null })) : property;
    });
    return { ...instance, properties };
  });
  const undated = membersOf(calendar).filter((each) => series.startOf(each) === null);
  return { ...calendar, components: [...undated, ...instances] };
}

/** §9.6.6: the master, and the overrides that affect the range at their new or their original time. */
export function withLimitedRecurrence(
  calendar: Component,
  range: TimeRange,
  floatingZone: FloatingZone = null,
): Component {
  const series = new Series(calendar);
  const { occurrences, isComplete } = occurrencesOf(calendar, range, floatingZone);
  const inRange = new Set(occurrences.map(({ component }) => component));
  const length = series.master && series.start && series.lengthOf(series.master, series.start);
  // The original time of an override depends on an earlier one that moves all later occurrences.
  if (!isComplete || membersOf(calendar).some(changesFuture)) return calendar;

  return mapMembers(calendar, (member) => {
    const id = series.read(firstOf(member, 'RECURRENCE-ID'));
    if (id === null || inRange.has(member)) return member;

    const start = series.originalStart(id);
    const startMs = instantOf(start, floatingZone);
    const endMs = length ? instantOf(series.after(start, length), floatingZone) : startMs;
    return startMs < range.endMs && (endMs > range.startMs || startMs >= range.startMs) ? member : null;
  });
}
