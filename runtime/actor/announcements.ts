/**
 * Notifies listeners that an actor has work for an outside party (a courier).
 *
 *     a committed turn called `announce` -----------> all listeners of the kind
 *     this node starts serving a shard --- timers ---> all listeners: the previous leader's announcement may be lost
 *     a listener is added ---------------- timers ---> that listener: it missed earlier announcements
 *
 * Announcements are not stored, so an actor with work keeps a timer that repeats them. That timer may be minutes away, so in
 * the last two cases every actor with a timer in that period is reported immediately. Spurious notifications are possible.
 */
import type { ShardId } from '../base/ids.ts';
import { after, below, keyParts, keyspace, type RowKey, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { TimedActor } from './turn.ts';

/** Timers that are read without a pause: some 3 ms. */
const timersAtOnce = 500;

export interface AnnouncementsOptions {
  readonly store: ReadableStore;
  readonly served: () => readonly ShardId[];
  readonly nowMs: () => number;
  /** Runs the work in a loop turn of the dispatcher. */
  readonly enqueue: (work: () => void) => void;
}

interface Listener {
  readonly kind: string;
  readonly announced: (key: string) => void;
  /** Actors of the kind say it again no later than this. */
  readonly repeatMsMax: number;
}

export class Announcements {
  readonly #o: AnnouncementsOptions;
  readonly #listeners = new Set<Listener>();

  constructor(options: AnnouncementsOptions) {
    this.#o = options;
  }

  watch(listener: Listener): () => void {
    this.#listeners.add(listener);
    this.#tellOfTimers(listener, this.#o.served());
    return () => void this.#listeners.delete(listener);
  }

  announced({ kind, key }: TimedActor): void {
    for (const listener of this.#listeners) if (listener.kind === kind.kind) listener.announced(key);
  }

  served(shard: ShardId): void {
    for (const listener of this.#listeners) this.#tellOfTimers(listener, [shard]);
  }

  #tellOfTimers(listener: Listener, shards: readonly ShardId[]): void {
    const { store, enqueue, nowMs } = this.#o;
    const endMs = nowMs() + listener.repeatMsMax;
    const ranges = shards.map((shard) => {
      return { start: below(rowKey([keyspace.timer, shard])).start, end: rowKey([keyspace.timer, shard, endMs]) };
    });
    const look = (): void => {
      // A shard without timers costs a look, too.
      for (let room = timersAtOnce; room > 0 && ranges.length > 0; room--) {
        const range = ranges.pop()!;
        const rows = store.range({ ...range, limit: room });
        for (const row of rows) tell(listener, row.key);
        if (rows.length === room) ranges.push({ ...range, start: after(rows.at(-1)!.key) });
        room -= rows.length;
      }
      if (ranges.length > 0 && this.#listeners.has(listener)) enqueue(look);
    };
    enqueue(look);
  }
}

function tell({ kind, announced }: Listener, timer: RowKey): void {
  const [, , , kindOfTimer, key] = keyParts(timer);
  if (kindOfTimer === kind) announced(key as string);
}
