/// <reference lib="esnext.temporal" />
/**
 * Finds the next occurrence of a cron expression in a time zone. It follows Vixie cron, also when the zone's offset changes:
 *
 *                                  a skipped local time              a repeated local time
 *     a fixed time of day          occurs at the end of the gap      occurs the first time
 *     "*" as minute or hour        does not occur                    occurs both times
 *
 * Guarantees: the occurrences do not depend on the time from which they are searched, and every search ends.
 */
import { dayMs, hourMs, minuteMs } from '../runtime/base/durations.ts';
import { type OperationError, refused } from '../runtime/base/errors.ts';
import type { Schedule } from './actor-types.ts';
import { requireOptions } from './arguments.ts';
import { badArgument, shown } from './codes.ts';

interface Field {
  readonly what: string;
  readonly min: number;
  readonly max: number;
  /** The names of the values from `min` on. Their first three letters are accepted too. */
  readonly names?: readonly string[];
}

interface Cron {
  /** In ascending order. */
  readonly seconds: readonly number[];
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  readonly months: readonly number[];
  readonly hasDay: DayTest;
  readonly isFixedTime: boolean;
}

type DayTest = (date: { readonly day: number; readonly weekday: number; readonly lastDay: number }) => boolean;

const fields = {
  second: { what: 'second', min: 0, max: 59 },
  minute: { what: 'minute', min: 0, max: 59 },
  hour: { what: 'hour', min: 0, max: 23 },
  day: { what: 'day of the month', min: 1, max: 31 },
  month: {
    what: 'month',
    min: 1,
    max: 12,
    names: 'january february march april may june july august september october november december'.split(' '),
  },
  weekday: {
    what: 'day of the week',
    min: 0,
    max: 7,
    names: 'sunday monday tuesday wednesday thursday friday saturday'.split(' '),
  },
} satisfies Record<string, Field>;

const nicknames = new Map([
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
  ['@monthly', '0 0 1 * *'],
  ['@weekly', '0 0 * * 0'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@hourly', '0 * * * *'],
]);

const lengthMax = 1_000;
const yearMs = 365.2425 * dayMs;
/** The 29th of February falls on each day of the week at least every 40 years. */
const searchedMs = 41 * yearMs;
const afterMsMax = Date.UTC(10_000, 0);

const badCron = (problem: string, fix: string): OperationError =>
  refused('badArgument', { problem: `Invalid cron expression: ${problem}.`, fix: `${fix}.` });

/** Returns the first occurrence that is later than `afterMs`. @throws {OperationError} `badArgument` */
export function nextOccurrenceMs(schedule: Schedule, afterMs: number): number {
  requireOptions(schedule, ['cron', 'timeZone']);
  if (typeof afterMs !== 'number' || !(afterMs >= 0 && afterMs < afterMsMax)) {
    throw badArgument('time', afterMs, 'milliseconds since 1970, before the year 10000');
  }
  const { timeZone = 'UTC' } = schedule;
  const cron = parse(schedule.cron);

  // Each round searches one period in which the offset stays the same.
  for (let fromMs = (Math.floor(afterMs / 1_000) + 1) * 1_000; fromMs < afterMs + searchedMs;) {
    const from = zoned(fromMs, timeZone);
    const localMs = nextLocalMs(cron, cron.isFixedTime ? firstUnseenLocalMs(fromMs, timeZone) : localMsOf(from));
    if (localMs === null) break;

    const atMs = fromMs + Math.max(0, localMs - localMsOf(from));
    fromMs = from.getTimeZoneTransition('next')?.epochMilliseconds ?? Number.POSITIVE_INFINITY;
    if (atMs < fromMs) return atMs;
  }
  throw badCron(`${shown(schedule.cron)} never occurs`, 'use a date and a time that exist');
}

function zoned(atMs: number, timeZone: string): Temporal.ZonedDateTime {
  const nanoseconds = BigInt(atMs) * 1_000_000n;
  try {
    return new Temporal.ZonedDateTime(nanoseconds, timeZone);
  } catch (error) {
    if (error instanceof ReferenceError) throw error;
    throw badArgument('time zone', timeZone, 'an IANA name such as "Europe/Berlin" or "UTC"');
  }
}

const localMsOf = (time: Temporal.ZonedDateTime): number => time.epochMilliseconds + time.offsetNanoseconds / 1e6;

/** Returns the first local time that the clocks of the zone have not shown before `fromMs`. */
function firstUnseenLocalMs(fromMs: number, timeZone: string): number {
  const localMs = localMsOf(zoned(fromMs, timeZone));
  const changeMs = zoned(fromMs + 1_000, timeZone).getTimeZoneTransition('previous')?.epochMilliseconds;
  if (changeMs === undefined) return localMs;

  const reachedMs = localMsOf(zoned(changeMs - 1_000, timeZone)) + 1_000;
  return changeMs === fromMs ? reachedMs : Math.max(localMs, reachedMs);
}

/** Returns the first matching local time from `fromMs` on. A local time is counted as if it were UTC. */
function nextLocalMs(cron: Cron, fromMs: number): number | null {
  for (let year = 1969 + Math.floor(fromMs / yearMs); Date.UTC(year, 0) < fromMs + searchedMs; year++) {
    for (const month of cron.months) {
      const firstMs = Date.UTC(year, month - 1);
      const lastDay = (Date.UTC(year, month) - firstMs) / dayMs;
      for (let day = Math.max(1, Math.floor((fromMs - firstMs) / dayMs) + 1); day <= lastDay; day++) {
        const midnightMs = firstMs + (day - 1) * dayMs;
        // The year 1970 began on a Thursday.
        if (!cron.hasDay({ day, lastDay, weekday: (midnightMs / dayMs + 4) % 7 })) continue;

        const timeMs = nextTimeOfDayMs(cron, fromMs - midnightMs);
        if (timeMs !== null) return midnightMs + timeMs;
      }
    }
  }
  return null;
}

function nextTimeOfDayMs({ hours, minutes, seconds }: Cron, fromMs: number): number | null {
  for (const hour of hours) {
    for (const minute of minutes) {
      const startMs = hour * hourMs + minute * minuteMs;
      if (startMs + seconds.at(-1)! * 1_000 < fromMs) continue;
      return startMs + seconds.find((second) => startMs + second * 1_000 >= fromMs)! * 1_000;
    }
  }
  return null;
}

function parse(expression: string): Cron {
  const text = typeof expression === 'string' && expression.length <= lengthMax ? expression.trim().toLowerCase() : '';
  const parts = (nicknames.get(text) ?? text).split(/\s+/);
  if (parts.length === 5) parts.unshift('0');
  if (parts.length !== 6) {
    const fix = `use five fields such as "30 9 * * MON-FRI", six with the second first, or ${[...nicknames.keys()].join(', ')}`;
    throw badCron(shown(expression), fix);
  }

  const [second, minute, hour, day, month, weekday] = parts as [string, string, string, string, string, string];
  const hours = valuesOf(fields.hour, hour);
  const days = day.split(',').map(dayTest);
  const weekdays = weekday.split(',').map(weekdayTest);
  // Vixie cron looks only at the first character, so a step such as "*/2" narrows the other field.
  const needsBoth = /^[*?]/.test(day) || /^[*?]/.test(weekday);
  return {
    seconds: valuesOf(fields.second, second),
    minutes: valuesOf(fields.minute, minute),
    hours,
    months: valuesOf(fields.month, month),
    hasDay(date) {
      const isDay = days.some((test) => test(date));
      const isWeekday = weekdays.some((test) => test(date));
      return needsBoth ? isDay && isWeekday : isDay || isWeekday;
    },
    isFixedTime: !minute.startsWith('*') && !hour.startsWith('*') && hours.length < 24,
  };
}

function dayTest(item: string): DayTest {
  if (item === 'l') return ({ day, lastDay }) => day === lastDay;

  const days = rangeOf(fields.day, item === '?' ? '*' : item);
  return ({ day }) => days.includes(day);
}

function weekdayTest(item: string): DayTest {
  const [, name, week] = /^(\w+)(?:l|#([1-5]))$/.exec(item) ?? [];
  if (name === undefined) {
    const weekdays = rangeOf(fields.weekday, item === '?' ? '*' : item);
    return ({ weekday }) => weekdays.includes(weekday);
  }

  const wanted = numberOf(fields.weekday, name) % 7;
  return ({ day, weekday, lastDay }) =>
    weekday === wanted && (week === undefined ? day + 7 > lastDay : Math.ceil(day / 7) === Number(week));
}

const valuesOf = (field: Field, list: string): number[] =>
  [...new Set(list.split(',').flatMap((item) => rangeOf(field, item)))].sort((a, b) => a - b);

function rangeOf(field: Field, item: string): number[] {
  const { what, min, max } = field;
  const match = /^(?:\*|(\w+)(?:-(\w+))?)(?:\/(\d+))?$/.exec(item);
  if (match === null) throw badCron(`the ${what} is ${shown(item)}`, 'use *, a value, a range, a step or a list');

  const [, first, last, stepText] = match;
  const step = Number(stepText ?? 1);
  // Other schedulers accept "*/90" as a minute, and then run every 60 minutes.
  const stepMax = max - min + 1;
  if (step < 1 || step > stepMax) throw badCron(`the ${what} has the step ${step}`, `use a step from 1 to ${stepMax}`);

  const from = first === undefined ? min : numberOf(field, first);
  const isOpen = first === undefined || stepText !== undefined;
  const to = last === undefined ? (isOpen ? max : from) : numberOf(field, last);
  // A range such as 22-2 or FRI-MON wraps around. Sunday has two numbers, but is one day.
  const cycle = field === fields.weekday ? 7 : stepMax;
  const span = to < from ? to + cycle - from : to - from;
  return Array.from({ length: Math.floor(span / step) + 1 }, (_, at) => min + ((from - min + at * step) % cycle));
}

function numberOf({ what, min, max, names }: Field, text: string): number {
  const named = names?.findIndex((name) => text === name || text === name.slice(0, 3)) ?? -1;
  const value = /^\d+$/.test(text) ? Number(text) : min + named;
  if (value >= min && value <= max) return value;

  const example = names === undefined ? '' : `, or a name such as ${names[1]!.slice(0, 3).toUpperCase()}`;
  throw badCron(`the ${what} is ${shown(text)}`, `use ${min} to ${max}${example}`);
}
