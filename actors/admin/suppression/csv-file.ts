/**
 * Reads suppressions from CSV as spreadsheets and other mail services save it, or from a plain list of addresses.
 *
 * Each row is imported or reported with its line. Only the address decides whether mail is stopped, so a date that cannot be
 * read causes a warning and does not cost the row.
 */
import { OperationError, refused } from '../../../runtime/base/errors.ts';
import { nearest } from '../../../runtime/base/suggest.ts';
import { safeText } from '../../../runtime/cli/units.ts';
import {
  type NewSuppression,
  suppressedForm,
  type SuppressionReason,
  suppressionReasons,
} from '../../tracking/suppression/protocol.ts';
import { bareAddress, unprotected } from '../csv-cells.ts';
import { type CsvRow, csvRows } from '../csv-rows.ts';
import { parseCsvTime } from './csv-time.ts';

export type ImportedEntry = Omit<NewSuppression, 'accountId'>;

/** `sender` is '' if the row names none. */
export type ImportedRow = { readonly lineNumber: number } & (
  | { readonly entry: ImportedEntry; readonly sender: string }
  | { readonly problem: string }
);

export interface ReadOptions {
  /** The reason of rows that have none. */
  readonly reason: SuppressionReason;
  readonly ignoredColumns: readonly string[];
  warn(text: string): void;
}

const spellingOf = (name: string): string => name.toLowerCase().replace(/[\s_"'*:.-]/g, '');

function bySpelling<Name extends string>(table: Readonly<Record<Name, string>>): ReadonlyMap<string, Name> {
  const names = Object.keys(table) as Name[];
  return new Map(names.flatMap((name) => table[name].split(' ').map((spelling) => [spelling, name] as const)));
}

const columns = bySpelling({
  address: 'address addresses email emails emailaddress emailaddresses mail mailaddress recipient',
  reason: 'reason suppressionreason type',
  sender: 'sender',
  created: 'created createdat date time timestamp lastupdatetime',
  mailId: 'mailid',
  note: 'note notes comment description error',
});
type Column = typeof columns extends ReadonlyMap<string, infer Name> ? Name : never;

const reasons = bySpelling<SuppressionReason>({
  bounce: 'bounce bounces bounced hardbounce hardbounced invalid cleaned',
  complaint: 'complaint complaints complained spam spamcomplaint spamreport abuse',
  unsubscribe: 'unsubscribe unsubscribes unsubscribed unsub optout',
  manual: 'manual manualsuppression',
});

const separators = [',', ';', '\t', '|'];
const titleLinesMax = 20;

const badLine = (number: number, problem: string, fix: string): OperationError =>
  refused('badSuppressions', { problem: `Line ${number} ${safeText(problem)}. Nothing was imported.`, fix: `${fix}.` });

interface Layout {
  readonly places: ReadonlyMap<Column, number>;
  /** Null for a plain list. */
  readonly header: CsvRow | null;
  readonly rows: Iterable<CsvRow>;
}

/** @throws {OperationError} `badSuppressions` if the file as a whole cannot be read */
export function* readSuppressions(
  lines: readonly string[],
  options: ReadOptions,
): Generator<ImportedRow, void, undefined> {
  const { places, header, rows } = layoutOf(lines, options);
  const titles = header?.cells.map((cell) => cell?.trim() ?? '') ?? ['address'];
  let badDates = 0;
  for (const { lineNumber, cells: written } of rows) {
    const cells = written.map((cell) => cell?.trim() ?? '');
    if (isLayoutOnly(cells, titles)) continue;
    if (cells.some((cell, at) => cell !== '' && !titles[at])) {
      const fix =
        header === null
          ? 'write one address per line, or add a header row'
          : 'put a value that contains the separator in quotes';
      yield { lineNumber, problem: `It has a value in a column without a name; ${fix}.` };
      continue;
    }
    const valueOf = (column: Column): string => unprotected(cells[places.get(column) ?? -1] ?? '');
    const created = valueOf('created');
    const createdAtMs = created === '' ? null : parseCsvTime(created);
    if (created !== '' && createdAtMs === null && badDates++ === 0) {
      options.warn(
        `line ${lineNumber}: the date "${created}" is invalid or ambiguous; write it as 2026-03-01. Such rows get the time of the import.`,
      );
    }
    yield rowOf(lineNumber, valueOf, createdAtMs, options);
  }
  if (badDates > 1) options.warn(`${badDates} rows have such a date.`);
}

/** True for an empty row, a comment, the row count of an SQL client, a rule, or a repeated header. */
function isLayoutOnly(cells: readonly string[], titles: readonly string[]): boolean {
  const [first = ''] = cells;
  // An address can begin with #.
  if (/^(?:#\s|#[^@]*$|```|\(\d+ rows?\)$)/.test(first)) return true;
  return cells.every((cell) => /^[-+=:]*$/.test(cell)) || cells.every((cell, at) => cell === (titles[at] ?? ''));
}

function rowOf(
  lineNumber: number,
  valueOf: (column: Column) => string,
  createdAtMs: number | null,
  options: ReadOptions,
): ImportedRow {
  const [written, mailId, note] = [valueOf('address'), valueOf('mailId'), valueOf('note')];
  const reason = valueOf('reason') === '' ? options.reason : reasons.get(spellingOf(valueOf('reason')));
  if (written === '') return { lineNumber, problem: 'It has no address.' };
  if (reason === undefined) {
    const fix = `write ${suppressionReasons.join(', ')}, or skip the column with --ignore-columns`;
    return { lineNumber, problem: `The reason "${valueOf('reason')}" is unknown; ${fix}.` };
  }
  try {
    const entry: ImportedEntry = {
      address: suppressedForm(bareAddress(written)),
      reason,
      ...(createdAtMs !== null && { createdAtMs }),
      ...(mailId !== '' && { mailId: mailId.slice(0, 64) }),
      ...(note !== '' && { note: note.slice(0, 300) }),
    };
    return { lineNumber, entry, sender: bareAddress(valueOf('sender')).toLowerCase() };
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return { lineNumber, problem: `"${written}": ${error.message}` };
  }
}

function layoutOf(lines: readonly string[], options: ReadOptions): Layout {
  const top = lines.slice(0, titleLinesMax);
  // The header is the row with the most known names. A title, or the `sep=;` of Excel, may precede it.
  let best = { index: -1, separator: ',', known: 0 };
  for (const [index, line] of top.entries()) {
    for (const separator of separators) {
      const names = line.split(separator).flatMap((cell) => columns.get(spellingOf(cell)) ?? []);
      if (names.includes('address') && names.length > best.known && !line.includes('@'))
        best = { index, separator, known: names.length };
    }
  }
  if (best.index === -1) return plainList(lines);
  const above = top.slice(0, best.index).findIndex((line) => line.includes('@'));
  if (above >= 0) options.warn(`line ${above + 1} is above the header and is not imported.`);
  const rows = csvRows(lines, best.index, best.separator, badLine);
  const header = rows.next().value as CsvRow;
  return { places: placesOf(header, options), header, rows };
}

function plainList(lines: readonly string[]): Layout {
  const first = lines.findIndex((line) => line.includes('@') && !/^#\s/.test(line));
  const sample = lines[first] ?? '';
  const separator = separators.find((each) => sample.replace(/"[^"]*"/g, '').includes(each)) ?? ',';
  const [row] = csvRows([sample], 0, separator, (_, problem, fix) => badLine(first + 1, problem, fix));
  if (row?.cells.slice(1).some((cell) => cell?.trim())) {
    throw badLine(
      first + 1,
      'has several columns, but no header row names the address column',
      'add a first line such as address,reason',
    );
  }
  return { places: new Map([['address', 0]]), header: null, rows: csvRows(lines, 0, separator, badLine) };
}

function placesOf({ cells, lineNumber }: CsvRow, options: ReadOptions): ReadonlyMap<Column, number> {
  const places = new Map<Column, number>();
  const ignored = new Set(options.ignoredColumns.map(spellingOf));
  const unused: string[] = [];
  for (const [at, cell] of cells.entries()) {
    const title = cell?.trim() ?? '';
    const spelling = spellingOf(title);
    if (spelling === '' || ignored.has(spelling)) continue;
    const column = columns.get(spelling);
    // Without its sender or its reason, an entry would stop more mail than was meant.
    const similar = column === undefined && spelling !== 'gender' ? nearest(spelling, ['sender', 'reason']) : null;
    if (similar !== null)
      throw badLine(
        lineNumber,
        `has the unknown column "${title}"`,
        `write "${similar}", or name it in --ignore-columns`,
      );
    if (column !== undefined && !places.has(column)) places.set(column, at);
    else if (column === undefined || column === 'created' || column === 'note') unused.push(title);
    else throw badLine(lineNumber, `has two columns for "${column}"`, 'remove one, or name it in --ignore-columns');
  }
  if (unused.length > 0) options.warn(`these columns are not imported: ${unused.join(', ')}.`);
  return places;
}
