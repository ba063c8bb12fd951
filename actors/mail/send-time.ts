/** The time at which a scheduled message is to be sent, as a client gives it. */
import { dayMs } from '../../runtime/base/durations.ts';
import { refused } from '../../runtime/base/errors.ts';
import { firstFieldValue } from './header-fields.ts';

const fieldName = 'x-ringpost-send-at';
export const aheadDaysMax = 30;
const rfc3339 = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/;

/** Returns the time in the first `X-Ringpost-Send-At` field, or null if there is none. @throws {OperationError} `badSendTime` */
export function sendTimeOf(bytes: Uint8Array, nowMs: number): number | null {
  const value = firstFieldValue(bytes, fieldName);
  return value === null ? null : parseSendTime(value, nowMs);
}

/**
 * The offset is required, because the client's time zone is not known. A past time means now.
 * @throws {OperationError} `badSendTime`
 */
export function parseSendTime(text: string, nowMs: number): number {
  const upper = text.toUpperCase();
  const [, day] = rfc3339.exec(upper) ?? [];
  const atMs = day === undefined ? Number.NaN : Date.parse(upper);
  // `Date.parse` reads February 30 as a day in March.
  const isValid = atMs >= 0 && new Date(day!).toISOString().startsWith(day!);
  if (isValid && atMs <= nowMs + aheadDaysMax * dayMs) return atMs;
  throw refused('badSendTime', {
    problem: `The send time ${JSON.stringify(text.slice(0, 60))} is not a valid time within the next ${aheadDaysMax} days.`,
    fix: isValid ? 'give an earlier time.' : 'give a date, a time and an offset, such as 2027-03-01T09:00:00Z.',
  });
}
