/**
 * Sets keys in a configuration file that an operator also edits.
 *
 * Comments, layout, other keys, line ends, mode and owner are kept, and a file that already has the values is not written. An edit
 * counts only if the new text parses to the old table plus the new value. The file is replaced atomically.
 */
import { accessSync, chmodSync, chownSync, constants, existsSync, readFileSync } from 'node:fs';
import { realpathSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parse, TomlError } from 'smol-toml';
import { refused } from '../base/errors.ts';
import { decodeTextFile } from '../base/text-file.ts';
import { type ConfigSchema, type ConfigSources, formatConfigValues, type LoadedConfig } from './load.ts';
import { findNodeFile, isNodeFileOwn, keepInNodeFile } from './node-file.ts';
import { readTomlFile, type TomlTable } from './toml-file.ts';

/** Values by key, as text. */
export type KeyValues = ReadonlyMap<string, string>;

export interface SavedKeys {
  /** Null if there is no file, because there was nothing to save. */
  readonly file: string | null;
  readonly changed: readonly string[];
}

/** Converts `key=value` words, which have been checked. The key `data` is left out: it says where the file is. */
export function keyValuesOf(sets: readonly string[]): Map<string, string> {
  const values = new Map(
    sets.map((set) => [set.slice(0, set.indexOf('=')).trim(), set.slice(set.indexOf('=') + 1).trim()]),
  );
  values.delete('data');
  return values;
}

export const setsOf = (values: KeyValues): string[] => [...values].map(([key, value]) => `${key}=${value}`);

/**
 * Rejects a key of the command line that a source with a higher priority than the saved file sets to another value.
 * @throws {OperationError} `keyOverridden`
 */
export function requireSavable(schema: ConfigSchema<{ readonly data: string }>, sources: ConfigSources): void {
  const { config } = schema.load(sources);
  const atStart = schema.load({ ...sources, sets: [`data=${config.data}`] });
  const file = sources.file ?? findNodeFile(config.data);
  const [wanted, actual] = [config, atStart.config].map((each) => formatConfigValues(schema.keys(), each));
  for (const key of keyValuesOf(sources.sets ?? []).keys()) {
    const source = atStart.sources.get(key) ?? file;
    if (source === file || wanted?.get(key) === actual?.get(key)) continue;
    throw refused('keyOverridden', {
      problem: `${source} sets ${key} to ${actual?.get(key)}, which would override the saved value ${wanted?.get(key)}.`,
      fix: `change or remove it in ${source}, then repeat the command.`,
    });
  }
}

/**
 * Saves keys in the file that the node starts from: the named one, or else the one in its data directory.
 * @throws {OperationError} `configNotEditable`, `badConfigFile`
 */
export function saveKeys(sources: Pick<ConfigSources, 'file'>, dataDirectory: string, values: KeyValues): SavedKeys {
  const file = sources.file ?? findNodeFile(dataDirectory);
  const before = file === undefined ? new Map() : flatten(readTomlFile(file));
  const changes = new Map([...values].filter(([key, value]) => String(before.get(key.toLowerCase())) !== value));
  const changed = [...changes.keys()];
  if (changes.size === 0) return { file: file ?? null, changed };
  if (file === undefined || (sources.file === undefined && isNodeFileOwn(dataDirectory))) {
    return { file: keepInNodeFile(dataDirectory, setsOf(changes)), changed };
  }
  editFile(file, changes);
  return { file, changed };
}

function editFile(path: string, values: KeyValues): void {
  const bytes = readFileSync(path);
  const notEditable = (why: string, cause?: unknown) => {
    const lines = [...values].map(([key, value]) => `${key} = ${JSON.stringify(value)}`).join(', ');
    const fix = `set these keys in it yourself, then repeat the command: ${lines}`;
    return refused('configNotEditable', { problem: `Cannot change ${path}: ${why}.`, fix }, cause);
  };
  const { text: original, isEncodingGuessed } = decodeTextFile(bytes);
  let text = original;
  for (const [key, value] of values) {
    const edited = withKey(text, key, value);
    if (edited === null) throw notEditable(`${key} belongs to an inline table`);
    text = edited;
  }
  // A guessed encoding can only affect comments. They are saved as UTF-8 from now on, like the rest.
  const hasCrlf = !isEncodingGuessed && bytes.includes('\r\n');
  try {
    replaceFile(realpathSync(path), hasCrlf ? text.replaceAll('\n', '\r\n') : text);
  } catch (error) {
    throw notEditable((error as Error).message, error);
  }
}

function replaceFile(path: string, text: string): void {
  // A rename would also replace a file that was made read-only on purpose.
  accessSync(path, constants.W_OK);
  const { mode, uid, gid } = statSync(path);
  const temporary = `${path}.new`;
  try {
    accessSync(dirname(path), constants.W_OK);
    rmSync(temporary, { force: true });
    writeFileSync(temporary, text, { mode: 0o600, flag: 'wx', flush: true });
    chownSync(temporary, uid, gid);
    chmodSync(temporary, mode);
    renameSync(temporary, path);
  } catch (error) {
    if (existsSync(temporary)) rmSync(temporary);
    // The file alone is writable, belongs to another user, or is mounted into a container.
    if (!['EACCES', 'EPERM', 'EBUSY', 'EROFS'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    writeFileSync(path, text, { flush: true });
  }
}

/** Returns the text with the key set, or null if no simple edit achieves that. */
export function withKey(text: string, key: string, value: string): string | null {
  const expected = flatten(parse(text));
  const isPresent = expected.has(key.toLowerCase());
  expected.set(key.toLowerCase(), value);
  const lines = text === '' ? [] : text.replace(/\n$/, '').split('\n');
  for (const candidate of (isPresent ? replacements : insertions)(lines, key, JSON.stringify(value))) {
    const edited = `${candidate.join('\n')}\n`;
    try {
      if (isDeepStrictEqual(flatten(parse(edited)), expected)) return edited;
    } catch (error) {
      if (!(error instanceof TomlError)) throw error;
    }
  }
  return null;
}

/** Yields the lines with one assignment to the name replaced. A value may span several lines. */
function* replacements(lines: readonly string[], key: string, literal: string): Generator<readonly string[]> {
  const assignment = new RegExp(`^\\s*(?:[\\w"' ]+\\.\\s*)*["']?${key.split('.').at(-1)}["']?\\s*=\\s*`, 'i');
  for (const [first, line] of lines.entries()) {
    const start = assignment.exec(line)?.[0];
    if (start === undefined) continue;
    for (let last = first; last < lines.length; last++) {
      const comment = /\s+#[^"']*$/.exec(lines[last]!)?.[0] ?? '';
      yield lines.toSpliced(first, last - first + 1, `${start}${literal}${comment}`);
    }
  }
}

/** Yields the lines with the key added: under the header of its section, in a new section, or before the first section. */
function* insertions(lines: readonly string[], key: string, literal: string): Generator<readonly string[]> {
  const dot = key.lastIndexOf('.');
  const [section, name] = [key.slice(0, Math.max(0, dot)), key.slice(dot + 1)];
  const headers = lines.map((line) => /^\s*\[+\s*([\w.]+)\s*\]/.exec(line)?.[1]?.toLowerCase());
  const own = headers.indexOf(section.toLowerCase());
  if (own !== -1) yield lines.toSpliced(own + 1, 0, `${name} = ${literal}`);
  let top = headers.findIndex((header) => header !== undefined);
  // A file without sections stays so.
  if (dot !== -1 && top !== -1) yield [...lines, '', `[${section}]`, `${name} = ${literal}`];
  if (top === -1) top = lines.length;
  // Comments directly above a header describe that section.
  else while (top > 0 && /^\s*(?:#|$)/.test(lines[top - 1]!)) top--;
  yield lines.toSpliced(top, 0, `${key} = ${literal}`);
}

/** Returns the values by dotted key in lower case, since keys in a file are not case-sensitive. */
function flatten(table: TomlTable, prefix = ''): Map<string, unknown> {
  return new Map(
    Object.entries(table).flatMap(([name, value]): [string, unknown][] => {
      const key = `${prefix}${name.toLowerCase()}`;
      const isTable = typeof value === 'object' && value !== null && !Array.isArray(value);
      return isTable ? [...flatten(value as TomlTable, `${key}.`)] : [[key, value]];
    }),
  );
}

/** Returns the defaults for the keys that no file, variable or option sets. */
export const unsetOf = (defaults: KeyValues, { sources }: Pick<LoadedConfig, 'sources'>): KeyValues =>
  new Map([...defaults].filter(([key]) => !sources.has(key)));
