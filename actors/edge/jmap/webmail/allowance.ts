/** Limits how often one user can start an expensive step on this node. */
import { WindowCounter } from '../../../inbound/inspect/window-counter.ts';
import type { Call } from '../call.ts';

/** Returns a function that counts one use, and returns false beyond the limit. */
export function allowance(usesMax: number, windowMs: number): (call: Call) => boolean {
  let counter: WindowCounter | undefined;
  return ({ services, caller }) =>
    (counter ??= new WindowCounter(services.clock, windowMs)).add(caller.facts.accountId) <= usesMax;
}
