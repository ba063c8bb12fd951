/** Reads the rows of a section by merging its delta into its base. */
import type { RowKey } from '../../store/keys.ts';
import type { BackupRow } from '../source.ts';
import type { StoredSection } from './manifest.ts';
import type { RowGap } from './protocol.ts';
import { entryBytes, readRowBlocks, type RowBlock, type RowEntry } from './row-blocks.ts';
import type { Target } from './target.ts';

/** A damaged block appears as one item, at its first key. */
type Item = RowEntry | { readonly key: RowKey; readonly gap: RowGap };

class Cursor {
  readonly #blocks: ReturnType<typeof readRowBlocks>;
  #items: readonly Item[] = [];
  #at = 0;
  #isDone = false;

  constructor(target: Target, blocks: readonly RowBlock[]) {
    this.#blocks = readRowBlocks(target, blocks);
  }

  get needsBlock(): boolean {
    return this.#at === this.#items.length && !this.#isDone;
  }

  get item(): Item | undefined {
    return this.#items[this.#at];
  }

  advance(): void {
    this.#at++;
  }

  async loadBlock(): Promise<void> {
    const next = await this.#blocks.next();
    this.#at = 0;
    this.#isDone = next.done === true;
    if (next.done === true) this.#items = [];
    else if (next.value.entries === null) this.#items = [{ key: next.value.gap.first, gap: next.value.gap }];
    else this.#items = next.value.entries;
  }
}

/**
 * Never yields an outdated row: base rows within a lost block of the delta are withheld, since they may have changed. Delta rows
 * within a lost block of the base are current, and follow the gap.
 */
export async function* readSection(target: Target, section: StoredSection): AsyncGenerator<BackupRow[] | RowGap> {
  const base = new Cursor(target, section.base);
  const delta = new Cursor(target, section.delta);
  let supersededThrough = '';
  let page: BackupRow[] = [];
  let pageBytes = 0;
  for (;;) {
    if (base.needsBlock) await base.loadBlock();
    if (delta.needsBlock) await delta.loadBlock();
    const cursor = nextCursor(base, delta);
    const { item } = cursor;
    if (item === undefined) break;
    cursor.advance();
    const isCurrent = cursor === delta || item.key > supersededThrough;
    if (cursor === delta) supersededThrough = 'gap' in item ? item.gap.last : item.key;
    if (page.length > 0 && ('gap' in item || pageBytes >= target.sizes.rowBlockBytes)) {
      yield page;
      page = [];
      pageBytes = 0;
    }
    if ('gap' in item) yield item.gap;
    else if (isCurrent && item.value !== null) {
      page.push(item as BackupRow);
      pageBytes += entryBytes(item);
    }
  }
  if (page.length > 0) yield page;
}

/** For equal keys, a gap in the base comes first, then the delta, then the base row that it supersedes. */
function nextCursor(base: Cursor, delta: Cursor): Cursor {
  if (delta.item === undefined) return base;
  if (base.item === undefined) return delta;
  if (base.item.key === delta.item.key) return 'gap' in base.item ? base : delta;
  return base.item.key < delta.item.key ? base : delta;
}
