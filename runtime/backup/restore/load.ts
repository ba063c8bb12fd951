/**
 * Copies the rows, body references and bodies of a backup into a store, unchanged.
 *
 * Each kind is written in the order of its keys. In any other order, each row would read and rewrite a page of its own.
 */
import type { ActorKind } from '../../actor/actor.ts';
import { referenceValue } from '../../actor/cut/cut-rows.ts';
import { decodeActorRow } from '../../actor/reader.ts';
import { crc32 } from '../../codec/checksum.ts';
import { referenceOps } from '../../store/bodies.ts';
import { bodyHeadRow, bodyKey, chunkBytesMax } from '../../store/body-rows.ts';
import { below, keyParts, keyspace, type RowKey, rowKey } from '../../store/keys.ts';
import { type StoreOp, warmed } from '../../store/store.ts';
import { Column, digestOf, DigestTable } from '../repository/body-table.ts';
import type { BackupReader } from '../repository/protocol.ts';
import { referencedHash, rowBytes } from '../repository/row-blocks.ts';
import { type BatchedStore, type KeyBounds, warmPagesOf } from './batched-store.ts';
import type { Damage } from './damage.ts';
import { noticeReferences } from './notices.ts';
import type { RestoreSteps } from './protocol.ts';

export interface Loading {
  readonly reader: BackupReader;
  readonly batches: BatchedStore;
  readonly damage: Damage;
  readonly kinds: ReadonlyMap<string, ActorKind>;
  readonly steps: RestoreSteps;
  /** Called with the size of each page of rows and of each body. */
  readonly loaded: (bytes: number) => void;
}

export interface Loaded {
  /** The highest log index in the keys of each shard. */
  readonly lastIndexes: readonly number[];
  /** The numbers of referenced bodies that were stored, and that were not. */
  readonly stored: number;
  readonly missing: number;
}

/** References are sorted in memory, one range of hashes at a time. */
const bodiesPerRange = 100_000;
/** A range has more if its bodies have many references each. */
const sortedKeysMax = 3 * bodiesPerRange;
const headsAtOnce = 1_000;
const hashCharacters = '-0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz';

export async function load(loading: Loading): Promise<Loaded> {
  const { reader, batches, damage } = loading;
  const shards = Array.from({ length: reader.summary.cluster.shardCount }, (_, shard) => shard);
  try {
    const lastIndexes: number[] = [];
    for (const shard of shards) lastIndexes.push(await loadRows(loading, shard));
    for (const range of hashRanges(reader.summary.bodies)) await loadReferences(loading, shards, range);
    for (const shard of shards) if (damage.lostReferencesOf(shard)) await deriveReferences(loading, shard);
    await batches.flush();
    return { lastIndexes, ...(await loadBodies(loading)) };
  } finally {
    await batches.settle();
  }
}

/** Returns the highest log index in the keys. */
async function loadRows(loading: Loading, shard: number): Promise<number> {
  const { reader, batches, damage, loaded } = loading;
  let lastIndex = 0;
  for await (const page of reader.readRows(shard, 'rows')) {
    if ('problem' in page) {
      damage.addGap(shard, 'rows', page);
      continue;
    }
    let bytes = 0;
    for (const { key, value } of page) {
      bytes += key.length + value.byteLength;
      const endsWithIndex = key.startsWith(keyspace.event) || key.startsWith(keyspace.deadLetter);
      if (endsWithIndex) lastIndex = Math.max(lastIndex, keyParts(key).at(-1) as number);
    }
    batches.add(page);
    loaded(bytes);
    await batches.startIfFull();
  }
  return lastIndex;
}

/** Divides all keys at the first two characters of a hash. */
function hashRanges(bodies: number): KeyBounds[] {
  const { start, end } = below(rowKey([keyspace.bodyReference]));
  const { length } = hashCharacters;
  const count = Math.ceil(bodies / bodiesPerRange);
  const starts = [start];
  for (let range = 1; range < count; range++) {
    const at = Math.floor((range * length ** 2) / count);
    starts.push(`${start}${hashCharacters[Math.floor(at / length)]}${hashCharacters[at % length]}` as RowKey);
  }
  return starts.map((from, range) => ({ start: from, end: starts[range + 1] ?? end }));
}

async function loadReferences(loading: Loading, shards: readonly number[], range: KeyBounds): Promise<void> {
  const { reader, batches, damage, loaded } = loading;
  const keys: RowKey[] = [];
  const write = async (): Promise<void> => {
    for (const key of keys.splice(0).sort()) {
      batches.add([{ key, value: referenceValue }]);
      await batches.startIfFull();
    }
  };

  for (const shard of shards) {
    for await (const page of reader.readRows(shard, 'references', range)) {
      if ('problem' in page) {
        damage.addGap(shard, 'references', page);
        continue;
      }
      for (const { key } of page) keys.push(key);
      loaded(rowBytes(page));
      if (keys.length >= sortedKeysMax) await write();
    }
  }
  await write();
}

async function deriveReferences({ batches, kinds, steps }: Loading, shard: number): Promise<void> {
  await batches.flush();
  for (const [name, step] of steps) {
    if (step.bodyOf === undefined) continue;
    for await (const { key, value } of batches.rows(below(rowKey([keyspace.state, shard, name])))) {
      const [, , , actorKey, ...own] = keyParts(key);
      const body = step.bodyOf(own, decodeActorRow(kinds.get(name)!, key, value) as never);
      if (body !== null) batches.add(referenceOps(body.hash, [shard, name, actorKey!, body.tag], true));
    }
  }
  for await (const { hash, owner } of noticeReferences(batches, shard)) batches.add(referenceOps(hash, owner, true));
}

/** Stores every body that has a reference: the bytes in the order of the packs, and then the heads in the order of the hashes. */
async function loadBodies({ reader, batches, damage, loaded }: Loading): Promise<Omit<Loaded, 'lastIndexes'>> {
  const heads = new Heads();
  let missing = 0;
  for await (const page of warmPagesOf(batches.store, below(rowKey([keyspace.bodyReference])))) {
    for (const { key } of page) if (!heads.expect(referencedHash(key))) missing++;
  }

  for await (const body of reader.readBodies(heads.hashes())) {
    if (body.bytes === null) {
      damage.addObject(body.damage);
      missing++;
      continue;
    }
    batches.add(heads.chunksOf(body.hash, body.bytes));
    loaded(body.bytes.byteLength);
    await batches.startIfFull();
  }

  for (const page of heads.pages()) {
    await warmed(
      batches.store,
      page.map(({ key }) => key),
    );
    batches.add(page);
    await batches.startIfFull();
  }
  await batches.flush();
  return { stored: heads.stored, missing };
}

/** Keeps the head of each body in about 60 bytes, until all can be written in order. */
class Heads {
  stored = 0;
  readonly #bodies = new DigestTable();
  readonly #numbers = new Column();
  readonly #sizes = new Column();
  readonly #firstSums = new Column();
  readonly #sums = new Column();
  #sumCount = 0;

  /** Returns false for text that is not a hash. */
  expect(hash: string): boolean {
    const digest = digestOf(hash);
    if (digest !== null) this.#bodies.add(digest);
    return digest !== null;
  }

  *hashes(): Iterable<string> {
    for (let body = 1; body <= this.#bodies.count; body++) yield this.#bodies.hash(body);
  }

  /** Gives an expected body the next number, and returns the rows of its bytes. */
  chunksOf(hash: string, bytes: Uint8Array): StoreOp[] {
    const body = this.#bodies.find(digestOf(hash)!);
    this.#numbers.set(body, ++this.stored);
    this.#sizes.set(body, bytes.byteLength);
    this.#firstSums.set(body, this.#sumCount);

    const chunks: StoreOp[] = [];
    for (let at = 0; at < bytes.byteLength; at += chunkBytesMax) {
      const value = bytes.subarray(at, at + chunkBytesMax);
      this.#sums.set(this.#sumCount++, crc32(value));
      chunks.push({ key: bodyKey(this.stored, chunks.length), value });
    }
    return chunks;
  }

  /** Yields the heads of the stored bodies, in the order in which they were expected. */
  *pages(): Iterable<readonly StoreOp[]> {
    const page: StoreOp[] = [];
    for (let body = 1; body <= this.#bodies.count; body++) {
      if (this.#numbers.get(body) === 0) continue;
      const size = this.#sizes.get(body);
      const first = this.#firstSums.get(body);
      const sums = Array.from({ length: Math.ceil(size / chunkBytesMax) }, (_, chunk) => this.#sums.get(first + chunk));
      page.push(bodyHeadRow(this.#bodies.hash(body), this.#numbers.get(body), size, sums));
      if (page.length === headsAtOnce) yield page.splice(0);
    }
    yield page;
  }
}
