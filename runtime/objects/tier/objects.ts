/**
 * The stored objects of a cluster: finds the key and the store of each, and records the outcome of every request.
 *
 * A key remembers the `objects.url` that it was made for, so changing that setting strands nothing. An object that is no longer at
 * that URL is looked for at the current one, which is where an operator who moved the bucket has put it.
 */
import type { Clock } from '../../base/clock.ts';
import { OperationError } from '../../base/errors.ts';
import { bodyHash } from '../../store/body-rows.ts';
import type { ByteRange, ObjectInfo } from '../object-store.ts';
import type { ObjectIdentity } from './format.ts';
import { type Operation, StoreHealth, type TieredBody } from './health.ts';
import type { Transfers } from './transfers.ts';

export interface ObjectKey {
  readonly id: string;
  /** 32 bytes in base64url. */
  readonly secret: string;
  /** Where the objects with this key were uploaded. */
  readonly url: string;
  /** The generation of the cluster that made it. Only that cluster deletes objects with this key. */
  readonly generation: number;
}

/** The methods reject with a transient `OperationError` if the keys cannot be read. */
export interface ClusterKeys {
  byId(id: string): Promise<ObjectKey>;
  /** Creates the key if there is none. It is committed when the promise resolves. */
  current(url: string, generation: number): Promise<ObjectKey>;
  all(): Promise<readonly ObjectKey[]>;
}

export interface ObjectsOptions {
  readonly transfers: Transfers;
  readonly keys: ClusterKeys;
  readonly clock: Clock;
  /** Returns `objects.url`, or '' if it is not set. */
  readonly url: () => string;
}

const hasCode = (error: unknown, ...codes: readonly string[]): error is OperationError =>
  error instanceof OperationError && codes.includes(error.code);
export const isDamage = (error: unknown): error is OperationError => hasCode(error, 'objectMissing', 'objectCorrupt');

const identityOf = (
  { name, hash, sizeBytes }: Omit<TieredBody, 'keyId'>,
  { secret }: Pick<ObjectKey, 'secret'>,
): ObjectIdentity => ({
  name,
  hash,
  sizeBytes,
  secret,
});

export class Objects {
  readonly health: StoreHealth;
  readonly #o: ObjectsOptions;

  constructor(options: ObjectsOptions) {
    this.#o = options;
    this.health = new StoreHealth(options.clock);
  }

  /** Resolves with the outline when the object was read back and found intact. It may take the buffer of `bytes`. */
  upload(
    key: Pick<ObjectKey, 'url' | 'secret'>,
    body: Omit<TieredBody, 'keyId'>,
    bytes: Uint8Array,
  ): Promise<Uint8Array | null> {
    const { transfers } = this.#o;
    return this.#recorded('upload', key.url, body.sizeBytes, () =>
      transfers.upload(key.url, identityOf(body, key), bytes),
    );
  }

  /** @param part starts at a chunk, and ends at a chunk or at the end of the body */
  read(body: TieredBody, part: ByteRange): Promise<Uint8Array> {
    return this.#fetch(body, part.length, (url, object) => this.#o.transfers.read(url, object, part));
  }

  /** Reads all of a body, and checks its hash. */
  async download(body: TieredBody): Promise<Uint8Array> {
    const bytes = await this.#fetch(body, body.sizeBytes, (url, object) => this.#o.transfers.download(url, object));
    this.health.forgetDamage(body.name);
    return bytes;
  }

  async delete(key: ObjectKey, name: string): Promise<void> {
    for (const url of this.#urlsOf(key)) await this.#deleteAt(url, name);
    this.health.forgetDamage(name);
  }

  #deleteAt(url: string, name: string): Promise<void> {
    return this.#recorded('delete', url, 0, () =>
      this.#unlessRemoved(url, this.#o.transfers.delete(url, name), undefined),
    );
  }

  list(url: string, prefix: string): Promise<ObjectInfo[]> {
    return this.#recorded('list', url, 0, () => this.#unlessRemoved(url, this.#o.transfers.list(url, prefix), []));
  }

  /** Writes, reads, lists and deletes a small object, so that a fault and its end are noticed while no mail moves. */
  async probe(url: string, name: string): Promise<void> {
    const bytes = new TextEncoder().encode('Subject: probe\r\n\r\n');
    const body = { name, hash: bodyHash(bytes), sizeBytes: bytes.length };
    // The content is no secret, and the probe must work before the cluster has a key.
    const key = { url, secret: '' };
    await this.upload(key, body, bytes);
    await this.#recorded(
      'read',
      url,
      body.sizeBytes,
      () => this.#o.transfers.download(url, identityOf(body, key)),
      true,
    );
    await this.list(url, body.name);
    await this.#deleteAt(url, name);
  }

  #urlsOf(key: ObjectKey): string[] {
    const current = this.#o.url();
    return current === '' || current === key.url ? [key.url] : [key.url, current];
  }

  /** An operator may remove a former bucket. At a new provider, its name may belong to someone else. */
  async #unlessRemoved<T>(url: string, request: Promise<T>, otherwise: T): Promise<T> {
    try {
      return await request;
    } catch (error) {
      const current = this.#o.url();
      if (url !== current && hasCode(error, 'objectStoreNoBucket')) return otherwise;
      if (url !== current && current !== '' && hasCode(error, 'objectStoreRefused')) return otherwise;
      throw error;
    }
  }

  async #fetch(
    body: TieredBody,
    bytes: number,
    get: (url: string, object: ObjectIdentity) => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const key = await this.#o.keys.byId(body.keyId);
    const [first = key.url, second] = this.#urlsOf(key);
    const getAnywhere = (): Promise<Uint8Array> =>
      get(first, identityOf(body, key)).catch(async (error: unknown) => {
        if (second === undefined || !(error instanceof OperationError)) throw error;
        return await get(second, identityOf(body, key)).catch((other: unknown) => {
          // Its absence from the new store says nothing while the old one cannot be asked.
          throw hasCode(other, 'objectMissing') && !hasCode(error, 'objectStoreNoBucket') ? error : other;
        });
      });
    try {
      return await this.#recorded('read', first, bytes, getAnywhere);
    } catch (error) {
      if (isDamage(error)) this.health.markDamaged(body, error.data);
      throw error;
    }
  }

  async #recorded<T>(
    operation: Operation,
    url: string,
    bytes: number,
    request: () => Promise<T>,
    isProbe = false,
  ): Promise<T> {
    const { clock } = this.#o;
    const startedMs = clock.monotonicMs();
    try {
      const result = await request();
      this.health.succeeded(operation, url, bytes, clock.monotonicMs() - startedMs);
      return result;
    } catch (error) {
      if (error instanceof OperationError) {
        const isOfObject = operation === 'read' && !isProbe && isDamage(error);
        this.health.failed(operation, url, error, clock.monotonicMs() - startedMs, isOfObject);
      }
      throw error;
    }
  }
}
