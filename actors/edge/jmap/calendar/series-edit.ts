/**
 * Changes when a series occurs: moves it, gives it another rule, or splits it. Changed and excluded occurrences follow.
 * Nothing here has side effects.
 */
import { dayMs } from '../../../../runtime/base/durations.ts';
import { type OperationError, refused } from '../../../../runtime/base/errors.ts';
import { type Key, Meeting } from '../../../delivery/scheduling/meeting.ts';
import { type Component, firstOf, type Property, textOf } from '../../../mail/calendar/content-lines.ts';
import {
  mapMembers,
  overrideOf,
  withOverride,
  withoutProperties,
  withParameter,
  withProperty,
  withTime,
  withValue,
} from '../../../mail/calendar/edit.ts';
import {
  allTime,
  changesFuture,
  eachOccurrence,
  type Occurrence,
  occurrenceAt,
  rulesOf,
} from '../../../mail/calendar/occurrences.ts';
import { keyOf, midnightOf, type Series } from '../../../mail/calendar/series.ts';
import type { Moment } from '../../../mail/calendar/times.ts';
import { ruleOf } from '../../../mail/calendar/values.ts';
import { type Span, withMoment, withSpan } from './event-times.ts';
import {
  firstMatch,
  isInWeek,
  patternOf,
  repetitionIn,
  untilOf,
  untilText,
  weekdays,
  weekOf,
  withRuleParts,
} from './repetition.ts';
import type { Repetition } from './shapes.ts';

/** A meeting after a change, with the key that the changed occurrence now has. */
export interface Edited {
  readonly meeting: Meeting;
  readonly key: Key;
}

export const tooComplex = (): OperationError =>
  refused('ruleNotUnderstood', {
    problem: 'This change cannot be applied to the way in which the event repeats.',
    fix: 'change single occurrences, or choose another repetition.',
  });

/** Unlike `Meeting.map`, it keeps the order of the components and all lines around them. Null removes a part. */
export const mapParts = (
  { calendar, series }: Meeting,
  change: (part: Component, key: Key) => Component | null,
): Meeting => new Meeting(mapMembers(calendar, (part) => change(part, series.keyOf(part))));

export const keyIn = ({ recurrenceId }: Occurrence): Key => recurrenceId && keyOf(recurrenceId);

/** Null stands for the master as it is written, or else for the first override. */
export function occurrenceIn({ calendar, series }: Meeting, key: Key): Occurrence | null {
  const { master, start, overrides } = series;
  if (key !== null || !master || !start) return occurrenceAt(calendar, key ?? [...overrides.keys()][0] ?? 0);

  const end = series.after(start, series.lengthOf(master, start));
  return { component: master, start, end, recurrenceId: null, startMs: keyOf(start), endMs: keyOf(end) };
}

/** Yields the occurrences that DTSTART and the rule give, in order. Null says that the rule takes too long. */
function eachRuled(meeting: Meeting): Iterable<Occurrence | null> {
  const bare = mapParts(meeting, (part, key) => (key === null ? withoutProperties(part, 'RDATE', 'EXDATE') : null));
  return eachOccurrence(bare.series, allTime, null);
}

function* ruledStarts(meeting: Meeting): Generator<Moment> {
  for (const each of eachRuled(meeting)) {
    if (each === null) throw tooComplex();
    yield each.start;
  }
}

/** Repeats an earlier override with RANGE=THISANDFUTURE at `fromKey` or after, so that the rest no longer depends on it. */
function withRangeFrom(meeting: Meeting, fromKey: number): Meeting {
  const { calendar, series } = meeting;
  if (![...series.overrides].some(([key, part]) => key < fromKey && changesFuture(part))) return meeting;

  for (const start of series.master ? ruledStarts(meeting) : []) {
    const next =
      keyOf(start) < fromKey || series.overrides.has(keyOf(start)) ? null : occurrenceAt(calendar, keyOf(start));
    if (next === null) continue;

    const override = overrideOf(series, next);
    const id = withParameter(firstOf(override, 'RECURRENCE-ID')!, 'RANGE', 'THISANDFUTURE');
    return new Meeting(withOverride(calendar, withProperty(override, id)));
  }
  return meeting;
}

/** Gives an occurrence a component that describes no other. */
export function withOwnPart(meeting: Meeting, occurrence: Occurrence): Meeting {
  const key = keyIn(occurrence)!;
  const part = meeting.parts.get(key);
  if (part !== undefined && !changesFuture(part)) return meeting;

  const { calendar } = part === undefined ? meeting : withRangeFrom(meeting, key + 1);
  return new Meeting(withOverride(calendar, overrideOf(meeting.series, occurrence)));
}

/** Replaces each RDATE and EXDATE line. `change` gets its values. */
function mapDates(
  series: Series,
  master: Component,
  change: (line: Property, dates: { text: string; start: Moment }[]) => Property[],
): Component {
  const properties = master.properties.flatMap((line) => {
    if (line.name !== 'RDATE' && line.name !== 'EXDATE') return line;

    const dates = line.value.split(',').flatMap((text) => {
      const start = series.read(line, text.split('/', 1)[0]);
      return start ? { text, start: line.name === 'EXDATE' ? series.originalStart(start) : series.aligned(start) } : [];
    });
    return change(line, dates);
  });
  return { ...master, properties };
}

export const hasOccurrence = ({ series }: Meeting): boolean =>
  eachOccurrence(series, allTime, null).next().done !== true;

/** Returns the occurrences before a key, and the rest. Null if none is before it. */
export function split(entire: Meeting, at: number): { head: Meeting; tail: Meeting; headCount: number } | null {
  const meeting = withRangeFrom(entire, at);
  const { series } = meeting;
  const { master, start } = series;
  if (master && (rulesOf(master, 'RRULE').length > 1 || firstOf(master, 'EXRULE'))) throw tooComplex();

  let headCount = 0;
  let next: Moment | undefined;
  for (const each of ruledStarts(meeting)) {
    if (keyOf(each) >= at) {
      next = each;
      break;
    }
    headCount++;
  }
  if (master && headCount === 0) return null;

  const side = (isHead: boolean, change: (part: Component) => Component): Meeting =>
    mapParts(meeting, (part, key) => {
      if (key !== null) return key < at === isHead ? part : null;
      return mapDates(series, change(part), (line, dates) => {
        const kept = dates.filter((date) => keyOf(date.start) < at === isHead).map(({ text }) => text);
        return kept.length === 0 ? [] : [withValue(line, kept.join())];
      });
    });
  const head = side(true, (part) =>
    next ? withRuleParts(part, { COUNT: null, UNTIL: untilText(series, next, next.wallMs - 1_000) }) : part,
  );
  const tail = side(false, (part) => {
    const first = next ?? series.atKey(start!, at);
    const moved = withSpan(series, part, { start: first, end: series.after(first, series.lengthOf(part, start!)) });
    const count = ruleOf(part)?.count;
    if (next === undefined) return withoutProperties(moved, 'RRULE');
    return count ? withRuleParts(moved, { COUNT: count - headCount }) : moved;
  });
  return hasOccurrence(head) ? { head, tail, headCount } : null;
}

/** Outlook reads a COUNT of at most three digits (MS-OXCICAL §2.1.3.2.2), so a larger one becomes the last date. */
export function withShortCount(meeting: Meeting): Meeting {
  const { series } = meeting;
  const { master } = series;
  if (!master || (ruleOf(master)?.count ?? 0) <= 999 || repetitionIn(series) === 'notUnderstood') return meeting;

  let last: Moment | undefined;
  for (const each of eachRuled(meeting)) {
    if (each === null) return meeting;
    last = each.start;
  }
  const changes = { COUNT: null, UNTIL: untilText(series, last!, last!.wallMs) };
  return mapParts(meeting, (part) => (part === master ? withRuleParts(part, changes) : part));
}

const timeOfDay = ({ wallMs }: Moment): number => wallMs - midnightOf(wallMs);
const monthOf = (wallMs: number): number => 12 * new Date(wallMs).getUTCFullYear() + new Date(wallMs).getUTCMonth();

/** Returns the changes of the rule, and the new wall time of each start, if one occurrence moves between two wall times. */
function shiftOf(meeting: Meeting, fromMs: number, toMs: number, replacesRule: boolean) {
  const { series } = meeting;
  const repetition = repetitionIn(series);
  const rules = [...rulesOf(series.master!, 'RRULE'), ...rulesOf(series.master!, 'EXRULE')];
  const days = (midnightOf(toMs) - midnightOf(fromMs)) / dayMs;
  const even = { parts: {}, lastMs: untilOf(series), move: (wallMs: number): number => wallMs + toMs - fromMs };

  if (repetition === 'notUnderstood' || repetition === null) {
    const isPinned = rules.length > 1 || (days === 0 ? /BY(?:HOUR|MINUTE|SECOND)/i : /BY/i).test(rules.join());
    if (isPinned && fromMs !== toMs && !replacesRule) throw tooComplex();
    return even;
  }
  if (days === 0 || repetition.frequency === 'daily') return even;

  if (repetition.frequency === 'weekly') {
    const turn = (day: string) => weekdays.at((weekdays.findIndex((each) => each === day) + days) % 7)!;
    // The days of one week must stay in one week, if weeks are skipped.
    const weekStart = /WKST=(\w\w)/.exec(textOf(series.master!, 'RRULE').toUpperCase())?.[1] ?? 'MO';
    const needsStart = repetition.interval > 1 && repetition.weekdays.length > 1;
    const pattern = patternOf({ ...repetition, weekdays: repetition.weekdays.map(turn) }, toMs);
    return { ...even, parts: { ...pattern, ...(needsStart && { WKST: turn(weekStart) }) } };
  }

  const week = repetition.weekOfMonth;
  const newWeek = weekOf(toMs) === 5 ? -1 : weekOf(toMs);
  const moved = { ...repetition, weekOfMonth: week === null || isInWeek(toMs, week) ? week : newWeek };
  const move = (wallMs: number): number => {
    const monthMs = new Date(toMs).setUTCFullYear(0, monthOf(wallMs) + monthOf(toMs) - monthOf(fromMs), 1);
    return firstMatch(moved, toMs, monthMs);
  };
  return { parts: patternOf(moved, toMs), lastMs: even.lastMs && [...ruledStarts(meeting)].at(-1)!.wallMs, move };
}

/** Moves all occurrences as one has moved. Those that have a time of their own keep it. */
export function shifted(meeting: Meeting, occurrence: Occurrence, span: Span, replacesRule: boolean): Edited {
  const { series } = meeting;
  const first = series.start!;
  const ownKey = keyIn(occurrence);
  const id = occurrence.recurrenceId ?? first;
  const keepsKind = span.start.isDate === occurrence.start.isDate && span.start.zone === occurrence.start.zone;
  const from = series.aligned(occurrence.start);
  const to = keepsKind ? series.aligned(span.start) : span.start;

  const keepsHour = keepsKind && timeOfDay(from) === timeOfDay(to);
  const toMs = midnightOf(id.wallMs) + midnightOf(to.wallMs) - midnightOf(from.wallMs) + timeOfDay(keepsHour ? id : to);
  const { parts, lastMs, move } = shiftOf(meeting, id.wallMs, toMs, replacesRule);
  const moved = ({ wallMs }: Moment): Moment =>
    series.atWallTime(to, to.isDate ? midnightOf(move(wallMs)) : move(wallMs));

  const given = series.lengthBetween(span.start, span.end);
  const keepsLength = keepsKind && given.exactMs === series.lengthBetween(occurrence.start, occurrence.end).exactMs;
  const length = keepsLength ? series.lengthOf(series.master!, first) : given;
  const startingAt = (part: Component, start: Moment): Component =>
    withSpan(series, part, { start, end: series.after(start, length) });

  const next = mapParts(meeting, (part, key) => {
    if (key === null) {
      const master = mapDates(series, startingAt(part, moved(first)), (line, dates) => {
        if (line.value.includes('/') && !replacesRule) throw tooComplex();
        return dates.map(({ start }) => withTime(line, moved(start)));
      });
      const changes = { ...parts, ...(lastMs !== null && { UNTIL: untilText(series, to, move(lastMs)) }) };
      return rulesOf(part, 'RRULE').length === 1 ? withRuleParts(master, changes) : master;
    }

    const start = moved(series.atKey(first, key));
    const renamed = withMoment(series, part, 'RECURRENCE-ID', start);
    if (key === ownKey) return withSpan(series, renamed, span);
    if (changesFuture(part)) return startingAt(renamed, moved(series.aligned(series.startOf(part)!)));

    const regular = meeting.regularAt(key);
    return regular && meeting.timeOf(regular) === meeting.timeOf(part) ? startingAt(renamed, start) : renamed;
  });
  return { meeting: next, key: ownKey === null ? null : keyOf(moved(id)) };
}

/** Drops the changed occurrences that the new rule lacks. Without a rule, the occurrence with that key remains. */
export function withRepetition({ meeting, key }: Edited, repetition: Repetition | null): Edited {
  const { series } = meeting;
  const { master, start } = series;
  if (!master || !start) throw tooComplex();

  if (repetition === null) {
    const occurrence = occurrenceIn(meeting, key) ?? occurrenceIn(meeting, null)!;
    const single = withoutProperties(overrideOf(series, occurrence), 'RECURRENCE-ID');
    return { meeting: mapParts(meeting, (part) => (part === master ? single : null)), key: null };
  }

  // RFC 5545 §3.8.5.3: DTSTART should be one of the rule's dates.
  const likeMs = key === null ? start.wallMs : series.atKey(start, key).wallMs;
  const first = series.atWallTime(start, firstMatch(repetition, likeMs, start.wallMs));
  const untilMs = repetition.until === null ? null : Date.parse(repetition.until) + dayMs - 1_000;
  if (untilMs !== null && untilMs < first.wallMs)
    throw refused('invalidTime', {
      problem: `The repetition ends on ${repetition.until}, before its first occurrence.`,
      fix: 'choose a later end.',
    });

  const former = repetitionIn(series);
  const pattern = patternOf(repetition, likeMs);
  // Another spelling of the same pattern would ask the guests again.
  const keepsPattern =
    former !== null &&
    former !== 'notUnderstood' &&
    JSON.stringify(patternOf(former, likeMs)) === JSON.stringify(pattern);
  // Without WKST, RFC 5545 starts a week on Monday, and Outlook on Sunday.
  const skipsWeeks = repetition.frequency === 'weekly' && repetition.interval > 1;
  const hasWeekStart = keepsPattern && /WKST=/i.test(textOf(master, 'RRULE'));
  let part = withRuleParts(keepsPattern ? master : withoutProperties(master, 'RRULE', 'RDATE', 'EXRULE'), {
    ...(!keepsPattern && pattern),
    ...(skipsWeeks && !hasWeekStart && { WKST: 'MO' }),
    COUNT: untilMs === null ? repetition.count : null,
    UNTIL: untilMs === null ? null : untilText(series, start, untilMs),
  });
  if (!keepsPattern && first.wallMs !== start.wallMs)
    part = withSpan(series, part, { start: first, end: series.after(first, series.lengthOf(master, start)) });

  const ruled = mapParts(meeting, (each) => (each === master ? part : each));
  return {
    meeting: mapParts(ruled, (each, at) => (at === null || ruled.regularAt(at) ? each : null)),
    key: [key, keyOf(first)].find((each) => each !== null && ruled.regularAt(each)) ?? null,
  };
}
