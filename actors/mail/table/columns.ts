/**
 * Gives each column of an import file its meaning: by the user's choice, by its header, or without a header by its values.
 *
 * A column with an unknown header is ignored, whatever its values are. If its header is known to change what a row means, or if it has
 * none, such a value refuses the file until the user assigns or ignores the column.
 */
import type { OperationError } from '../../../runtime/base/errors.ts';
import { nearest } from '../../../runtime/base/suggest.ts';
import { type BadLine, truthOf } from '../csv-rows.ts';
import { parseCsvTime } from '../../../runtime/base/csv-time.ts';
import type { Grid } from './layout.ts';
import type { ColumnChoices } from './shapes.ts';
import { anyOf, descriptiveHeaders, isMarked, spellingOf, stateHeaders, truthValues } from './words.ts';

export interface Meaning {
  readonly label: string;
  /** A column that matches an earlier pattern displaces those that match a later one. */
  readonly headers: readonly RegExp[];
  /** Headers such as "Type", which have this meaning only if all values fit. */
  readonly vague?: { readonly headers: RegExp; readonly values: RegExp };
  /** The columns that count if several match equally. By default the file is refused. */
  readonly repeats?: 'all' | 'first';
}

export interface ColumnRules<Name extends string> {
  readonly badLine: BadLine;
  readonly meanings: Readonly<Record<Name, Meaning>>;
  /** A table needs one of these. The first is the usual one. */
  readonly keys: readonly [Name, ...Name[]];
  /** A header that looks like a misspelling of one of these refuses the file. */
  readonly spellChecked: readonly Name[];
  /** Columns that must be empty. */
  readonly decisiveHeaders: RegExp;
  /** Columns that must have no decisive value. So must those of `stateHeaders`, and the vague headers of the meanings. */
  readonly watchedHeaders?: RegExp;
  /** Columns that must say no or be empty, also in a complete export of a directory. */
  readonly unsupportedHeaders?: RegExp;
  /** Columns that must say yes in every row. */
  readonly conditionHeaders?: RegExp;
  readonly decisiveValues: RegExp;
  /** Recognises further decisive values as they are written. */
  readonly isDecisive?: (value: string, headerSpelling: string) => boolean;
  readonly isKey: (text: string) => boolean;
  /** Names the columns that remain in a file without a header, from their values. */
  readonly guess?: (columns: readonly (readonly string[])[]) => readonly Name[];
}

export interface ColumnOptions {
  readonly choices?: ColumnChoices | undefined;
  /** Columns to ignore if the file has them. */
  readonly ignoredColumns?: readonly string[];
  /** Reads lines without a header as a list, and never as columns. */
  readonly isList?: boolean;
  /** Numbers the columns whose header may be a password, because the header row may be an account. */
  readonly hidesUnclearHeaders?: boolean;
  /** Lets fixes name the flags of the commands. */
  readonly isCommand?: boolean;
  /** Lets a date in the future count as an expiry. */
  readonly nowMs?: number;
}

interface Column<Name> {
  readonly number: number;
  readonly header: string;
  readonly spelling: string;
  /** The filled cells at the start of the file. */
  readonly sample: readonly string[];
  meaning: Name | 'ignored';
  isChosen: boolean;
  /** The values that cause a doubt. */
  watch: 'none' | 'decisive' | 'marked' | 'notYes' | 'any';
  /** False if the header is unknown. A doubt is then only a warning. */
  canRefuse: boolean;
  doubt: string | null;
}

/** A complete export of Exchange, Entra or GAM has up to hundreds of properties. Those that decide have a meaning. */
const directoryHeaders = anyOf('primarysmtpaddress userprincipalname primaryemail');
const directoryColumnsMin = 15;
const isProperty = (header: string): boolean =>
  /^(?!account|employ.*status)[\w.]+$/i.test(header) && /.[A-Z.]/.test(header);

export const needsChoice = ({ doubt, canRefuse }: Column<string>): boolean => doubt !== null && canRefuse;

const titleOf = ({ header, number }: Column<string>): string => (header === '' ? `${number}` : `"${header}"`);

export function meaningOfHeader<Name extends string>(
  { meanings }: ColumnRules<Name>,
  spelling: string,
): Name | undefined {
  return (Object.keys(meanings) as Name[]).find((name) => meanings[name].headers.some((each) => each.test(spelling)));
}

/** One known header proves little, because a user can be called "mail". */
function withoutUnclear<Name extends string>(headers: readonly string[], rules: ColumnRules<Name>): readonly string[] {
  const meanings = headers.map((header) => meaningOfHeader(rules, spellingOf(header)));
  const hasKey = rules.keys.some((key) => meanings.includes(key));
  if (hasKey && meanings.filter(Boolean).length > 1) return headers;

  const harmless = hasKey ? /^[\p{L} ]*$/u : /^(?:passwort|kennwort)?$/i;
  return headers.map((header, at) => (meanings[at] !== undefined || harmless.test(header) ? header : `${at + 1}`));
}

export class Columns<Name extends string> {
  readonly all: readonly Column<Name>[];
  readonly refusal: OperationError | null;
  readonly #rules: ColumnRules<Name>;
  readonly #options: ColumnOptions;
  readonly #line: number;

  constructor(grid: Grid, samples: readonly (readonly string[])[], rules: ColumnRules<Name>, options: ColumnOptions) {
    this.#rules = rules;
    this.#options = options;
    this.#line = grid.line;
    const headers = samples.map((_, at) => (grid.headers[at] ?? '').trim().slice(0, 200));
    const shown = options.hidesUnclearHeaders ? withoutUnclear(headers, rules) : headers;
    this.all = samples.map((sample, at) => {
      return {
        number: at + 1,
        header: shown[at]!,
        spelling: spellingOf(headers[at]!),
        sample,
        meaning: 'ignored',
        isChosen: false,
        watch: 'none',
        canRefuse: true,
        doubt: null,
      };
    });

    const badChoice = this.#applyChoices();
    if (grid.headers.length > 0) this.#assignByHeaders();
    else this.#assignByValues();

    for (const column of this.all) {
      for (const value of column.sample) column.doubt ??= this.#doubtOf(column, value);
    }
    this.refusal = badChoice ?? this.#missingKey(grid) ?? this.#doubts(grid.line);
  }

  /** @throws {OperationError} if a watched column has a decisive value */
  check(line: number, cells: readonly string[]): void {
    for (const [at, column] of this.all.entries()) {
      const value = cells[at] ?? '';
      if (value === '' && column.watch !== 'notYes') continue;
      column.doubt ??= this.#doubtOf(column, value);
      if (needsChoice(column)) throw this.#doubts(line)!;
    }
  }

  /** Returns a sentence for each unknown column whose values look decisive. */
  warnings(): string[] {
    return this.all.flatMap(({ doubt, number }) => {
      const fix = this.#options.isCommand ? ` To use it, add --column ${number}=MEANING.` : '';
      return doubt === null ? [] : `The import ignores ${doubt}.${fix}`;
    });
  }

  #having(name: Name): Column<Name>[] {
    return this.all.filter(({ meaning }) => meaning === name);
  }

  #open(): Column<Name>[] {
    return this.all.filter(({ meaning, isChosen }) => meaning === 'ignored' && !isChosen);
  }

  #applyChoices(): OperationError | null {
    const { meanings, badLine } = this.#rules;
    const { choices = {}, ignoredColumns = [] } = this.#options;
    const names = [...Object.keys(meanings), 'ignored'] as (Name | 'ignored')[];
    const named = (title: string): Column<Name>[] => {
      const numbered = this.all[Number(title) - 1];
      const wanted = spellingOf(title);
      return numbered ? [numbered] : this.all.filter(({ spelling }) => spelling !== '' && spelling === wanted);
    };

    for (const column of ignoredColumns.flatMap(named)) column.isChosen = true;
    for (const [title, given] of Object.entries(choices)) {
      const meaning = names.find((name) => name.toLowerCase() === spellingOf(given));
      const columns = named(title);
      if (columns.length === 0)
        return badLine(this.#line, `has no column "${title}"`, 'give the header of a column, or its number');
      if (meaning === undefined)
        return badLine(this.#line, `cannot have a column for "${given}"`, `choose one of ${names.join(', ')}`);

      for (const column of columns) {
        if (meaning !== 'ignored' && meanings[meaning].repeats !== 'all' && this.#having(meaning).length > 0)
          column.doubt = `two columns for "${meaning}"`;
        column.meaning = meaning;
        column.isChosen = true;
      }
    }
    return null;
  }

  #assignByHeaders(): void {
    const rules = this.#rules;
    const known = Map.groupBy(this.#open(), ({ spelling }) => meaningOfHeader(rules, spelling));
    const hasAddresses = rules.keys.some((key) => known.get(key)?.some(({ sample }) => sample.some(rules.isKey)));
    const isStreet = ({ spelling, sample }: Column<Name>): boolean =>
      hasAddresses &&
      spelling === 'address' &&
      !sample.some((value) => /@|^\S+$/.test(value)) &&
      rules.keys[0] === 'address';

    for (const [name, columns] of known) {
      if (name === undefined) continue;
      const { headers, repeats } = rules.meanings[name];
      if (repeats !== 'all' && this.#having(name).length > 0) continue;

      const ranks = headers.map((pattern) =>
        columns.filter((column) => pattern.test(column.spelling) && !isStreet(column)),
      );
      for (const [at, column] of (ranks.find((rank) => rank.length > 0) ?? []).entries()) {
        if (at === 0 || repeats === 'all') column.meaning = name;
        else if (repeats === undefined) column.doubt = `two columns for "${name}"`;
      }
    }

    const isDirectory =
      this.all.length >= directoryColumnsMin && this.all.some(({ spelling }) => directoryHeaders.test(spelling));
    for (const column of known.get(undefined) ?? []) {
      const { header, spelling, sample } = column;
      if (header === '' || this.#assignVague(column)) continue;

      if (rules.unsupportedHeaders?.test(spelling)) column.watch = 'marked';
      else if (rules.conditionHeaders?.test(spelling) && sample.length > 0) column.watch = 'notYes';
      if (column.watch !== 'none' || descriptiveHeaders.test(spelling) || (isDirectory && isProperty(header))) continue;

      column.watch = rules.decisiveHeaders.test(spelling) ? 'any' : 'decisive';
      column.canRefuse = column.watch === 'any' || this.#isWatched(column);
      if (this.#similarTo(column) !== null) column.doubt = `the unknown column "${header}"`;
      else if (
        sample.some((value) => value !== '0') &&
        sample.every((value) => /^(?:[01](?:\.0)?|[ynxtf✓])$/i.test(value))
      )
        column.doubt = `the column "${header}", which marks some rows and may change what they mean`;
    }
  }

  #isWatched(column: Column<Name>): boolean {
    const { meanings, watchedHeaders } = this.#rules;
    const vagueHeaders = Object.values<Meaning>(meanings).map(({ vague }) => vague?.headers);
    return (
      [stateHeaders, watchedHeaders, ...vagueHeaders].some((headers) => headers?.test(column.spelling)) ||
      nearest(column.spelling, ['status']) !== null ||
      this.#similarTo(column) !== null
    );
  }

  #assignByValues(): void {
    const { keys, isKey, guess } = this.#rules;
    const filled = (): Column<Name>[] => this.#open().filter(({ sample }) => sample.length > 0);
    const [key, second] = filled().filter(({ sample }) => sample.filter(isKey).length * 2 >= sample.length);
    if (key !== undefined && second === undefined && !this.#hasKey()) key.meaning = keys[0];

    const others = filled().filter((column) => !this.#assignVague(column));
    for (const [at, name] of (guess?.(others.map(({ sample }) => sample)) ?? []).entries()) {
      if (this.#having(name).length > 0) continue;
      others[at]!.meaning = name;
      others[at]!.watch = 'decisive';
    }
    for (const column of this.#open()) column.watch = 'any';
  }

  #assignVague(column: Column<Name>): boolean {
    const { meanings } = this.#rules;
    const name = (Object.keys(meanings) as Name[]).find((each) => {
      const { vague, repeats } = meanings[each];
      if (vague === undefined || (column.header !== '' && !vague.headers.test(column.spelling))) return false;
      if (repeats !== 'all' && this.#having(each).length > 0) return false;
      return column.sample.length > 0 && column.sample.every((value) => vague.values.test(spellingOf(value)));
    });
    column.meaning = name ?? 'ignored';
    return name !== undefined;
  }

  #similarTo({ spelling }: Column<Name>): string | null {
    return /^(?:score|season)$/.test(spelling) ? null : nearest(spelling, this.#rules.spellChecked);
  }

  /** Shows a value only if it is a known word or a date, because another one can be a password. */
  #doubtOf(column: Column<Name>, value: string): string | null {
    if (column.watch === 'none') return null;
    if (column.watch === 'marked')
      return isMarked(value) ? `the column ${titleOf(column)}, with a setting that the import would lose` : null;
    if (column.watch === 'notYes')
      return truthOf(value) === true ? null : `the column ${titleOf(column)}, which does not say yes in every row`;
    if (column.watch === 'any') return `the column ${titleOf(column)}, which may change what a row means`;

    // ON is Ontario.
    if (value === 'ON' && column.spelling.startsWith('state')) return null;

    const spelling = spellingOf(value);
    const { decisiveValues, isDecisive } = this.#rules;
    const isFuture =
      /^\d{1,4}[-./].{3,30}$/.test(value) &&
      (parseCsvTime(value) ?? 0) > (this.#options.nowMs ?? Infinity) + 86_400_000;
    if (
      !isFuture &&
      !truthValues.test(spelling) &&
      !decisiveValues.test(spelling) &&
      !isDecisive?.(value, column.spelling)
    )
      return null;
    return `the column ${titleOf(column)}, whose value "${value.slice(0, 100)}" may change what a row means`;
  }

  #hasKey(): boolean {
    return this.#rules.keys.some((key) => this.#having(key).length > 0);
  }

  #missingKey(grid: Grid): OperationError | null {
    if (this.#hasKey()) return null;

    const { keys, isKey, badLine } = this.#rules;
    const likely = this.#open().filter(({ sample }) => sample.some(isKey));
    for (const column of likely) {
      column.doubt = 'addresses';
      column.canRefuse = true;
    }
    const flag = this.#options.isCommand
      ? ` with --column ${likely.length === 1 ? likely[0]!.number : 'NUMBER'}=${keys[0]}`
      : '';
    return badLine(
      grid.line,
      'is not a CSV header with an address column',
      `choose that column${flag}, or give it the header "${keys[0]}"`,
    );
  }

  #doubts(line: number): OperationError | null {
    const doubtful = this.all.filter(needsChoice);
    const [first, ...others] = doubtful;
    if (first === undefined) return null;

    const isUnnamed = line === this.#line && first.header === '';
    const more = others.length === 0 ? '' : `. Also unclear: ${others.map(titleOf).join(', ')}`;
    const similar = first.watch === 'none' ? null : this.#similarTo(first);
    const choose = this.#options.isCommand
      ? `use --column ${first.number}=MEANING (${Object.keys(this.#rules.meanings).join(', ')}), or remove the rows that do not belong and use --ignore-columns ${doubtful.map(({ number }) => number).join()}`
      : 'choose what the column means, or remove the rows that do not belong and ignore it';
    return this.#rules.badLine(
      line,
      `${isUnnamed ? 'is not a CSV header, and the file ' : ''}has ${first.doubt}${more}`,
      similar === null ? choose : `write "${similar}", or ${choose}`,
    );
  }
}
