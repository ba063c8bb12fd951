/** Searches several folders as one list. Their messages are numbered consecutively, by folder id and UID. */
import type { FolderId } from '../../mailbox/protocol.ts';
import type { NumberColumn, StringColumn } from '../index-types.ts';
import { FolderSearch } from './folder-search.ts';
import type { MailboxIndex } from './mailbox-index.ts';
import type { Plan, Verdicts } from './plan.ts';
import type { FolderView, SearchRun } from './run.ts';
import { lowerBound } from './segment-group.ts';
import type { Candidate } from './verify.ts';

export class FolderSet {
  readonly run: SearchRun;
  readonly length: number = 0;
  readonly #folders: readonly FolderSearch[];
  /** The number of the first message of each folder. */
  readonly #starts = new Map<FolderId, number>();
  readonly #lastNumbers: Uint32Array;

  constructor(index: MailboxIndex, views: readonly FolderView[]) {
    this.run = index.run;
    const filled = views.filter(({ uids }) => uids.length > 0).sort((a, b) => a.folderId - b.folderId);
    this.#folders = filled.map((view) => new FolderSearch(index, view));
    this.#lastNumbers = new Uint32Array(filled.length);
    for (const [i, { folderId, uids }] of filled.entries()) {
      this.#starts.set(folderId, this.length);
      this.length += uids.length;
      this.#lastNumbers[i] = this.length - 1;
    }
  }

  numberOf(folderId: FolderId, at: number): number {
    return this.#starts.get(folderId)! + at;
  }

  placeOf(number: number): Omit<Candidate, 'message'> {
    const folder = this.#folders[lowerBound(this.#lastNumbers, number)]!;
    return { folder, at: number - this.numberOf(folder.view.folderId, 0) };
  }

  /** Returns a verdict for each number. */
  async filter(plan: Plan): Promise<Verdicts> {
    const verdicts = new Uint8Array(this.length);
    for (const folder of this.#folders) verdicts.set(await folder.filter(plan), this.numberOf(folder.view.folderId, 0));
    return verdicts;
  }

  /** Returns the values by number. That of a message that was removed meanwhile may be NaN. */
  async numbers<Column extends NumberColumn>(ascending: Uint32Array, column: Column): Promise<Float64Array> {
    const values = new Float64Array(this.length);
    for (const { folder, start, positions } of this.#split(ascending))
      values.set((await folder.columns(positions, [column])).numbers[column], start);
    return values;
  }

  /** Returns a value for each of `ascending`. That of a message that was removed meanwhile may be null. */
  async strings<Column extends StringColumn>(ascending: Uint32Array, column: Column): Promise<(string | null)[]> {
    const values: (string | null)[] = [];
    for (const { folder, positions } of this.#split(ascending)) {
      const { strings } = await folder.columns(positions, [], [column]);
      for (const at of positions) values.push(strings[column][at]!);
    }
    return values;
  }

  *#split(ascending: Uint32Array): Iterable<{ folder: FolderSearch; start: number; positions: Uint32Array }> {
    for (let from = 0, to = 0; from < ascending.length; from = to) {
      const { folder, at } = this.placeOf(ascending[from]!);
      const start = ascending[from]! - at;
      to = lowerBound(ascending, start + folder.view.uids.length);
      yield { folder, start, positions: ascending.subarray(from, to).map((number) => number - start) };
    }
  }
}
