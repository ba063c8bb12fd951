/**
 * Remembers which keys the entries of a shard have written between its marks, so that a later backup reads only those.
 *
 * A record is kept only in the memory of the leader that appended every entry in it, and ends with that leadership. Whatever is
 * forgotten makes the answer "unknown", never incomplete. Nothing is recorded before the first backup.
 */
import type { Section } from '../../backup/source.ts';
import { scaledToMemory } from '../../base/memory.ts';
import { referenceKey } from '../../store/body-rows.ts';
import type { RowKey } from '../../store/keys.ts';
import type { WriteSet } from '../log.ts';
import { backedUpKeyspaces } from './cut-rows.ts';
import type { Attempt } from './protocol.ts';

/** The keys that were written after a mark, and before the next one. */
interface Period extends Readonly<Record<Section, Set<RowKey>>> {
  readonly mark: string;
  bytes: number;
}

export type KeysBySection = Readonly<Record<Section, readonly RowKey[]>>;

/** The memory that the records of all shards of a node use. */
export interface KeyMemory {
  bytes: number;
  readonly users: Set<ChangedKeys>;
}

/** Backups to other targets, and failed ones, lie between two backups to one target. */
export const periodsMax = 8;
const nodeBytesMax = 32 * 2 ** 20;
/** The keys of a shard are sorted in one turn of the event loop. */
export const shardBytesMax: number = 4 * 2 ** 20;
const keyOverheadBytes = 56;

export const markOf = ({ cutId, attempt }: Attempt): string => `${cutId}:${attempt}`;

export class ChangedKeys {
  readonly #memory: KeyMemory;
  /** Oldest first, without a gap up to the present. */
  readonly #periods: Period[] = [];
  #bytes = 0;
  #sorted: { readonly since: string; readonly keys: KeysBySection } | undefined;

  constructor(memory: KeyMemory) {
    this.#memory = memory;
  }

  /** Must be called when the entry of a mark is appended. */
  marked(mark: string): void {
    this.#periods.push({ mark, rows: new Set(), references: new Set(), bytes: 0 });
    this.#sorted = undefined;
    this.#memory.users.add(this);
    if (this.#periods.length > periodsMax) this.#forgetOldest();
  }

  appended({ rows, holds }: WriteSet): void {
    const period = this.#periods.at(-1);
    if (period === undefined) return;

    for (const { key } of rows) if (backedUpKeyspaces.includes(key.charAt(0))) this.#add(period, 'rows', key);
    for (const { hash, owner } of holds) this.#add(period, 'references', referenceKey(hash, owner));

    while (this.#bytes > shardBytesMax) this.#forgetOldest();
    while (this.#memory.bytes > scaledToMemory(nodeBytesMax)) this.#withLongestRecord().#forgetOldest();
  }

  /** Returns the ascending keys that were written between an earlier mark and the latest one, or null if they are unknown. */
  between(since: string, latest: string): KeysBySection | null {
    const first = this.#periods.findIndex(({ mark }) => mark === since);
    if (first === -1 || this.#periods.at(-1)!.mark !== latest) return null;

    if (this.#sorted?.since !== since) {
      const periods = this.#periods.slice(first, -1);
      const keysOf = (section: Section): RowKey[] => [...new Set(periods.flatMap((each) => [...each[section]]))].sort();
      this.#sorted = { since, keys: { rows: keysOf('rows'), references: keysOf('references') } };
    }
    return this.#sorted.keys;
  }

  forget(): void {
    while (this.#periods.length > 0) this.#forgetOldest();
  }

  #add(period: Period, section: Section, key: RowKey): void {
    if (period[section].has(key)) return;
    period[section].add(key);

    const bytes = key.length + keyOverheadBytes;
    period.bytes += bytes;
    this.#bytes += bytes;
    this.#memory.bytes += bytes;
  }

  #withLongestRecord(): ChangedKeys {
    return [...this.#memory.users].reduce((one, other) =>
      (other.#periods.length - one.#periods.length || other.#bytes - one.#bytes) > 0 ? other : one,
    );
  }

  #forgetOldest(): void {
    const { bytes } = this.#periods.shift()!;
    this.#bytes -= bytes;
    this.#memory.bytes -= bytes;
    this.#sorted = undefined;
    if (this.#periods.length === 0) this.#memory.users.delete(this);
  }
}
