/** A model of a cluster's data, and a target in memory to back it up to. */
import assert from 'node:assert/strict';
import { createHash, hash } from 'node:crypto';
import type { BackupKey } from '../../../../runtime/backup/repository/key-file.ts';
import type { LocalProcesses } from '../../../../runtime/backup/repository/local-processes.ts';
import type {
  BackupFacts,
  BackupReader,
  BackupSummary,
  BackupWriter,
  KeepPolicy,
  ObjectDamage,
  Repository,
  RowGap,
} from '../../../../runtime/backup/repository/protocol.ts';
import { openRepository } from '../../../../runtime/backup/repository/repository.ts';
import type { PackSizes } from '../../../../runtime/backup/repository/target.ts';
import type { BackupRow, ClusterFacts, Section } from '../../../../runtime/backup/source.ts';
import { type Random, systemRandom } from '../../../../runtime/base/random.ts';
import type { ObjectStore } from '../../../../runtime/objects/object-store.ts';
import { type RowKey, rowKey } from '../../../../runtime/store/keys.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { MemoryObjectStore } from '../../../support/memory-object-store.ts';

export const dayMs = 86_400_000;
export const onlyNewest: KeepPolicy = { daily: 0, weekly: 0, monthly: 0 };
export const testKey = Uint8Array.from({ length: 32 }, (_, at) => at) as BackupKey;
export const cluster: ClusterFacts = { clusterId: 'c1', generation: 1, shardCount: 2, replicas: 3, features: [] };
/** A few messages fill several blocks and packs. */
export const tinySizes: PackSizes = { bodyBlockBytes: 256, bodyPackBytes: 700, rowBlockBytes: 300, rowPackBytes: 900 };

const sections: readonly Section[] = ['rows', 'references'];

/** Returns incompressible bytes that depend only on the seed. */
export const noise = (seed: string, length: number): Buffer =>
  createHash('shake128', { outputLength: length }).update(seed).digest();

export const hashOf = (bytes: Uint8Array | string): string => hash('sha256', bytes, 'base64url');

export class Data {
  readonly shardCount: number;
  /** By shard and section. */
  readonly rows = new Map<string, Map<RowKey, Uint8Array>>();
  readonly bodies = new Map<string, Uint8Array>();

  constructor(shardCount = cluster.shardCount) {
    this.shardCount = shardCount;
  }

  /** Returns data with the messages from `first` up to, but excluding, `end`. */
  static of(first: number, end: number): Data {
    const data = new Data();
    for (let number = first; number < end; number++) data.addMessage(number, noise(`body ${number}`, 100));
    return data;
  }

  section(shard: number, section: Section): Map<RowKey, Uint8Array> {
    const name = `${shard} ${section}`;
    if (!this.rows.has(name)) this.rows.set(name, new Map());
    return this.rows.get(name)!;
  }

  sorted(shard: number, section: Section): BackupRow[] {
    return [...this.section(shard, section)]
      .map(([key, value]) => ({ key, value }))
      .sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  addMessage(number: number, body: Uint8Array): void {
    const shard = number % this.shardCount;
    const owner = [shard, 'mailbox', `user${shard}@example.com`];
    this.bodies.set(hashOf(body), body);
    this.section(shard, 'rows').set(rowKey(['s', ...owner, 'm', number]), Buffer.from(`message ${number}`));
    this.section(shard, 'references').set(rowKey(['r', hashOf(body), ...owner, number]), Buffer.alloc(0));
  }
}

/** A target, and processes on one machine that use it. */
export class World {
  readonly clock = new FakeClock();
  readonly store = new MemoryObjectStore(this.clock);
  readonly gonePids = new Set<number>();
  readonly key: BackupKey | null;
  readonly sizes: PackSizes;
  #lastPid = 0;

  constructor(key: BackupKey | null = null, sizes = tinySizes) {
    this.key = key;
    this.sizes = sizes;
  }

  /** Opens the target as a new process. Its heartbeats run only if it is given the clock of the world. */
  open(
    options: { store?: ObjectStore; key?: BackupKey | null; clock?: FakeClock; random?: Random } = {},
  ): Promise<Repository> {
    const {
      store = this.store,
      key = this.key,
      clock = new FakeClock(this.clock.nowMs()),
      random = systemRandom,
    } = options;
    const processes: LocalProcesses = {
      self: { host: 'host', pid: ++this.#lastPid, pidSpace: '' },
      isGone: ({ pid }) => this.gonePids.has(pid),
    };
    return openRepository(store, { key, clock, random, processes, sizes: this.sizes });
  }

  killAll(): void {
    for (let pid = 1; pid <= this.#lastPid; pid++) this.gonePids.add(pid);
  }

  facts(): BackupFacts {
    return { cluster, programVersion: '1.0.0', startedMs: this.clock.nowMs(), inventory: {}, omitted: [] };
  }

  async backUp(data: Data, store: ObjectStore = this.store): Promise<BackupSummary> {
    const writer = await (await this.open({ store })).write(cluster);
    try {
      await writeData(writer, data);
      return await writer.commit(this.facts());
    } finally {
      await writer.abort();
    }
  }

  async prune(keep = onlyNewest, store: ObjectStore = this.store): ReturnType<Repository['prune']> {
    return (await this.open({ store })).prune(keep, { isDryRun: false });
  }

  async check(): Promise<string[]> {
    return (await (await this.open()).check()).map(({ object }) => object);
  }

  async ids(): Promise<string[]> {
    return (await (await this.open()).list()).backups.map(({ id }) => id);
  }

  async restore(id: string | null, data: Data): Promise<Restored> {
    const reader = await (await this.open()).read(id);
    try {
      return await readData(reader, data);
    } finally {
      await reader.close();
    }
  }

  async assertRestores(id: string | null, data: Data): Promise<void> {
    assert.deepEqual(await this.restore(id, data), { gaps: [], lostRows: 0, lostBodies: new Map() });
  }

  names(prefix: string): string[] {
    return [...this.store.objects.keys()].filter((name) => name.startsWith(prefix));
  }

  bytes(prefix = ''): number {
    return this.names(prefix).reduce((sum, name) => sum + this.store.objects.get(name)!.length, 0);
  }

  /** Inverts one bit. A negative position counts from the end. */
  flip(name: string, position: number): void {
    const bytes = this.store.objects.get(name)!;
    bytes[(position + bytes.length) % bytes.length]! ^= 1 << (Math.abs(position) % 8);
  }

  /** Returns a world with the same objects, whose earlier processes have all ended. */
  fork(): World {
    const fork = new World(this.key, this.sizes);
    fork.clock.advance(this.clock.nowMs() - fork.clock.nowMs());
    for (const [name, bytes] of this.store.objects) fork.store.objects.set(name, Buffer.from(bytes));
    return fork;
  }
}

export async function* pagesOf(rows: readonly BackupRow[]): AsyncGenerator<readonly BackupRow[]> {
  for (let at = 0; at < rows.length; at += 7) yield rows.slice(at, at + 7);
}

export async function writeData(writer: BackupWriter, data: Data): Promise<void> {
  for (let shard = 0; shard < data.shardCount; shard++) {
    for (const section of sections) await writer.writeRows(shard, section, pagesOf(data.sorted(shard, section)));
  }
  for (const [bodyHash, bytes] of data.bodies) if (!writer.hasBody(bodyHash)) await writer.writeBody(bodyHash, bytes);
}

export interface Restored {
  readonly gaps: RowGap[];
  lostRows: number;
  readonly lostBodies: Map<string, ObjectDamage>;
}

/** Asserts that everything read equals `data`, and that everything not read is reported. Returns the losses. */
export async function readData(reader: BackupReader, data: Data): Promise<Restored> {
  const restored: Restored = { gaps: [], lostRows: 0, lostBodies: new Map() };
  for (let shard = 0; shard < data.shardCount; shard++) {
    for (const section of sections) {
      const expected = new Map(data.section(shard, section));
      const gaps: RowGap[] = [];
      let lastKey = '';
      for await (const item of reader.readRows(shard, section)) {
        if ('problem' in item) {
          gaps.push(item);
          continue;
        }
        for (const { key, value } of item) {
          assert.ok(key > lastKey, 'keys ascend');
          assert.ok(expected.has(key) && Buffer.compare(expected.get(key)!, value) === 0, 'a row is current');
          expected.delete(key);
          lastKey = key;
        }
      }
      for (const key of expected.keys())
        assert.ok(
          gaps.some(({ first, last }) => first <= key && key <= last),
          'a lost row is in a gap',
        );
      restored.gaps.push(...gaps);
      restored.lostRows += expected.size;
    }
  }
  const expected = new Map(data.bodies);
  for await (const body of reader.readBodies(data.bodies.keys())) {
    assert.ok(expected.has(body.hash), 'a body is yielded once');
    if (body.bytes === null) restored.lostBodies.set(body.hash, body.damage);
    else assert.equal(Buffer.compare(body.bytes, expected.get(body.hash)!), 0);
    expected.delete(body.hash);
  }
  assert.equal(expected.size, 0, 'every body is yielded');
  return restored;
}

/** Returns one process's view of a store. `before` can delay each call or make it fail. */
export function intercepted(store: ObjectStore, before: MemoryObjectStore['before']): ObjectStore {
  async function call<T>(operation: Parameters<typeof before>[0], name: string, run: () => Promise<T>): Promise<T> {
    await before(operation, name);
    return run();
  }
  return {
    location: store.location,
    put: (name, bytes) => call('put', name, () => store.put(name, bytes)),
    putIfAbsent: (name, bytes) => call('putIfAbsent', name, () => store.putIfAbsent(name, bytes)),
    get: (name, range) => call('get', name, () => store.get(name, range)),
    delete: (name) => call('delete', name, () => store.delete(name)),
    async *list(prefix) {
      await before('list', prefix);
      yield* store.list(prefix);
    },
  };
}
