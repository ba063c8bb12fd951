/** Inspects all files below a directory. */
import { hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

export function contentsOf(directory: string): (readonly [name: string, bytes: Buffer])[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .map((path) => [relative(directory, path), readFileSync(path)]);
}

export const filesWith = (directory: string, needle: string | Buffer): string[] =>
  contentsOf(directory).flatMap(([name, bytes]) => (bytes.includes(needle) ? [name] : []));

export const digestsOf = (directory: string): Record<string, string> =>
  Object.fromEntries(contentsOf(directory).map(([name, bytes]) => [name, hash('sha256', bytes)]));
