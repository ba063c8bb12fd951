/**
 * Compresses and encrypts values on their way to the tree, and restores them when they are read.
 *
 * It gives the guarantees of `store.ts`. An empty value is stored as it is, because it has nothing to hide. A frame that does
 * not open is returned as `damagedValue`, which fails every checksum: its reader reports a `CorruptRowError` as for any other
 * damage, and the other rows of a range stay readable.
 *
 * A pass rewrites all rows in key order. Each step stores its cursor in the same transaction as its rows, so a crash loses
 * nothing and the pass resumes. When to run a pass, and how fast, is left to the caller.
 */
import type { Clock } from '../../base/clock.ts';
import { invariant } from '../../base/invariant.ts';
import { requireValidOps, requireValidRange } from '../check-ops.ts';
import { after, type RowKey } from '../keys.ts';
import { storeFailed } from '../store-errors.ts';
import {
  peekAt,
  type RangeOptions,
  type Store,
  type StoredRow,
  type StoreOp,
  type StoreRead,
  type StoreStats,
} from '../store.ts';
import { type FrameState, frameStateKey, frameStateRow, holdsFrame } from './frame-state.ts';
import {
  clearKeyId,
  damagedValue,
  type DataKeys,
  decodeFrame,
  encodeFrame,
  type FrameContent,
  keyIdOf,
} from './frame.ts';

export interface Compressor {
  /** Returns one item for each op: its compressed value, or undefined to store the value as it is. */
  compress(ops: readonly StoreOp[]): Promise<readonly (FrameContent | undefined)[]>;
  /**
   * Returns undefined if the codec is unknown or the bytes are corrupt.
   * @param isBorrowed the next such call may overwrite the result
   */
  decompress(content: FrameContent, key: RowKey, isBorrowed?: boolean): Uint8Array | undefined;
}

export interface FramedStoreOptions {
  readonly tree: Store;
  /** The state that `tree` holds. */
  readonly state: FrameState;
  readonly keys: DataKeys;
  readonly compressor?: Compressor | undefined;
  readonly clock: Clock;
  /** Called once if a write cannot be encoded: the node must stop. The tree reports its own failures. */
  readonly fatal: (error: unknown) => void;
}

export interface PassStep {
  readonly rows: number;
  /** The size of the keys and values before the step. */
  readonly bytes: number;
  /** Rows that did not open. Those whose frame is intact are moved to the new key, and the others are left as they are. */
  readonly damaged: readonly RowKey[];
  readonly isLast: boolean;
}

const noValue = new Uint8Array(0);
/** Sorts after every key, because keys start with a letter. */
export const endOfKeys = '\xff' as RowKey;
/** Rows that are encrypted, or read for a pass, in one turn of the event loop. */
const turnRowsMax = 256;
const turnBytesMax = 512 * 1024;
const passReadRowsMax = 32;

/** Copies bytes that are still in the tree's buffer. Decryption and decompression make a copy anyway. */
const ownBytes = (bytes: Uint8Array, stored: Uint8Array): Uint8Array =>
  bytes.buffer === stored.buffer ? Buffer.from(bytes) : bytes;

export class FramedStore implements Store {
  readonly #o: FramedStoreOptions;
  #state: FrameState;
  /** Settles when all earlier writes have been handed to the tree. */
  #queue: Promise<unknown> = Promise.resolve();
  /** Settles when the last write that was handed to the tree has ended. */
  #lastWrite: Promise<unknown> = Promise.resolve();
  /** The values of the step that is being committed. The tree may show its frames before `#state` has the new cursor. */
  #stepValues: Map<RowKey, Uint8Array> | undefined;
  #failure: Error | undefined;

  constructor(options: FramedStoreOptions) {
    this.#o = options;
    this.#state = options.state;
  }

  /** The state that is durable. */
  get state(): FrameState {
    return this.#state;
  }

  get(key: RowKey): Uint8Array | undefined {
    const stored = peekAt(this.#o.tree, key);
    if (stored === undefined || key === frameStateKey) return undefined;
    const value = this.#decode(key, stored);
    return value === undefined ? Buffer.from(damagedValue) : ownBytes(value, stored);
  }

  peek(key: RowKey): Uint8Array | undefined {
    const stored = peekAt(this.#o.tree, key);
    if (stored === undefined || key === frameStateKey) return undefined;
    return this.#decode(key, stored, true) ?? damagedValue;
  }

  /** Returns a value decrypted, but still compressed. Undefined if it has no intact frame. */
  getContent(key: RowKey): FrameContent | undefined {
    const stored = holdsFrame(this.#state, key) ? peekAt(this.#o.tree, key) : undefined;
    if (stored === undefined || stored.byteLength === 0) return undefined;
    const content = this.#contentOf(key, stored);
    return content && { codec: content.codec, bytes: ownBytes(content.bytes, stored) };
  }

  has(key: RowKey): boolean {
    return key !== frameStateKey && this.#o.tree.has(key);
  }

  range(options: RangeOptions): StoredRow[] {
    requireValidRange(options);
    const { start, end, limit } = options;
    const rows =
      start <= frameStateKey && frameStateKey < end
        ? this.#o.tree
            .range({ ...options, limit: limit + 1 })
            .filter(({ key }) => key !== frameStateKey)
            .slice(0, limit)
        : this.#o.tree.range(options);
    if (options.keysOnly === true) return rows.map(({ key }) => ({ key, value: noValue }));
    return rows.map(({ key, value }) => ({ key, value: this.#decode(key, value) ?? Buffer.from(damagedValue) }));
  }

  warm(reads: readonly StoreRead[], done: () => void, client?: string): void {
    this.#o.tree.warm(reads, done, client);
  }

  write(ops: readonly StoreOp[]): Promise<void> {
    return this.#write(ops, (encoded) => this.#o.tree.write(encoded));
  }

  writeApart(ops: readonly StoreOp[]): Promise<void> {
    return this.#write(ops, (encoded) => this.#o.tree.writeApart(encoded));
  }

  stats(): StoreStats {
    return this.#o.tree.stats();
  }

  async close(): Promise<void> {
    await this.#queue;
    await this.#o.tree.close();
  }

  /**
   * Starts a pass, after which every value is a frame under `keyId`. New frames use that key at once. A running pass starts
   * again, except for the first one, which must end before: its cursor is the boundary of the frames.
   * @param keyId a key that is already durable in the key ring, or `clearKeyId` for a store that was never encrypted
   */
  beginPass(keyId: number): Promise<void> {
    return this.#exclusively(async () => {
      const { isFramed, cursor, keyId: previous } = this.#state;
      invariant(isFramed || cursor === null, 'the first pass ends before another begins');
      const isKnown = keyId === clearKeyId ? previous === clearKeyId : this.#o.keys.sealer(keyId) !== undefined;
      invariant(isKnown, 'a pass uses a key of the ring, and never decrypts');
      await this.#commit([], { ...this.#state, cursor: '', keyId });
    });
  }

  /** Rewrites the next rows of the running pass in one transaction. Other writes wait for it, and reads do not. */
  stepPass(limits: { readonly rowsMax: number; readonly bytesMax: number }): Promise<PassStep> {
    return this.#exclusively(async () => {
      const { cursor, keyId, isFramed } = this.#state;
      invariant(cursor !== null, 'a pass is running');
      const { rows, bytes, isLast } = await this.#rowsAfter(cursor as RowKey, limits.rowsMax, limits.bytesMax);
      const values = new Map<RowKey, Uint8Array>();
      const damaged: RowKey[] = [];
      const reframed: StoreOp[] = [];
      for (const { key, value: stored } of rows) {
        if (key === frameStateKey || stored.byteLength === 0) continue;
        const value = this.#decode(key, stored);
        if (value === undefined) {
          damaged.push(key);
          // Content that does not decompress must neither stay in clear nor be lost with the old key.
          const content = this.#contentOf(key, stored);
          if (content !== undefined) reframed.push({ key, value: encodeFrame(key, content, keyId, this.#o.keys) });
        } else if (!isFramed || keyId === clearKeyId || keyIdOf(stored) !== keyId) values.set(key, value);
      }
      const next: FrameState = isLast
        ? { isFramed: true, cursor: null, keyId, isEncrypted: keyId !== clearKeyId }
        : { ...this.#state, cursor: rows.at(-1)!.key };
      const ops = Array.from(values, ([key, value]) => ({ key, value }));
      const encoded = await this.#encode(ops, next);
      // After a failed commit the values stay, because it is unknown which form the tree shows.
      this.#stepValues = values;
      await this.#commit([...encoded, ...reframed], next);
      this.#stepValues = undefined;
      return { rows: rows.length, bytes, damaged, isLast };
    });
  }

  async #rowsAfter(cursor: RowKey, rowsMax: number, bytesMax: number) {
    const rows: StoredRow[] = [];
    let bytes = 0;
    for (;;) {
      const limit = Math.min(passReadRowsMax, rowsMax - rows.length);
      const page = this.#o.tree.range({ start: after(rows.at(-1)?.key ?? cursor), end: endOfKeys, limit });
      for (const { key, value } of page) bytes += key.length + value.byteLength;
      rows.push(...page);
      const isLast = page.length < limit;
      if (isLast || rows.length >= rowsMax || bytes >= bytesMax) return { rows, bytes, isLast };
      if (rows.length % turnRowsMax === 0) await this.#nextTurn();
    }
  }

  async #commit(ops: readonly StoreOp[], state: FrameState): Promise<void> {
    await this.#o.tree.write([...ops, frameStateRow(state, this.#o.keys)]);
    this.#state = state;
  }

  /** Runs `act` when all earlier writes are durable, and before any later one starts. */
  #exclusively<Result>(act: () => Promise<Result>): Promise<Result> {
    return this.#inOrder(() => this.#lastWrite.then(act));
  }

  #inOrder<Result>(act: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(() => (this.#failure === undefined ? act() : Promise.reject(this.#failure)));
    // The caller receives any failure.
    this.#queue = result.catch(() => undefined);
    return result;
  }

  #write(ops: readonly StoreOp[], write: (encoded: readonly StoreOp[]) => Promise<void>): Promise<void> {
    requireValidOps(ops);
    invariant(this.#state.isFramed || ops.every(({ codec }) => codec === undefined), 'only a frame has a codec');
    const started = this.#inOrder(async () => {
      const written = write(await this.#encode(ops, this.#state));
      // The caller receives any failure. A write apart is not ordered with the others, so all of them are awaited.
      this.#lastWrite = Promise.allSettled([this.#lastWrite, written]).then(() => undefined);
      return { written };
    });
    return started.then(({ written }) => written);
  }

  async #encode(ops: readonly StoreOp[], state: FrameState): Promise<readonly StoreOp[]> {
    if (!state.isFramed && state.cursor === null) return ops;
    try {
      const compressed = await this.#o.compressor?.compress(ops);
      const encoded: StoreOp[] = [];
      let turnBytes = 0;
      for (const [at, op] of ops.entries()) {
        const { key, value } = op;
        if (value === null || value.byteLength === 0 || !holdsFrame(state, key)) encoded.push(op);
        else {
          const content = compressed?.[at] ?? { codec: op.codec ?? 0, bytes: value };
          encoded.push({ key, value: encodeFrame(key, content, state.keyId, this.#o.keys) });
        }

        turnBytes += Math.max(value?.byteLength ?? 0, turnBytesMax / turnRowsMax);
        if (state.keyId === clearKeyId || turnBytes < turnBytesMax) continue;
        turnBytes = 0;
        await this.#nextTurn();
      }
      return encoded;
    } catch (cause) {
      // A later write must not become durable without this one.
      this.#failure = storeFailed(cause);
      this.#o.fatal(this.#failure);
      throw this.#failure;
    }
  }

  #decode(key: RowKey, stored: Uint8Array, isBorrowed = false): Uint8Array | undefined {
    const stepValue = this.#stepValues?.get(key);
    if (stepValue !== undefined) return Buffer.from(stepValue);
    if (stored.byteLength === 0 || !holdsFrame(this.#state, key)) return stored;
    const content = this.#contentOf(key, stored);
    if (content === undefined) return undefined;
    return content.codec === 0 ? content.bytes : this.#o.compressor?.decompress(content, key, isBorrowed);
  }

  #contentOf(key: RowKey, frame: Uint8Array): FrameContent | undefined {
    if (this.#state.isEncrypted && keyIdOf(frame) === clearKeyId) return undefined;
    return decodeFrame(key, frame, this.#o.keys);
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#o.clock.soon(resolve));
  }
}
