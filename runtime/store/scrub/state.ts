/** The state of the scrub, which one row of the store keeps across restarts. */
import { CorruptRowError, decodeRow, encodeRow } from '../../codec/row.ts';
import { keyspace, type RowKey, rowKey } from '../keys.ts';
import type { Store, StoreOp } from '../store.ts';
import type { Finding } from './damage.ts';

export interface Pass {
  readonly startedMs: number;
  /** The last key that was checked. */
  readonly cursor: RowKey | null;
  /** An estimate of the progress, from 0 to 1. */
  readonly share: number;
  readonly rows: number;
  readonly bodies: number;
  readonly bytes: number;
  readonly repairedCount: number;
  /** The first of the findings that were repaired during the pass. */
  readonly repaired: readonly Finding[];
  readonly endedMs: number | null;
}

export interface ScrubState {
  /** The running pass, or else the last one. */
  readonly pass: Pass | null;
  readonly lastEndedMs: number | null;
  readonly unrepaired: readonly Finding[];
  /** Unrepaired findings beyond the limit of the list. Only the next pass retries them. */
  readonly unlistedCount: number;
  readonly totals: { readonly bytes: number; readonly found: number; readonly repaired: number };
}

const initial: ScrubState = {
  pass: null,
  lastEndedMs: null,
  unrepaired: [],
  unlistedCount: 0,
  totals: { bytes: 0, found: 0, repaired: 0 },
};

const stateKey = rowKey([keyspace.meta, 'scrub']);

export function readState(store: Pick<Store, 'get'>): ScrubState {
  const row = store.get(stateKey);
  try {
    return row === undefined ? initial : (decodeRow(row).value as ScrubState);
  } catch (error) {
    // A new pass finds everything again, and overwrites the row.
    if (error instanceof CorruptRowError) return initial;
    throw error;
  }
}

export const stateRow = (state: ScrubState): StoreOp => ({ key: stateKey, value: encodeRow(1, state) });

export const unrepairedCount = (state: ScrubState): number => state.unrepaired.length + state.unlistedCount;

/** An unfinished pass is due at once. With a period of 0, none is. */
export function isPassDue({ pass }: ScrubState, periodMs: number, nowMs: number): boolean {
  if (periodMs === 0) return false;
  // A start in the future means that the clock was wrong, which must not postpone the next pass.
  return pass === null || pass.endedMs === null || pass.startedMs > nowMs || nowMs >= pass.startedMs + periodMs;
}
