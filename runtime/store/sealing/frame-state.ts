/** The row that says which values of a store are frames. It is never a frame itself. */
import { decodeRow, encodeRow } from '../../codec/row.ts';
import { keyspace, type RowKey, rowKey } from '../keys.ts';
import type { Store, StoreOp } from '../store.ts';
import { clearKeyId, type DataKeys, decodeFrame, encodeFrame } from './frame.ts';

export const frameStateKey = rowKey([keyspace.meta, 'frames']);
const stateVersion = 1;

export interface FrameState {
  /** True once every value is a frame. Until then, only the values up to `cursor` are. */
  readonly isFramed: boolean;
  /** The last key that the running pass has rewritten: empty at its start, null if no pass is running. */
  readonly cursor: string | null;
  /** The data key of new frames and journal records. */
  readonly keyId: number;
  /** True once every value is encrypted. A clear frame then counts as corrupt. */
  readonly isEncrypted: boolean;
}

/** The state of a store that has no state row. */
export const unframed: FrameState = { isFramed: false, cursor: null, keyId: clearKeyId, isEncrypted: false };

interface StoredState extends FrameState {
  /** An empty frame under `keyId`. It opens only with the key ring of this store. */
  readonly proof: Uint8Array;
}

export function frameStateRow(state: FrameState, keys: DataKeys): StoreOp {
  const proof = encodeFrame(frameStateKey, { codec: 0, bytes: new Uint8Array(0) }, state.keyId, keys);
  return { key: frameStateKey, value: encodeRow(stateVersion, { ...state, proof } satisfies StoredState) };
}

/** @throws {CorruptRowError} */
export function readFrameState(tree: Store, keys: DataKeys): { state: FrameState; hasKey: boolean } {
  const row = tree.get(frameStateKey);
  if (row === undefined) return { state: unframed, hasKey: true };
  const { proof, ...state } = decodeRow(row).value as StoredState;
  return { state, hasKey: decodeFrame(frameStateKey, proof, keys) !== undefined };
}

export function holdsFrame({ isFramed, cursor }: FrameState, key: RowKey): boolean {
  return isFramed || (cursor !== null && key <= cursor);
}
