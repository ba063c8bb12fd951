/**
 * Which commands had their effect already, and what they were answered (plan §9).
 *
 * A record is written with the effect it stands for. Records go only below the lowest sequence that their caller still
 * waits for (which every command carries), or by `janitor.ts` when the caller was silent for a day. An id below that
 * watermark is refused, never executed.
 *
 * A record lies in a *slot* of its caller, ['d', shard, caller, slot], and the next one takes the slot of one that went: a
 * caller has as many rows as it had commands in flight, and a command costs one row, not a second one that deletes the first.
 * While a program of before may lead the shard next (`mayReuse`), each record lies where that one looks: at its sequence.
 */
import type { LogIndex, ShardId } from '../base/ids.ts';
import { invariant } from '../base/invariant.ts';
import { encodeRow } from '../codec/row.ts';
import { after, below, keyParts, keyspace, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { StoredRow, StoreOp } from '../store/store.ts';
import { notLeader } from './codes.ts';
import { soundValue } from './damaged-rows.ts';
import type { CommandId } from './request.ts';
import type { ShardState } from './shard-state.ts';
import { runtimeRowVersion } from './turn.ts';

export interface DedupRecord {
  readonly answer: unknown;
  readonly index: LogIndex;
}

/** As stored: `settledBelow` of the command makes the watermark survive a restart. */
export interface StoredDedup {
  /** Of the command; left out in rows of before, whose slot it is. */
  readonly seq?: number;
  readonly answer: unknown;
  readonly settledBelow: number;
  readonly atMs: number;
}

interface SlottedRecord extends DedupRecord {
  readonly slot: number;
}

interface CallerRecords {
  settledBelow: number;
  /** By the sequence of their commands. */
  readonly answers: Map<number, SlottedRecord>;
  /** Slots whose records went. */
  readonly free: number[];
  /** The lowest slot that was never taken. */
  next: number;
}

/** Rows of one read. A caller has about as many as it had calls in flight at once, and one that forgot any would run again. */
const recordsAtOnce = 10_000;
/** Slots lie between whole numbers: a program of before takes that part of a key for the sequence of a command. */
const firstSlot = 0.5;

export type Lookup =
  | { readonly state: 'new' }
  | { readonly state: 'settled' }
  /** A record has rotted here, and may be of this very command: another node, which has it, is to lead. */
  | { readonly state: 'elsewhere' }
  | ({ readonly state: 'known' } & DedupRecord);

export class DedupTable {
  readonly #shard: ShardId;
  readonly #store: ReadableStore;
  readonly #mayReuse: () => boolean;
  readonly #damaged: ShardState['damaged'];
  readonly #callers = new Map<string, CallerRecords>();

  constructor(shard: ShardId, store: ReadableStore, mayReuse: () => boolean, damaged: ShardState['damaged']) {
    this.#shard = shard;
    this.#store = store;
    this.#mayReuse = mayReuse;
    this.#damaged = damaged;
  }

  lookup(id: CommandId): Lookup {
    const records = this.#records(id.caller);
    if (records === null) return { state: 'elsewhere' };
    const known = records.answers.get(id.seq);
    if (known !== undefined) return { state: 'known', answer: known.answer, index: known.index };
    return id.seq < records.settledBelow ? { state: 'settled' } : { state: 'new' };
  }

  /**
   * What gives the rows to write with the effect of `id`, which gets entry `index`. Only when that is called the record is
   * there: an answer that cannot be stored throws here, and leaves nothing behind that a retry could take for an effect.
   */
  record(id: CommandId, settledBelow: number, answer: unknown, atMs: number): (index: LogIndex) => StoreOp[] {
    const records = this.#records(id.caller);
    if (records === null) throw notLeader();
    invariant(!records.answers.has(id.seq), 'a dedup key is written once');
    const { seq, caller } = id;
    const stored: StoredDedup = { seq, answer, settledBelow: Math.max(settledBelow, records.settledBelow), atMs };
    const value = encodeRow(runtimeRowVersion, stored);
    return (index) => {
      settle(records, settledBelow);
      const key = (slot: number) => rowKey([keyspace.dedup, this.#shard, caller, slot]);
      const mayReuse = this.#mayReuse();
      const gone = mayReuse ? [] : records.free.splice(0).map((slot) => ({ key: key(slot), value: null }));
      const slot = mayReuse ? (records.free.pop() ?? records.next++) : seq;
      records.answers.set(seq, { answer, index, slot });
      return [...gone, { key: key(slot), value }];
    };
  }

  /**
   * Forgets a record whose row the janitor takes away.
   * @param stored as the row has it
   * @param slot where it lies
   * @returns false: the slot has a newer record, which is on its way to the store, so the row must stay
   */
  forget(caller: string, { seq }: StoredDedup, slot: number): boolean {
    const records = this.#callers.get(caller);
    if (records === undefined) return true;
    const taken = [...records.answers].find(([, record]) => record.slot === slot);
    if (taken === undefined) return true;
    if (taken[0] !== (seq ?? slot)) return false;
    records.answers.delete(taken[0]);
    records.free.push(slot);
    if (records.answers.size === 0) this.#callers.delete(caller);
    return true;
  }

  /** Null: `elsewhere`. */
  #records(caller: string): CallerRecords | null {
    const known = this.#callers.get(caller);
    if (known !== undefined) return known;
    const records: CallerRecords = { settledBelow: 0, answers: new Map(), free: [], next: firstSlot };
    let settledBelow = 0;
    for (const row of this.#rows(caller)) {
      const slot = keyParts(row.key).at(-1) as number;
      records.next = Math.max(records.next, Math.floor(slot) + 1 + firstSlot);
      let isHandedOver = false;
      const stored = soundValue<StoredDedup>(row.value, (error) => {
        isHandedOver = this.#damaged(`a dedup record for caller ${caller}`, error) === 'handedOver';
      });
      if (isHandedOver) return null;
      if (stored === undefined) {
        records.free.push(slot);
        continue;
      }
      const { seq, answer } = stored;
      settledBelow = Math.max(settledBelow, stored.settledBelow);
      records.answers.set(seq ?? slot, { answer, index: 0 as LogIndex, slot });
    }
    settle(records, settledBelow);
    this.#callers.set(caller, records);
    return records;
  }

  *#rows(caller: string): Iterable<StoredRow> {
    const { start, end } = below(rowKey([keyspace.dedup, this.#shard, caller]));
    for (let from = start; ; ) {
      const rows = this.#store.range({ start: from, end, limit: recordsAtOnce });
      yield* rows;
      if (rows.length < recordsAtOnce) return;
      from = after(rows.at(-1)!.key);
    }
  }
}

/** Lets go of the records below the lowest sequence that the caller still waits for. */
function settle(records: CallerRecords, settledBelow: number): void {
  if (settledBelow <= records.settledBelow) return;
  records.settledBelow = settledBelow;
  // In order of insertion, not of sequence, so all are looked at; there are about as many as calls in flight.
  for (const [seq, { slot }] of records.answers) {
    if (seq >= settledBelow) continue;
    records.answers.delete(seq);
    records.free.push(slot);
  }
}
