/** Connects a running node to its peers: the WebSocket transport, and the seeds and gossip that tell it where to dial. */
import { OperationError } from '../../runtime/base/errors.ts';
import { dnsServersOf } from '../../runtime/config/host-ports.ts';
import type { CoreParts } from '../../runtime/node/core.ts';
import type { AboutNode } from '../membership/node-description.ts';
import type { Cluster } from '../cluster.ts';
import { linkCut } from '../membership/codes.ts';
import { Gossip } from '../membership/gossip/gossip.ts';
import { seedLookup } from '../membership/gossip/seed-lookup.ts';
import { Seeds } from '../membership/gossip/seeds.ts';
import type { MemberAddress } from '../identity/identity-files.ts';
import type { Marks } from '../identity/boot-records.ts';
import { channel } from '../mesh/channel-multiplexer.ts';
import type { Transport } from '../mesh/transport.ts';
import { TwinGuard } from '../mesh/twin-guard.ts';
import { WebSocketTransport } from '../mesh/websocket-transport.ts';
import { isKindFeature, isOfRows } from '../membership/metadata/features.ts';
import type { StatusReporter } from '../admin/status/status-reporter.ts';
import { loggedEvents } from './event-logging.ts';
import type { ClusterConfig } from '../membership/config.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { PeerPlaces } from '../mesh/peer.ts';
import type { MemberState } from './member-state.ts';
import type { TwinWatch } from './twin-watch.ts';

type TransportOptions = ConstructorParameters<typeof WebSocketTransport>[0];

interface NodeMeshOptions {
  readonly config: Pick<ClusterConfig, 'mesh' | 'dns' | 'discovery'>;
  readonly isDefaultListen: boolean;
  readonly log: Logger;
  readonly parts: CoreParts;
  readonly marks: Marks;
  readonly about: AboutNode;
  readonly state: MemberState;
  readonly reporting: StatusReporter;
  readonly twinWatch: TwinWatch;
  readonly joinEndpoint: NonNullable<TransportOptions['join']>;
  readonly refused: NonNullable<TransportOptions['refused']>;
  /** Creates the cluster, which runs over the transport and provides the channel for gossip. */
  readonly clusterOver: (transport: Transport) => Cluster;
}

export class NodeMesh {
  readonly transport: WebSocketTransport;
  readonly cluster: Cluster;
  readonly gossip: Gossip;
  readonly twins: TwinGuard;
  readonly #o: NodeMeshOptions;
  readonly #seeds: Seeds;

  constructor(options: NodeMeshOptions) {
    this.#o = options;
    this.#seeds = this.#newSeeds();
    this.transport = this.#newTransport();
    this.cluster = options.clusterOver(reportingErrors(this.transport, options.parts.fatal));
    this.gossip = this.#newGossip();
    this.twins = new TwinGuard({
      transport: this.cluster.channel(channel.twins),
      clock: options.parts.clock,
      marks: () => options.marks.marks(),
      peers: () => this.#others().map(({ id }) => id),
      met: (twin, verdict, isNew) => options.twinWatch.met(twin, verdict, isNew),
    });
  }

  async listen(): Promise<void> {
    const { log, isDefaultListen } = this.#o;
    try {
      await this.transport.open();
    } catch (error) {
      if (!isDefaultListen || !(error instanceof OperationError)) throw error;
      this.#o.reporting.meshProblem = error.data;
      log.warn({ code: error.data.code }, `other nodes cannot join through this node: ${error.data.text}`);
    }
  }

  start(): void {
    this.findPeers();
    this.#seeds.start();
  }

  /** Stops looking for peers. The links stay up until the transport is closed. */
  stop(): void {
    this.#seeds.stop();
    this.gossip.stop();
  }

  /** Where each member may be: what the operator says, else what the map, gossip and the last life say. */
  findPeers(): void {
    const { mesh } = this.#o.config;
    const others = this.#others();
    const found = { dial: mesh.dial, seeds: this.#seeds.addresses };
    this.transport.peersAre(others.map((node) => placesToDial(node, found, this.gossip.addressesOf(node.id))));
  }

  #others(): readonly MemberAddress[] {
    const mapped = this.#o.state.map?.nodes.filter(({ state }) => state !== 'removed');
    return (mapped ?? this.#o.state.identity.nodes).filter(({ id }) => id !== this.#o.parts.self);
  }

  #newSeeds(): Seeds {
    const { config, log } = this.#o;
    const { clock } = this.#o.parts;
    return new Seeds({
      entries: config.mesh.seeds,
      clock,
      lookUp: seedLookup(dnsServersOf(config), { keys: config.discovery, clock, environment: process.env }),
      isAlone: () => this.transport.links().length > 0 && this.transport.stats().links === 0,
      changed: () => this.findPeers(),
      failed: (seed, err) => log.warn({ seed, err }, `could not resolve the seed ${seed} to a node address`),
    });
  }

  #newTransport(): WebSocketTransport {
    const { clock, random, self, directory } = this.#o.parts;
    const { clusterId } = directory.header;
    const { log, config } = this.#o;
    return new WebSocketTransport({
      features: this.#o.about.features.filter((name) => !isOfRows(name) && !isKindFeature(name)),
      clock,
      random,
      log,
      listen: config.mesh.listen,
      own: () => ({
        clusterId,
        generation: this.#o.state.generation,
        node: self,
        incarnation: this.#o.marks.incarnation,
        marks: this.#o.marks.marks(),
        address: this.#o.about.address,
        version: this.#o.about.version,
        ...this.#o.twinWatch.move,
      }),
      twins: () => this.twins,
      identity: () => {
        const { certificate, key, caCertificate } = this.#o.state.identity;
        return { certificatePem: certificate, keyPem: key, caPem: caCertificate };
      },
      known: (node) => this.#o.state.map?.nodes.find(({ id }) => id === node) ?? null,
      // One that is let in by a map of the older generation would be refused by this very node.
      join: () => (this.#o.state.currentMap === null ? null : this.#o.joinEndpoint()),
      timeoutScale: (peer) => this.cluster.liveness.timeoutScale(peer),
      misbehaved: (peer, reason) => void this.#o.reporting.refused(peer, linkCut(reason)),
      refused: this.#o.refused,
    });
  }

  #newGossip(): Gossip {
    const { self, clock } = this.#o.parts;
    const transport = this.cluster.channel(channel.gossip);
    const gossip = new Gossip({
      self,
      clock,
      transport,
      incarnation: this.#o.marks.incarnation,
      helloOf: (peer) => this.transport.helloOf(peer),
      changed: () => this.findPeers(),
      refused: (from, reason) => loggedEvents(this.#o.log, this.#o.reporting).refused(from, `gossip (${reason})`, null),
    });
    transport.listen(gossip);
    return gossip;
  }
}

/** Passes the errors of the listener to `fatal`. Thrown into a socket, they would reach the process and leave the node running. */
function reportingErrors(transport: Transport, fatal: (error: unknown) => void): Transport {
  const guarded =
    <Given extends unknown[]>(handle: (...given: Given) => void) =>
    (...given: Given): void => {
      try {
        handle(...given);
      } catch (error) {
        fatal(error);
      }
    };
  return {
    listen: (events) =>
      transport.listen({
        received: guarded((from, lane, frame) => events.received(from, lane, frame)),
        linked: guarded((peer) => events.linked(peer)),
        unlinked: guarded((peer) => events.unlinked(peer)),
        linkRefused: guarded((peer) => events.linkRefused?.(peer)),
      }),
    send: (to, lane, frame) => transport.send(to, lane, frame),
    isLinked: (peer) => transport.isLinked(peer),
    bytesInFlight: (peer, lane) => transport.bytesInFlight(peer, lane),
  };
}

/** The addresses to dial for a peer: `mesh.dial` if it names the peer, else its known and gossiped addresses, then the seeds. */
function placesToDial(
  { id, address }: MemberAddress,
  { dial, seeds }: Pick<ClusterConfig['mesh'], 'dial' | 'seeds'>,
  gossiped: readonly string[],
): PeerPlaces {
  const fixed = dial.filter(({ node }) => node === id).map((each) => each.address);
  if (fixed.length > 0) return { node: id, addresses: fixed, isFixed: true };
  const known = [address, ...gossiped].filter((each) => each !== '');
  return { node: id, addresses: [...new Set(known)], elsewhere: seeds };
}
