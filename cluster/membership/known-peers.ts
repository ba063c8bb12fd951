/**
 * The nodes whose pings this node answers: the members in its cluster map, and guests.
 *
 * A guest is linked, and so has a certificate of this cluster, but is missing from the local map, which may be old. The
 * metadata leader may be such a node. It replicates only to peers that it sees alive, so ignoring it would deadlock.
 *
 * Guarantees: a removed node is never a guest. A node stays a guest only while it is linked.
 * Leaves to others: who may link (`../mesh/`). Answering pings grants nothing: placement comes from the map, and leadership
 * from logs.
 */
import type { NodeId } from '../../runtime/base/ids.ts';
import type { ClusterMap } from './metadata/protocol.ts';

export interface KnownPeersOptions {
  readonly self: NodeId;
  /** As long as there is no map. */
  readonly known: readonly NodeId[];
  /** The newest that was applied here. */
  readonly map: () => Pick<ClusterMap, 'nodes'> | null;
  readonly changed: (nodes: readonly NodeId[]) => void;
}

export class KnownPeers {
  readonly #o: KnownPeersOptions;
  readonly #linked = new Set<NodeId>();

  constructor(options: KnownPeersOptions) {
    this.#o = options;
  }

  linked(peer: NodeId): void {
    this.#linked.add(peer);
    this.#tell();
  }

  unlinked(peer: NodeId): void {
    this.#linked.delete(peer);
    this.#tell();
  }

  mapChanged(): void {
    this.#tell();
  }

  get isSingleNode(): boolean {
    return this.#members().every((node) => node === this.#o.self);
  }

  #isRemoved(node: NodeId): boolean {
    return this.#o.map()?.nodes.some(({ id, state }) => id === node && state === 'removed') === true;
  }

  #members(): readonly NodeId[] {
    const { self, known, map } = this.#o;
    const mapped = map()?.nodes.filter(({ state }) => state !== 'removed');
    return mapped?.map(({ id }) => id) ?? [self, ...known.filter((node) => node !== self)];
  }

  #tell(): void {
    const members = this.#members();
    const guests = [...this.#linked].filter((peer) => !members.includes(peer) && !this.#isRemoved(peer));
    this.#o.changed([...members, ...guests]);
  }
}
