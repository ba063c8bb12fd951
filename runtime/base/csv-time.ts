/** Reads a date or time as spreadsheets and mail services write it. A time without an offset is UTC. */

const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const clockTime =
  /[T ,]+(\d\d?):(\d\d)(?::(\d\d(?:[.,]\d+)?))? ?([ap]m)? ?(?:Z|UTC|GMT)? ?(?:([+-])(\d\d):?(\d\d)?)?$/i;

type Day = readonly [year: number, month: number, day: number];

/** Returns milliseconds since 1970, or null if the text is no date or could be either of two, as 01/02/2026 is. */
export function parseCsvTime(given: string): number | null {
  const text = given.replace(/\s+/g, ' ');
  if (/^\d{10}(?:\d{3})?$/.test(text)) return Number(text.padEnd(13, '0'));
  const time = clockTime.exec(text);
  const day = dayOf(text.slice(0, time?.index));
  if (day === null || day[0] < 1970) return null;
  const dayMs = Date.UTC(day[0], day[1] - 1, day[2]);
  // `Date.UTC` reads February 30 as a day in March.
  if (new Date(dayMs).getUTCMonth() !== day[1] - 1) return null;
  const [, hours = '0', minutes = '0', seconds = '0', half, sign, zoneHours = '0', zoneMinutes = '0'] = time ?? [];
  const hour = half === undefined ? Number(hours) : (Number(hours) % 12) + (half.toLowerCase() === 'pm' ? 12 : 0);
  const second = Number(seconds.replace(',', '.'));
  if (hour > 23 || Number(minutes) > 59 || second >= 61) return null;
  const offset = (sign === '-' ? -1 : 1) * (Number(zoneHours) * 60 + Number(zoneMinutes));
  return Math.max(0, dayMs + (hour * 60 + Number(minutes) - offset) * 60_000 + Math.round(second * 1_000));
}

function dayOf(text: string): Day | null {
  const parts = text.replace(/^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? /i, '').split(/[-/., ]+/);
  if (parts.length !== 3) return null;
  const [a = NaN, b = NaN, c = NaN] = parts.map((part) => (/^\d{1,4}$/.test(part) ? Number(part) : NaN));
  const [firstMonth = 0, secondMonth = 0] = parts.map((part) => months.indexOf(part.slice(0, 3).toLowerCase()) + 1);
  if (a > 31) return [a, secondMonth || b, c];
  if (firstMonth > 0) return [c, firstMonth, b];
  if (secondMonth > 0) return [c, secondMonth, a];
  if (a > 12 || a === b || text.includes('.')) return [c, b, a];
  return b > 12 ? [c, a, b] : null;
}
