/**
 * Finds the before-images that an entry must carry: the value at the mark of each row that it is the first to change.
 *
 * The store shows only committed entries, so two things are kept in memory until their entries commit: the rows written between
 * `prepare` and `mark`, and the keys that already have a before-image. Entries before `prepare` are committed when `mark` is sent,
 * and a new leader starts with everything committed.
 */
import type { LogIndex } from '../../base/ids.ts';
import { referenceKey } from '../../store/body-rows.ts';
import type { RowKey } from '../../store/keys.ts';
import type { ReadableStore } from '../../store/layered-store.ts';
import type { StoreOp } from '../../store/store.ts';
import { decodeIfIntact } from '../damaged-rows.ts';
import type { BodyHold, WriteSet } from '../log.ts';
import { backedUpKeyspaces, type CutRows, imageRow, referenceValue } from './cut-rows.ts';

export interface Images {
  readonly rows: readonly StoreOp[];
  readonly references: readonly StoreOp[];
  /** Keep the bodies that the entry releases. */
  readonly holds: readonly BodyHold[];
  /** True if this replica's copy of a changed row is corrupt. */
  readonly isCorrupt: boolean;
}

export interface BeforeImagesOptions {
  readonly store: ReadableStore;
  readonly rows: CutRows;
  readonly attempt: number;
  readonly hasBody: (hash: string) => boolean;
}

export class BeforeImages {
  readonly #o: BeforeImagesOptions;
  /** In the order of their entries. The keys are those of rows before the mark, and those of before-images after it. */
  readonly #uncommitted = new Map<RowKey, { readonly value: Uint8Array | null; readonly index: number }>();

  constructor(options: BeforeImagesOptions) {
    this.#o = options;
  }

  /** Forgets what the store now shows. */
  committed(upTo: LogIndex): void {
    for (const [key, { index }] of this.#uncommitted) {
      if (index > upTo) return;
      this.#uncommitted.delete(key);
    }
  }

  /** Notes an entry that precedes the mark. */
  beforeMark({ rows, holds }: WriteSet, index: LogIndex): void {
    for (const { key, value } of rows) this.#remember(key, value, index);
    for (const { hash, owner, held } of holds) {
      this.#remember(referenceKey(hash, owner), held ? referenceValue : null, index);
    }
  }

  /** Returns the before-images for an entry that follows the mark, and assumes that they will be appended. */
  afterMark(writeSet: WriteSet, index: LogIndex): Images {
    const { rows: cutRows, attempt, hasBody } = this.#o;
    const rows: StoreOp[] = [];
    const references: StoreOp[] = [];
    const holds: BodyHold[] = [];
    let isCorrupt = false;
    for (const { key } of writeSet.rows) {
      if (!backedUpKeyspaces.includes(key.charAt(0))) continue;
      const before = this.#capture(key, index, rows);
      if (before != null) decodeIfIntact(before, () => (isCorrupt = true));
    }
    for (const { hash, owner } of writeSet.holds) {
      // A reference that is added again needs the hold too, because its later release will not be a first change.
      const before = this.#capture(referenceKey(hash, owner), index, references);
      if (before != null && hasBody(hash)) holds.push(cutRows.hold(attempt, hash, true));
    }
    return { rows, references, holds, isCorrupt };
  }

  /** Adds the row's before-image to `images` and returns its value. Returns undefined if the row has one already. */
  #capture(key: RowKey, index: LogIndex, images: StoreOp[]): Uint8Array | null | undefined {
    const { store, rows, attempt } = this.#o;
    const imageKey = rows.imageKey(attempt, key);
    if (this.#uncommitted.has(imageKey) || store.has(imageKey)) return undefined;
    const pending = this.#uncommitted.get(key);
    const before = pending === undefined ? (store.get(key) ?? null) : pending.value;
    images.push(imageRow(imageKey, key, before));
    this.#remember(imageKey, null, index);
    return before;
  }

  /** Keeps the keys of `images` until a later entry than the one that they were captured for has committed. */
  moved(images: readonly StoreOp[], index: LogIndex): void {
    for (const { key } of images) this.#remember(key, null, index);
  }

  #remember(key: RowKey, value: Uint8Array | null, index: LogIndex): void {
    this.#uncommitted.delete(key);
    this.#uncommitted.set(key, { value, index });
  }
}
