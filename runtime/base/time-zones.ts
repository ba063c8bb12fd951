/** Converts a local time in a time zone to an instant. */
import { dayMs, minuteMs } from './durations.ts';
import { LruCache } from './lru-cache.ts';

const formats = new LruCache<string, Intl.DateTimeFormat>(4);

/** As in RFC 5545, 3.3.5: a local time that occurs twice is the first, and one that is skipped has the offset before the gap. */
export function instantOf(localMs: number, format: Intl.DateTimeFormat | null): number {
  function offsetMsAt(ms: number): number {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format?.format(ms) ?? '') ?? [];
    return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * minuteMs;
  }
  const [before, after] = [localMs - offsetMsAt(localMs - dayMs), localMs - offsetMsAt(localMs + dayMs)];
  return [before, after].find((ms) => ms + offsetMsAt(ms) === localMs) ?? before;
}

/** Returns null for a zone that this version of Node.js does not know. `instantOf` then uses UTC. */
export function formatIn(timeZone: string): Intl.DateTimeFormat | null {
  try {
    const format = formats.get(timeZone) ?? new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    formats.set(timeZone, format);
    return format;
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}
