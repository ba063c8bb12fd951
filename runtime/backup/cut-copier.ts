/**
 * Copies one cut from a source to a writer, several shards at a time.
 *
 * Memory is bounded by a page of rows for each shard in flight and a body for each body stream. Only calls to the source are
 * repeated here: an object store repeats its own.
 */
import { setMaxListeners } from 'node:events';
import { type KeyPart, keyParts } from '../store/keys.ts';
import { type RetryPolicy, retrying, type Throttle } from './pacing.ts';
import { Limiter } from './repository/concurrency.ts';
import type { BackupWriter } from './repository/protocol.ts';
import type { BackupRow, BackupSource, RowPage, Section, SourceBody } from './source.ts';

/** A shard takes at least three round trips, so slow links need many shards in flight. */
export const shardsAtOnce = 16;
/** Fewer than shards, because each stream can hold a message of the largest size. */
const bodyStreamsAtOnce = 3;
const bodiesPerRequest = 1_024;
/** Bounds the manifest when a disk has lost very much. */
const omissionsListedMax = 1_000;

export interface CopyProgress {
  readonly readBytes: number;
  readonly shardsDone: number;
  readonly shardCount: number;
}

export interface CopySpec {
  readonly source: BackupSource;
  readonly writer: BackupWriter;
  readonly cutId: string;
  readonly shardCount: number;
  readonly throttle: Throttle;
  readonly retry: RetryPolicy;
  onRows(rows: readonly BackupRow[]): void;
  onProgress(progress: CopyProgress): void;
}

export class CutCopier {
  readonly #spec: CopySpec;
  /** Stops the other shards when one fails. */
  readonly #failure = new AbortController();
  readonly #retry: RetryPolicy;
  readonly #bodyStreams = new Limiter(bodyStreamsAtOnce);
  /** Bodies that a shard is fetching or has found missing, with the owner of a reference. That shard's cut holds them meanwhile. */
  readonly #claimed = new Map<string, readonly KeyPart[]>();
  readonly #omitted: string[] = [];
  #omissions = 0;
  #readBytes = 0;
  #shardsDone = 0;

  constructor(spec: CopySpec) {
    this.#spec = spec;
    this.#retry = { ...spec.retry, signal: AbortSignal.any([spec.retry.signal, this.#failure.signal]) };
    setMaxListeners(2 * shardsAtOnce, this.#retry.signal);
  }

  /** Settles when no call to the writer is pending. @returns descriptions of what the cluster could not supply */
  async run(): Promise<string[]> {
    let next = 0;
    const work = async (): Promise<void> => {
      try {
        while (next < this.#spec.shardCount) await this.#copyShard(next++);
      } catch (error) {
        this.#failure.abort(error);
      }
    };
    await Promise.all(Array.from({ length: shardsAtOnce }, work));
    this.#retry.signal.throwIfAborted();
    const unlisted = this.#omissions - this.#omitted.length;
    return unlisted === 0 ? this.#omitted : [...this.#omitted, `${unlisted} more rows or bodies are not listed.`];
  }

  /** The rows come last. Reading them fails if the cut was lost, so a body that vanished with it is never reported as missing. */
  async #copyShard(shard: number): Promise<void> {
    const { source, writer, cutId } = this.#spec;
    this.#retry.signal.throwIfAborted();
    await writer.writeRows(shard, 'references', this.#pages(shard, 'references'));
    await writer.writeRows(shard, 'rows', this.#pages(shard, 'rows'));
    await retrying(this.#retry, () => source.release(cutId, shard));
    this.#shardsDone++;
    await this.#account(0);
  }

  async *#pages(shard: number, section: Section): AsyncGenerator<readonly BackupRow[], void, undefined> {
    const { source, cutId } = this.#spec;
    let cursor: string | null = null;
    do {
      const from: string | null = cursor;
      const read = (): Promise<RowPage> => source.readRows(cutId, shard, section, from);
      const { rows, corrupt, next }: RowPage = await retrying(this.#retry, read);
      for (const key of corrupt) this.#omit(`The row ${JSON.stringify(keyParts(key))} is corrupt on every replica.`);
      await this.#account(rows.reduce((sum, { key, value }) => sum + key.length + value.byteLength, 0));
      if (section === 'rows') this.#spec.onRows(rows);
      else await this.#copyBodies(rows);
      if (rows.length > 0) yield rows;
      cursor = next;
    } while (cursor !== null);
  }

  async #copyBodies(references: readonly BackupRow[]): Promise<void> {
    const wanted: string[] = [];
    for (const { key } of references) {
      const [, hash, , ...owner] = keyParts(key) as [string, string, number, ...KeyPart[]];
      if (this.#claimed.has(hash) || this.#spec.writer.hasBody(hash)) continue;
      this.#claimed.set(hash, owner);
      wanted.push(hash);
    }
    for (let at = 0; at < wanted.length; at += bodiesPerRequest) {
      await this.#bodyStreams.run(() => this.#copyBatch(wanted.slice(at, at + bodiesPerRequest)));
    }
  }

  /** After a transient error of the source, continues with the first body that has not arrived. */
  async #copyBatch(hashes: readonly string[]): Promise<void> {
    let done = 0;
    await retrying(this.#retry, async (progressed) => {
      for await (const body of this.#spec.source.readBodies(hashes.slice(done))) {
        // An error of the target must not be retried as if it came from the source.
        await this.#store(body).catch((error: unknown) => this.#failure.abort(error));
        this.#retry.signal.throwIfAborted();
        done++;
        progressed();
      }
    });
  }

  async #store({ hash, bytes }: SourceBody): Promise<void> {
    if (bytes === null) {
      const owner = this.#claimed.get(hash)?.join(' ');
      return this.#omit(`No node has an intact copy of the message body ${hash} (${owner}).`);
    }
    const { byteLength } = bytes;
    await this.#spec.writer.writeBody(hash, bytes);
    this.#claimed.delete(hash);
    await this.#account(byteLength);
  }

  #account(bytes: number): Promise<void> {
    this.#readBytes += bytes;
    const { shardCount, throttle } = this.#spec;
    this.#spec.onProgress({ readBytes: this.#readBytes, shardsDone: this.#shardsDone, shardCount });
    return throttle.take(bytes, this.#retry.signal);
  }

  #omit(description: string): void {
    if (++this.#omissions <= omissionsListedMax) this.#omitted.push(description);
  }
}
