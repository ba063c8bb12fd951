/** The options `--since`, `--until` and `--at`. */
import { dayMs, parseDuration } from '../base/durations.ts';
import { wrongUsage } from './codes.ts';
import { formatTime, safeText } from './units.ts';
import { parseCsvTime } from '../base/csv-time.ts';
import type { Input } from './input.ts';

/**
 * Accepts a duration before now, or an unambiguous date or time. A time without an offset or a zone is UTC, as in all output.
 * @throws {OperationError} `wrongUsage`
 */
export function parseTimeOption(flag: '--since' | '--until' | '--at', text: string, nowMs: number): number {
  const agoMs = /^[\d.\s]*$/.test(text) ? null : parseDuration(text.replace(/\s+ago$/i, ''));
  if (agoMs !== null && agoMs > 0) return Math.max(0, nowMs - agoMs);
  const ms = parseMoment(text.trim().replaceAll(/\s+/g, ' '), nowMs);
  if (ms === null) {
    throw wrongUsage(
      `${flag} must be a duration such as 2h, or a time such as 2026-03-01T14:00Z or "yesterday 14:00 Europe/Berlin", not "${text}".`,
    );
  }
  if (flag !== '--until' && ms > nowMs) {
    throw wrongUsage(
      `${flag} ${text} is in the future: it is now ${formatTime(nowMs)}. A time without an offset is UTC.`,
    );
  }
  return Math.max(0, ms);
}

function parseMoment(text: string, nowMs: number): number | null {
  if (text.toLowerCase() === 'now') return nowMs;
  if (/^(?:0\d{3}|1[0-8]\d\d|19[0-6]\d)-\d\d-\d\d/.test(text)) return Number.isNaN(Date.parse(text)) ? null : 0;
  const [, local = text, zone] = /^([^+]*[\dmy]) ([a-z]+\/[\w/+-]+)$/i.exec(text) ?? [];
  const offsetNowMs = offsetMsOf(zone, nowMs);
  if (offsetNowMs === null) return null;

  const dated = local.replace(/^(?:today|(yesterday))(?: at)? ?|^(?=\d\d?:\d\d)/i, (_, yesterday?: string) => {
    const day = new Date(nowMs + offsetNowMs - (yesterday === undefined ? 0 : dayMs));
    return `${day.toISOString().slice(0, 10)} `;
  });
  const wallMs = parseCsvTime(dated.trim().replace(/ 24:00|T24:00/i, ' 00:00'));
  if (wallMs === null) return null;
  const shownMs = wallMs + (/[T ]24:00/i.test(dated) ? dayMs : 0);

  // Daylight saving repeats some times, of which the first counts, and skips others.
  const candidates = [-dayMs, dayMs].map((apartMs) => shownMs - offsetMsOf(zone, shownMs + apartMs)!);
  return candidates.find((ms) => offsetMsOf(zone, ms) === shownMs - ms) ?? null;
}

/** Returns null for an unknown zone. */
function offsetMsOf(timeZone: string | undefined, ms: number): number | null {
  if (timeZone === undefined) return 0;
  try {
    const shown = new Date(ms).toLocaleString('sv', { timeZone }).replace(' ', 'T');
    return Date.parse(`${shown}Z`) - Math.floor(ms / 1_000) * 1_000;
  } catch {
    return null;
  }
}

/** @param intoDayMs is added to a date without a time */
export function timeOption(input: Input, name: string, intoDayMs: number): number | null {
  const text = input.option(name)?.trim();
  if (text === undefined) return null;
  const [, day = '', clock] =
    /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d))?$/.exec(text) ?? [];
  const ms = day === '' ? Number.NaN : Date.parse(text);
  // Date.parse reads 30 February as a day in March.
  if (Number.isNaN(ms) || !formatTime(Date.parse(day)).startsWith(day)) {
    throw wrongUsage(`--${name} must be a date such as 2031-07-14 or 2031-07-14T18:00+02:00, not "${safeText(text)}".`);
  }
  return clock === undefined ? ms + intoDayMs : ms;
}
