/** Reads from a nearby replica where its answer is harmless, and confirms every other answer with the leader. */
import type { AskOptions } from './actor.ts';

/** The age up to which a replica may answer a `recent` query. The caches of the SMTP listener have the same limit. */
export const recentMsMax = 1_000;

export type ReadOptions = Pick<AskOptions, 'recent'>;

export interface RecentRead<T> {
  readonly value: T;
  /** False if the value may be up to a second old. A cache must count that time towards its own limit. */
  readonly isConfirmed: boolean;
}

/**
 * @param read runs the queries with the given options added
 * @param isPositive returns false for a value that leads to a refusal
 */
export async function readRecent<T>(
  read: (options: ReadOptions) => Promise<T>,
  isPositive: (value: T) => boolean,
): Promise<RecentRead<T>> {
  const state = { isConfirmed: true };
  const recent = (): void => {
    state.isConfirmed = false;
  };
  const value = await read({ recent });
  if (state.isConfirmed || isPositive(value)) return { value, isConfirmed: state.isConfirmed };
  return { value: await read({}), isConfirmed: true };
}
