/**
 * The last known leader of each shard, from this node's replicas and from the claims of its peers. A wrong hint costs one
 * redirect, because the receiver of a call checks its own leadership.
 */
import type { NodeId, ShardId, Term } from '../../runtime/base/ids.ts';

interface Hint {
  readonly node: NodeId | null;
  readonly term: Term;
}

export class LeaderHints {
  readonly #byShard = new Map<ShardId, Hint>();
  readonly #changed: (shard: ShardId) => void;

  /** @param changed called when a shard has a new leader */
  constructor(changed: (shard: ShardId) => void) {
    this.#changed = changed;
  }

  /** Returns null if no leader is known. */
  of(shard: ShardId): NodeId | null {
    return this.#byShard.get(shard)?.node ?? null;
  }

  /** Records what a local replica knows. `node` is null during an election. */
  learned(shard: ShardId, node: NodeId | null, term: Term): void {
    this.#take(shard, { node, term });
  }

  /** Records all leadership claims of a live peer. */
  claimed(node: NodeId, claims: readonly (readonly [ShardId, Term])[]): void {
    for (const [shard, term] of claims) this.#take(shard, { node, term });
  }

  #take(shard: ShardId, hint: Hint): void {
    const known = this.#byShard.get(shard);
    if (known !== undefined) {
      if (hint.term < known.term) return;
      // A term has at most one leader, so a known leader is never replaced within its term.
      if (hint.term === known.term && (known.node !== null || hint.node === null)) return;
    }
    this.#byShard.set(shard, hint);
    if (hint.node !== null) this.#changed(shard);
  }
}
