/** Orders peers by distance, so that a read stays within the region where it can. */
import type { NodeId } from '../../runtime/base/ids.ts';

/** Returns null for a peer that has not been measured. */
export type RoundTripMs = (node: NodeId) => number | null;

/** Peers that have not been measured come last. */
export function nearestFirst(nodes: readonly NodeId[], roundTripMs: RoundTripMs): NodeId[] {
  const distance = (node: NodeId): number => roundTripMs(node) ?? Number.MAX_SAFE_INTEGER;
  return nodes.toSorted((a, b) => distance(a) - distance(b));
}
