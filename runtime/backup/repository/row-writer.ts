/** Stores the rows of each section as a new base, or as a delta against the base of the previous backup. */
import { invariant } from '../../base/invariant.ts';
import type { BackupRow, Section } from '../source.ts';
import type { Uploads } from './uploads.ts';
import type { Manifest, StoredSection } from './manifest.ts';
import type { Patch } from './protocol.ts';
import { readRowBlocks, type RowBlock, rowBytes, type RowEntry } from './row-blocks.ts';
import { BlockBuilder, RowPacker } from './row-packer.ts';
import { patchSection } from './row-patch.ts';
import type { Target } from './target.ts';

/** Row packs are never rewritten. Bases move out of a pack that is mostly obsolete, so that it can be deleted. */
const usedShareMin = 0.25;

const storedBytes = (blocks: readonly RowBlock[]): number => blocks.reduce((sum, { length }) => sum + length, 0);

export class RowWriter {
  readonly sections: StoredSection[] = [];
  readonly #target: Target;
  /** Separate packs, since a delta is obsolete long before a base. */
  readonly #bases: RowPacker;
  readonly #deltas: RowPacker;
  readonly #previous: Manifest | null;
  readonly #isReliable: (pack: string) => boolean;
  readonly #reusable: readonly StoredSection[];

  /** @param isReliable tells whether a row pack of the previous backup is still as that backup left it */
  constructor(target: Target, uploads: Uploads, previous: Manifest | null, isReliable: (pack: string) => boolean) {
    this.#target = target;
    this.#bases = new RowPacker(target, uploads);
    this.#deltas = new RowPacker(target, uploads);
    this.#previous = previous;
    this.#isReliable = isReliable;
    this.#reusable = previous === null ? [] : reusableSections(previous, isReliable);
  }

  get writtenBytes(): number {
    return this.#bases.writtenBytes + this.#deltas.writtenBytes;
  }

  /** Replaces what an earlier call wrote for the same section. */
  async write(shard: number, section: Section, pages: AsyncIterable<readonly BackupRow[]>): Promise<void> {
    const isSame = (other: StoredSection): boolean => other.shard === shard && other.section === section;
    const previous = this.#reusable.find(isSame);
    const output = new BlockBuilder(previous === undefined ? this.#bases : this.#deltas, this.#target);
    const comparison = new BaseComparison(this.#target, previous?.base ?? [], output);
    let lastKey = '';
    let dataBytes = 0;
    for await (const page of pages) {
      dataBytes += rowBytes(page);
      for (const row of page) {
        invariant(row.key > lastKey, 'the rows of a backup are in ascending key order');
        lastKey = row.key;
        if (comparison.isPastBlock(row)) await comparison.advanceTo(row);
        comparison.compare(row);
        if (output.isFull) await output.closeBlock();
      }
    }
    await comparison.advanceTo(null);
    await output.closeBlock();
    const earlier = this.sections.findIndex(isSame);
    if (earlier >= 0) this.sections.splice(earlier, 1);
    this.sections.push({
      shard,
      section,
      dataBytes,
      base: previous === undefined ? output.blocks : comparison.intactBlocks,
      delta: previous === undefined ? [] : output.blocks,
      deltaBytesTotal: previous === undefined ? 0 : previous.deltaBytesTotal + storedBytes(output.blocks),
    });
  }

  /** Returns null if the previous backup's section is damaged. */
  async patch(shard: number, section: Section, changes: readonly RowEntry[]): Promise<Patch | null> {
    const previous = this.#previous?.sections.find((other) => other.shard === shard && other.section === section);
    if (previous?.dataBytes === undefined) return null;
    if (![...previous.base, ...previous.delta].every(({ pack }) => this.#isReliable(pack))) return null;
    const patch = await patchSection(this.#target, this.#deltas, previous, changes);
    if (patch === null) return null;

    const dataBytes = previous.dataBytes + rowBytes(patch.added) - rowBytes(patch.removed);
    this.sections.push({ ...previous, delta: patch.delta, dataBytes });
    return patch;
  }

  flush(): void {
    this.#bases.flush();
    this.#deltas.flush();
  }

  /** Returns the size of each row pack that the sections use. All uploads must have finished. */
  usedPacks(): Record<string, number> {
    const sizes: Record<string, number> = {};
    for (const { pack } of this.sections.flatMap(({ base, delta }) => [...base, ...delta])) {
      sizes[pack] = this.#bases.written.get(pack) ?? this.#deltas.written.get(pack) ?? this.#previous!.rowPacks[pack]!;
    }
    return sizes;
  }
}

/** Each delta repeats the changes of the one before, so a base is replaced once its deltas have cost as much as a new one. */
function reusableSections({ sections, rowPacks }: Manifest, isReliable: (pack: string) => boolean): StoredSection[] {
  const usedBytes = new Map<string, number>();
  for (const { pack, length } of sections.flatMap(({ base }) => base)) {
    usedBytes.set(pack, (usedBytes.get(pack) ?? 0) + length);
  }
  const isWorthKeeping = ({ pack }: RowBlock): boolean =>
    isReliable(pack) && usedBytes.get(pack)! >= usedShareMin * rowPacks[pack]!;
  return sections.filter(
    ({ base, deltaBytesTotal }) => deltaBytesTotal < storedBytes(base) && base.every(isWorthKeeping),
  );
}

/** Outputs the differences between a base and the current rows. A base block that cannot be read is dropped, so its rows are output. */
class BaseComparison {
  readonly intactBlocks: RowBlock[] = [];
  readonly #blocks: ReturnType<typeof readRowBlocks>;
  readonly #output: BlockBuilder;
  #entries: readonly RowEntry[] = [];
  #at = 0;
  /** The last key of the current base block, or null after the last block. */
  #lastKey: string | null = '';

  constructor(target: Target, base: readonly RowBlock[], output: BlockBuilder) {
    this.#blocks = readRowBlocks(target, base);
    this.#output = output;
  }

  isPastBlock(row: BackupRow | null): boolean {
    return this.#lastKey !== null && (row === null || row.key > this.#lastKey);
  }

  /** Moves to the base block that could contain `row`, or past the end for null. */
  async advanceTo(row: BackupRow | null): Promise<void> {
    while (this.isPastBlock(row)) {
      for (const { key } of this.#entries.slice(this.#at)) this.#output.add({ key, value: null });
      // A lost delta block hides the base rows between its keys, so it must not span several base blocks.
      await this.#output.closeBlock();
      const next = await this.#blocks.next();
      const read = next.done === true ? null : next.value;
      this.#lastKey = read?.block.last ?? null;
      this.#entries = read?.entries ?? [];
      this.#at = 0;
      if (read?.entries) this.intactBlocks.push(read.block);
    }
  }

  compare(row: BackupRow): void {
    let old = this.#entries[this.#at];
    for (; old !== undefined && old.key < row.key; old = this.#entries[++this.#at]) {
      this.#output.add({ key: old.key, value: null });
    }
    if (old?.key === row.key) {
      this.#at++;
      if (Buffer.compare(old.value!, row.value) === 0) return;
    }
    this.#output.add(row);
  }
}
