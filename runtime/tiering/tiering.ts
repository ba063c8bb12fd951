/**
 * The engine's hook for object storage: it runs the mover's calls on the shards that this node serves.
 *
 * A shard without tiering rows has no state here, and an entry then costs one more lookup in a map.
 */
import type { ActorKind } from '../actor/actor.ts';
import { notLeader, rowDamaged, stopping, storageFull } from '../actor/codes.ts';
import { ReferenceIndex } from '../actor/cut/reference-index.ts';
import type { ShardLog } from '../actor/log.ts';
import type { ShardState, ShardTable } from '../actor/shard-state.ts';
import { withAppend } from '../actor/with-append.ts';
import { OperationError } from '../base/errors.ts';
import type { ShardId } from '../base/ids.ts';
import { CorruptRowError } from '../codec/row.ts';
import { locationIn, locationsOf, tieringKey } from '../store/body-locations.ts';
import { bodyHash } from '../store/body-hash.ts';
import { DeferrableRead, deferred } from '../store/cold-reads.ts';
import { below, isKeyText } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { BodyRange } from '../threads/core-target.ts';
import { badTieringCall, objectReaderMissing, tieringOff } from './codes.ts';
import { Planner } from './planner.ts';
import {
  type DeferCandidate,
  type LocatedBody,
  type Location,
  pageMax,
  type Plan,
  type PlanRequest,
  type ReadObject,
  type TieringCalls,
  type Totals,
} from './protocol.ts';
import { ShardTiering, type ShardTieringOptions } from './shard-tiering.ts';

export interface TieringOptions extends ShardTieringOptions {
  readonly kinds: ReadonlyMap<string, ActorKind>;
  readonly shards: ShardTable;
  readonly mayTier: () => boolean;
  /** True if the disk is too full for new bodies. */
  readonly lacksSpace: (shard: ShardId) => boolean;
  readonly spaceLimit: () => Parameters<typeof storageFull>[0];
  /** Runs the work in a loop turn of the dispatcher. */
  readonly enqueue: (work: () => void) => void;
}

/** A name is part of a key. At three bytes for each character, it still fits. */
const nameCharactersMax = 512;
const outlineBytesMax = 256 * 1024;

const isName = (name: string): boolean => name !== '' && name.length <= nameCharactersMax && isKeyText(name);

export class Tiering implements TieringCalls {
  /** The log for the rest of the engine. It keeps locations and references consistent within each entry. */
  readonly log: ShardLog;
  readonly #o: TieringOptions;
  readonly #shards = new Map<ShardId, ShardTiering>();
  readonly #index: ReferenceIndex;
  #readObject: ReadObject = ({ hash }) => Promise.reject(objectReaderMissing(hash));
  #defer: DeferCandidate = () => false;
  #isStopped = false;

  constructor(options: TieringOptions) {
    this.#o = options;
    const { store, log } = options;
    this.log = withAppend(log, (shard, writeSet) => {
      const tiering = this.#shards.get(shard);
      return tiering === undefined ? log.append(shard, writeSet) : tiering.append(writeSet);
    });
    this.#index = new ReferenceIndex(store, () => [...this.#shards.values()].filter(({ mayScan }) => mayScan));
  }

  /** True once all nodes support locations. */
  get isAvailable(): boolean {
    return this.#o.mayTier();
  }

  /** Returns the data shards that this node serves. */
  ledShards(): ShardId[] {
    const { shards } = this.#o;
    return shards.served().flatMap(({ shard }) => (shard < shards.count ? [shard] : []));
  }

  isLocated(shard: ShardId, hash: string): boolean {
    return this.#shards.get(shard)?.isLocated(hash) === true;
  }

  /** Must be called before the shard's first entry. */
  served(state: ShardState): void {
    if (this.#o.store.range({ ...below(tieringKey(state.shard)), limit: 1 }).length > 0) this.#add(state);
  }

  lost(shard: ShardId): void {
    this.#shards.delete(shard);
  }

  stop(): void {
    this.#isStopped = true;
  }

  deferWith(defer: DeferCandidate): void {
    this.#defer = defer;
  }

  readWith(read: ReadObject): void {
    this.#readObject = read;
  }

  /**
   * Reads a body from the first of its objects that is readable. Returns undefined if this node has no location for it.
   * @throws {OperationError} the error of the last object
   * @throws {CorruptRowError}
   */
  read(hash: string, range: BodyRange | undefined): Promise<Uint8Array> | undefined {
    const [first, ...others] = locationsOf(this.#o.store, hash);
    return first === undefined ? undefined : this.#readAny(hash, first, others, range);
  }

  configure(shard: number, minBytes: number | null): Promise<void> {
    return this.#run(shard, (tiering) => {
      if (minBytes !== null && !this.isAvailable) throw tieringOff();
      if (minBytes !== null && !(Number.isSafeInteger(minBytes) && minBytes >= 0)) throw badTieringCall('minBytes');
      tiering.configure(minBytes);
    });
  }

  async plan(shard: number, request: PlanRequest): Promise<Plan> {
    const { store, kinds } = this.#o;
    const read = new DeferrableRead('tiering');
    for (;;) {
      const loaded = Promise.withResolvers<void>();
      const plan = await this.#run(shard, (tiering) => {
        if (!(request.limit >= 1 && request.limit <= pageMax)) throw badTieringCall('limit');
        const planner = new Planner(tiering, { store, kinds, index: this.#index, defer: this.#defer });
        const planned = read.attempt(() => planner.plan(request), loaded.resolve);
        if (planned === deferred) return undefined;
        planner.write();
        return planned;
      });
      if (plan !== undefined) return plan;
      await loaded.promise;
    }
  }

  beginUpload(shard: number, name: string): Promise<void> {
    return this.#run(shard, (tiering) => {
      if (!this.isAvailable) throw tieringOff();
      if (!isName(name)) throw badTieringCall('name');
      tiering.beginUpload(name);
    });
  }

  commitUpload(shard: number, body: LocatedBody): Promise<boolean> {
    return this.#runConfirmed(shard, (tiering) => {
      const { name, outline } = body.location;
      if (!isName(name) || (outline?.byteLength ?? 0) > outlineBytesMax) throw badTieringCall('location');
      return tiering.commitUpload(body);
    });
  }

  abandonUpload(shard: number, name: string): Promise<void> {
    return this.#run(shard, (tiering) => {
      if (isName(name)) tiering.abandonUpload(name);
    });
  }

  deleted(shard: number, names: readonly string[]): Promise<void> {
    return this.#run(shard, (tiering) => tiering.deleted(names));
  }

  locations(shard: number, after: string | null): Promise<readonly LocatedBody[]> {
    return this.#runConfirmed(shard, (tiering) => {
      if (after !== null && !isName(after)) throw badTieringCall('after');
      const { store } = this.#o;
      return tiering.rows.page<[string]>('location', pageMax, after === null ? null : [after]).map(([hash]) => {
        const { name, sizeBytes, keyId } = committedLocation(store, tiering.shard, hash);
        return { hash, location: { name, sizeBytes, keyId } };
      });
    });
  }

  recall(shard: number, hash: string, bytes: Uint8Array): Promise<void> {
    return this.#runConfirmed(shard, (tiering) => {
      if (this.#o.lacksSpace(tiering.shard.shard)) throw storageFull(this.#o.spaceLimit());
      // Followers would reject the entry, which would stop the shard.
      if (bodyHash(bytes) !== hash) throw badTieringCall('bytes');
      tiering.recall(hash, bytes);
    });
  }

  unknownNames(shard: number, names: readonly string[]): Promise<readonly string[]> {
    return this.#runConfirmed(shard, (tiering) => {
      const change = tiering.begin();
      // An invalid name was never accepted for an upload, so its object is foreign.
      return names.filter((name) => isName(name) && !change.has(['object', name]));
    });
  }

  totals(shard: number): Promise<Totals> {
    return this.#runConfirmed(shard, (tiering) => tiering.begin().totals);
  }

  async #readAny(hash: string, location: Location, others: Location[], range?: BodyRange): Promise<Uint8Array> {
    const offset = Math.min(range?.offset ?? 0, location.sizeBytes);
    const length = Math.min(range?.length ?? location.sizeBytes, location.sizeBytes - offset);
    if (length === 0) return new Uint8Array(0);
    try {
      return await this.#readObject({ hash, location }, { offset, length });
    } catch (error) {
      const [next, ...rest] = others;
      if (next === undefined || !(error instanceof OperationError)) throw error;
      return await this.#readAny(hash, next, rest, range);
    }
  }

  /** Like `#run`, for answers that would mislead if another node had become the leader. */
  async #runConfirmed<T>(shard: number, work: (tiering: ShardTiering) => T): Promise<T> {
    const [answer, state] = await this.#run(shard, (tiering) => [work(tiering), tiering.shard] as const);
    if (!state.isServed || !(await new Promise<boolean>((done) => state.confirm(done)))) throw notLeader();
    return answer;
  }

  /** Runs the work in a loop turn, and resolves when everything that it has read or written is committed. */
  #run<T>(shard: number, work: (tiering: ShardTiering) => T): Promise<T> {
    const { shards, log, enqueue } = this.#o;
    if (this.#isStopped) return Promise.reject(stopping());
    return new Promise((resolve, reject) =>
      enqueue(() => {
        const state = shard < shards.count ? shards.find(shard as ShardId) : undefined;
        if (state === undefined) return reject(notLeader());
        try {
          const answer = work(this.#shards.get(state.shard) ?? this.#add(state));
          state.gate.afterOrLost(log.lastIndex(state.shard), (isCommitted) =>
            isCommitted ? resolve(answer) : reject(notLeader()),
          );
        } catch (error) {
          if (!(error instanceof OperationError)) throw error;
          reject(error);
        }
      }),
    );
  }

  #add(state: ShardState): ShardTiering {
    const tiering = new ShardTiering(state, this.#o);
    this.#shards.set(state.shard, tiering);
    return tiering;
  }
}

/** @throws {OperationError} `rowDamaged`. If another replica has the row, leadership moves there. */
function committedLocation(store: ReadableStore, state: ShardState, hash: string): Location {
  try {
    return locationIn(store, state.shard, hash)!;
  } catch (error) {
    if (!(error instanceof CorruptRowError)) throw error;
    state.damaged(`the location of body ${hash}`, error);
    throw rowDamaged(error);
  }
}
