/** The text form of a retention policy: `daily=7,weekly=4,monthly=12`. */
import type { KeepPolicy } from '../../../runtime/backup/repository/protocol.ts';

const periods = ['daily', 'weekly', 'monthly'] as const;

/** Also accepts `7 daily, 4 weekly` and `7d 4w 12m`. A period that is not named keeps nothing. Returns null for invalid text. */
export function parseKeepPolicy(text: string): KeepPolicy | null {
  const items = text
    .toLowerCase()
    .replaceAll(/([a-z]+)\s*[=:]\s*(\d+)/g, '$2$1')
    .replaceAll(/(\d)\s+(?=[a-z])/g, '$1')
    .split(/[\s,]+/)
    .filter((item) => item !== '');
  const counts: Partial<Record<keyof KeepPolicy, number>> = {};
  for (const item of items) {
    const [, count, name] = /^(\d{1,4})([a-z]+)$/.exec(item) ?? [];
    const period = periods.find((each) => each === name || each[0] === name);
    if (period === undefined || period in counts) return null;
    counts[period] = Number(count);
  }
  return items.length === 0 ? null : { daily: 0, weekly: 0, monthly: 0, ...counts };
}

export const formatKeepPolicy = (policy: KeepPolicy): string =>
  periods.map((period) => `${period}=${policy[period]}`).join(',');
