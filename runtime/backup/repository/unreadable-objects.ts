/** Treats an object on a bad sector as damaged, so that it does not stop the reading of all the others. */
import { OperationError } from '../../base/errors.ts';
import type { ByteRange, ObjectStore } from '../../objects/object-store.ts';
import { descriptorName } from './layout.ts';

const isIoError = (error: unknown): boolean => error instanceof OperationError && error.code === 'targetFailed';

/** A read that fails twice, while the rest of the target is readable, returns no bytes. Those fail every check. */
export function toleratingUnreadableObjects(store: ObjectStore): ObjectStore {
  async function get(name: string, range?: ByteRange): Promise<Uint8Array | null> {
    for (let attempt = 1; attempt <= 2; attempt++) {
      try {
        return await store.get(name, range);
      } catch (error) {
        if (!isIoError(error) || (await store.get(descriptorName)) === null) throw error;
      }
    }
    return new Uint8Array(0);
  }
  return {
    location: store.location,
    get,
    put: (name, bytes) => store.put(name, bytes),
    putIfAbsent: (name, bytes) => store.putIfAbsent(name, bytes),
    list: (prefix) => store.list(prefix),
    delete: (name) => store.delete(name),
  };
}
