/**
 * The stored objects of a cluster: finds the key and the store of each, and records the outcome of every request.
 *
 * A key remembers the `objects.url` that it was made for, so changing that setting strands nothing. An object that is no longer at
 * that URL is looked for at the current one and at those of the other keys, because an operator may have moved the bucket there.
 */
import type { Clock } from '../../base/clock.ts';
import { OperationError } from '../../base/errors.ts';
import { bodyHash } from '../../store/body-hash.ts';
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

const isAbsence = (error: unknown): boolean => hasCode(error, 'objectMissing', 'objectStoreNoBucket');
/** At a new provider, the name of a former bucket may belong to someone else. */
const isRefusal = (error: unknown): boolean => hasCode(error, 'objectStoreRefused');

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
    const urls = await this.#allUrls(key.url);
    let refusals = 0;
    // Without a current URL, any of them may be the bucket in use, so only a refusal by all is a failure.
    for (const url of urls) await this.#deleteAt(url, name, () => ++refusals < urls.length);
    this.health.forgetDamage(name);
  }

  #deleteAt(url: string, name: string, hasAlternative = (): boolean => false): Promise<void> {
    return this.#recorded('delete', url, 0, () =>
      this.#unlessRemoved(url, this.#o.transfers.delete(url, name), undefined, hasAlternative),
    );
  }

  list(url: string, prefix: string): Promise<ObjectInfo[]> {
    const hasAlternative = async (): Promise<boolean> => (await this.#allUrls(url)).length > 1;
    return this.#recorded('list', url, 0, () =>
      this.#unlessRemoved(url, this.#o.transfers.list(url, prefix), [], hasAlternative),
    );
  }

  /** Stores a small object whose name is all that matters. */
  async touch(url: string, name: string): Promise<void> {
    const bytes = new TextEncoder().encode('\r\n');
    const object = { name, hash: bodyHash(bytes), sizeBytes: bytes.length, secret: '' };
    const hasAlternative = async (): Promise<boolean> => (await this.#allUrls(url)).length > 1;
    await this.#unlessRemoved(url, this.#o.transfers.upload(url, object, bytes), null, hasAlternative);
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

  /** Returns `first`, the current URL, and every other value that `objects.url` has had. */
  async #allUrls(first: string): Promise<string[]> {
    const keys = await this.#o.keys.all();
    return [...new Set([first, this.#o.url() || first, ...keys.map(({ url }) => url)])];
  }

  /**
   * An operator may remove a former bucket.
   * @param hasAlternative decides whether a refusal is ignored while `objects.url` is not set
   */
  async #unlessRemoved<T>(
    url: string,
    request: Promise<T>,
    otherwise: T,
    hasAlternative: () => boolean | Promise<boolean>,
  ): Promise<T> {
    try {
      return await request;
    } catch (error) {
      const current = this.#o.url();
      if (url === current) throw error;
      if (hasCode(error, 'objectStoreNoBucket')) return otherwise;
      if (isRefusal(error) && (current !== '' || (await hasAlternative()))) return otherwise;
      throw error;
    }
  }

  /** The keys are read only if needed, so an outage costs no calls, and a usual read does not depend on their shards. */
  async #getAnywhere(first: string, get: (url: string) => Promise<Uint8Array>): Promise<Uint8Array> {
    const failures = new Map<string, OperationError>();
    async function getAt(urls: readonly string[]): Promise<Uint8Array | null> {
      for (const url of urls) {
        try {
          if (!failures.has(url)) return await get(url);
        } catch (error) {
          if (!(error instanceof OperationError)) throw error;
          failures.set(url, error);
        }
      }
      return null;
    }
    let bytes = await getAt([first, this.#o.url() || first]);
    if (bytes === null && [...failures.values()].every((error) => isAbsence(error) || isRefusal(error)))
      bytes = await getAt(await this.#allUrls(first));
    if (bytes !== null) return bytes;
    const errors = [...failures.values()];
    // Its absence from one store says nothing while another cannot be asked.
    throw errors.findLast((error) => !isAbsence(error)) ?? errors.find(isDamage) ?? errors[0]!;
  }

  async #fetch(
    body: TieredBody,
    bytes: number,
    get: (url: string, object: ObjectIdentity) => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const key = await this.#o.keys.byId(body.keyId);
    const getAnywhere = (): Promise<Uint8Array> => this.#getAnywhere(key.url, (url) => get(url, identityOf(body, key)));
    try {
      return await this.#recorded('read', key.url, bytes, getAnywhere);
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
