/**
 * The requests of the object tier, with their encryption and checks. This is the part that costs CPU, so a node runs it in a thread
 * of its own (`transfer-thread.ts`). It has no state and never retries. Arguments and results are plain data.
 */
import { OperationError } from '../../base/errors.ts';
import { invariant } from '../../base/invariant.ts';
import { bodyHash } from '../../store/body-hash.ts';
import type { ByteRange, ObjectInfo, ObjectStore } from '../object-store.ts';
import { objectCorrupt, objectMissing, storeError } from './codes.ts';
import { type ObjectIdentity, objectSize, openObject, openRange, sealedRange, sealObject } from './format.ts';

/** Each method rejects with a transient `OperationError` from `codes.ts`. `url` selects the store. */
export interface Transfers {
  /** Stores the body, reads the object back, and checks it. Returns the outline of the body. It may take the buffer of `body`. */
  upload(url: string, object: ObjectIdentity, body: Uint8Array): Promise<Uint8Array | null>;
  /** @param part starts at a chunk, and ends at a chunk or at the end of the body */
  read(url: string, object: ObjectIdentity, part: ByteRange): Promise<Uint8Array>;
  /** Reads the complete object, and checks the hash of the body. */
  download(url: string, object: ObjectIdentity): Promise<Uint8Array>;
  list(url: string, prefix: string): Promise<ObjectInfo[]>;
  delete(url: string, name: string): Promise<void>;
}

/** The sizes that the time limit of a request and the limit of its response are derived from. */
export interface RequestSize {
  readonly transferBytes: number;
  readonly objectBytes: number;
}

/** A page of a listing has 1,000 entries. */
const listingSize: RequestSize = { transferBytes: 1_000_000, objectBytes: 4_000_000 };
const wholeObject = ({ sizeBytes }: ObjectIdentity): RequestSize => ({
  transferBytes: sizeBytes,
  objectBytes: objectSize(sizeBytes),
});

/** Computes what the location of a body keeps of it, so that common reads need no object. Null keeps nothing. */
export type OutlineOf = (body: Uint8Array) => Uint8Array | null;

export function directTransfers(
  storeAt: (url: string, size: RequestSize) => ObjectStore,
  outlineOf: OutlineOf = () => null,
): Transfers {
  async function request<T>(url: string, size: RequestSize, send: (store: ObjectStore) => Promise<T>): Promise<T> {
    try {
      return await send(storeAt(url, size));
    } catch (error) {
      throw error instanceof OperationError ? storeError(url, error) : error;
    }
  }

  async function download(url: string, object: ObjectIdentity): Promise<Uint8Array> {
    const sealed = await request(url, wholeObject(object), (store) => store.get(object.name));
    if (sealed === null) throw objectMissing(object.name, url);
    const body = openObject(object, sealed);
    if (body === null || bodyHash(body) !== object.hash) throw objectCorrupt(object.name, url);
    return body;
  }

  return {
    download,
    async upload(url, object, body) {
      invariant(body.length === object.sizeBytes, 'a body is uploaded completely');
      await request(url, wholeObject(object), (store) => store.put(object.name, sealObject(object, body)));
      return outlineOf(await download(url, object));
    },
    async read(url, object, part) {
      const size = { ...wholeObject(object), transferBytes: part.length };
      const sealed = await request(url, size, (store) => store.get(object.name, sealedRange(part)));
      if (sealed === null) throw objectMissing(object.name, url);
      const body = openRange(object, part, sealed);
      if (body === null) throw objectCorrupt(object.name, url);
      return body;
    },
    list: (url, prefix) =>
      request(url, listingSize, async (store) => {
        const listed: ObjectInfo[] = [];
        for await (const info of store.list(prefix)) listed.push(info);
        return listed;
      }),
    delete: (url, name) => request(url, { transferBytes: 0, objectBytes: 0 }, (store) => store.delete(name)),
  };
}
