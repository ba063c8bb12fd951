/** Measured link timing, for the parts whose timeouts must follow it. Without a node, each method covers the slowest live peer. */
import type { NodeId } from '../../../runtime/base/ids.ts';

export interface LinkTiming {
  /** The median of the last few ping round trips. Null before the first answer. */
  roundTripMs(node?: NodeId): number | null;
  /** The time within which nine of ten pings are answered, including this node's own lag. 0 before the first answer. */
  responseMs(node?: NodeId): number;
  /** How long the peer may be silent before it is suspect. */
  timeoutMs(node?: NodeId): number;
  /** `timeoutMs` relative to its value on a healthy LAN, and at least 1. Multiply a timeout that suits a LAN by it. */
  timeoutScale(node?: NodeId): number;
}
