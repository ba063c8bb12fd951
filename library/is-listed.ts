/** Keeps deleted actors out of lists. It is apart from `deletion.ts`, which a client loads, because it decodes stored rows. */
import { decodeIfIntact } from '../runtime/actor/damaged-rows.ts';
import { spanRange } from '../runtime/actor/reader.ts';
import { below, keyspace, rowKey } from '../runtime/store/keys.ts';
import type { ReadableStore } from '../runtime/store/layered-store.ts';
import { type Place, placesOf } from './deletion.ts';
import { type EffectRow, stateTable } from './effect-rows.ts';
import { generationKey } from './generations.ts';

/** IDs sort by time only to the millisecond, so the newest effect need not be the last. */
const checkedEffectsMax = 64;

/** True if the present generation has a committed row, timer or effect. */
export function isListed(store: ReadableStore, shard: number, kind: string, key: string): boolean {
  const stateKey = [keyspace.state, shard, kind, key];
  const marker = store.get(rowKey([...stateKey, ...generationKey]));
  const generation = (marker && decodeIfIntact<number>(marker, () => undefined)) ?? 0;
  const hasRow = ([space, span]: Place): boolean =>
    store.range({ ...spanRange(rowKey([space, shard, kind, key]), span), limit: 1 }).length > 0;
  if (placesOf(generation, generation + 1).some(hasRow)) return true;

  return store
    .range({ ...below(rowKey([...stateKey, stateTable])), limit: checkedEffectsMax, reverse: true })
    .some(({ value }) => (decodeIfIntact<EffectRow>(value, () => undefined)?.generation ?? 0) === generation);
}
