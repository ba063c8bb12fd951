/**
 * Exchanges the files of a data directory for those of one of its folders, for `ringpost cluster fork` and its undo.
 *
 *     order written -> present files moved to `to` -> files of `from` moved up -> work folder deleted -> order deleted
 *
 * No node starts while the order exists, and `finishSwap` continues after any interruption. The caller holds the directory's lock.
 */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectory, swapOrderName, syncDirectory } from './data-directory.ts';

/** Holds the node that the directory had before the fork. */
export const formerFolder = 'before-fork';
/** Holds a test cluster that is being built or discarded. */
export const workFolder = 'fork-work';

export type Swap = 'fork' | 'undo';

interface SwapOrder {
  readonly swap: Swap;
  readonly outgoing: readonly string[];
  readonly incoming: readonly string[];
  readonly kept: readonly string[];
}

const foldersOf: Readonly<Record<Swap, { readonly from: string; readonly to: string }>> = {
  fork: { from: workFolder, to: formerFolder },
  undo: { from: formerFolder, to: workFolder },
};

/** In the folder of the former node: the names that the fork left in place. An undo must not delete them. */
const keptName = 'kept.json';
/** The lock file also identifies the directory (`originOf`), so an undo leaves the node as it was. */
const fixedNames = [
  'ringpost.lock',
  'ringpost.pid',
  'lost+found',
  formerFolder,
  workFolder,
  keptName,
  `${swapOrderName}.new`,
];

const readJson = <Value>(file: string): Value => JSON.parse(readFileSync(file, 'utf8')) as Value;

/** @param isKept true for a file or folder of the operator, which stays in place */
export function beginSwap(path: string, swap: Swap, isKept: (name: string) => boolean): void {
  const movable = (folder: string): string[] => readdirSync(folder).filter((name) => !fixedNames.includes(name));
  if (swap === 'undo') rmSync(join(path, workFolder), { recursive: true, force: true });
  const incoming = movable(join(path, foldersOf[swap].from));
  const keptBefore = swap === 'undo' ? readJson<string[]>(join(path, formerFolder, keptName)) : [];
  const kept = movable(path).filter((name) => !incoming.includes(name) && (isKept(name) || keptBefore.includes(name)));
  const outgoing = movable(path).filter((name) => !kept.includes(name));

  const order = join(path, swapOrderName);
  writeFileSync(`${order}.new`, JSON.stringify({ swap, outgoing, incoming, kept } satisfies SwapOrder), {
    flush: true,
  });
  renameSync(`${order}.new`, order);
  syncDirectory(path);
}

/** Returns null if no swap was begun. @param move replaced by tests */
export function finishSwap(path: string, move: (from: string, to: string) => void = renameSync): Swap | null {
  const order = join(path, swapOrderName);
  if (!existsSync(order)) return null;
  const { swap, outgoing, incoming, kept } = readJson<SwapOrder>(order);
  const from = join(path, foldersOf[swap].from);
  const to = join(path, foldersOf[swap].to);

  const moveAll = (names: readonly string[], source: string, target: string): void => {
    for (const name of names) {
      if (existsSync(join(source, name)) && !existsSync(join(target, name)))
        move(join(source, name), join(target, name));
    }
    syncDirectory(target);
    syncDirectory(source);
  };
  // `from` is deleted only after the last move.
  if (existsSync(from)) {
    makeDirectory(to);
    writeFileSync(join(to, keptName), JSON.stringify(kept), { flush: true });
    moveAll(outgoing, path, to);
    moveAll(incoming, from, path);
  }

  for (const folder of [from, join(path, workFolder)]) {
    rmSync(folder, { recursive: true, force: true });
    syncDirectory(path);
  }
  rmSync(order);
  syncDirectory(path);
  return swap;
}
