/** The search of `ringpost trace`: finds mail by sender, recipient, time and outcome in the mail events of all log stores. */
import { domainToASCII, domainToUnicode } from 'node:url';
import { z } from 'zod';
import type { Cli, OptionSpec } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import type { Input } from '../../../runtime/cli/input.ts';
import type { Column } from '../../../runtime/cli/table.ts';
import type { FieldCondition } from '../../../runtime/observe/logs/api.ts';
import type { LogRecord } from '../../../runtime/observe/logs/record.ts';
import { mailEventNames } from '../../operations/mail-log/fields.ts';
import { adminRow } from '../admin-context.ts';
import type { MissingNode } from './cluster-search.ts';
import {
  periodArgs,
  periodFilter,
  periodOptions,
  readChoice,
  readPeriod,
  safeJson,
  warnOfMissing,
} from './search-options.ts';
import { findVisibleLines } from './visible-lines.ts';

interface FoundMail {
  /** The newest matching event of each message and recipient, oldest first. */
  readonly hits: readonly LogRecord[];
  readonly hasMore: boolean;
  readonly missingNodes: readonly MissingNode[];
}

const hitsDefault = 50;
const hitsMax = 5_000;
const addressText = z.string().min(1).max(1_000).nullable().default(null);

const traceSearch = adminRow({
  name: 'trace-search',
  permission: 'trace.read',
  summary: 'Find messages by sender, recipient, time and outcome',
  args: z.strictObject({
    ...periodArgs,
    from: addressText,
    to: addressText,
    outcome: z.enum(mailEventNames).nullable().default(null),
    limit: z.int().min(1).max(hitsMax),
  }),
  async run(context, { from, to, outcome, limit, ...period }): Promise<FoundMail> {
    // An `accepted` line names no recipient, but every later event shows that the message was accepted.
    const events = mailEventNames.filter((event) =>
      outcome === 'accepted' ? event !== 'refused' : outcome === null || event === outcome,
    );
    const fields = [
      ...addressCondition('from', from),
      ...addressCondition('to', to),
      { names: ['event'], values: events },
    ];
    // Up to half of the lines are `accepted` lines, which a later event replaces.
    const search = { filter: { ...periodFilter(period), fields }, limit: 2 * limit, distinctBy: ['mailId', 'to'] };
    const { lines, hasMore, missingNodes } = await findVisibleLines(context, search);
    const hits = newestEvents(lines);
    return { hits: hits.slice(-limit), hasMore: hasMore || hits.length > limit, missingNodes };
  },
});

export const mailSearchAdmin = [traceSearch];

/** Accepts an address, a domain with or without `@`, or `<>` for the null sender. */
function addressCondition(name: 'from' | 'to', given: string | null): FieldCondition[] {
  if (given === null) return [];
  const text = given.trim().replace(/^[^<]*<(.*)>$/, '$1');
  if (text === '') return [{ names: [name], values: [''] }];
  const at = text.lastIndexOf('@');
  const [local, domain] = [text.slice(0, Math.max(0, at)), text.slice(at + 1)];
  const spellings = new Set([domain, domainToASCII(domain) || domain, domainToUnicode(domain) || domain]);
  return [{ names: [name], values: [...spellings].map((each) => `${local}@${each}`), isSuffix: local === '' }];
}

function newestEvents(lines: readonly LogRecord[]): LogRecord[] {
  const withOutcome = new Set(lines.filter(({ event }) => event !== 'accepted').map(({ mailId }) => mailId));
  const newest = new Map<string, LogRecord>();
  for (const line of lines) {
    if (line.event === 'accepted' && withOutcome.has(line['mailId'])) continue;
    const key = JSON.stringify([line['mailId'], line['to']]);
    newest.delete(key);
    newest.set(key, line);
  }
  return [...newest.values()];
}

export const mailSearchOptions: readonly OptionSpec[] = [
  { flags: '--from <address>', summary: 'search by envelope sender: an address, a domain, or "<>"' },
  { flags: '--to <address>', summary: 'search by envelope recipient: an address or a domain' },
  ...periodOptions,
  { flags: '--outcome <event>', summary: `search by event: ${mailEventNames.join(', ')}` },
];

export const isMailSearch = (input: Input): boolean =>
  ['from', 'to', 'since', 'until', 'outcome'].some((name) => input.option(name) !== null);

/** The fields of a mail event are never objects. */
const textOf = (hit: LogRecord, name: string): string => String((hit[name] as string | number | undefined) ?? '');

const detailFields = ['action', 'folder', 'status', 'code', 'enhanced', 'reply', 'reason', 'target'];

const columns: readonly Column<LogRecord>[] = [
  { title: 'TIME', cell: ({ time }) => time },
  { title: 'ID', cell: (hit) => textOf(hit, 'mailId') },
  { title: 'OUTCOME', cell: (hit) => textOf(hit, 'event') },
  { title: 'FROM', cell: (hit) => (hit['from'] === '' ? '<>' : textOf(hit, 'from') || '-') },
  { title: 'TO', cell: (hit) => textOf(hit, 'to') || '-' },
  {
    title: 'DETAIL',
    // The code is 0 when no server replied.
    cell: (hit) => detailFields.flatMap((name) => (hit[name] ? [textOf(hit, name)] : [])).join(' '),
  },
];

export async function searchMail(cli: Cli, input: Input): Promise<void> {
  const [from, to] = [input.option('from'), input.option('to')];
  if (from === '' || to === '') {
    throw wrongUsage({
      problem: `--${from === '' ? 'from' : 'to'} is empty.`,
      fix: 'give an address or a domain. The sender of bounces is "<>".',
    });
  }
  const limit = Math.min(hitsMax, input.wholeNumber('last', 1) ?? hitsDefault);
  const outcome = readChoice(input, 'outcome', mailEventNames);
  const found = await cli.node.call(traceSearch, { ...readPeriod(cli, input), from, to, outcome, limit });
  if (cli.isJson) return await cli.io.out(`${safeJson(found, 2)}\n`);
  await cli.printList({ rows: found.hits, columns, empty: 'No mail in the log stores matches.' });
  const newest = found.hits.at(-1);
  if (newest !== undefined) {
    if (found.hasMore) cli.note('These are the newest results. See more with --last or --until.');
    cli.note(`For the full trace of a message, give its id: ringpost trace ${textOf(newest, 'mailId')}`);
  }
  warnOfMissing(cli, found.missingNodes);
}
