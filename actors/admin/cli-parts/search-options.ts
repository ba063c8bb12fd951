/** The options and the output that `ringpost logs` and the search of `ringpost trace` share. */
import { z } from 'zod';
import type { Cli, OptionSpec } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import type { Input } from '../../../runtime/cli/input.ts';
import { safeText } from '../../../runtime/cli/units.ts';
import { parseTimeOption } from '../../../runtime/cli/time-option.ts';
import type { MissingNode } from '../mail-flow/logs/cluster-search.ts';

export const periodOptions: readonly OptionSpec[] = [
  {
    flags: '--since <time>',
    summary: 'start of the period: a duration before now (2h), or a time (2026-03-01T14:00Z)',
  },
  { flags: '--until <time>', summary: 'end of the period, in the same forms' },
];

export const periodArgs = { sinceMs: z.number().default(0), untilMs: z.number().nullable().default(null) };

export interface Period {
  readonly sinceMs: number;
  readonly untilMs: number | null;
}

/** @throws {OperationError} `wrongUsage` */
export function readPeriod({ clock }: Cli, input: Input): Period {
  const [since, until, nowMs] = [input.option('since'), input.option('until'), clock.nowMs()];
  const sinceMs = since === null ? 0 : parseTimeOption('--since', since, nowMs);
  const untilMs = until === null ? null : parseTimeOption('--until', until, nowMs);
  if (untilMs !== null && untilMs < sinceMs) {
    throw wrongUsage({ problem: `--until ${until} is before --since ${since}.`, fix: 'swap the two values.' });
  }
  return { sinceMs, untilMs };
}

export const periodFilter = ({ sinceMs, untilMs }: Period) => (untilMs === null ? { sinceMs } : { sinceMs, untilMs });

/** Reads an option that takes one of `values`, in any letter case and with or without hyphens. @throws `wrongUsage` */
export function readChoice<Value extends string>(input: Input, name: string, values: readonly Value[]): Value | null {
  const text = input.option(name);
  if (text === null) return null;
  const value = values.find((each) => each.toLowerCase() === text.toLowerCase().replaceAll('-', ''));
  if (value === undefined) throw wrongUsage(`--${name} must be one of ${values.join(', ')}, not "${text}".`);
  return value;
}

export function warnOfMissing(cli: Cli, missingNodes: readonly MissingNode[]): void {
  for (const { text } of missingNodes) cli.note(`warning: The result may be incomplete: ${safeText(text)}`);
}

/** JSON leaves C1 controls and bidirectional overrides as they are. Escaping them keeps it valid, and safe for a terminal. */
export const safeJson = (value: unknown, indent = 0): string => safeText(JSON.stringify(value, null, indent), '\n');
