/** The grammar for durations in settings, configuration keys and command options. In the program a duration is milliseconds. */
export const minuteMs = 60_000;
export const hourMs = 60 * minuteMs;
export const dayMs = 24 * hourMs;

interface Unit {
  readonly ms: number;
  readonly symbol: string;
  readonly name: string;
  readonly abbreviations: readonly string[];
}

/** Largest first. There is no month: its length varies, and `m` is minutes in either letter case. */
const units: readonly Unit[] = [
  { ms: 365 * dayMs, symbol: 'y', name: 'year', abbreviations: ['yr', 'yrs'] },
  { ms: 7 * dayMs, symbol: 'w', name: 'week', abbreviations: ['wk', 'wks'] },
  { ms: dayMs, symbol: 'd', name: 'day', abbreviations: [] },
  { ms: hourMs, symbol: 'h', name: 'hour', abbreviations: ['hr', 'hrs'] },
  { ms: minuteMs, symbol: 'm', name: 'minute', abbreviations: ['min', 'mins'] },
  { ms: 1_000, symbol: 's', name: 'second', abbreviations: ['sec', 'secs'] },
  { ms: 1, symbol: 'ms', name: 'millisecond', abbreviations: ['msec', 'msecs'] },
];

const unitMsBySpelling: ReadonlyMap<string, number> = new Map(
  units.flatMap(({ ms, symbol, name, abbreviations }) =>
    [symbol, name, `${name}s`, ...abbreviations].map((spelling) => [spelling, ms] as const),
  ),
);

/**
 * Parses `90s`, `5 days`, `1w` or `1d12h`, with the larger unit first. A bare number is milliseconds, and `none` is 0.
 * @returns null when the text is not a duration
 */
export function parseDuration(text: string): number | null {
  const lower = text.trim().toLowerCase();
  if (lower === 'none') return 0;
  const withUnit = /^\d+(?:\.\d+)?$/.test(lower) ? `${lower}ms` : lower;
  const term = /(\d+(?:\.\d+)?)\s*([a-z]+)\s*/y;
  let totalMs = 0;
  let previousUnitMs = Number.POSITIVE_INFINITY;
  do {
    const [, amount, spelling = ''] = term.exec(withUnit) ?? [];
    const unitMs = unitMsBySpelling.get(spelling);
    if (unitMs === undefined || unitMs >= previousUnitMs) return null;
    totalMs += Number(amount) * unitMs;
    previousUnitMs = unitMs;
  } while (term.lastIndex < withUnit.length);
  const ms = Math.round(totalMs);
  return Number.isSafeInteger(ms) ? ms : null;
}

/** Formats a duration exactly, in words that `parseDuration` reads back: `3.6 seconds`, `1 day 12 hours`. */
export function durationInWords(ms: number): string {
  return termsOf(ms)
    .map(([amount, { name }]) => `${amount} ${name}${amount === 1 ? '' : 's'}`)
    .join(' ');
}

/** Formats a duration exactly, as one word that `parseDuration` reads back: `3.6s`, `1d12h`. */
export function durationInSymbols(ms: number): string {
  return termsOf(ms)
    .map(([amount, { symbol }]) => `${amount}${symbol}`)
    .join('');
}

/** Splits a duration into days, hours, minutes and seconds. The seconds carry the fraction. */
function termsOf(ms: number): (readonly [number, Unit])[] {
  const terms: (readonly [number, Unit])[] = [];
  let restMs = ms;
  for (const unit of units.filter((each) => each.ms <= dayMs)) {
    if (restMs < unit.ms) continue;
    const isLast = unit.ms < minuteMs;
    terms.push([isLast ? restMs / unit.ms : Math.floor(restMs / unit.ms), unit]);
    restMs = isLast ? 0 : restMs % unit.ms;
  }
  return terms.length > 0 ? terms : units.filter((unit) => unit.ms === 1_000).map((unit) => [0, unit]);
}
