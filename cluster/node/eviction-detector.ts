/**
 * Stops this node when the cluster rejects it permanently.
 *
 * A single peer may be wrong, so half of the other nodes must agree. A newer generation is believed from any peer that was not removed,
 * because only an operator creates one, and only to replace the older one.
 */
import { OperationError } from '../../runtime/base/errors.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import type { MemberAddress } from '../identity/identity-files.ts';
import type { PeerRefusal } from '../mesh/refusal-log.ts';
import type { ClusterMap } from '../membership/metadata/protocol.ts';
import { generationOver } from '../admin/quorum-recovery/codes.ts';

export interface EvictionDetectorOptions {
  readonly self: NodeId;
  /** Null: not read yet by this start. */
  readonly map: () => Pick<ClusterMap, 'nodes'> | null;
  /** Who was there in the last life, none of them removed. */
  readonly remembered: () => readonly MemberAddress[];
  /** True if a quorum has recorded this start. */
  readonly isAccepted: () => boolean;
  readonly isLinked: (peer: NodeId) => boolean;
  /** The original of this node has called it a copy. */
  readonly isCopy: (evidence: string) => void;
  /** This node was on its way out, and knows what to do. */
  readonly turnedAway: () => boolean;
  readonly fatal: (error: OperationError) => void;
}

export class EvictionDetector {
  readonly #o: EvictionDetectorOptions;
  /** Peers that reject this node permanently. */
  readonly #by = new Set<string>();

  constructor(options: EvictionDetectorOptions) {
    this.#o = options;
  }

  refused({ of, by, code, text }: PeerRefusal): void {
    const { self, turnedAway, fatal } = this.#o;
    // Beside a link to that node, the refusal is its copy's.
    if (by === 'them' && this.#o.isLinked(of as NodeId)) return;
    if (by === 'them' && code === 'nodeIsCopy') return this.#o.isCopy(`${of} is connected to it`);
    const isLeftBehind = code === (by === 'us' ? 'otherGeneration' : 'generationOver');
    if (isLeftBehind) return this.#isOfOurs(of, by) ? fatal(generationOver(self, of)) : undefined;
    if (by === 'us' || (code !== 'diskOlder' && code !== 'nodeRemoved')) return;
    if (code === 'nodeRemoved' && turnedAway()) return;
    this.#by.add(of);
    for (const peer of this.#by) if (this.#o.isLinked(peer as NodeId)) this.#by.delete(peer);
    // A quorum has continued with this disk, and may have stored new mail on it. The peer that knows better stops instead.
    const margin = code === 'diskOlder' && this.#o.isAccepted() ? 1 : 0;
    if (2 * this.#by.size >= this.#others() + margin) fatal(new OperationError({ code, transient: false, text }));
  }

  /** Who was removed may have been promoted since, on a machine that was cut off: that ends no cluster which goes on without it. */
  #isOfOurs(node: string, by: PeerRefusal['by']): boolean {
    const map = this.#o.map();
    if (map === null) return this.#o.remembered().some(({ id }) => id === node);
    // Our own verdict has looked at that (`cluster/mesh/hello.ts`).
    return by === 'us' || map.nodes.find(({ id }) => id === node)?.state !== 'removed';
  }

  /** Who could still refuse this node. */
  #others(): number {
    const nodes = this.#o.map()?.nodes.filter(({ state }) => state !== 'removed') ?? this.#o.remembered();
    return nodes.filter(({ id }) => id !== this.#o.self).length;
  }
}
