/**
 * Overwrites corrupt local data with bytes that the caller has verified. Nothing is replicated, because no state changes.
 *
 * Guarantees: a repair is durable when its promise resolves. A crash before that leaves the corrupt data as it was.
 * Leaves to others: finding the right bytes (`cluster/admin/repair/`).
 */
import type { ShardId } from '../../../runtime/base/ids.ts';
import { CorruptRowError } from '../../../runtime/codec/row.ts';
import type { BodyTracker } from '../../../runtime/store/bodies.ts';
import { bodyDeletes, bodyInfo, bodyOps } from '../../../runtime/store/body-rows.ts';
import type { LayeredStore } from '../../../runtime/store/layered-store.ts';
import { orCorrupt } from '../../../runtime/store/scrub/checks.ts';
import type { StoreOp } from '../../../runtime/store/store.ts';
import type { HostInternals } from '../host.ts';

export class LocalRepairs {
  readonly #host: HostInternals;
  readonly #store: LayeredStore;
  readonly #bodies: BodyTracker;

  constructor(host: HostInternals) {
    this.#host = host;
    this.#store = host.store;
    this.#bodies = host.bodies;
  }

  /**
   * Replaces a row that is written through the layers. The value must be current at the time of the call. It enters the layer at
   * once, because in the pending batch it could overwrite the row of an entry that is applied in the meantime.
   */
  async writeRow(op: StoreOp): Promise<void> {
    this.#host.event(() => this.#store.apply([op]));
    await this.#checkpoint();
  }

  /** Writes the replica state and the applied position of a shard again, from memory. */
  async rewriteReplicaRows(shard: ShardId): Promise<void> {
    const { parts, event } = this.#host;
    event(() => {
      parts.gathering.marked(parts.groups[shard]!);
      parts.checkpoints.changed(shard);
    });
    await this.#checkpoint();
  }

  /** Checkpoints the log and deletes its batches, as far as no member that is down still needs them. */
  async expireLog(): Promise<void> {
    await this.#durable();
    await this.#host.parts.writer.checkpoint({ expiresLog: true });
  }

  /** @param bytes the complete body, which matches `hash` */
  async writeBody(hash: string, bytes: Uint8Array): Promise<void> {
    const { parts, event } = this.#host;
    event(() => {
      // This keeps the sweep from deleting the body in the same batch.
      this.#bodies.entryHolds(hash);
      parts.gathering.add(this.#bodyRepair(hash, bytes));
    });
    await this.#durable();
    event(() => parts.gathering.add(this.#bodies.entryReleases(hash)));
    await this.#checkpoint();
  }

  #bodyRepair(hash: string, bytes: Uint8Array): StoreOp[] {
    const [store, bodies] = [this.#store, this.#bodies];
    const info = orCorrupt(() => bodyInfo(store, hash));
    if (info === undefined) return bodies.attach(hash, bytes);
    // The number of the old chunks is lost with the head, so they stay behind.
    if (info instanceof CorruptRowError) return bodyOps(hash, bodies.reserve(), bytes);
    const [head, ...chunks] = bodyOps(hash, info.number, bytes);
    const hasSameHead = Buffer.from(head!.value!).equals(store.get(head!.key)!);
    if (!hasSameHead) return [...bodyDeletes(store, hash), ...bodyOps(hash, bodies.reserve(), bytes)];
    return chunks.filter(({ key, value }) => Buffer.compare(value!, store.get(key) ?? new Uint8Array(0)) !== 0);
  }

  async #checkpoint(): Promise<void> {
    // Checkpoints are requested by batch, so a batch has to follow the repair.
    await this.#durable();
    await this.#host.parts.writer.checkpoint({ expiresLog: false });
  }

  #durable(): Promise<void> {
    const { parts, event } = this.#host;
    return new Promise((resolve) => event(() => parts.gathering.whenDurable(resolve)));
  }
}
