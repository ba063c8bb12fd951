/**
 * Reports the next change of one actor, on whichever node it runs.
 *
 *     watcher  ~ [watch, kind, key] ~>  leader      before each read
 *              <~ [watched, kind, key] ~            once, after the next commit
 *
 * A subscription covers one change, so a busy actor sends no more frames than its watcher can use. No frame is sent unless the
 * application calls `expectChange`, which it may do only if all its nodes know these frames.
 * Leaves to others: lost notifications (the watcher also polls), and caches of entire kinds (`change-hints.ts`).
 */
import type { ActorRef } from '../../runtime/actor/actor.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import { limits } from '../../runtime/base/limits.ts';
import type { FrameFields } from './frame-fields.ts';
import type { PeerCalls } from './peer-calls.ts';
import { keyCharactersMax, kind, kindCharactersMax } from './wire.ts';

interface ActorWatchesOptions {
  readonly self: NodeId;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly shardOf: (kind: string, key: string) => ShardId;
  readonly leaderOf: (shard: ShardId) => NodeId | null;
  /** The engine's `watch`. */
  readonly watchHere: (ref: ActorRef, changed: () => void) => () => void;
}

/** A peer's subscription ends after this time. A watcher renews it with each poll. */
const subscriptionMs = 30_000;

export class ActorWatches {
  readonly #o: ActorWatchesOptions;
  /** The listeners on this node, by shard and actor. */
  readonly #listeners = new Map<ShardId, Map<string, Set<() => void>>>();
  /** The functions that end the subscriptions of peers, by peer and actor. */
  readonly #subscriptions = new Map<string, () => void>();

  constructor(options: ActorWatchesOptions) {
    this.#o = options;
    const { calls, shardOf, leaderOf } = options;
    calls.onTold(kind.watch, (from, fields) => this.#subscribe(from, decodeRef(fields)));
    calls.onTold(kind.watched, (_from, fields) => {
      const ref = decodeRef(fields);
      for (const changed of this.#listeners.get(shardOf(ref.kind, ref.key))?.get(nameOf(ref)) ?? []) changed();
    });
    calls.onLinked((peer) => {
      for (const shard of this.#listeners.keys()) if (leaderOf(shard) === peer) this.leaderChanged(shard);
    });
  }

  /**
   * Calls `changed` when the actor may have changed, possibly more than once. It must not call the engine.
   * @returns a function that ends the wait; call it exactly once
   */
  expectChange(ref: ActorRef, changed: () => void): () => void {
    const { self, calls, shardOf, leaderOf, watchHere } = this.#o;
    const [shard, name] = [shardOf(ref.kind, ref.key), nameOf(ref)];
    const actors = this.#listeners.get(shard) ?? new Map<string, Set<() => void>>();
    const listeners = actors.get(name) ?? new Set();
    this.#listeners.set(shard, actors.set(name, listeners.add(changed)));
    const unwatch = watchHere(ref, changed);
    const leader = leaderOf(shard);
    if (leader !== null && leader !== self) calls.send(leader, 'log', [kind.watch, ref.kind, ref.key]);
    return () => {
      unwatch();
      listeners.delete(changed);
      if (listeners.size === 0) actors.delete(name);
    };
  }

  /** Notifies the listeners of a shard, because its new leader does not have their subscriptions. */
  leaderChanged(shard: ShardId): void {
    for (const listeners of this.#listeners.get(shard)?.values() ?? []) for (const changed of listeners) changed();
  }

  stop(): void {
    for (const end of this.#subscriptions.values()) end();
  }

  #subscribe(peer: NodeId, ref: ActorRef): void {
    const { calls, clock, watchHere } = this.#o;
    const name = `${peer}\0${nameOf(ref)}`;
    this.#subscriptions.get(name)?.();
    if (this.#subscriptions.size >= limits.subscriptionsMax) return;
    const end = (): void => {
      this.#subscriptions.delete(name);
      unwatch();
      cancelExpiry();
    };
    const cancelExpiry = clock.after(subscriptionMs, end);
    const unwatch = watchHere(ref, () => {
      end();
      calls.send(peer, 'log', [kind.watched, ref.kind, ref.key]);
    });
    this.#subscriptions.set(name, end);
  }
}

const nameOf = (ref: ActorRef): string => `${ref.kind}\0${ref.key}`;

const decodeRef = (fields: FrameFields): ActorRef => ({
  kind: fields.text('kind', kindCharactersMax),
  key: fields.text('key', keyCharactersMax),
});
