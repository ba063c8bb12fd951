/** Decides which stored lines satisfy a filter. Only lines that contain the wanted text are parsed. */
import type { FieldCondition, LogFilter } from './api.ts';
import { type LogRecord, recordLevels } from './record.ts';

const timePrefix = '{"time":"';
const timeCharacters = '2026-01-01T00:00:00.000Z'.length;

/** Returns NaN for a damaged line. */
export const timeOfLine = (line: string): number =>
  line.startsWith(timePrefix)
    ? Date.parse(line.slice(timePrefix.length, timePrefix.length + timeCharacters))
    : Number.NaN;

/** The text as it appears inside a JSON string, in lower case. */
const asStored = (text: string): string => JSON.stringify(text).slice(1, -1).toLowerCase();

export class LineMatcher {
  readonly #filter: LogFilter;
  readonly #levels: readonly string[];
  readonly #fields: readonly FieldCondition[];
  /** A matching line contains one text of each group. */
  readonly #needles: (readonly string[])[];

  constructor(filter: LogFilter) {
    const { level = 'trace', text, fields = [] } = filter;
    this.#filter = filter;
    this.#levels = recordLevels.slice(recordLevels.indexOf(level));
    this.#fields = fields.map((field) => ({ ...field, values: field.values.map((value) => value.toLowerCase()) }));
    this.#needles = fields.map(({ values, isPart }) => values.map((value) => asStored(value) + (isPart ? '' : '"')));
    // The second form lets a user search for JSON, such as "code":550.
    if (text !== undefined) this.#needles.push([...new Set([asStored(text), text.toLowerCase()])]);
    if (!this.#levels.includes('info')) this.#needles.push(this.#levels.map((each) => `"level":"${each}"`));
  }

  /** False if no line of the text can match. */
  mayMatch(text: string): boolean {
    if (this.#needles.length === 0) return true;
    const lower = text.toLowerCase();
    return this.#needles.every((group) => group.some((needle) => lower.includes(needle)));
  }

  /** Returns the record if the line is intact and matches. */
  match(line: string): LogRecord | null {
    const { sinceMs = -Infinity, untilMs = Infinity } = this.#filter;
    if (!this.mayMatch(line)) return null;
    const atMs = timeOfLine(line);
    if (!(atMs >= sinceMs && atMs <= untilMs)) return null;
    const record = parsed(line);
    if (record === null || !this.#levels.includes(record.level)) return null;
    return this.#fields.every((condition) => satisfies(record, condition)) ? record : null;
  }
}

function satisfies(record: LogRecord, { names, values, isSuffix = false, isPart }: FieldCondition): boolean {
  return names.some((name) => {
    const value = record[name];
    if (typeof value !== 'string') return false;
    const lower = value.toLowerCase();
    if (isPart) return values.some((wanted) => lower.includes(wanted));
    return values.some((wanted) => (isSuffix ? lower.endsWith(wanted) : lower === wanted));
  });
}

function parsed(line: string): LogRecord | null {
  try {
    return JSON.parse(line) as LogRecord;
  } catch {
    // A crash or a full disk tore the line.
    return null;
  }
}
