/** The file that marks a data directory as a node's. It is apart from `data-directory.ts` so that a command can test for it cheaply. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const headerName = 'ringpost-data.json';

/** Whether a node was created there, in whatever state it is now. Locks nothing and creates nothing. */
export const holdsNode = (path: string): boolean => existsSync(join(path, headerName));

/** The program that runs a node: the `ringpost` command, or one that imports the runtime. They share no directory and no cluster. */
export type Application = 'server' | 'library';

/** The `magic` field of the header. Every released server refuses any value but its own. */
export const magicOf: Readonly<Record<Application, string>> = {
  server: 'ringpost-data',
  library: 'ringpost-library-data',
};

/** Returns the owner of a data directory, or null if it has no readable header. Locks nothing and creates nothing. */
export function applicationOf(path: string): Application | null {
  try {
    const { magic } = JSON.parse(readFileSync(join(path, headerName), 'utf8')) as { readonly magic?: unknown };
    if (magic === magicOf.library) return 'library';
    return magic === magicOf.server ? 'server' : null;
  } catch {
    // Opening the directory reports what is wrong with the header.
    return null;
  }
}
