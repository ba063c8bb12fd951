/** Converts between a recurrence rule and the choices of the editor. A rule that says more than those is not understood. */
import { dayMs } from '../../../../runtime/base/durations.ts';
import { type Component, firstOf } from '../../../mail/calendar/content-lines.ts';
import { newProperty, withProperty, withValue } from '../../../mail/calendar/edit.ts';
import { rulesOf } from '../../../mail/calendar/occurrences.ts';
import { midnightOf, type Series } from '../../../mail/calendar/series.ts';
import { type Moment, momentOf } from '../../../mail/calendar/times.ts';
import { dateText, ruleOf, utcText } from '../../../mail/calendar/values.ts';
import { wallText } from './event-times.ts';
import type { EventFields, Repetition, Weekday } from './shapes.ts';

export const weekdays = ['SU', 'MO', 'TU', 'WE', 'TH', 'FR', 'SA'] as const;
export const frequencies = ['daily', 'weekly', 'monthly', 'yearly'] as const;

export const weekdayOf = (wallMs: number): Weekday => weekdays[new Date(wallMs).getUTCDay()]!;
export const weekOf = (wallMs: number): number => Math.ceil(new Date(wallMs).getUTCDate() / 7);
export const isInWeek = (wallMs: number, week: number): boolean =>
  week === -1 ? weekOf(wallMs + 7 * dayMs) === 1 : weekOf(wallMs) === week;

/** Returns the last wall time at which the rule lets an occurrence start, or null. */
export function untilOf(series: Series): number | null {
  const until = momentOf(series.zones, ruleOf(series.master!)?.until ?? '', '');
  return until && series.lastWallMs(until);
}

/** RFC 5545 §3.3.10: UNTIL has the kind of DTSTART, and is in UTC if that has a zone. */
export function untilText(series: Series, start: Moment, wallMs: number): string {
  const { ms } = series.atWallTime(start, wallMs);
  if (start.isDate) return dateText(wallMs);
  return ms === null ? utcText(wallMs).slice(0, -1) : utcText(ms);
}

export function repetitionIn(series: Series): EventFields['repetition'] {
  const { master, start } = series;
  if (master === undefined || start === null) return 'notUnderstood';
  if (firstOf(master, 'RDATE') || firstOf(master, 'EXRULE') || rulesOf(master, 'RRULE').length > 1)
    return 'notUnderstood';

  const rule = ruleOf(master);
  if (rule === null) return null;

  const { days, monthDays, months, positions, interval, count } = rule;
  const isWeekly = rule.frequency === 'WEEKLY' || (rule.frequency === 'DAILY' && interval === 1 && days.length > 0);
  const frequency = isWeekly ? 'weekly' : frequencies.find((each) => each.toUpperCase() === rule.frequency);
  if (frequency === undefined || rule.hasOtherParts) return 'notUnderstood';

  const date = new Date(start.wallMs);
  const weekOfMonth = isWeekly || days[0] === undefined ? null : days[0].nth || (positions[0] ?? 0);
  const hasDay =
    weekOfMonth === null
      ? positions.length === 0 && monthDays.every((each) => each === date.getUTCDate())
      : days.length + monthDays.length === 1 &&
        positions.length <= 1 &&
        days[0]!.day === date.getUTCDay() &&
        isInWeek(start.wallMs, weekOfMonth);
  const isPlain = monthDays.length + months.length + positions.length === 0;
  const isUnderstood = {
    daily: isPlain && days.length === 0,
    weekly: isPlain && days.every(({ nth, day }) => nth === 0 && day >= 0),
    monthly: hasDay && months.length === 0,
    yearly: hasDay && (months.join() === String(date.getUTCMonth() + 1) || (isPlain && days.length === 0)),
  }[frequency];
  if (!isUnderstood) return 'notUnderstood';

  const untilMs = untilOf(series);
  return {
    frequency,
    interval,
    weekdays: isWeekly ? weekdays.filter((_, at) => days.some(({ day }) => day === at)) : [],
    weekOfMonth,
    count,
    until: untilMs === null ? null : wallText(untilMs - start.wallMs + midnightOf(start.wallMs), true),
  };
}

/** Changes some parts of the RRULE, and keeps the others. Null removes a part. */
export function withRuleParts(master: Component, changes: Readonly<Record<string, string | number | null>>): Component {
  const rule = firstOf(master, 'RRULE') ?? newProperty('RRULE', '');
  const parts = new Map(rule.value.split(';').map((part) => [part.split('=', 1)[0]!.trim().toUpperCase(), part]));
  for (const [name, value] of Object.entries(changes)) parts.set(name, value === null ? '' : `${name}=${value}`);
  return withProperty(master, withValue(rule, [...parts.values()].filter(Boolean).join(';')));
}

/** Returns the parts of a rule apart from its end. @param wallMs one of its dates */
export function patternOf(repetition: Repetition, wallMs: number): Record<string, string | number | null> {
  const { frequency, interval, weekOfMonth } = repetition;
  const nthDay = weekOfMonth === null ? null : `${weekOfMonth}${weekdayOf(wallMs)}`;
  const days = weekdays.filter((day) => repetition.weekdays.includes(day)).join() || weekdayOf(wallMs);
  return {
    FREQ: frequency.toUpperCase(),
    INTERVAL: interval === 1 ? null : interval,
    BYDAY: { daily: null, weekly: days, monthly: nthDay, yearly: nthDay }[frequency],
    BYMONTH: frequency === 'yearly' && nthDay !== null ? new Date(wallMs).getUTCMonth() + 1 : null,
    BYMONTHDAY: null,
    BYSETPOS: null,
  };
}

/** Returns the first day from `fromMs` on that the pattern selects, whatever its interval. @param likeMs as for `patternOf` */
export function firstMatch(repetition: Repetition, likeMs: number, fromMs: number): number {
  const { frequency, weekOfMonth } = repetition;
  const like = new Date(likeMs);
  const days = frequency === 'weekly' && repetition.weekdays.length > 0 ? repetition.weekdays : [weekdayOf(likeMs)];
  const matches = (date: Date): boolean => {
    if (frequency === 'daily') return true;
    if (frequency === 'weekly') return days.includes(weekdayOf(date.getTime()));
    if (frequency === 'yearly' && date.getUTCMonth() !== like.getUTCMonth()) return false;
    if (weekOfMonth === null) return date.getUTCDate() === like.getUTCDate();
    return date.getUTCDay() === like.getUTCDay() && isInWeek(date.getTime(), weekOfMonth);
  };

  // The rarest pattern, a fifth Monday of February, recurs within 40 years.
  let wallMs = fromMs;
  while (!matches(new Date(wallMs))) wallMs += dayMs;
  return wallMs;
}
