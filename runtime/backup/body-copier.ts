/**
 * Copies the bodies that a backup lacks, in the order in which the node stores them.
 *
 * A body that the node does not store, or whose bytes do not match, is read by its hash, from any node or the object store.
 * Memory is bounded by a batch for each stream, and about 60 bytes for each wanted body.
 */
import { fallback } from '../base/errors.ts';
import { freeBytes } from '../base/memory.ts';
import { zstdDecompressor } from '../codec/zstd.ts';
import { type BodyPlace, chunkLengthBytes } from '../node/stored-bodies.ts';
import { chunkBytesMax } from '../store/body-rows.ts';
import { decompressChunk } from '../store/compression/chunk-codec.ts';
import { type RetryPolicy, retrying } from './pacing.ts';
import { asBuffer } from './repository/blocks.ts';
import { sizeOfParts } from './repository/body-packer.ts';
import { Column, digestOf, DigestTable } from './repository/body-table.ts';
import type { BackupWriter, BodyPart } from './repository/protocol.ts';
import { type BackupSource, bodiesPerRequest } from './source.ts';

const batchBytesMax = 2 * 2 ** 20;
/** Attachments keep the frames of the store. Text and small chunks shrink more when they are compressed together. */
const keptFrame = { bytesMin: 12 * 1024, shareMin: 0.6 };
/** The node sends only while this thread reads its sockets. */
const chunksPerTurn = 8;
const decompressAlone = zstdDecompressor();

export interface BodyCopySpec {
  readonly source: BackupSource;
  readonly writer: BackupWriter;
  readonly retry: RetryPolicy;
  /** Called with the size of each body that was read. The copy waits for it. */
  account(bytes: number): Promise<void>;
  /** Aborts the signal of `retry`. */
  fail(error: unknown): void;
}

export class BodyCopier {
  /** The bodies that the cluster could not supply, each with the shard that wanted it. */
  readonly missing = new Map<string, number>();
  /** The shards whose cuts hold the wanted bodies. */
  readonly holders = new Set<number>();
  readonly #spec: BodyCopySpec;
  readonly #wanted = new DigestTable();
  readonly #shards = new Column();
  readonly #sizes = new Column();
  /** 0 for a body that the node does not store. */
  readonly #numbers: number[] = [0];
  #done = 0;

  constructor(spec: BodyCopySpec) {
    this.#spec = spec;
  }

  get doneShare(): number {
    return this.#done / Math.max(1, this.#wanted.count);
  }

  /** Notes bodies that a shard refers to. They are located now, while the node has their references in memory. */
  async want(shard: number, hashes: readonly string[]): Promise<void> {
    const { source, writer, retry } = this.#spec;
    const bodies: number[] = [];
    for (const hash of hashes) {
      const digest = digestOf(hash);
      if (writer.hasBody(hash) || (digest !== null && this.#wanted.find(digest) !== 0)) continue;
      this.holders.add(shard);
      if (digest === null) {
        this.missing.set(hash, shard);
        continue;
      }
      const body = this.#wanted.add(digest);
      this.#shards.set(body, shard);
      this.#numbers[body] = 0;
      bodies.push(body);
    }

    while (bodies.length > 0) {
      const batch = bodies.splice(0, bodiesPerRequest);
      const places = await retrying(retry, () => source.locateBodies(batch.map((body) => this.#wanted.hash(body))));
      for (const [at, body] of batch.entries()) {
        const [number, sizeBytes] = places[at] ?? [0, 0];
        this.#numbers[body] = number;
        this.#sizes.set(body, sizeBytes);
      }
    }
  }

  /** Yields all wanted bodies, in batches for `copy`. */
  *batches(): Generator<readonly number[]> {
    const numbers = this.#numbers;
    const bodies = Uint32Array.from({ length: this.#wanted.count }, (_, at) => at + 1);
    let batch: number[] = [];
    let bytes = 0;
    for (const body of bodies.sort((one, other) => numbers[one]! - numbers[other]!)) {
      batch.push(body);
      bytes += this.#sizes.get(body);
      if (batch.length < bodiesPerRequest && bytes < batchBytesMax) continue;
      yield batch;
      batch = [];
      bytes = 0;
    }
    yield batch;
  }

  async copy(batch: readonly number[]): Promise<void> {
    const local = batch.filter((body) => this.#numbers[body] !== 0);
    if (local.length > 0) await this.#copyByPlace(local);

    const others = batch.filter((body) => !this.#spec.writer.hasBody(this.#wanted.hash(body)));
    if (others.length > 0) await this.#copyByHash(others);
  }

  async #copyByPlace(bodies: readonly number[]): Promise<void> {
    const { source, writer, retry } = this.#spec;
    const places = bodies.map((body): BodyPlace => [this.#numbers[body]!, this.#sizes.get(body)]);
    // A stored chunk is never longer than its content. Each piece is copied at once, so that a minor collection frees it.
    const buffer = Buffer.allocUnsafeSlow(places.reduce((sum, [, sizeBytes]) => sum + storedBytesMax(sizeBytes), 0));
    const joined = await retrying(retry, async () => {
      let length = 0;
      for await (const piece of source.readPlaces(places)) length += asBuffer(piece).copy(buffer, length);
      return buffer.subarray(0, length);
    });

    let at = 0;
    for (const body of bodies) {
      const parts: BodyPart[] = [];
      for (
        let left = this.#sizes.get(body);
        left > 0 && at + chunkLengthBytes <= joined.length;
        left -= chunkBytesMax
      ) {
        const start = at + chunkLengthBytes;
        at = start + joined.readUInt16BE(at);
        parts.push(partOf(joined.subarray(start, at), Math.min(left, chunkBytesMax)));
        if (parts.length % chunksPerTurn === 0) await new Promise<void>((resolve) => retry.clock.soon(resolve));
      }
      await this.#store(this.#wanted.hash(body), parts).catch(fallback(undefined, 'backupBodyCorrupt'));
      for (const { bytes, frame } of parts) if (frame !== undefined) freeBytes(bytes);
    }
    writer.freeLater(buffer);
  }

  /** After a transient error of the source, continues with the first body that has not arrived. */
  async #copyByHash(bodies: readonly number[]): Promise<void> {
    const { source, retry } = this.#spec;
    const hashes = bodies.map((body) => this.#wanted.hash(body));
    let done = 0;
    await retrying(retry, async (progressed) => {
      for await (const { hash, bytes } of source.readBodies(hashes.slice(done))) {
        if (bytes === null) this.missing.set(hash, this.#shards.get(bodies[done]!));
        // An error of the target must not be retried as if it came from the source.
        else await this.#store(hash, [{ bytes }]).catch((error: unknown) => this.#spec.fail(error));
        retry.signal.throwIfAborted();
        done++;
        progressed();
      }
    });
  }

  async #store(hash: string, parts: readonly BodyPart[]): Promise<void> {
    await this.#spec.writer.writeBody(hash, parts);
    this.#done++;
    await this.#spec.account(sizeOfParts(parts));
  }
}

const storedBytesMax = (sizeBytes: number): number =>
  sizeBytes + chunkLengthBytes * Math.ceil(sizeBytes / chunkBytesMax);

/** A chunk that cannot be decompressed is returned as it is, and then fails the hash of its body. */
function partOf(stored: Uint8Array, sizeBytes: number): BodyPart {
  if (stored.length === sizeBytes) return { bytes: stored };

  if (stored.length >= Math.max(keptFrame.bytesMin, keptFrame.shareMin * sizeBytes)) {
    try {
      return { bytes: decompressAlone(stored, sizeBytes), frame: stored };
    } catch {
      // It may need the dictionary of the store.
    }
  }
  return { bytes: decompressChunk(stored) ?? stored };
}
