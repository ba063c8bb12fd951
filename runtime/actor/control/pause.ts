/**
 * The pause of one actor on its leader, with the queue of the notices and timers that wait.
 *
 * Each change to the queue is part of the entry that takes or runs the item, so a failover neither loses nor repeats one.
 */
import type { LogIndex } from '../../base/ids.ts';
import { encodeRow } from '../../codec/row.ts';
import { below, type RowKey } from '../../store/keys.ts';
import type { ReadableStore } from '../../store/layered-store.ts';
import type { StoreOp } from '../../store/store.ts';
import type { ActorRef, BodyAttachment } from '../actor.ts';
import { damagedNotice, decodeIfIntact } from '../damaged-rows.ts';
import type { BodyHold, ShardLog } from '../log.ts';
import type { ShardState } from '../shard-state.ts';
import { runtimeRowVersion } from '../turn.ts';
import { pausePrefix, placeOf, type StoredPause, type Waiting, waitingOwner, waitingPrefix } from './pause-rows.ts';
import type { PausedActor } from './protocol.ts';

/** The changes that remove an item from the queue. */
export interface Removal {
  readonly holds: readonly BodyHold[];
  /** Call it once, for the entry that is appended next. */
  readonly rows: () => readonly StoreOp[];
}

export class Pause {
  readonly state: ShardState;
  readonly actor: ActorRef;
  /** The queue has no item before `first`, and none from `next` on. A cancel leaves gaps between them. */
  first = 0;
  next = 0;
  /** The failed attempts of the first item. */
  failures = 0;
  #stored: StoredPause;
  /** After a resume, commands wait for the items before this one. Later items must not keep them out. */
  #opensAt = 0;
  readonly #store: ReadableStore;
  readonly #log: ShardLog;
  /** The changes that are not committed yet. Null is a removal. */
  readonly #overlay = new Map<number, Waiting | null>();

  constructor(store: ReadableStore, log: ShardLog, state: ShardState, actor: ActorRef, stored: StoredPause) {
    this.state = state;
    this.actor = actor;
    this.#store = store;
    this.#log = log;
    this.#stored = stored;
  }

  /** Only for a new leader. At any other time, the store may still have the items of an earlier pause that have run. */
  loadQueue(): void {
    const all = below(waitingPrefix(this.state.shard, this.actor.kind, this.actor.key));
    const [first] = this.#store.range({ ...all, limit: 1 });
    const [last] = this.#store.range({ ...all, limit: 1, reverse: true });
    this.first = first === undefined ? 0 : placeOf(first.key).seq;
    this.next = last === undefined ? 0 : placeOf(last.key).seq + 1;
    this.#opensAt = this.next;
  }

  get isResumed(): boolean {
    return this.#stored.isResumed;
  }

  get refusesCommands(): boolean {
    return !this.isResumed || this.first < this.#opensAt;
  }

  get description(): PausedActor {
    return { ...this.actor, shard: this.state.shard, ...this.#stored };
  }

  change(fields: Partial<StoredPause>): void {
    this.#opensAt = this.next;
    this.append([this.#pauseRow(fields)]);
  }

  /** @param rows further changes of the same entry */
  add(item: Waiting, rows: readonly StoreOp[], bodies: readonly BodyAttachment[] = []): LogIndex {
    const seq = this.next++;
    const added = { key: this.#keyOf(seq), value: encodeRow(runtimeRowVersion, item) };
    const holds = this.#holdsOf(seq, item, true);
    const held = bodies.filter((body) => holds.some(({ hash }) => hash === body.hash));
    const index = this.append([added, ...this.#counted(item, 1), ...rows], holds, held);

    this.#overlay.set(seq, item);
    this.state.gate.after(index, () => {
      if (this.#overlay.get(seq) === item) this.#overlay.delete(seq);
    });
    return index;
  }

  /** Returns null for a gap, and undefined for a corrupt row that another replica has. */
  itemAt(seq: number): Waiting | null | undefined {
    if (this.#overlay.has(seq)) return this.#overlay.get(seq);
    const bytes = this.#store.get(this.#keyOf(seq));
    if (bytes === undefined) return null;

    const place = `${seq} of ${this.actor.kind} ${this.actor.key}`;
    let isGone = false;
    const item = decodeIfIntact<Waiting>(bytes, (error) => {
      isGone = this.state.damaged(`waiting notice ${place}`, error) === 'gone';
    });
    return item ?? (isGone ? damagedNotice(place) : undefined);
  }

  /** @param append writes the removal with its entry, or returns without using it. Returns true if it was used. */
  remove(seq: number, item: Waiting, append: (removal: Removal) => void): boolean {
    let isRemoved = false as boolean;
    append({
      holds: this.#holdsOf(seq, item, false),
      rows: () => {
        isRemoved = true;
        return [{ key: this.#keyOf(seq), value: null }, ...this.#counted(item, -1)];
      },
    });
    if (!isRemoved) return false;

    this.#overlay.set(seq, null);
    this.state.gate.after(this.#log.lastIndex(this.state.shard), () => void this.#overlay.delete(seq));
    if (seq === this.first) {
      this.first++;
      this.failures = 0;
    }
    return true;
  }

  /** The queue must be empty. */
  end(): LogIndex {
    return this.append([{ key: pausePrefix(this.state.shard, this.actor.kind, this.actor.key), value: null }]);
  }

  append(rows: readonly StoreOp[], holds: readonly BodyHold[] = [], bodies: readonly BodyAttachment[] = []): LogIndex {
    return this.#log.append(this.state.shard, { timeMs: this.state.time().entryMs, rows, holds, bodies });
  }

  #counted(item: Waiting, by: number): StoreOp[] {
    return 'timer' in item ? [] : [this.#pauseRow({ notices: Math.max(0, this.#stored.notices + by) })];
  }

  #pauseRow(fields: Partial<StoredPause>): StoreOp {
    this.#stored = { ...this.#stored, ...fields };
    const key = pausePrefix(this.state.shard, this.actor.kind, this.actor.key);
    return { key, value: encodeRow(runtimeRowVersion, this.#stored) };
  }

  #keyOf(seq: number): RowKey {
    return waitingPrefix(this.state.shard, this.actor.kind, this.actor.key, seq);
  }

  #holdsOf(seq: number, item: Waiting, held: boolean): BodyHold[] {
    const owner = waitingOwner(this.state.shard, this.actor, seq);
    return 'timer' in item ? [] : item.bodies.map(({ hash }) => ({ hash, owner, held }));
  }
}
