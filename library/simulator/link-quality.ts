/** Delay and packet loss on a link, as the user of a TCP connection sees them: nothing is lost, but a frame may be very late. */
import type { Dice } from './random.ts';

export interface LinkQuality {
  readonly roundTripMs: number;
  /** The share of packets that are lost, in each direction. */
  readonly lossPart: number;
}

/** Linux adds at least this much to the round trip before it retransmits. */
const retransmitMarginMs = 200;

/** One frame's travel time. The wait doubles with each loss of the same packet (RFC 6298, 5.5). */
export function travelMs({ roundTripMs, lossPart }: LinkQuality, dice: Dice): number {
  let delayMs = roundTripMs / 2;
  for (let waitMs = roundTripMs + retransmitMarginMs; dice.chance(lossPart); waitMs *= 2) delayMs += waitMs;
  return delayMs;
}
