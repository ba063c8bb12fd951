/**
 * The generation of a cluster: 1 at first, and a new one after each quorum recovery (`../admin/quorum-recovery/`).
 *
 * Two nodes may be promoted independently on both sides of a partition. A generation is therefore a count with a random low
 * part, so that exactly one of them gives way when they meet. It remains one integer, which older versions compare the same
 * way.
 */
import type { Random } from '../../runtime/base/random.ts';

const chanceRange = 2 ** 32;

export function nextGeneration(generation: number, random: Random): number {
  const [a, b, c, d] = random.bytes(4) as unknown as [number, number, number, number];
  return (ordinalOf(generation) + 1) * chanceRange + (((a << 24) | (b << 16) | (c << 8) | d) >>> 0);
}

/** 1, 2, 3 …: what an operator counts. One without chance in it is the first, or of a version of before. */
export function ordinalOf(generation: number): number {
  return generation < chanceRange ? generation : Math.floor(generation / chanceRange);
}

/** `2`, or `2-0f3a77c1` where two of the same count are told apart. */
export function formatGeneration(generation: number): string {
  const chance = (generation % chanceRange).toString(16).padStart(8, '0');
  return generation < chanceRange ? `${generation}` : `${ordinalOf(generation)}-${chance}`;
}
