/** The checked-in list of public names: one name a line, sorted, so that a change shows as added lines. */
import { readFileSync, writeFileSync } from 'node:fs';

const listUrl = new URL('./public-names.txt', import.meta.url);

export function readListedNames(): string[] {
  return readFileSync(listUrl, 'utf8')
    .split('\n')
    .filter((line) => line !== '');
}

export function writeListedNames(names: Iterable<string>): void {
  writeFileSync(listUrl, `${[...new Set(names)].sort().join('\n')}\n`);
}

export interface Difference {
  /** Listed, but no longer offered. */
  readonly removed: readonly string[];
  /** Offered, but not listed yet. */
  readonly unlisted: readonly string[];
}

export function compareNames(listed: readonly string[], offered: readonly string[]): Difference {
  const [listedSet, offeredSet] = [new Set(listed), new Set(offered)];
  return {
    removed: listed.filter((name) => !offeredSet.has(name)),
    unlisted: [...offeredSet].filter((name) => !listedSet.has(name)).sort(),
  };
}

/** Returns the path of every field of a JSON value: `.nodes`, `.nodes[].id`. */
export function fieldPaths(value: unknown, prefix = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldPaths(item, `${prefix}[]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => {
    // A numeric key is data, such as a replica count.
    const path = `${prefix}.${/^\d+$/.test(key) ? '<number>' : key}`;
    return [path, ...fieldPaths(inner, path)];
  });
}
