/**
 * Shares one transport among several users. Each frame is `[channel, payload]`, and each channel acts as its own transport.
 *
 * Channel numbers are part of the wire contract (`contract.md`) and are never reused.
 */
import type { NodeId } from '../../runtime/base/ids.ts';
import type { Frame, Lane, Transport, TransportEvents } from './transport.ts';

export const channel = {
  /** `../replication/`: Raft, bodies, snapshots. */
  groups: 0,
  liveness: 1,
  /** `../rpc/`: commands, queries and remote reads. */
  calls: 2,
  notices: 3,
  /** `gossip/`: hints only. */
  gossip: 4,
  /** `twin-guard.ts`. Only to a peer whose hello has `movedMs`. */
  twins: 5,
} as const;

export type Channel = (typeof channel)[keyof typeof channel];

export class ChannelMultiplexer {
  readonly #transport: Transport;
  readonly #listeners = new Map<number, TransportEvents>();

  /** @param refused a peer sent what is for nobody here */
  constructor(transport: Transport, refused: (from: NodeId, reason: string) => void) {
    this.#transport = transport;
    transport.listen({
      received: (from, lane, frame) => {
        const [to, inner] = Array.isArray(frame) && frame.length === 2 ? (frame as [unknown, Frame]) : [null, null];
        const listener = typeof to === 'number' ? this.#listeners.get(to) : undefined;
        if (listener === undefined) refused(from, `a frame for unknown channel ${String(to).slice(0, 20)}`);
        else listener.received(from, lane, inner);
      },
      linked: (peer) => this.#each((listener) => listener.linked(peer)),
      unlinked: (peer) => this.#each((listener) => listener.unlinked(peer)),
      linkRefused: (peer) => this.#each((listener) => listener.linkRefused?.(peer)),
    });
  }

  /** Taken once by each speaker. Liveness is told of links first, so it should be the first to `listen`. */
  of(id: Channel): Transport {
    const transport = this.#transport;
    return {
      listen: (events) => void this.#listeners.set(id, events),
      send: (to: NodeId, lane: Lane, frame: Frame) => transport.send(to, lane, [id, frame]),
      isLinked: (peer) => transport.isLinked(peer),
      bytesInFlight: (peer, lane) => transport.bytesInFlight(peer, lane),
    };
  }

  #each(tell: (listener: TransportEvents) => void): void {
    for (const listener of this.#listeners.values()) tell(listener);
  }
}
