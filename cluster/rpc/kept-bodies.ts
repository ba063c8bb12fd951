/**
 * The bodies of this node's commands that are with a leader elsewhere. This node's replica takes them from here, so the leader does
 * not send them back.
 *
 * Guarantees: a body is kept exactly as long as a call that brought it is open.
 * Leaves to others: an entry that arrives after its call has ended, whose body is fetched like any other.
 */
import type { BodyAttachment } from '../../runtime/actor/actor.ts';

/** Only the bytes that an edge has given away are kept. Any other caller may reuse its buffer before the replica has written it. */
export const mayKeep = (bodies: readonly BodyAttachment[]): boolean =>
  bodies.length > 0 && bodies.every(({ isOwn }) => isOwn === true);

/** Returns the bodies for another use on this node. A replica may hold their buffers, so nothing may free them any more. */
export const asShared = (bodies: readonly BodyAttachment[]): BodyAttachment[] =>
  bodies.map(({ hash, bytes, checksum = null, isCompressed = false }) => ({ hash, bytes, checksum, isCompressed }));

export class KeptBodies {
  readonly #kept = new Map<string, { readonly body: BodyAttachment; calls: number }>();

  get(hash: string): BodyAttachment | undefined {
    return this.#kept.get(hash)?.body;
  }

  add(bodies: readonly BodyAttachment[]): void {
    for (const body of asShared(bodies)) {
      const kept = this.#kept.get(body.hash);
      if (kept === undefined) this.#kept.set(body.hash, { body, calls: 1 });
      else kept.calls++;
    }
  }

  remove(bodies: readonly BodyAttachment[]): void {
    for (const { hash } of bodies) if (--this.#kept.get(hash)!.calls === 0) this.#kept.delete(hash);
  }
}
