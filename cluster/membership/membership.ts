/**
 * This node's membership: founds the cluster if necessary, records each start, and follows the cluster map.
 *
 *     metadata entries applied here --> map read from the local store --> listeners
 *
 * Guarantees: only committed maps are reported, in version order. The node retries until its start is recorded. If the cluster
 * rejects it (an outdated disk, or a removed node), it stops with an error.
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
  readonly fatal: (error: unknown) => void;
}

const againMsMin = 100;
const againMsMax = 2_000;
/** Whoever leads the metadata may be of a version that keeps no features: it is told again until one does. */
const untoldMs = 5_000;
/** What `started` takes. */
const marksToldMax = 256;

export class Membership {
  readonly #o: MembershipOptions;
  #map: ClusterMap | null = null;
  #isReadAsked = false;
  #isStopped = false;
  #isSettling = false;
  #cancel: () => void = () => undefined;

  constructor(options: MembershipOptions) {
    this.#o = options;
  }

  get map(): ClusterMap | null {
    return this.#map;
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
    await this.#untilIn();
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
    if (found !== undefined && (await commands.query(theCluster, { kind: 'map' })) === null) await found();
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
