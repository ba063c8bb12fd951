/**
 * This node's membership: founds the cluster if necessary, records each start, and follows the cluster map.
 *
 *     metadata entries applied here --> map read from the local store --> listeners
 *
 * Guarantees: only committed maps are reported, in version order. The node retries until its start is recorded. If the cluster
 * rejects it (an outdated disk, or a removed node), it stops with an error. Before it records a start, it checks that the cluster
 * still has the boot records that are committed here, which works however much of the logs has been compacted.
 * Leaves to others: admission (`metadata/`), placement (`../placement/`).
 */
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import { InvariantError } from '../../runtime/base/invariant.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import { backoffMs } from '../../runtime/base/waiting.ts';
import type { AboutNode } from './node-description.ts';
import { ownProtocol } from '../mesh/hello.ts';
import { type ClusterMap, type Mark, theCluster } from './metadata/protocol.ts';
import type { MetadataClient } from './metadata-client.ts';

export interface MembershipOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly about: AboutNode;
  readonly incarnation: number;
  /** Newest first. */
  readonly marks: () => readonly Mark[];
  readonly commands: MetadataClient;
  /** What is committed here; null: nothing yet, or not whole. */
  readonly readMap: () => ClusterMap | null;
  /** Makes the cluster. Of a node that began alone; undefined of one that joined. */
  readonly found: (() => Promise<void>) | undefined;
  readonly changed: (map: ClusterMap) => void;
  /** It could not be said yet that this node has started. */
  readonly waits: (error: unknown) => void;
  /** The cluster has lost a part of the map that is committed here. */
  readonly diverged: (evidence: string) => void;
  readonly fatal: (error: unknown) => void;
}

const againMsMin = 100;
const againMsMax = 2_000;
/** Whoever leads the metadata may be of a version that keeps no features: it is told again until one does. */
const untoldMs = 5_000;
/** What `started` takes. */
const marksToldMax = 256;
/** Bounds the wait for the metadata leader, without which the other shards must still recover. */
const checkMsMax = 5_000;
const reportMsMax = 10_000;

export class Membership {
  readonly #o: MembershipOptions;
  #map: ClusterMap | null = null;
  #isReadAsked = false;
  #isStopped = false;
  #isSettling = false;
  /** The local map that has yet to be compared with the leader's, and since when leaders wait for that. */
  #unchecked: { readonly map: ClusterMap; awaitedMs?: number } | null = null;
  #cancel: () => void = () => undefined;

  constructor(options: MembershipOptions) {
    this.#o = options;
  }

  get map(): ClusterMap | null {
    return this.#map;
  }

  /** True if a quorum has recorded a boot record of this incarnation. */
  get isAccepted(): boolean {
    const started = this.#map?.nodes.find(({ id }) => id === this.#o.self)?.started;
    return started?.incarnation === this.#o.incarnation;
  }

  /** True while this node may have changes that the cluster has lost. The first call starts the timeout. */
  awaitsCheck(): boolean {
    if (this.#unchecked === null) return false;
    const nowMs = this.#o.clock.monotonicMs();
    return nowMs - (this.#unchecked.awaitedMs ??= nowMs) < checkMsMax;
  }

  /** Records in the cluster map why this node stops, for the status of the others. @throws {OperationError} */
  async reportDiverged(): Promise<void> {
    const { self: node, incarnation, commands } = this.#o;
    await commands.ask(theCluster, { kind: 'diverged', node, incarnation }, reportMsMax);
  }

  start(): void {
    this.#read();
    void this.#settleIn();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  /** There is a new mark. */
  say(): void {
    void this.#settleIn();
  }

  /** Entries of the metadata shard were applied here. Read in a turn of its own. */
  stateChanged(): void {
    if (this.#isReadAsked) return;
    this.#isReadAsked = true;
    this.#o.clock.soon(() => {
      this.#isReadAsked = false;
      if (!this.#isStopped) this.#read();
    });
  }

  #read(): void {
    const map = this.#o.readMap();
    if (map === null || (this.#map !== null && map.version <= this.#map.version)) return;
    this.#map = map;
    this.#o.changed(map);
  }

  /** Whether the map has this node's latest start. `partly`: an older leader recorded it without its features or region. */
  #isIn(): boolean | 'partly' {
    const mark = this.#o.marks()[0]!;
    const record = this.#map?.nodes.find(({ id }) => id === this.#o.self);
    const started = record?.started;
    if (started?.mark.number !== mark.number || started.mark.nonce !== mark.nonce) return false;
    const { features, region } = this.#o.about;
    return started.features?.join() === features.join() && record?.region === region ? true : 'partly';
  }

  async #settleIn(): Promise<void> {
    if (this.#isSettling) return;
    this.#isSettling = true;
    if (this.#map !== null && this.#map.nodes.length > 1) this.#unchecked = { map: this.#map };
    await this.#untilIn();
    this.#unchecked = null;
    this.#isSettling = false;
  }

  async #untilIn(): Promise<void> {
    for (
      let waitMs = againMsMin;
      !this.#isStopped && this.#isIn() !== true;
      waitMs = backoffMs(waitMs, 1, againMsMax)
    ) {
      try {
        await this.#say();
      } catch (error) {
        if (this.#isStopped) return;
        if (error instanceof InvariantError) return this.#o.fatal(error);
        if (error instanceof OperationError && !error.data.transient) return this.#o.fatal(error);
        this.#o.waits(error);
      }
      await this.#sleep(this.#isIn() === 'partly' ? untoldMs : waitMs);
    }
  }

  async #say(): Promise<void> {
    const { self: node, about, incarnation, marks, commands, found } = this.#o;
    if (found !== undefined || this.#unchecked !== null) {
      const current = await commands.query(theCluster, { kind: 'map' });
      const forgotten = current && this.#unchecked && forgottenNode(this.#unchecked.map, current);
      if (forgotten !== null)
        return this.#o.diverged(`the cluster map lacks a boot record of ${forgotten} that is committed here`);
      this.#unchecked = null;
      if (current === null) await found?.();
    }
    const [mark, ...before] = marks();
    const marksBefore = before.slice(0, marksToldMax);
    const start = { node, ...about, incarnation, mark: mark!, marksBefore, protocol: ownProtocol };
    await commands.ask(theCluster, { kind: 'started', ...start });
  }

  #sleep(forMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#cancel = this.#o.clock.after(forMs, resolve);
    });
  }
}

/** Returns a node whose boot record in the later map is not the same or a newer one. Only a quorum recovery may cause that. */
function forgottenNode(earlier: ClusterMap, later: ClusterMap): NodeId | null {
  if (earlier.generation !== later.generation) return null;
  const forgotten = earlier.nodes.find(({ id, started }) => {
    if (started === null) return false;
    const { number = 0, nonce } = later.nodes.find((node) => node.id === id)?.started?.mark ?? {};
    return number < started.mark.number || (number === started.mark.number && nonce !== started.mark.nonce);
  });
  return forgotten?.id ?? null;
}
