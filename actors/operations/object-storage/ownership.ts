/**
 * Keeps a copy of the data directories from deleting the objects of its original. Both have the same cluster ID and generation.
 *
 * Each node regularly registers a heartbeat with the cluster, and only then writes it to the bucket. So a listed heartbeat that the
 * cluster does not know was written by a copy. Both sides see that, and neither deletes anything until an operator claims the objects.
 * An object that only one side needs is kept for `objects.grace`, which is several heartbeats long.
 *
 * A stopped original writes no heartbeats. For that case the cluster also remembers a fingerprint of each data directory.
 */
import { hash } from 'node:crypto';
import type { Actors } from '../../../runtime/actor/actor.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { randomText } from '../../../runtime/base/ids.ts';
import { Sleeper } from '../../../runtime/base/waiting.ts';
import type { NodeProblem } from '../../../runtime/node/cluster-port.ts';
import type { ObjectInfo } from '../../../runtime/objects/object-store.ts';
import { asProblem } from '../../../runtime/objects/tier/health.ts';
import type { ObjectKey } from '../../../runtime/objects/tier/objects.ts';
import type { Policy, TierParts } from '../../../runtime/objects/tier/parts.ts';
import type { DirectoryOrigin } from '../../../runtime/store/directory-lock.ts';
import { copyRunning, objectsStarting, ownerUnconfirmed, storeShared } from './codes.ts';
import { type Heartbeat, objectOwner, type Verdict } from './protocol.ts';

export interface OwnershipOptions
  extends Pick<TierParts, 'objects' | 'keys' | 'clock' | 'random' | 'policy' | 'report'> {
  readonly actors: Actors;
  readonly node: string;
  readonly origin: DirectoryOrigin;
  /** Resolves to false while some nodes lack the actor. Nothing is deleted meanwhile. */
  readonly isSupported: () => Promise<boolean>;
}

interface ListedHeartbeat extends Heartbeat, ObjectInfo {
  /** The interval of its writer. */
  readonly everyMs: number;
}

const options = { principal: { kind: 'node', id: 'objects' } } as const;
const retryMs = 5_000;
const listedMax = 500;
/** A copy counts as stopped when it has missed this many heartbeats. */
const missedMin = 3;

const folderOf = ({ clusterId, generation }: Policy): string => `${clusterId}/probe/${generation}/`;
const ownerOf = ({ generation }: Policy) => objectOwner.ref(String(generation));
const intervalMsOf = ({ graceMs }: Policy): number => Math.min(60_000, Math.max(1_000, Math.floor(graceMs / 4)));

export class Ownership {
  readonly #o: OwnershipOptions;
  readonly #sleeper: Sleeper;
  #session: string;
  /** Undefined until the cluster has checked the fingerprint of this node. */
  #doubt: Verdict['doubt'] | undefined;
  #writtenNumber = 0;
  #isStopped = false;

  constructor(given: OwnershipOptions) {
    this.#o = given;
    this.#sleeper = new Sleeper(given.clock);
    this.#session = this.#newId();
  }

  /** Writes heartbeats until `stop`. Never rejects. */
  async run(): Promise<void> {
    const { policy, isSupported, report } = this.#o;
    while (!this.#isStopped) {
      const before = policy();
      try {
        if (before !== null && (await isSupported())) await this.beat(before);
      } catch (error) {
        // The mover reports the faults of the store, and the status those of the shards.
        if (!this.#isStopped && !(error instanceof OperationError && error.transient)) report(error);
      }
      const after = policy();
      const delayMs = Math.min(
        after === null ? retryMs : intervalMsOf(after),
        this.#writtenNumber === 0 ? retryMs : Infinity,
      );
      if (!this.#isStopped) await this.#sleeper.sleep(delayMs);
    }
  }

  settingsChanged(): void {
    this.#sleeper.wake();
  }

  stop(): void {
    this.#isStopped = true;
    this.#sleeper.wake();
  }

  problems(): NodeProblem[] {
    if (this.#doubt == null) return [];
    return [asProblem((this.#doubt === 'shared' ? storeShared() : ownerUnconfirmed()).data, '')];
  }

  /** Lists the heartbeats at every call, because a virtual machine may have been cloned or suspended since the last one. */
  async isSoleOwner(): Promise<boolean> {
    const policy = this.#o.policy();
    if (policy === null || this.#doubt !== null) return false;
    const seen = await this.#list(policy, await this.#keys(policy));
    return (await this.#o.actors.query(ownerOf(policy), { kind: 'verdict', seen }, options)).doubt === null;
  }

  /** Lets this cluster delete objects again. Returns false if it already could. @throws {OperationError} `objectCopyRunning` */
  async claim(): Promise<boolean> {
    const { actors } = this.#o;
    const policy = this.#o.policy();
    if (policy === null) throw objectsStarting();
    // The new heartbeat shows the present by the clock of the store.
    await this.beat(policy);
    const seen = await this.#list(policy, await this.#keys(policy));
    const { doubt, foreign } = await actors.query(ownerOf(policy), { kind: 'verdict', seen }, options);
    const others = seen.filter(({ session }) => foreign.includes(session));
    const stoppedMs = Math.max(...others.map(({ modifiedMs, everyMs }) => modifiedMs + missedMin * everyMs));
    const waitMs = stoppedMs - (seen[0]?.modifiedMs ?? 0);
    if (waitMs > 0) throw copyRunning(Math.ceil(waitMs / 1_000));
    if (doubt !== null) await actors.ask(ownerOf(policy), { kind: 'claim', seen }, options);
    this.#doubt = null;
    return doubt !== null;
  }

  /** Checks the heartbeats in the bucket, adds one, and deletes those that it replaces. */
  async beat(policy: Policy): Promise<void> {
    const { actors, objects, node, origin } = this.#o;
    const keys = await this.#keys(policy);
    if (keys.length === 0 && this.#doubt === null) return;
    const seen = await this.#list(policy, keys);
    const [session, nonce, replacedBelow] = [this.#session, this.#newId(), this.#writtenNumber];
    const directory = { node, fingerprint: origin.fingerprint, mayBeCopy: origin.wasCopied && keys.length > 0 };
    const { number, doubt } = await actors.ask(
      ownerOf(policy),
      { kind: 'register', ...directory, session, nonce, seen },
      options,
    );
    // A clone of this process that has counted further would take these heartbeats for old ones of its own.
    if (doubt === 'shared' && this.#doubt !== doubt) this.#session = this.#newId();
    this.#doubt = doubt;
    for (const { url } of keys) {
      await objects.touch(url, `${folderOf(policy)}${number}-${session}-${nonce}-${intervalMsOf(policy)}`);
      this.#writtenNumber = number;
    }
    // The previous heartbeat stays, because a listing in progress could miss both it and the new one.
    const replaced = seen.filter((each) => each.number < replacedBelow && (doubt === null || each.session === session));
    for (const name of new Set(replaced.map((each) => each.name))) await objects.delete(keys[0]!, name);
  }

  /** Returns one key for each URL that this generation has used. A copy knows only the earlier ones. */
  async #keys({ generation }: Policy): Promise<ObjectKey[]> {
    const own = (await this.#o.keys.all()).filter((key) => key.generation === generation);
    return [...new Map(own.map((key) => [key.url, key])).values()];
  }

  /** Returns the newest first. */
  async #list(policy: Policy, keys: readonly ObjectKey[]): Promise<ListedHeartbeat[]> {
    const listed = await Promise.all(keys.map(({ url }) => this.#o.objects.list(url, folderOf(policy))));
    const heartbeats = listed.flat().flatMap((info) => {
      const [, number, session, nonce, everyMs] = /\/(\d{1,15})-(\w{20})-(\w{20})-(\d{1,6})$/.exec(info.name) ?? [];
      return session && nonce ? [{ ...info, number: Number(number), session, nonce, everyMs: Number(everyMs) }] : [];
    });
    return heartbeats.sort((a, b) => b.modifiedMs - a.modifiedMs).slice(0, listedMax);
  }

  /** Includes the clocks, because a clone of a running machine may draw the same random numbers. */
  #newId(): string {
    const { random, clock } = this.#o;
    return hash('sha256', `${randomText(random, 26)} ${clock.nowMs()} ${clock.monotonicMs()}`).slice(0, 20);
  }
}
