/**
 * The interface that an edge worker uses to call the core.
 *
 * The hot path (ask, query, body) uses one MessagePort with batches (`batch-port.ts`), because a comlink call costs about ten
 * times as much as a batch item. comlink carries the rare calls: start, stop, certificates and statistics.
 */
import type { Actors } from '../actor/actor.ts';

export interface CoreApi extends Actors {
  /**
   * The bytes of a stored body, or of a part of it. Ranges of up to 64 KiB that are requested together share one call.
   * A result that fills its buffer belongs to the caller, which may free it.
   * @param client on whose behalf it is read. Clients share the disk in turn, and `background` also yields to other calls.
   * @throws {OperationError} `bodyMissing` (not transient), `bodyDamaged`
   */
  readBody(
    hash: string,
    range?: { readonly offset: number; readonly length: number },
    client?: string,
  ): Promise<Uint8Array>;
  /** Number of shards, for `shardOf`. */
  readonly shardCount: number;
  /** Cluster settings as they are now and whenever they change; returns a function that ends it. */
  subscribe(topic: string, listener: (value: unknown) => void): () => void;
  /** What only the core knows, for status and metrics: a plain value by name, see `runtime/observe/`. */
  inspect(topic: string, argument?: unknown): Promise<unknown>;
  /** Adds to a named counter of the core's metrics; travels with the next batch. */
  count(metric: string, labels: Readonly<Record<string, string>>, by: number): void;
}
