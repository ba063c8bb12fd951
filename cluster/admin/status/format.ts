/** Formats for times, durations and shard lists on the cluster's screens. */
import { formatTime } from '../../../runtime/cli/units.ts';

/** `14:03:07Z`, with the date if it is not today. */
export function formatMoment(ms: number, nowMs: number): string {
  const [day = '', time = ''] = formatTime(ms).split('T');
  const short = `${time.slice(0, 8)}Z`;
  return formatTime(nowMs).startsWith(day) ? short : `${day} ${short}`;
}

/** `0.4 s`, `10.0 min`, `3.5 h`, `2.0 d`. */
export function formatSpan(ms: number): string {
  if (ms < 120_000) return `${(ms / 1_000).toFixed(1)} s`;
  if (ms < 7_200_000) return `${(ms / 60_000).toFixed(1)} min`;
  return ms < 172_800_000 ? `${(ms / 3_600_000).toFixed(1)} h` : `${(ms / 86_400_000).toFixed(1)} d`;
}

const rangesMax = 12;

/** `0-3 7 9-12 …`, shortened to fit one line. */
export function rangesOf(numbers: readonly number[]): string {
  const ranges: { first: number; last: number }[] = [];
  for (const number of numbers) {
    const open = ranges.at(-1);
    if (open?.last === number - 1) open.last = number;
    else ranges.push({ first: number, last: number });
  }
  const shown = ranges.slice(0, rangesMax).map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`));
  return [...shown, ...(ranges.length > rangesMax ? ['…'] : [])].join(' ') || '-';
}
