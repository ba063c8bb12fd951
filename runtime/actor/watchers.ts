/** Notifies watchers after a change to a local actor is committed. A notification is a hint, and does not describe the change. */
import type { ShardId } from '../base/ids.ts';
import type { Activation } from './activation.ts';
import type { ActorEvent, ActorRef } from './actor.ts';
import { shardOf } from './shard.ts';
import type { ActorTurn } from './turn.ts';

interface WatchedActor {
  readonly shard: ShardId;
  readonly listeners: Set<() => void>;
}

/** The events of one committed turn. */
export interface CommittedEvents extends ActorRef {
  readonly shard: ShardId;
  /** The time of the turn, which is before its commit. */
  readonly atMs: number;
  readonly trace: string;
  readonly events: readonly ActorEvent[];
}

/** Runs between a commit and its answer, so it must be quick and must not throw. */
export type EventListener = (committed: CommittedEvents) => void;

type TurnListener = (activation: Activation, turn: ActorTurn) => void;

export class Watchers {
  readonly #shardCount: number;
  readonly #actors = new Map<string, WatchedActor>();
  readonly #kinds = new Map<string, Set<(key: string) => void>>();
  readonly #eventListeners = new Set<EventListener>();
  readonly #turnListeners = new Set<TurnListener>();
  readonly #servedListeners = new Set<(shard: ShardId) => void>();

  constructor(shardCount: number) {
    this.#shardCount = shardCount;
  }

  watch({ kind, key }: ActorRef, changed: () => void): () => void {
    const name = `${kind}\0${key}`;
    const watched = this.#actors.get(name) ?? { shard: shardOf(kind, key, this.#shardCount), listeners: new Set() };
    this.#actors.set(name, watched);
    watched.listeners.add(changed);
    return () => {
      watched.listeners.delete(changed);
      if (watched.listeners.size === 0) this.#actors.delete(name);
    };
  }

  watchKind(kind: string, changed: (key: string) => void): () => void {
    const listeners = this.#kinds.get(kind) ?? new Set();
    this.#kinds.set(kind, listeners.add(changed));
    return () => void listeners.delete(changed);
  }

  watchEvents(listener: EventListener): () => void {
    this.#eventListeners.add(listener);
    return () => void this.#eventListeners.delete(listener);
  }

  watchTurns(listener: TurnListener): () => void {
    this.#turnListeners.add(listener);
    return () => void this.#turnListeners.delete(listener);
  }

  watchServed(listener: (shard: ShardId) => void): () => void {
    this.#servedListeners.add(listener);
    return () => void this.#servedListeners.delete(listener);
  }

  recorded(committed: CommittedEvents): void {
    for (const listener of this.#eventListeners) listener(committed);
  }

  changed(activation: Activation, turn: ActorTurn): void {
    if (this.#turnListeners.size > 0) for (const listener of this.#turnListeners) listener(activation, turn);

    const { kind, key } = activation;
    for (const changed of this.#kinds.get(kind.kind) ?? []) changed(key);
    if (this.#actors.size === 0) return;
    for (const changed of this.#actors.get(`${kind.kind}\0${key}`)?.listeners ?? []) changed();
  }

  /** While the shard was led elsewhere its actors changed unseen. */
  served(shard: ShardId): void {
    for (const listener of this.#servedListeners) listener(shard);
    for (const watched of this.#actors.values()) {
      if (watched.shard === shard) for (const changed of watched.listeners) changed();
    }
  }
}
