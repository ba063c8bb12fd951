/** Reads from a nearby replica where its answer is harmless, and confirms every other answer with the leader. */
import type { AskOptions } from './actor.ts';

export type ReadOptions = Pick<AskOptions, 'recent'>;

export interface RecentRead<T> {
  readonly value: T;
  /** False if the value may be up to a second old. It must then not be cached, because the ages would add up. */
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
