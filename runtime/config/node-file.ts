/**
 * `ringpost.toml` in a data directory: what its node was given with `--set` when it was made, so that `ringpost start --data DIR`
 * needs no more words. An operator may edit it, or write it before the node is made.
 *
 * Promises: it is replaced as a whole; keys that are in it and not given stay.
 * Leaves to others: reading it as a configuration (`load.ts`), what keys mean (`schema.ts`).
 */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'smol-toml';
import { badConfigSet } from './codes.ts';
import { readTomlFile, type TomlTable } from './toml-file.ts';

const nodeFileName = 'ringpost.toml';

/** Its path, where there is one. */
export function findNodeFile(dataDirectory: string): string | undefined {
  const path = join(dataDirectory, nodeFileName);
  return existsSync(path) ? path : undefined;
}

/**
 * @param sets `key=value`, checked already by `loadConfig`; `data` is not kept, since the file is where the data are
 * @returns the path of the file, or null when there was nothing to keep
 * @throws {OperationError} `badConfigFile`, `badConfigSet`
 */
export function keepInNodeFile(dataDirectory: string, sets: readonly string[], program = 'ringpost'): string | null {
  const path = join(dataDirectory, nodeFileName);
  const before = existsSync(path) ? readTomlFile(path) : {};
  const after = structuredClone(before);
  for (const set of sets) {
    const equals = set.indexOf('=');
    if (equals <= 0) throw badConfigSet(set);
    const key = set.slice(0, equals).trim();
    if (key !== 'data') put(after, key.split('.'), set.slice(equals + 1).trim());
  }
  if (Object.keys(after).length === 0) return null;
  const text = `${header(program)}\n${stringify(after)}`;
  if (JSON.stringify(after) === JSON.stringify(before)) return path;
  mkdirSync(dataDirectory, { recursive: true, mode: 0o700 });
  writeFileSync(`${path}.new`, text.endsWith('\n') ? text : `${text}\n`, { mode: 0o600, flush: true });
  renameSync(`${path}.new`, path);
  return path;
}

/** Whether nobody has edited the file since it was written here: then nothing is lost when it is written anew. */
export function isNodeFileOwn(dataDirectory: string, program = 'ringpost'): boolean {
  const path = join(dataDirectory, nodeFileName);
  return (
    !existsSync(path) ||
    readFileSync(path, 'utf8').trim() === `${header(program)}\n${stringify(readTomlFile(path))}`.trim()
  );
}

const header = (program: string): string =>
  [
    '# What belongs to the node of this directory. Read by `start --data` when no --config is given; edit it freely.',
    `# \`${program} config describe\` lists all keys. What holds for the whole cluster is in \`${program} settings\`.`,
    '',
  ].join('\n');

/** A key that was written in the middle of a table goes there, else tables are made. */
function put(table: TomlTable, [name = '', ...rest]: readonly string[], value: string): void {
  if (rest.length === 0) {
    table[name] = value;
    return;
  }
  const inner = table[name];
  const isTable = typeof inner === 'object' && inner !== null && !Array.isArray(inner);
  const next: TomlTable = isTable ? (inner as TomlTable) : {};
  table[name] = next;
  put(next, rest, value);
}
