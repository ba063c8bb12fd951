/**
 * Reads suppressions from CSV as spreadsheets and other mail services save it, or from a plain list of addresses.
 *
 * Each row is imported or reported with its line. Only the address decides whether mail is stopped, so a date that cannot be
 * read causes a warning and does not cost the row.
 */
import { OperationError, refused } from '../../../../runtime/base/errors.ts';
import { safeText } from '../../../../runtime/cli/units.ts';
import {
  type NewSuppression,
  suppressedForm,
  type SuppressionReason,
  suppressionReasons,
} from '../../../tracking/suppression/protocol.ts';
import { bareAddress } from '../../../mail/table/csv-cells.ts';
import { isBareAddress, personOf } from '../../../mail/table/addresses.ts';
import type { ColumnOptions, Meaning } from '../../../mail/table/columns.ts';
import { type Outcome, readTable, type Row, SkippedRows, type TableKind } from '../../../mail/table/read-table.ts';
import type { TableFile } from '../../../mail/table/shapes.ts';
import {
  anyOf,
  decisiveHeaders,
  deleted,
  inactiveValues,
  isMarked,
  mailHeaders,
  otherMailHeaders,
  primaryHeaders,
  spellingOf,
} from '../../../mail/table/words.ts';
import { parseCsvTime } from '../../../../runtime/base/csv-time.ts';

export type ImportedEntry = Omit<NewSuppression, 'accountId'>;

interface SenderEntry {
  readonly entry: ImportedEntry;
  /** '' if the row names none. */
  readonly sender: string;
}

export type ImportedRow = { readonly lineNumber: number } & (SenderEntry | { readonly problem: string });

interface ReadOptions extends ColumnOptions {
  /** The reason of rows that have none. */
  readonly reason: SuppressionReason;
}

const reasonValues: Readonly<Record<SuppressionReason, string>> = {
  bounce: 'bounce[sd]? hardbounced? invalid cleaned',
  complaint: 'complaints? complained spam(complaint|report)? abuse',
  unsubscribe: 'unsubscribe[sd]? unsub optout',
  manual: 'manual(suppression)?',
};
const reasons = suppressionReasons.map((reason) => ({ reason, values: anyOf(reasonValues[reason]) }));

const meanings = {
  address: {
    label: 'Address',
    headers: [anyOf(mailHeaders, 'address(es)? emails emailaddresses recipient'), primaryHeaders, otherMailHeaders],
  },
  reason: {
    label: 'Reason',
    headers: [anyOf('(suppression)?reason type')],
    vague: { headers: anyOf('.*status state event'), values: anyOf(...Object.values(reasonValues)) },
  },
  sender: { label: 'Sender', headers: [anyOf('sender')] },
  created: { label: 'Date', headers: [anyOf('created(at)? date time(stamp)? lastupdatetime')], repeats: 'first' },
  mailId: { label: 'Message id', headers: [anyOf('mailid')] },
  note: { label: 'Note', headers: [anyOf('notes? comment description error')], repeats: 'first' },
  deleted,
} satisfies Record<string, Meaning>;
type Column = keyof typeof meanings;

const badLine = (number: number, problem: string, fix: string): OperationError =>
  refused('badSuppressions', { problem: `Line ${number} ${safeText(problem)}. Nothing was imported.`, fix: `${fix}.` });

/** @throws {OperationError} `badSuppressions` if the file as a whole cannot be read */
export function* readSuppressions(
  lines: Iterable<string>,
  options: ReadOptions & { readonly warn: (text: string) => void },
): Generator<ImportedRow, void, undefined> {
  const { rows, notes } = openSuppressions(lines, options, options.warn);
  const skipped = new SkippedRows();
  for (const row of rows) {
    if ('entry' in row) yield { lineNumber: row.line, ...row.entry };
    else if ('problem' in row) yield { lineNumber: row.line, problem: row.problem };
    else skipped.add(row);
  }
  for (const note of [...notes, ...skipped.notes()]) options.warn(note);
}

/** @param warn receives the first date that cannot be read, which otherwise is in the notes */
export function openSuppressions(
  lines: Iterable<string>,
  options: ReadOptions,
  warn?: (text: string) => void,
): TableFile<SenderEntry> {
  const notes: string[] = [];
  let badDates = 0;
  const kind: TableKind<Column, SenderEntry> = {
    badLine,
    meanings,
    keys: ['address'],
    // Without its sender or its reason, an entry would stop more mail than was meant.
    spellChecked: ['sender', 'reason'],
    decisiveHeaders: anyOf(
      decisiveHeaders,
      '(group|list)(id|name)? scope from sender(address|email) active enabled (un)?subscribed',
    ),
    // In Postmark, it is the recipient that is inactive.
    conditionHeaders: anyOf('inactive blocked suppressed'),
    decisiveValues: anyOf(
      inactiveValues,
      reasonValues.unsubscribe,
      '(re)?subscribed active delivered allow(ed)? whitelist(ed)? soft(bounced?)? transient temporary',
    ),
    // A status can also be the code of a bounce.
    isDecisive: (value, header) =>
      header === 'status' && !/^(?:[45]|(?:hard.?)?bounce|suppressed|blocked)/i.test(value),
    isKey: isBareAddress,
    isTable: () => true,
    readRow(row) {
      const created = row.value('created').slice(0, 100);
      const createdAtMs = created === '' ? null : parseCsvTime(created);
      if (created !== '' && createdAtMs === null && badDates++ === 0) {
        const text = `${row.line}: the date "${created}" is invalid or ambiguous; write it as 2026-03-01. Such rows get the time of the import.`;
        if (warn === undefined) notes.push(`Line ${text}`);
        else warn(`line ${text}`);
      }
      return [entryOf(row, createdAtMs, options)];
    },
    finish: () => (badDates > 1 ? [...notes, `${badDates} rows have such a date.`] : notes),
  };
  return readTable(lines, kind, options);
}

function entryOf(
  { value, values }: Row<Column>,
  createdAtMs: number | null,
  options: ReadOptions,
): Outcome<SenderEntry> {
  const written = value('address');
  if (written === '') return { problem: 'It has no address.' };
  if (values('deleted').some(isMarked)) return { skipped: 'It is marked as deleted.' };

  const spelling = spellingOf(value('reason'));
  const reason = value('reason') === '' ? options.reason : reasons.find((each) => each.values.test(spelling))?.reason;
  if (reason === undefined) {
    const skip = options.isCommand ? 'skip the column with --ignore-columns' : 'ignore the column';
    return {
      problem: `The reason "${value('reason')}" is unknown; write ${suppressionReasons.join(', ')}, or ${skip}.`,
    };
  }

  try {
    const entry: ImportedEntry = {
      address: suppressedForm(personOf(written).address),
      reason,
      ...(createdAtMs !== null && { createdAtMs }),
      ...(value('mailId') !== '' && { mailId: value('mailId').slice(0, 64) }),
      ...(value('note') !== '' && { note: value('note').slice(0, 300) }),
    };
    return { entry: { entry, sender: bareAddress(value('sender')).toLowerCase() } };
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return { problem: `"${written}": ${error.message}` };
  }
}
