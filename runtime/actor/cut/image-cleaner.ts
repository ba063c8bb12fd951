/** Deletes the before-images of finished attempts in pages, and releases the bodies that they hold. */
import { after, keyParts, keyspace, type RowKey } from '../../store/keys.ts';
import type { BodyHold, ShardLog } from '../log.ts';
import type { ShardState } from '../shard-state.ts';
import type { ReadableStore } from '../../store/layered-store.ts';
import { rangeUpTo } from '../../store/store.ts';
import type { Clock } from '../../base/clock.ts';
import type { ShardId } from '../../base/ids.ts';
import type { CutRows } from './cut-rows.ts';

export interface ImageCleanerOptions {
  readonly store: ReadableStore;
  readonly log: ShardLog;
  readonly clock: Clock;
  readonly shard: ShardState;
  readonly rows: CutRows;
  /** The attempt whose before-images are still needed, if there is one. */
  readonly liveAttempt: () => number | undefined;
  readonly entryTime: (shard: ShardId) => number;
  readonly enqueue: (work: () => void) => void;
}

const pageRows = 200;
const pageBytesMax = 4 * 1024 * 1024;
/** Many shards are cleaned at once, and mail must get its turns between them. */
const pageDelayMs = 50;

export class ImageCleaner {
  readonly #o: ImageCleanerOptions;
  /** Identifies the current pass. The steps of an earlier pass do nothing. */
  #pass = 0;
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(options: ImageCleanerOptions) {
    this.#o = options;
  }

  /** Starts a pass from the first before-image. */
  start(): void {
    this.#cancel?.();
    this.#schedule(++this.#pass, this.#o.rows.images().start);
  }

  stop(): void {
    this.#isStopped = true;
    this.#pass++;
    this.#cancel?.();
  }

  /** A page is read only after all earlier entries have committed, because they may add before-images. */
  #schedule(pass: number, from: RowKey): void {
    const { clock, log, shard, enqueue } = this.#o;
    if (this.#isStopped) return;
    this.#cancel = clock.after(pageDelayMs, () =>
      shard.gate.after(log.lastIndex(shard.shard), () => enqueue(() => this.#deletePage(pass, from))),
    );
  }

  #deletePage(pass: number, start: RowKey): void {
    const { store, log, rows, liveAttempt, entryTime } = this.#o;
    const { shard } = this.#o.shard;
    if (pass !== this.#pass) return;
    const range = { start, end: rows.images(liveAttempt()).end, limit: pageRows };
    const keys = rangeUpTo(pageBytesMax, (part) => store.range(part), range).rows.map(({ key }) => key);
    const last = keys.at(-1);
    if (last === undefined) return;
    const holds = keys.flatMap((key) => this.#releaseOf(key));
    log.append(shard, { timeMs: entryTime(shard), rows: keys.map((key) => ({ key, value: null })), holds, bodies: [] });
    this.#schedule(pass, after(last));
  }

  /** Releasing a body that is not held is harmless, so the key alone decides, even if the row is corrupt. */
  #releaseOf(imageKey: RowKey): BodyHold[] {
    const { rows } = this.#o;
    const [attempt, area, space, hash] = keyParts(imageKey.slice(rows.images().start.length) as RowKey);
    return area === 'key' && space === keyspace.bodyReference
      ? [rows.hold(attempt as number, hash as string, false)]
      : [];
  }
}
