/** Reads a Date field (RFC 5322 §3.3, §4.3), including the obsolete and malformed forms that mail clients write. */

const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
/** RFC 5322 §4.3, in hours east of UTC. Any other name counts as UTC. */
const namedZones: ReadonlyMap<string, number> = new Map(
  Object.entries({ edt: -4, est: -5, cdt: -5, cst: -6, mdt: -6, mst: -7, pdt: -7, pst: -8 }),
);
const charactersMax = 200;

/** `3 Feb 2025`, `Feb 3 10:00:00 2025` and `2025-02-03`. */
const dateForms = [
  /(?<!\d)(?<day>\d{1,2})[\s-]*(?<month>[a-z]{3})[a-z.,]*[\s-]*(?<year>\d{2,4})(?![\d:])/,
  /(?<month>[a-z]{3})[a-z.]*\s+(?<day>\d{1,2}),?\s+(?:[\d:]{4,8}\s+(?:[a-z]+\s+)?)?(?<year>\d{4})/,
  /(?<year>\d{4})-(?<month>\d\d)-(?<day>\d\d)/,
];
const timeForm = /[\st](\d{1,2}) *[:.] *(\d\d?)(?: *[:.] *(\d\d?)(?:\.\d+)?)?\s*(?:([ap])m\b)?(.*)/;

const cleaned = (field: string | null): string =>
  (field ?? '')
    .slice(0, charactersMax)
    .replace(/\([^()]*\)/g, ' ')
    .toLowerCase();

/** Days since 1970-01-01, ignoring time and zone (RFC 9051 §6.4.4 SENTON); NaN if the field has no date. */
export const sentDayOf = (field: string | null): number => dayOf(cleaned(field));

/** Seconds since 1970 in UTC; NaN if the field has no date. An invalid time counts as midnight (RFC 5256 §2.2). */
export function sentSecondsOf(field: string | null): number {
  const text = cleaned(field);
  const midnight = dayOf(text) * 86_400;
  const [, hour = '0', minute = '0', second = '0', half, zone = ''] = timeForm.exec(text) ?? [];
  if (Number(hour) > 23 || Number(minute) > 59 || Number(second) > 60) return midnight;
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (half === 'p' ? 12 : 0);
  return midnight + hours * 3_600 + (Number(minute) - zoneMinutes(zone)) * 60 + Number(second);
}

/** The offset of the field's zone, in minutes east of UTC. */
export const sentZoneMinutesOf = (field: string): number => zoneMinutes(timeForm.exec(cleaned(field))?.[5] ?? '');

function dayOf(text: string): number {
  for (const form of dateForms) {
    const { day = '', month = '', year = '' } = form.exec(text)?.groups ?? {};
    const index = /^\d/.test(month) ? Number(month) - 1 : months.indexOf(month);
    if (index < 0 || index > 11 || Number(day) < 1 || Number(day) > 31) continue;
    // RFC 5322 §4.3: years of two or three digits count from 1900, except 00 to 49.
    const century = year.length === 4 ? 0 : year.length === 2 && Number(year) < 50 ? 2000 : 1900;
    return Date.UTC(century + Number(year), index, Number(day)) / 86_400_000;
  }
  return Number.NaN;
}

function zoneMinutes(zone: string): number {
  const [, sign, hours, minutes] = /([+-])(\d\d?):?(\d\d)(?!\d)/.exec(zone) ?? [];
  if (sign !== undefined) return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
  return 60 * (namedZones.get(/[a-z]+/.exec(zone)?.[0] ?? '') ?? 0);
}
