/** Answers the requests for the status of the store and for key rotation, on the core thread. */
import { invariant } from '../base/invariant.ts';
import { beginRotation, endRotation } from '../store/conversion/key-rotation.ts';
import { type StoreParts, storeStatusOf } from '../store/conversion/store-status.ts';
import { type StoreKey, storeKeyOf } from '../store/sealing/store-key.ts';
import type { Core } from './core.ts';
import type { Inspection } from './core-target.ts';
import { storeApi } from './store-api.ts';

/** @param readStoreKey reads the key from its configured source again */
export function storeKeyInspections(
  core: StoreParts & Pick<Core, 'converter'>,
  readStoreKey: () => Promise<StoreKey | undefined>,
): (readonly [string, Inspection])[] {
  const readConfiguredKey = async (): Promise<StoreKey> => {
    const key = await readStoreKey();
    invariant(key, 'an encrypted store has a configured key');
    return key;
  };
  return [
    storeApi.status.handledBy(() => storeStatusOf(core)),
    storeApi.beginKeyRotation.handledBy((secret) => {
      beginRotation(core.ring, storeKeyOf(Buffer.from(secret, 'hex'), 'the new key file'));
      return storeStatusOf(core);
    }),
    storeApi.endKeyRotation.handledBy(async (which) => {
      await endRotation(core.ring, which, readConfiguredKey);
      return storeStatusOf(core);
    }),
    storeApi.reencrypt.handledBy(async () => {
      await core.converter.reencrypt();
      return storeStatusOf(core);
    }),
  ];
}
