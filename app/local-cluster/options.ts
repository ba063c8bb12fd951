/** The command line of `npm run cluster`. */
import { parseArgs } from 'node:util';
import { type LayoutOptions, offsetMax } from './layout.ts';

export const usage = `npm run cluster -- [options]

Runs a three-node cluster on this machine. The first run creates it, and later runs restart it.
Press Ctrl-C to stop all nodes.

  --data DIR       parent of the nodes' data directories (default: ./data)
  --offset N       number added to every port (default: 0). The first node uses 2525 (SMTP),
                   2587 (submission), 1143 (IMAP), 8025 (HTTP) and 2580 (mesh).`;

export class UsageError extends Error {}

/** Null: help was asked for. @throws {UsageError} */
export function parseOptions(words: readonly string[]): LayoutOptions | null {
  const { data, offset, help } = wordsOf(words);
  if (help === true) return null;
  const number = /^\d{1,5}$/.test(offset ?? '0') ? Number(offset ?? '0') : Number.NaN;
  if (!(number <= offsetMax)) throw new UsageError(`--offset must be a number up to ${offsetMax}, not "${offset}".`);
  return { directory: data ?? './data', offset: number };
}

function wordsOf(words: readonly string[]) {
  try {
    const text = { type: 'string' } as const;
    const flag = { type: 'boolean', short: 'h' } as const;
    return parseArgs({ args: [...words], options: { data: text, offset: text, help: flag } }).values;
  } catch (error) {
    // It says which word is wrong.
    throw new UsageError((error as Error).message, { cause: error });
  }
}
