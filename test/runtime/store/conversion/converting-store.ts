/** A data directory with the store stack of a node and a converter, and a model of the rows that it must hold. */
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Clock, systemClock } from '../../../../runtime/base/clock.ts';
import { nodeId } from '../../../../runtime/base/ids.ts';
import { systemRandom } from '../../../../runtime/base/random.ts';
import { StoreConverter, type StoreConverterOptions } from '../../../../runtime/store/conversion/store-converter.ts';
import { type StoreStatus, storeStatusOf } from '../../../../runtime/store/conversion/store-status.ts';
import { type DataDirectory, openDataDirectory } from '../../../../runtime/store/data-directory.ts';
import { makeJournal } from '../../../../runtime/store/journal-file.ts';
import { keyspace, type RowKey, rowKey } from '../../../../runtime/store/keys.ts';
import { openLmdbStore } from '../../../../runtime/store/lmdb-store.ts';
import { type NodeStore, openNodeStore } from '../../../../runtime/store/node-store.ts';
import { type StoreKey, storeKeyOf } from '../../../../runtime/store/sealing/store-key.ts';
import { StoreCompactor } from '../../../../runtime/store/store-compactor.ts';
import type { StoreOp } from '../../../../runtime/store/store.ts';
import { LoopClock } from '../../../support/fake-clock.ts';

export type Rows = Map<RowKey, Buffer>;

const canary = 'CANARY-in-clear';
const identity = { clusterId: 'c1', nodeId: nodeId('n1'), shardCount: 16 };
const fatal = (error: unknown): void => assert.fail(String(error));
const quiet = { info() {}, warn() {}, error() {} };

export const newKey = (source: string): StoreKey => storeKeyOf(systemRandom.bytes(32), source);

/** The canary stands between random bytes, so that compression cannot hide it. */
const valueOf = (bytes: number): Buffer =>
  Buffer.concat([systemRandom.bytes(bytes), Buffer.from(canary), systemRandom.bytes(bytes)]);

export function filesContaining(path: string, text: string | Buffer = canary): string[] {
  return readdirSync(path).filter((name) => readFileSync(join(path, name)).includes(text));
}

/** Creates a store in data format 2, with old values in its free pages. Returns its rows. */
export async function writeFormat2(path: string): Promise<Rows> {
  const directory = openDataDirectory({ path, clock: systemClock, create: () => identity });
  const lmdb = await openLmdbStore({ path: directory.storePath, clock: systemClock, fatal });
  const rows: Rows = new Map();
  for (let n = 0; n < 4; n++) rows.set(rowKey([keyspace.body, n, 0]), valueOf(30_000));
  for (let n = 0; n < 100; n++) rows.set(rowKey([keyspace.state, n]), valueOf(20));
  const deleted = Array.from({ length: 8 }, (_, n) => rowKey([keyspace.body, 100 + n, 0]));
  await lmdb.write(Array.from(rows, ([key, value]) => ({ key, value })));
  await lmdb.write(deleted.map((key) => ({ key, value: valueOf(30_000) })));
  await lmdb.write(deleted.map((key) => ({ key, value: null })));
  await lmdb.close();
  makeJournal(directory.journalPath, 1);
  directory.confirmStore();
  directory.close();
  const header = join(path, 'ringpost-data.json');
  writeFileSync(header, readFileSync(header, 'utf8').replace(/"formatVersion": \d+/, '"formatVersion": 2'));
  return rows;
}

export class ConvertingStore {
  readonly directory: DataDirectory;
  readonly parts: NodeStore;
  readonly rows: Rows;
  readonly compactor: StoreCompactor;
  readonly converter: StoreConverter;
  /** The pauses that the converter asked for. They take no time. */
  readonly pausesMs: number[] = [];
  onPause: () => void = () => undefined;

  static async open(
    path: string,
    rows: Rows,
    storeKey: StoreKey | undefined,
    adapt: (options: StoreConverterOptions, store: ConvertingStore) => Partial<StoreConverterOptions> = () => ({}),
  ): Promise<ConvertingStore> {
    const directory = openDataDirectory({ path, clock: systemClock });
    try {
      // This clock starts no checkpoint by itself, so the files can be copied between two steps.
      const parts = await openNodeStore(directory, { storeKey, clock: new LoopClock(), random: systemRandom, fatal });
      return new ConvertingStore(directory, parts, new Map(rows), adapt);
    } catch (error) {
      directory.close();
      throw error;
    }
  }

  private constructor(
    directory: DataDirectory,
    parts: NodeStore,
    rows: Rows,
    adapt: (options: StoreConverterOptions, store: ConvertingStore) => Partial<StoreConverterOptions>,
  ) {
    this.directory = directory;
    this.parts = parts;
    this.rows = rows;
    this.compactor = new StoreCompactor({ store: parts.lmdb, path: directory.storePath, clock: systemClock });
    const clock: Clock = {
      nowMs: () => 0,
      monotonicMs: () => 0,
      soon: (wake) => systemClock.soon(wake),
      after: (ms, wake) => {
        this.pausesMs.push(ms);
        this.onPause();
        return systemClock.after(0, wake);
      },
    };
    const options = {
      ...parts,
      directory,
      compactor: () => Promise.resolve(this.compactor),
      isAllowed: () => true,
      guard: { isLow: () => false },
      clock,
    };
    this.converter = new StoreConverter({ ...options, ...adapt(options, this) });
  }

  get status(): StoreStatus {
    return storeStatusOf({ ...this.parts, directory: this.directory, converter: this.converter });
  }

  run(bytesPerSecond = 2 ** 30): Promise<void> {
    return this.converter.run({ bytesPerSecond, log: quiet });
  }

  /** Changes, adds and deletes rows all over the keyspace, through the journal and past it. */
  async change(round: number): Promise<void> {
    const journaled: StoreOp[] = [
      { key: rowKey([keyspace.body, round % 6, 0]), value: round % 5 === 4 ? null : valueOf(2_000) },
      { key: rowKey([keyspace.staged, round]), value: valueOf(20) },
    ];
    const apart: StoreOp[] = [
      { key: rowKey([keyspace.state, (round * 37) % 110]), value: valueOf(20) },
      { key: rowKey([keyspace.state, (round * 37 + 50) % 110]), value: null },
    ];
    await Promise.all([this.parts.tree.write(journaled), this.parts.tree.writeApart(apart)]);
    for (const { key, value } of [...journaled, ...apart]) {
      if (value === null) this.rows.delete(key);
      else this.rows.set(key, Buffer.from(value));
    }
  }

  assertRows(message: string): void {
    const found = this.parts.tree
      .range({ start: 'a' as RowKey, end: 'z' as RowKey, limit: 10_000 })
      .filter(({ key }) => !key.startsWith(keyspace.meta));
    assert.deepEqual(new Map(found.map(({ key, value }) => [key, Buffer.from(value)])), this.rows, message);
  }

  /** Copies the files as kill -9 would leave them. */
  copyTo(path: string): void {
    cpSync(this.directory.path, path, { recursive: true, filter: (file) => !/(?:[-.]lock|\.pid)$/.test(file) });
  }

  async close(): Promise<void> {
    await Promise.all([this.converter.stop(), this.compactor.stop()]);
    await this.parts.tree.close();
    this.directory.close();
  }
}
