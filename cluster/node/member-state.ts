/** Holds the identity of a running node and its latest cluster map, and keeps the identity files in step with both. */
import { limits } from '../../runtime/base/limits.ts';
import { waitAtMost } from '../../runtime/base/waiting.ts';
import type { CoreParts } from '../../runtime/node/core.ts';
import type { AboutNode } from '../membership/node-description.ts';
import { foundCluster, settleFounding } from '../identity/founding.ts';
import { type Identity, writeLeft, writeMembers } from '../identity/identity-files.ts';
import { rememberedOf } from '../identity/remembered-map.ts';
import type { ClusterMap } from '../membership/metadata/protocol.ts';
import type { MetadataClient } from '../membership/metadata-client.ts';
import type { Logger } from '../../runtime/observe/logger.ts';

/** Copies of a shard in a new cluster. */
export const replicasOfNewCluster = 3;

export class MemberState {
  readonly #parts: CoreParts;
  readonly #log: Logger;
  readonly #identityChanged: () => void;
  readonly #founded = Promise.withResolvers<void>();
  #identity: Identity;
  #map: ClusterMap | null = null;
  #writing: Promise<void> = Promise.resolve();

  constructor(parts: CoreParts, identity: Identity, log: Logger, identityChanged: () => void) {
    this.#parts = parts;
    this.#identity = identity;
    this.#log = log;
    this.#identityChanged = identityChanged;
  }

  get identity(): Identity {
    return this.#identity;
  }

  get map(): ClusterMap | null {
    return this.#map;
  }

  /** Null until the map is known and is of this node's generation. */
  get currentMap(): ClusterMap | null {
    return this.#map?.generation === this.generation ? this.#map : null;
  }

  /** After a promotion the map learns it last. */
  get generation(): number {
    return Math.max(this.#map?.generation ?? 0, this.#identity.generation);
  }

  /** Resolves when the pending writes of mesh.json have ended. */
  get written(): Promise<void> {
    return this.#writing;
  }

  replaceIdentity(identity: Identity): void {
    this.#identity = identity;
    this.#identityChanged();
  }

  async found(commands: MetadataClient, { address, zone, host }: AboutNode): Promise<void> {
    const { directory, self, clock, shardCount } = this.#parts;
    const place = { dataDirectory: directory.path, clusterId: directory.header.clusterId, node: self, address, clock };
    const made = { commands, shardCount, replicas: replicasOfNewCluster, zone, host };
    this.replaceIdentity((await foundCluster({ ...place, ...made })).identity);
  }

  mapChanged(map: ClusterMap): void {
    if (this.#map === null && this.#identity.role === 'founder') void this.#settleFounding(map);
    this.#map = map;
    // The features are switched on with the record of the first start.
    if (map.nodes.some(({ started }) => started !== null)) this.#founded.resolve();
  }

  /** A first node is ready before it has founded its cluster. Waits for that, but no longer than a command may take. */
  async untilFounded(): Promise<void> {
    if (this.#identity.role === 'founder')
      await waitAtMost(this.#parts.clock, limits.askTimeoutMs, this.#founded.promise);
  }

  /** Writes the members to mesh.json in the background, and returns them. */
  remember(map: ClusterMap): Identity['nodes'] {
    const members = rememberedOf(map, this.#identity, this.generation);
    const { path } = this.#parts.directory;
    this.#writing = this.#writing
      .then(() => writeMembers(path, members))
      // The map is in the store; this file is for a start without one.
      .catch((err: unknown) =>
        this.#log.error({ err }, 'could not write mesh.json; retrying at the next change of the cluster map'),
      );
    return members.nodes;
  }

  /** The last word of a node that leaves: its directory remembers, so that nobody starts it by mistake. */
  async gone(isKnown: boolean): Promise<void> {
    const log = this.#log;
    const { directory, clock, self } = this.#parts;
    if (!isKnown)
      return log.warn({}, 'could not notify the cluster that this node has left; start the node once more to finish');
    await writeLeft(directory.path, { node: self, atMs: clock.nowMs() });
    log.info({}, 'this node has left the cluster');
  }

  /** A crash may have come between the commit of the first map and the end of founding. */
  async #settleFounding(map: ClusterMap): Promise<void> {
    const { directory, self, fatal } = this.#parts;
    try {
      const settled = await settleFounding(directory.path, this.#identity, map, self);
      if (settled !== this.#identity) this.replaceIdentity(settled);
    } catch (error) {
      // The key is not the one that the cluster knows this node by: no link would come up.
      fatal(error);
    }
  }
}
