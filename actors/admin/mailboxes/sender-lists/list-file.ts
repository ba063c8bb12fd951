/**
 * Reads a block or allow list as people save it: one sender per line (Outlook), CSV with or without a header row, a Postfix access
 * table (access(5)), or the lists of SpamAssassin. Every line that is not layout becomes entries or a problem.
 */
import { OperationError, refused } from '../../../../runtime/base/errors.ts';
import { parseNetwork } from '../../../../runtime/base/ip-networks.ts';
import { badListEntry, parsePattern, unlessInvalid } from '../../../inbound/inspect/lists/patterns.ts';
import type { ListName, NewEntry } from '../../../inbound/sender-lists/protocol.ts';
import { safeText } from '../../../../runtime/base/safe-text.ts';
import { parseDomain } from '../../../mail/address.ts';
import { bareAddress, unprotected } from '../../../mail/table/csv-cells.ts';
import { rowCharactersMax, truthOf } from '../../../mail/csv-rows.ts';
import {
  isPattern,
  keyAndValue,
  type LineProblem,
  type LogicalLine,
  logicalLines,
} from '../../../mail/table/postfix-table.ts';
import { parseCsvTime } from '../../../../runtime/base/csv-time.ts';
import { peopleOf, personOf } from '../../../mail/table/addresses.ts';
import type { ColumnOptions, Meaning } from '../../../mail/table/columns.ts';
import type { Lookahead } from '../../../mail/table/layout.ts';
import { readTable, type Row, SkippedRows, type TableKind } from '../../../mail/table/read-table.ts';
import type { RowResult, TableFile } from '../../../mail/table/shapes.ts';
import {
  anyOf,
  decisiveHeaders,
  deleted,
  inactiveValues,
  isMarked,
  mailHeaders,
  spellingOf,
  truthValues,
} from '../../../mail/table/words.ts';
import { checkedEntry, type GivenEntry, type Owner } from '../../../people/sender-lists/list-stores.ts';

interface ScopedEntry {
  readonly entry: NewEntry;
  /** Absent unless the file names the domain whose list has the entry. */
  readonly domain?: string;
}

interface SenderOptions extends ColumnOptions {
  readonly list: ListName;
  readonly owner: Owner;
  /** Reads a network beside a sender as an entry of its own. In a file it may be meant to limit that sender. */
  readonly mixesNetworks?: boolean;
}

export interface ListFile {
  readonly entries: ScopedEntry[];
  readonly problems: LineProblem[];
  /** The lines that the file itself assigns to the other list. */
  readonly otherLines: number[];
  readonly warnings: string[];
}

type Found = GivenEntry & { readonly list?: ListName; readonly scope?: string };

const blockValues =
  'block(ed)? den(y|ied) reject(ed)? discard (black|block|deny)list(ed|from)? blockedsenders? blockier(en|t)';
const allowValues =
  'allow(ed)? ok permit(ted)? accept(ed)? safe trust(ed)? approved (white|allow|safe|welcome)list(ed|from)? (safe|allowed|trusted)senders? erlaub(en|t) zulassen';
const blockWords = anyOf(blockValues, String.raw`5\d\d`);
const allowWords = anyOf(allowValues);
const listWords = anyOf(blockValues, allowValues);
const decisiveValues = anyOf(
  blockValues,
  allowValues,
  inactiveValues,
  'white black pass bypass unblock(ed)? (do)?not(block|spam|junk) neverblock always(allow|block) quarantine outbound url filehash',
);

const listed = '(senders?(anddomains)?|(sender)?domains?|address(es)?|emails?)?';
const meanings = {
  sender: {
    label: 'Sender',
    headers: [
      anyOf(
        mailHeaders,
        'senders? sender(address|email) absender (email)?address(es)? emails from domains? value entry',
      ),
    ],
    repeats: 'all',
  },
  blocked: {
    label: 'Blocked sender',
    headers: [anyOf(`(blocked|(black|block|deny)list(ed)?)${listed}`)],
    repeats: 'all',
  },
  allowed: {
    label: 'Allowed sender',
    headers: [anyOf(`(allowed|safe|trusted|approved|(white|allow|safe)list(ed)?)${listed}`)],
    repeats: 'all',
  },
  network: { label: 'Network', headers: [anyOf('networks? ips? ipaddress cidr client')], repeats: 'all' },
  scope: { label: 'For the domain', headers: [anyOf('scope object')], repeats: 'all' },
  list: {
    label: 'Block or allow',
    headers: [anyOf('list action')],
    vague: {
      headers: anyOf('(list|entry|rule)?type? option status state policy rule verdict category kind aktion'),
      values: listWords,
    },
    repeats: 'all',
  },
  note: { label: 'Note', headers: [anyOf('notes? comments? reason description')], repeats: 'all' },
  expires: {
    label: 'Expiry date',
    headers: [anyOf('expires(at|on)? expir(y|ation)(date)? (valid)?until removeon')],
    repeats: 'all',
  },
  enabled: { label: 'In force (yes or no)', headers: [anyOf('(is)?(enabled|active)')] },
  deleted,
} satisfies Record<string, Meaning>;
type Column = keyof typeof meanings;

const forOtherList = { block: 'It belongs on the allow list.', allow: 'It belongs on the block list.' } as const;

function listOfAction(action: string): ListName | undefined {
  const spelling = spellingOf(action);
  if (/\.\w/.test(action)) return undefined;
  return blockWords.test(spelling) ? 'block' : allowWords.test(spelling) ? 'allow' : undefined;
}

const isSender = (text: string): boolean =>
  /[@.:]\w/.test(text) && !/[\s,;|]/.test(text) && patternOrNull(text) !== null;
const isDecisive = (text: string): boolean =>
  !/\.\w/.test(text) && (decisiveValues.test(spellingOf(text)) || truthValues.test(spellingOf(text)));

/** In capitals, as access(5) writes them, so that a note such as "hold on" is none. */
const otherAction =
  /^(?:DUNNO|HOLD|FILTER|PREPEND|REDIRECT|BCC|INFO|WARN|DEFER\w*|dunno|4\d\d|(?:permit|reject|check|defer)_\w+)$/;

/** @throws {OperationError} `badFile` if the file as a whole cannot be read */
export function readListFile(
  lines: Iterable<string>,
  list: ListName,
  owner: Owner,
  options: ColumnOptions = {},
): ListFile {
  const file: ListFile = { entries: [], problems: [], otherLines: [], warnings: [] };
  const { rows, notes } = openSenders(lines, { ...options, list, owner });
  const skipped = new SkippedRows();
  for (const row of rows) {
    if ('entry' in row) file.entries.push(row.entry);
    else if ('problem' in row) file.problems.push({ line: row.line, problem: row.problem });
    else if (row.skipped !== forOtherList[list]) skipped.add(row);
    else if (file.otherLines.at(-1) !== row.line) file.otherLines.push(row.line);
  }
  return { ...file, warnings: [...notes, ...skipped.notes()] };
}

const badLine = (line: number, problem: string, fix: string): OperationError =>
  refused('badFile', { problem: `Line ${line} ${safeText(problem)}. Nothing was imported.`, fix: `${fix}.` });

export function openSenders(lines: Iterable<string>, options: SenderOptions): TableFile<ScopedEntry> {
  const kind: TableKind<Column, ScopedEntry> = {
    badLine,
    meanings,
    keys: ['sender', 'blocked', 'allowed', 'network'],
    // Without one of these, an entry would apply to more mail than was meant.
    spellChecked: ['network', 'scope', 'expires'],
    decisiveHeaders: anyOf(
      decisiveHeaders,
      'recipients?(address|domain)? rcpt to for mailbox account username appliesto wb allow block sendinginfrastructure',
    ),
    decisiveValues,
    isDecisive: (value, header) =>
      /^(?:status|policy|verdict|option)$/.test(header)
        ? !/^(?:active|enabled)$/i.test(value)
        : options.list === 'allow' && parseNetwork(value) !== null,
    isKey: isSender,
    // Lines with a sender and then an action can be those of an access table.
    isTable: (rows) =>
      rows.every((cells) => cells.some(isDecisive) && !(isSender(cells[0]!) && listOfAction(cells[1]!))),
    guess: (columns) => (columns.length === 1 ? ['note'] : []),
    readRow(row) {
      if (row.values('deleted').some(isMarked)) return [{ skipped: 'It is marked as deleted.' }];
      const isEnabled = truthOf(row.value('enabled') || 'yes');
      if (isEnabled === null)
        return [
          { problem: `It has "${row.value('enabled')}" in the column "${row.header('enabled')}". Write yes or no.` },
        ];
      if (!isEnabled) return [{ skipped: 'It is switched off.' }];
      return resultsOf({ line: row.line, text: row.value('sender') }, () => tableEntries(row), options);
    },
    readList: (list) => plainResults(list, options),
  };
  return readTable(lines, kind, options);
}

/** @param read throws an `OperationError` for a bad line */
function resultsOf(
  { line, text }: LogicalLine,
  read: () => readonly Found[],
  { list, owner }: SenderOptions,
): RowResult<ScopedEntry>[] {
  try {
    return read().map(({ scope, ...given }) => {
      if ((given.list ?? list) !== list) return { line, text: given.sender, skipped: forOtherList[list] };
      const entry = checkedEntry(list, owner, given);
      if (scope?.includes('@', 1))
        throw badListEntry(scope, 'is one recipient, not a domain', 'add the entry to the list of that account');
      return {
        line,
        entry: { entry, ...(scope && scope.toLowerCase() !== 'server' && { domain: parseDomain(scope) }) },
      };
    });
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return [{ line, text: text.slice(0, 100), problem: error.message }];
  }
}

function tableEntries({ values, header }: Row<Column>): Found[] {
  const single = (column: Column): string | undefined => {
    const [value, other] = values(column);
    if (other !== undefined)
      throw badListEntry(other, `is a second value for "${column}"`, 'remove one of the columns');
    return value;
  };

  const [list, ...otherLists] = values('list').map(listOfAction);
  if (values('list').length > 0 && (list === undefined || otherLists.some((other) => other !== list)))
    throw badListEntry(values('list').join(', '), 'is not a list', 'write block or allow');

  const expires = single('expires')?.slice(0, 100);
  const expiresAtMs =
    expires === undefined || /^never(?: expires?)?$/i.test(expires) ? undefined : parseCsvTime(expires);
  if (expiresAtMs === null)
    throw badListEntry(expires ?? '', 'is an invalid or ambiguous date', 'write it as 2027-03-01');

  const sender = single('sender');
  const network = single('network');
  const senders: Found[] = [
    ...values('blocked').map((each) => ({ sender: each, list: list ?? 'block' })),
    ...values('allowed').map((each) => ({ sender: each, list: list ?? 'allow' })),
  ];
  // Beside a sender, a column "Allowed" has marks, and an empty cell also says something.
  const marks = header('blocked') ?? header('allowed');
  if (sender !== undefined && marks !== null)
    throw badListEntry(sender, `is ambiguous beside the column "${marks}"`, 'use a column "list" with block or allow');
  if (sender !== undefined) senders.push({ sender });

  const shared = { note: values('note').join('; '), expiresAtMs, scope: single('scope') ?? '', ...(list && { list }) };
  if (senders.length > 0)
    return senders.map((each) => ({ ...shared, ...each, sender: personOf(each.sender).address, network }));
  if (network === undefined) throw refused('badListEntry', 'It has no sender.');
  return [{ ...shared, sender: bareAddress(network) }];
}

/** A heading such as "Safe senders" decides the list of the lines below it. Other titles may precede the first heading. */
function* plainResults(lines: Lookahead<string>, options: SenderOptions): Generator<RowResult<ScopedEntry>> {
  const headingOf = (text: string): Column | undefined => {
    const spelling = /[@.]\w/.test(text) ? '' : spellingOf(text.replace(/[[\],;]/g, ''));
    return (['sender', 'blocked', 'allowed', 'network'] as const).find((name) =>
      meanings[name].headers[0]!.test(spelling),
    );
  };
  const start = lines.head.findIndex(
    (text) => headingOf(text) !== undefined || (!/^\s*#/.test(text) && text.split(/[\s,;|"]+/).some(isSender)),
  );
  const titleLines = headingOf(lines.head[start] ?? '') === undefined ? 0 : start;

  let section: Pick<Found, 'list'> = {};
  for (const line of entryLines(lines)) {
    const heading = headingOf(line.text);
    if (heading === 'blocked' || heading === 'allowed') section = { list: heading === 'blocked' ? 'block' : 'allow' };
    if (heading !== undefined || line.line <= titleLines) continue;
    yield* resultsOf(line, () => plainEntries(line.text, options).map((found) => ({ ...section, ...found })), options);
  }
}

const commentHeading =
  /^#+ ?((?:blocked|allowed|safe|trusted)(?: senders| domains)?|(?:black|block|white|allow) ?list):?$/i;

/** Only Postfix continues a line with white space. Elsewhere the text after # is a note. */
function* entryLines({ head, all }: Lookahead<string>): Generator<LogicalLine> {
  const isContent = (text: string): boolean => !/^(?:#|;\s|\/\/|```|[-=_,;|"\s]*$)/.test(text.trim());
  const content = head.filter(isContent);
  const isAccessTable = content.some((text) => /^\s*\S+\s+(?:REJECT|DISCARD|OK)\b/.test(text));
  const margin = Math.min(...content.map((text) => text.search(/\S/)));

  let pending: { line: number; text: string } | null = null;
  let line = 0;
  for (const written of all) {
    line++;
    const visible = written.replace(/[\u200b\ufeff]/g, '');
    const heading = isAccessTable ? undefined : commentHeading.exec(visible.trim())?.[1];
    if (heading === undefined && !isContent(visible)) continue;

    // Long runs of separators would make the patterns for entries slow.
    const short = heading ?? visible.trim().replace(/[\s,;|]{40,}/g, '\t');
    const text = isAccessTable ? (logicalLines([short])[0]?.text ?? '') : short;
    if (pending !== null && isAccessTable && visible.search(/\S/) > margin && pending.text.length < rowCharactersMax) {
      pending.text += ` ${text}`;
      continue;
    }
    if (pending !== null) yield pending;
    pending = { line, text };
  }
  if (pending !== null) yield pending;
}

const patternOrNull = (text: string): string | null =>
  /[@.:\P{ASCII}]/u.test(text) ? unlessInvalid(() => parsePattern(bareAddress(text))) : null;

function plainEntries(text: string, options: SenderOptions): Found[] {
  if (isPattern(text))
    throw badListEntry(text, 'is a regular expression', 'list the senders, or use "ringpost rule add"');
  const { key, value } = keyAndValue(text);
  const assassin = /^(?:(black|block)|white|welcome)list_(?:from|auth)$/i.exec(key);
  if (assassin !== null)
    return sendersIn(value, options).map((found) => ({ ...found, list: assassin[1] ? 'block' : 'allow' }));
  const { key: action, value: note } = keyAndValue(value);
  if (otherAction.test(action))
    throw badListEntry(action, 'is an action that a list does not have', 'write REJECT or OK, or remove the line');
  const list = /[,;|]$/.test(key) ? undefined : listOfAction(action);
  // In "example.net safe to block" the word belongs to a note.
  const isNote =
    note !== '' && !/^(?:block(?:ed)?|deny|reject|discard|5\d\d|allow(?:ed)?|ok|permit|accept)$/i.test(action);
  if (list === undefined || isNote) return sendersWithList(text, options);
  if (patternOrNull(keyAndValue(note).key) !== null && /\s(?:REJECT|DISCARD|OK)\b/.test(note)) {
    throw badListEntry(note, 'continues the entry before it', 'remove the white space at the start of its line');
  }
  // access(5): an address without its last octets is a network.
  return [{ sender: /^\d+(?:\.\d+){0,2}$/.test(key) ? `${key}.*` : key, note, list }];
}

/** Reads a line in which a cell, or a word in brackets, may name the list. */
function sendersWithList(text: string, options: SenderOptions): Found[] {
  const isPasted = /<[^<>]*>\s*(?:[,;]|$)/.test(text) && !allowWords.test(spellingOf(text.split(/[,;\t|]/, 1)[0]!));
  const people = isPasted ? peopleOf(text, (name) => !isDecisive(name)) : '';
  if (typeof people !== 'string') return people.map(({ address }) => ({ sender: address }));

  const found = sendersIn(text, options);
  const { key, value } = keyAndValue(text.replace(/\s#.*/s, ''));
  const cells = [key, value].flatMap((part) => part.split(/[,;\t|()[\]]/));
  const words = (/[,;|]/.test(key) ? `${key} ${value}`.split(/[,;\t|]/) : cells).filter(isDecisive);
  if (words.length === 0) return found;

  const [list, ...others] = words.map(listOfAction);
  if (list === undefined || others.some((other) => other !== list))
    throw badListEntry(
      words.join(', ').trim(),
      'may change what the line means',
      'write block or allow, or put a note after #',
    );
  return found.map((each) => ({ ...each, list }));
}

/** Reads several senders, or one with a note. */
function sendersIn(line: string, { mixesNetworks }: SenderOptions): Found[] {
  const [, text = '', comment = ''] = /^(.*?)(?:\s#\s*(.*))?$/s.exec(line) ?? [];
  // A display name belongs to the address after it.
  const bare = text
    .replace(/(?<=^|[,;\t|])\s*(?:"[^"]*"\s*|[^<>@,;\t|".]*)<([^<>\s]*)>/g, ' $1 ')
    .replace(/^(?:[-*•]|\d+[.)])\s+/, '');
  const words = bare
    .split(/[\s,;|]+/)
    .map((word) => unprotected(word.replace(/^"([^"]*)"$/, '$1')))
    .filter((word) => word !== '');
  const [first = text, ...rest] = words;
  const others = rest.map(patternOrNull);
  if (others.every((other) => other === null)) {
    if (rest.length > 0 && !/[@.:]/.test(first)) throw badListEntry(text, 'is not an address, a domain or a network');
    const note = [/^\S*?[\s,;|]+(.*?)[\s,;|]*$/s.exec(bare.trim())?.[1]?.replace(/^"(.*)"$/s, '$1'), comment];
    return [{ sender: bareAddress(first), note: note.filter(Boolean).join(' ') }];
  }
  const patterns = [patternOrNull(first), ...others];
  const kinds = new Set(patterns.map((pattern) => pattern && parseNetwork(pattern) === null));
  if ((kinds.size > 1 && !mixesNetworks) || kinds.has(null)) {
    throw badListEntry(
      text,
      'is ambiguous',
      'write one entry per line, with a note after #, or add a header row such as sender,network,note',
    );
  }
  return words.map((word) => ({ sender: bareAddress(word), note: comment }));
}
