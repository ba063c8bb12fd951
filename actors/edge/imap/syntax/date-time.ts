/** Dates of IMAP (RFC 9051 §9 date, date-time): `17-Jul-1996`, `"17-Jul-1996 02:44:25 -0700"`. */
import { BadSyntax, shown } from '../../../mail/bad-syntax.ts';

const months = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];
const datePattern = /^(\d{1,2})-([A-Za-z]{3})-(\d{4})$/;
/** Wider than the grammar: clients omit the padding of day and hour, and write the zone in other ways or not at all. */
const dateTimePattern = /^ ?(\d{1,2})-([A-Za-z]{3})-(\d{4}) +(\d{1,2}):(\d\d):(\d\d)(?: +([^ (]+))? *(?:\([^()]*\))?$/;
const offsetPattern = /^(?:GMT|UTC)?([+-]?)(\d\d):?(\d\d)$/i;
/** Hours from UTC. RFC 5322 §4.3: any other name counts as UTC. */
const zoneHours: ReadonlyMap<string, number> = new Map(
  Object.entries({ EDT: -4, EST: -5, CDT: -5, CST: -6, MDT: -6, MST: -7, PDT: -7, PST: -8 }),
);
const dayMs = 86_400_000;
/** The Gregorian calendar repeats after them. */
const daysOf400Years = 146_097;

/** Days since 1970-01-01. @throws {BadSyntax} */
export function parseDate(text: string): number {
  const found = datePattern.exec(text);
  const day = found === null ? null : dayNumber(found[1]!, found[2]!, found[3]!);
  if (day === null) throw new BadSyntax(`Invalid date ${shown(text)}; expected the format 17-Jul-1996`);
  return day;
}

/** Milliseconds since 1970. @throws {BadSyntax} */
export function parseDateTime(text: string): number {
  const found = dateTimePattern.exec(text);
  const day = found === null ? null : dayNumber(found[1]!, found[2]!, found[3]!);
  const [hour = 0, minute = 0, second = 0] = [4, 5, 6].map((group) => Number(found?.[group]));
  const zoneMinutes = zoneOffsetMinutes(found?.[7] ?? 'UTC');
  const seconds = (hour * 60 + minute) * 60 + second;
  if (day === null || zoneMinutes === null || seconds > 86_400 || minute > 59 || second > 60)
    throw new BadSyntax(`Invalid date and time ${shown(text)}; expected the format "17-Jul-1996 02:44:25 -0700"`);
  return day * dayMs + (seconds - zoneMinutes * 60) * 1000;
}

function zoneOffsetMinutes(zone: string): number | null {
  if (/^[A-Za-z]{1,5}$/.test(zone)) return (zoneHours.get(zone.toUpperCase()) ?? 0) * 60;
  const [, sign, hours, minutes] = offsetPattern.exec(zone) ?? [];
  if (sign === undefined || Number(minutes) > 59) return null;
  return (Number(hours) * 60 + Number(minutes)) * (sign === '-' ? -1 : 1);
}

/** To the second, in UTC, with the quotes. */
export function formatDateTime(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  const day = Math.floor(seconds / 86_400);
  const ofDay = seconds - day * 86_400;
  const time = `${two(Math.floor(ofDay / 3600))}:${two(Math.floor(ofDay / 60) % 60)}:${two(ofDay % 60)}`;
  return `"${dayText(day)} ${time} +0000"`;
}

/** Null when there is no such day. */
function dayNumber(dayOfMonth: string, monthName: string, year: string): number | null {
  const month = months.findIndex((name) => name.toLowerCase() === monthName.toLowerCase());
  if (month === -1) return null;
  // `Date.UTC` takes years below 100 for those after 1900.
  const ms = Date.UTC(Number(year) + 400, month, Number(dayOfMonth)) - daysOf400Years * dayMs;
  // A day that the month does not have has run over into another.
  return new Date(ms).getUTCDate() === Number(dayOfMonth) ? ms / dayMs : null;
}

let lastDay = Number.NaN;
let lastText = '';

/** Remembers the last one: messages that follow one another mostly came on one day. */
function dayText(day: number): string {
  if (day !== lastDay) {
    const date = new Date(day * dayMs);
    const year = String(date.getUTCFullYear()).padStart(4, '0');
    lastText = `${String(date.getUTCDate()).padStart(2)}-${months[date.getUTCMonth()]}-${year}`;
    lastDay = day;
  }
  return lastText;
}

const two = (number: number): string => (number < 10 ? `0${number}` : `${number}`);
