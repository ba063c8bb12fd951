/** Applies changed rows to a section of the previous backup. It reads and replaces only the blocks in which their keys fall. */
import type { RowKey } from '../../store/keys.ts';
import type { BackupRow } from '../source.ts';
import type { StoredSection } from './manifest.ts';
import type { Patch } from './protocol.ts';
import { readRowBlocks, referencedHash, type RowBlock, type RowEntry } from './row-blocks.ts';
import { BlockBuilder, type RowPacker } from './row-packer.ts';
import type { Target } from './target.ts';

/** Changes that go into one block of the delta. */
interface Group {
  /** The position of the first base block that does not end before them. */
  readonly region: number;
  readonly delta: RowBlock | undefined;
  readonly changes: RowEntry[];
}

const removedBytesMax = 8 * 2 ** 20;

type Entries = Map<RowKey, Uint8Array | null>;

/**
 * Returns the new delta, or null if a block cannot be read or the replaced rows are too large to hold.
 * @param changes in ascending key order
 */
export async function patchSection(
  target: Target,
  packer: RowPacker,
  stored: StoredSection,
  changes: readonly RowEntry[],
): Promise<(Patch & { readonly delta: RowBlock[] }) | null> {
  const kept = new Set(stored.delta);
  const output = new BlockBuilder(packer, target);
  const added = changes.filter((change): change is BackupRow => change.value !== null);
  const removed: BackupRow[] = [];
  let removedBytes = 0;
  const newBodies = new Set(stored.section === 'references' ? added.map(({ key }) => referencedHash(key)) : []);

  for (const group of groupChanges(stored, changes)) {
    const [base, delta] = await Promise.all([
      readEntries(target, stored.base[group.region]),
      readEntries(target, group.delta),
    ]);
    if (base === null || delta === null) return null;

    for (const { key, value } of group.changes) {
      const before = delta.has(key) ? delta.get(key) : base.get(key);
      removedBytes += before?.byteLength ?? 0;
      if (removedBytes > removedBytesMax) return null;
      if (before != null) removed.push({ key, value: Buffer.from(before) });
      if (value === null && !base.has(key)) delta.delete(key);
      else delta.set(key, value);
    }

    if (group.delta !== undefined) kept.delete(group.delta);
    for (const key of [...delta.keys()].sort()) {
      output.add({ key, value: delta.get(key)! });
      if (output.isFull) await output.closeBlock();
    }
    await output.closeBlock();
  }

  // The previous backup has the body of a reference that was moved.
  for (const { key } of removed) newBodies.delete(referencedHash(key));
  const delta = [...kept, ...output.blocks].sort((one, other) => (one.first < other.first ? -1 : 1));
  return { delta, added, removed, newBodies: [...newBodies] };
}

/** A block of the delta never spans several base blocks, so a key joins only a neighbour in its own region. */
function groupChanges({ base, delta }: StoredSection, changes: readonly RowEntry[]): Group[] {
  const groups: Group[] = [];
  let region = 0;
  let next = 0;
  const isInRegion = (block: RowBlock | undefined): boolean =>
    block !== undefined &&
    block.first > (base[region - 1]?.last ?? '') &&
    block.first <= (base[region]?.last ?? '\xff');

  for (const change of changes) {
    while (region < base.length && base[region]!.last < change.key) region++;
    while (next < delta.length && delta[next]!.last < change.key) next++;
    const block = [delta[next], delta[next - 1]].find(isInRegion);
    const last = groups.at(-1);
    if (last?.region === region && last.delta === block) last.changes.push(change);
    else groups.push({ region, delta: block, changes: [change] });
  }
  return groups;
}

async function readEntries(target: Target, block: RowBlock | undefined): Promise<Entries | null> {
  const found: Entries = new Map();
  for await (const { entries } of readRowBlocks(target, block === undefined ? [] : [block])) {
    if (entries === null) return null;
    for (const { key, value } of entries) found.set(key, value);
  }
  return found;
}
