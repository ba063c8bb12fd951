/** Finds the bodies that backups need, from their reference rows. */
import type { RowKey } from '../../store/keys.ts';
import type { Manifest, StoredSection } from './manifest.ts';
import type { RowGap } from './protocol.ts';
import { readRowBlocks, referencedHash, type RowEntry } from './row-blocks.ts';
import { readSection } from './row-reader.ts';
import type { Target } from './target.ts';

interface VisitedSection {
  readonly base: string;
  readonly delta: string;
  /** The rows of the base that every visited delta has deleted. */
  readonly unvisited: readonly RowKey[];
}

/** By shard. Frequent backups share their bases, so each further one costs only its deltas. */
export type VisitedSections = Map<number, VisitedSection>;

/** Calls `visit` for each reference, but may skip those of earlier calls. Returns the references that cannot be read. */
export async function visitReferences(
  target: Target,
  manifest: Manifest,
  visited: VisitedSections,
  visit: (hash: string) => void,
): Promise<RowGap[]> {
  const gaps: RowGap[] = [];
  for (const stored of manifest.sections) {
    if (stored.section !== 'references') continue;
    const blocks = { base: JSON.stringify(stored.base), delta: JSON.stringify(stored.delta) };
    const before = visited.get(stored.shard);
    if (before?.base === blocks.base && before.delta === blocks.delta) continue;

    const delta = await readDelta(target, stored);
    let unvisited = [...(delta ?? [])].flatMap(([key, value]) => (value === null ? key : []));
    if (delta !== null && before?.base === blocks.base) {
      for (const key of [...delta.keys(), ...before.unvisited]) if (delta.get(key) !== null) visit(referencedHash(key));
      unvisited = before.unvisited.filter((key) => delta.get(key) === null);
    } else {
      for await (const item of readSection(target, stored)) {
        if ('problem' in item) gaps.push(item);
        else for (const { key } of item) visit(referencedHash(key));
      }
    }

    // A caller excuses the bodies that this backup lacks, but the next one may need them.
    if (delta !== null && gaps.length + manifest.absentBodies.length === 0)
      visited.set(stored.shard, { ...blocks, unvisited });
  }
  return gaps;
}

/** Returns null if it is damaged. */
async function readDelta(target: Target, { delta }: StoredSection): Promise<Map<RowKey, RowEntry['value']> | null> {
  const rows = new Map<RowKey, RowEntry['value']>();
  for await (const { entries } of readRowBlocks(target, delta)) {
    if (entries === null) return null;
    for (const { key, value } of entries) rows.set(key, value);
  }
  return rows;
}
