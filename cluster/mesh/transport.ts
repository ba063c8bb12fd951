/**
 * The interface to other nodes: ordered frames over links that may break. Production uses WebSockets, and the simulator a
 * virtual network.
 *
 * An implementation must guarantee:
 * - within one connection and stream, frames arrive in order and at most once, or the connection breaks;
 * - frames of a broken connection never arrive after `linked` of the next one;
 * - `received` runs in its own event-loop turn, never from within `send`.
 *
 * Leaves to others: the meaning of frames, retries, failure detection (`../membership/liveness/`).
 */
import type { NodeId } from '../../runtime/base/ids.ts';

/** Three sockets per pair, so that a large body never delays a vote. */
export type Lane = 'control' | 'log' | 'bulk';

/** Plain data (arrays, objects, strings, numbers, booleans, null, Uint8Array); it must not change after `send`. */
export type Frame = unknown;

export interface TransportEvents {
  received(from: NodeId, lane: Lane, frame: Frame): void;
  /** A new connection: what was sent on the one before may be lost. */
  linked(peer: NodeId): void;
  unlinked(peer: NodeId): void;
  /** An attempt to connect was refused by the peer's machine: nobody listens there. For liveness; others need not care. */
  linkRefused?(peer: NodeId): void;
}

export interface Transport {
  /** Said before the first `linked`. */
  listen(events: TransportEvents): void;
  /** Lost without a word when there is no link. */
  send(to: NodeId, lane: Lane, frame: Frame): void;
  isLinked(peer: NodeId): boolean;
  /** Bytes handed to `send` that the peer has not taken yet: for back-pressure on bulk data. */
  bytesInFlight(peer: NodeId, lane: Lane): number;
}
