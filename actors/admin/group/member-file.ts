/**
 * Reads members from CSV as spreadsheets and other list managers save it, or from a plain list of addresses.
 *
 * Each row is a member or a problem with its line. A status that is not understood never subscribes a person.
 */
import { type OperationError, refused } from '../../../runtime/base/errors.ts';
import { bareAddress, csvLine, unprotected } from '../csv-cells.ts';
import { type CsvRow, csvRows, isLayoutRow, truthOf } from '../csv-rows.ts';
import type { LineProblem } from '../postfix-table.ts';
import type { ShownMember } from './shapes.ts';

export type MemberEntry = Pick<ShownMember, 'address' | 'name' | 'status'>;

export interface MemberFile {
  readonly entries: (MemberEntry & { readonly line: number })[];
  readonly problems: LineProblem[];
  readonly notes: string[];
}

const columns = {
  address:
    /^(?:member)?(?:e?mail(?:ad{1,2}resse?)?s?|ad{1,2}ress(?:es?)?)$|^(?:members?|subscriber|recipient|courriel)$/,
  name: /^(?:display|full|real|nick|member)?name$/,
  firstName: /^(?:first|given|vor)name$/,
  lastName: /^(?:last|family|sur|nach)name$/,
  status: /^(?:group|member|subscription)?status$|^(?:active|enabled|subscribed)$/,
  optOut: /^(?:unsubscribed|opt(?:ed)?out)$/,
};
type Column = keyof typeof columns;

const statuses: readonly (readonly [MemberEntry['status'], RegExp])[] = [
  ['active', /^(?:|active|enabled|subscribed|member|owner|manager)$/],
  ['bouncing', /^(?:bounc(?:ing|ed|es?)|cleaned)$/],
  ['unsubscribed', /^(?:unsubscribed|opt(?:ed)?out|disabled|inactive|banned|blocklisted)$/],
];

const separators = [',', ';', '\t', '|'];
const titleLinesMax = 20;
const nameCharactersMax = 200;

const spellingOf = (text: string): string => text.toLowerCase().replace(/[\s_"'*:.-]/g, '');
const columnOf = (title: string): Column | undefined =>
  (Object.keys(columns) as Column[]).find((column) => columns[column].test(spellingOf(title)));
const cellsOf = ({ cells }: CsvRow): string[] => cells.map((cell) => cell?.trim() ?? '');

const badLine = (line: number, problem: string, fix: string): OperationError =>
  refused('badMembers', { problem: `Line ${line} ${problem}. Nothing was imported.`, fix: `${fix}.` });

export const exportHeader = csvLine(['address', 'name', 'status']);
export const exportLine = ({ address, name, status }: MemberEntry): string => csvLine([address, name, status]);

/** @throws {OperationError} `badMembers` if the file as a whole cannot be read */
export function readMemberFile(lines: readonly string[]): MemberFile {
  const file: MemberFile = { entries: [], problems: [], notes: [] };
  const { titles, rows } = layoutOf(lines, file);
  const places = placesOf(titles, file);
  for (const row of rows) {
    const [line, cells] = [row.lineNumber, cellsOf(row)];
    // An address can begin with #.
    if ((isLayoutRow(row) && !/^#\S*@/.test(cells[0] ?? '')) || cells.join() === titles.join()) continue;
    const valueOf = (column: Column): string => unprotected(cells[places.get(column) ?? -1] ?? '');
    const entry = cells.some((cell, at) => cell !== '' && !titles[at])
      ? 'It has a value in a column without a name. Add a header row such as address,name, and quote values with a separator.'
      : entryOf(valueOf);
    if (typeof entry === 'string') file.problems.push({ line, problem: entry });
    else file.entries.push({ line, ...entry });
  }
  return file;
}

/** Returns a text for a row with a problem. */
function entryOf(valueOf: (column: Column) => string): MemberEntry | string {
  const [written, state, optOut] = [valueOf('address'), valueOf('status'), valueOf('optOut')];
  if (written === '') return 'It has no address.';
  const truth = truthOf(state);
  const named = statuses.find(([, spellings]) => spellings.test(spellingOf(state)))?.[0];
  const status = truth === null ? named : truth ? 'active' : 'unsubscribed';
  if (status === undefined) return `The status "${state}" is unknown. Write active, bouncing or unsubscribed.`;
  const name =
    valueOf('name') ||
    `${valueOf('firstName')} ${valueOf('lastName')}`.trim() ||
    (/^"?([^<>@]*?)"?\s?<[^<>]*>$/.exec(written.slice(0, 1_000))?.[1] ?? '');
  return {
    address: bareAddress(written).slice(0, 1_000),
    name: name
      .replace(/[\s\p{Cc}]+/gu, ' ')
      .trim()
      .slice(0, nameCharactersMax)
      .toWellFormed(),
    status: optOut === '' || truthOf(optOut) === false ? status : 'unsubscribed',
  };
}

/** The header is the row with the most known names. A title, or the `sep=;` of Excel, may precede it. */
function layoutOf(lines: readonly string[], file: MemberFile): { titles: string[]; rows: Iterable<CsvRow> } {
  const top = lines.slice(0, titleLinesMax);
  let best = { index: -1, separator: ',', known: 0 };
  for (const [index, line] of top.entries()) {
    for (const separator of line.includes('@') ? [] : separators) {
      const known = line.split(separator).flatMap((title) => columnOf(title) ?? []);
      if (known.includes('address') && known.length > best.known) best = { index, separator, known: known.length };
    }
  }
  if (best.index === -1) {
    const sample = lines.find((line) => line.includes('@'))?.replace(/"[^"]*"/g, '') ?? '';
    const separator = separators.find((each) => sample.includes(each)) ?? ',';
    // In `"Smith, Ann" <ann@example.org>` the quotes are not those of CSV.
    const quoted = lines.map((line) => (/^"[^"]*" *<[^<>"]*> *$/.test(line) ? `"${line.replaceAll('"', '')}"` : line));
    return { titles: ['address'], rows: csvRows(quoted, 0, separator, badLine) };
  }
  const above = top.slice(0, best.index).findIndex((line) => /^"?[^\s@]+@/.test(line));
  if (above >= 0) file.problems.push({ line: above + 1, problem: 'It is above the header row.' });
  const rows = csvRows(lines, best.index, best.separator, badLine);
  return { titles: cellsOf(rows.next().value as CsvRow), rows };
}

function placesOf(titles: readonly string[], file: MemberFile): ReadonlyMap<Column, number> {
  const places = new Map<Column, number>();
  // Beside "Email", "Address" is the street and "Member" a name.
  const mail = titles.findIndex((title) => columnOf(title) === 'address' && /mail/i.test(title));
  if (mail >= 0) places.set('address', mail);
  for (const [at, title] of titles.entries()) {
    const column = columnOf(title);
    if (column !== undefined && !places.has(column)) places.set(column, at);
  }
  if (!places.has('address'))
    throw badLine(1, 'starts a file without an address column', 'add a header such as address,name');
  const unused = titles.filter((title, at) => title !== '' && ![...places.values()].includes(at));
  if (unused.length > 0) file.notes.push(`These columns are not imported: ${unused.join(', ')}.`);
  return places;
}
