/**
 * Recognizes the rejected connections that belong to a normal departure.
 *
 * A leaving node may learn of its removal only by dialing again and being rejected. A removed node that still dials much later is
 * a problem, and is reported.
 */
import type { ClusterMap } from '../../membership/metadata/protocol.ts';
import type { PeerRefusal } from '../../mesh/refusal-log.ts';

/** Covers the shutdown of the leaving node, which waits for outbound deliveries. */
const departureMsMax = 2 * 60_000;

export class Departures {
  /** When this node first saw each node as removed. */
  readonly #removedMs = new Map<string, number>();

  mapChanged({ nodes }: Pick<ClusterMap, 'nodes'>, nowMs: number): void {
    for (const { id, state } of nodes) {
      if (state === 'removed' && !this.#removedMs.has(id)) this.#removedMs.set(id, nowMs);
    }
  }

  explains({ of, atMs }: Pick<PeerRefusal, 'of' | 'atMs'>): boolean {
    const removedMs = this.#removedMs.get(of);
    return removedMs !== undefined && atMs <= removedMs + departureMsMax;
  }
}
