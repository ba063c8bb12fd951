/** A `CoreApi` whose actors run on benches, with settings at their defaults and every feature on. */
import type { ActorRef } from '../../runtime/actor/actor.ts';
import { refused, tryLater } from '../../runtime/base/errors.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';
import { kinds } from '../../app/kinds.ts';
import { ActorBench } from './actor-bench.ts';

export class BenchCore implements CoreApi {
  readonly shardCount = 1;
  readonly bodies = new Map<string, Uint8Array>();
  /** The kind of each command and query, in order. */
  readonly calls: string[] = [];
  isDown = false;
  readonly #benches = new Map<string, ActorBench<any>>();
  readonly #listeners = new Map<string, (value: unknown) => void>();

  bench<P extends NonNullable<ActorRef['protocol']>>({ kind, key }: ActorRef<P>): ActorBench<P> {
    const bench = this.#benches.get(`${kind} ${key}`) ?? new ActorBench<any>(kinds.get(kind)!, { key });
    this.#benches.set(`${kind} ${key}`, bench);
    return bench;
  }

  get benches(): readonly ActorBench<any>[] {
    return [...this.#benches.values()];
  }

  /** Delivers all notices, including those that they cause. */
  deliverNotices(): void {
    const told = this.benches.flatMap((bench) => bench.takeTold());
    for (const { kind, key, notice } of told) this.bench<any>({ kind, key }).notify(notice);
    if (told.length > 0) this.deliverNotices();
  }

  async ask(ref: ActorRef, command: { readonly kind: string }): Promise<never> {
    return this.#reach(ref, command.kind).ask(command);
  }

  async query(ref: ActorRef, query: { readonly kind: string }): Promise<never> {
    return this.#reach(ref, query.kind).query(query);
  }

  async readBody(hash: string): Promise<Uint8Array> {
    const bytes = this.bodies.get(hash);
    if (bytes === undefined) throw refused('bodyMissing', 'The body does not exist.');
    return bytes;
  }

  subscribe(topic: string, listener: (value: unknown) => void): () => void {
    this.#listeners.set(topic, listener);
    return () => this.#listeners.delete(topic);
  }

  publish(topic: string, value: unknown = true): void {
    this.#listeners.get(topic)?.(value);
  }

  async inspect(): Promise<null> {
    return null;
  }

  count(): void {}

  #reach(ref: ActorRef, call: string) {
    this.calls.push(call);
    if (this.isDown) throw tryLater('noLeader', 'The shard has no leader.');
    return this.bench(ref);
  }
}

export const silentLog = { debug() {}, info() {}, warn() {}, error() {} };

/** Settles after the work that is already under way on the benches. */
export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
