/**
 * `Transport` over WebSockets and mutual TLS, with three sockets for each pair of nodes.
 *
 * Guarantees: those of `transport.ts`. The node with the smaller name dials. A newer link that `twins` allows
 * replaces the old one (`unlinked`, then `linked`). A peer that sends malformed data, stops reading or stalls loses only its own link. No callback runs after
 * `close`.
 * Leaves to others: the list of peers (`peersAre`), the WebSocket itself (`lane-socket.ts`), address hints
 * (`../membership/gossip/`).
 */
import type { TLSSocket } from 'node:tls';
import type { Clock } from '../../runtime/base/clock.ts';
import { type NodeId, randomText } from '../../runtime/base/ids.ts';
import { invariant } from '../../runtime/base/invariant.ts';
import { LruCache } from '../../runtime/base/lru-cache.ts';
import type { Random } from '../../runtime/base/random.ts';
import { waitAtMost } from '../../runtime/base/waiting.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import { LinkAcceptor } from './link-acceptor.ts';
import { parseAddress, type Place } from './addresses.ts';
import { type LinkRefusal, linkRefusals } from './codes.ts';
import { DialAttempt, type DialOutcome } from './dial-attempt.ts';
import { type Cancellable, Dialler } from './dialler.ts';
import { MeshListener, type Join } from './mesh-listener.ts';
import { type Hello, judgeHello, ownProtocol, type PeerRecord, type SelfFacts } from './hello.ts';
import { type LaneCounts, noCounts } from './lane.ts';
import { byLane, type ByLane, type Greeted, laneNames, Link } from './link.ts';
import { failureOf, type LinkView, viewOf } from './link-view.ts';
import { Peer, type PeerPlaces } from './peer.ts';
import { probe, showCertificate } from './probe.ts';
import { type PeerRefusal, RefusalLog } from './refusal-log.ts';
import { type MeshSettings, meshSettings } from './settings.ts';
import { clientContext, isOfCluster, type MeshIdentity } from './tls.ts';
import { MeshEventReporter } from './mesh-event-reporter.ts';
import type { Frame, Lane, Transport, TransportEvents } from './transport.ts';
import type { TwinGuard } from './twin-guard.ts';

export interface WebSocketTransportOptions {
  /** Asked anew for each hello; the name never changes. Marks may be more than a hello tells. */
  own(): SelfFacts;
  /** Asked at the start and after `identityChanged`. */
  identity(): MeshIdentity;
  /** None: others cannot dial this node. */
  readonly listen: readonly Place[];
  /** The node in the committed map, as this node has it; null: not there. */
  known(node: NodeId): PeerRecord | null;
  /** The features that this node announces in its hello. */
  readonly features: readonly string[];
  /** Judges each hello. Without it, `judgeHello` does. */
  twins?(): Pick<TwinGuard, 'judge'>;
  /** Null: nobody can join here now. */
  join?(): Join | null;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Pick<Logger, 'debug' | 'info' | 'warn' | 'error'>;
  /** Each refusal, by whoever it is: a node that hears `nodeRemoved` of others should look at its map. */
  refused?(refusal: PeerRefusal): void;
  /** Its link was broken since it sent what cannot be, or does not read. */
  misbehaved?(peer: NodeId, reason: string): void;
  /** How much longer than on a healthy LAN the peer may be silent. Default: 1. */
  readonly timeoutScale?: (peer: NodeId) => number;
  readonly settings?: Partial<MeshSettings>;
}

export interface MeshStats {
  readonly lanes: ByLane<Readonly<LaneCounts>>;
  /** That stand now. */
  readonly links: number;
  readonly linksMade: number;
  readonly linksBroken: number;
  readonly refusals: number;
}

/** Lives of peers that are remembered. */
const seenMax = 256;

const secondProcessOf = (node: string): string => `a second process of ${node}`;

export class WebSocketTransport implements Transport {
  readonly #options: WebSocketTransportOptions;
  readonly #settings: MeshSettings;
  readonly #self: NodeId;
  readonly #meshListener: MeshListener;
  readonly #accepting: LinkAcceptor;
  readonly #told: MeshEventReporter;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #seen = new LruCache<NodeId, { readonly incarnation: number; readonly mark: Hello['marks'][number] | null }>(
    seenMax,
  );
  readonly #refusals: RefusalLog;
  readonly #counts = byLane(noCounts);
  #context: ReturnType<typeof clientContext> | null = null;
  #isClosed = false;
  #cancelLook: () => void;
  #linksMade = 0;
  #linksBroken = 0;

  constructor(options: WebSocketTransportOptions) {
    this.#options = options;
    this.#settings = { ...meshSettings, ...options.settings };
    this.#self = options.own().node;
    this.#told = new MeshEventReporter(options.clock);
    this.#refusals = new RefusalLog(this.#settings.refusalLogMs);
    this.#accepting = new LinkAcceptor({
      self: this.#self,
      settings: this.#settings,
      clock: options.clock,
      hello: (lane, linkId) => this.#hello(lane, linkId),
      judge: (hello, certificateName, from) => this.#judge(hello, certificateName, from),
      linked: (greeted) => this.#linked(greeted),
      knocked: (hello) => this.#knocked(hello),
      refused: (node, address, refusal, by) => this.#refused(node, address, refusal, by),
    });
    this.#meshListener = new MeshListener({
      listen: options.listen,
      settings: this.#settings,
      identity: options.identity,
      isOfCluster: (socket) => this.#isOfCluster(socket),
      join: () => (this.#isClosed ? null : (options.join?.() ?? null)),
      accepted: (lane, name, address) => {
        if (this.#isClosed) lane.terminate();
        else this.#accepting.take(lane, name, address);
      },
      refused: (address, refusal) => this.#refused(address, address, refusal, 'us'),
      bug: (what, err) => options.log.error({ err }, `${what} failed`),
    });
    this.#cancelLook = options.clock.after(this.#settings.lookMs, () => this.#look());
  }

  /** @returns where it listens, in the order asked for @throws {OperationError} `meshListenFailed`; dialling goes on */
  open(): Promise<readonly Place[]> {
    return this.#meshListener.open();
  }

  /** What was sent leaves, if the peers take it soon. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#told.stop();
    this.#cancelLook();
    this.#meshListener.close();
    this.#accepting.close();
    const links = [...this.#peers.values()].flatMap(({ link }) => (link === null ? [] : [link]));
    for (const { dialler } of this.#peers.values()) dialler.stop();
    this.#peers.clear();
    await waitAtMost(this.#options.clock, this.#settings.farewellMsMax, Promise.all(links.map((link) => link.end())));
    for (const link of links) link.terminate();
  }

  /** A new certificate: for new links. */
  identityChanged(): void {
    this.#context = null;
    if (!this.#isClosed) this.#meshListener.identityChanged();
  }

  /** Whom to keep links with, all of them. One that was in the list before and is not any more is cut. */
  peersAre(places: readonly PeerPlaces[]): void {
    if (this.#isClosed) return;
    const listed = new Map(places.filter(({ node }) => node !== this.#self).map((place) => [place.node, place]));
    for (const peer of this.#peers.values()) {
      const isRemoved = this.#options.known(peer.node)?.state === 'removed';
      if (!listed.has(peer.node) && (peer.isListed || isRemoved)) this.#cut(peer, 'the node is no longer a peer');
    }
    for (const place of listed.values()) {
      const peer = this.#peer(place.node);
      const isNews = peer.placesAre(place);
      peer.isListed = true;
      if (peer.link !== null) continue;
      if (isNews) peer.dialler.hurry();
      peer.dialler.start();
    }
  }

  listen(events: TransportEvents): void {
    this.#told.listen(events);
  }

  send(to: NodeId, lane: Lane, frame: Frame): void {
    this.#peers.get(to)?.link?.send(lane, frame);
  }

  isLinked(peer: NodeId): boolean {
    return this.#linkOf(peer) !== null;
  }

  bytesInFlight(peer: NodeId, lane: Lane): number {
    return this.#linkOf(peer)?.bytesInFlight(lane) ?? 0;
  }

  /** What a linked peer said of itself. */
  helloOf(peer: NodeId): Hello | null {
    return this.#linkOf(peer)?.hello ?? null;
  }

  /** Knocks at an address under this node's own name. A twin answers with a refusal. */
  askSelfAt(address: string, movedMs: number, done: (outcome: DialOutcome) => void): Cancellable {
    // An original of an earlier release would stop if it saw a newer generation.
    return this.#attempt(this.#self, address, true, done, { movedMs, generation: 1 });
  }

  links(): LinkView[] {
    return [...this.#peers.values()].map((peer) => viewOf(peer, this.#refusals.lastOf(peer.node)));
  }

  /** Of nodes and strangers, newest last. */
  refusals(): PeerRefusal[] {
    return this.#refusals.list();
  }

  stats(): MeshStats {
    return {
      lanes: this.#counts,
      links: [...this.#peers.values()].filter(({ link }) => link !== null).length,
      linksMade: this.#linksMade,
      linksBroken: this.#linksBroken,
      refusals: this.#refusals.total,
    };
  }

  #linkOf(peer: NodeId): Link | null {
    return this.#peers.get(peer)?.link ?? null;
  }

  #peer(node: NodeId): Peer {
    const known = this.#peers.get(node);
    if (known !== undefined) return known;
    const peer = new Peer(node, this.#options.clock, (made) => this.#diallerOf(made));
    this.#peers.set(node, peer);
    return peer;
  }

  #diallerOf(peer: Peer): Dialler {
    const { clock, random } = this.#options;
    const { node } = peer;
    return new Dialler({
      dials: this.#self < node,
      settings: this.#settings,
      clock,
      random,
      addresses: () => peer.addresses(),
      elsewhere: () => peer.elsewhere(),
      attempt: (address, isKnock, done) => this.#attempt(node, address, isKnock, done),
      probe: (address, done) => probe(address, clock, this.#settings.probeMsMax, done),
      linked: ({ greeted }) => this.#linked(greeted),
      nobodyListens: () => this.#told.tell((events) => events.linkRefused?.(node)),
      failed: (address, outcome) => this.#failed(peer, address, outcome),
    });
  }

  #attempt(
    peer: NodeId,
    address: string,
    isKnock: boolean,
    done: (outcome: DialOutcome) => void,
    told?: Pick<Hello, 'movedMs' | 'generation'>,
  ): DialAttempt {
    const linkId = randomText(this.#options.random, 16);
    const options = {
      peer,
      address,
      context: this.#clientContext(),
      settings: this.#settings,
      clock: this.#options.clock,
      isOfCluster: (socket: TLSSocket) => this.#isOfCluster(socket),
      hello: (lane: Lane) => ({ ...this.#hello(lane, linkId), ...told }),
      judge: (hello: Hello, name: string) => this.#judge(hello, name),
      done,
    };
    return new DialAttempt(options, isKnock);
  }

  #clientContext(): ReturnType<typeof clientContext> {
    return (this.#context ??= clientContext(this.#options.identity()));
  }

  #warnOfClosedPort({ node, contact }: Peer): void {
    const warning = contact.takeWarning(this.#self, node);
    if (warning !== null) this.#options.log.warn({ peer: node, code: 'nodeUnreachable' }, warning);
  }

  #isOfCluster(socket: TLSSocket): boolean {
    const { identity, known } = this.#options;
    return isOfCluster(socket, identity().caPem, (name) => known(name as NodeId)?.keyHash ?? null);
  }

  #hello(lane: Lane, linkId: string): Hello {
    const own = this.#options.own();
    invariant(own.node === this.#self, 'a node keeps its name');
    const marks = own.marks.slice(0, this.#settings.helloMarksMax);
    return { ...own, marks, protocol: ownProtocol, features: this.#options.features, linkId, lane };
  }

  #judge(hello: Hello, certificateName: string, from?: string): LinkRefusal | null {
    const { own, known, twins } = this.#options;
    const seen = this.#seen.peek(hello.node) ?? null;
    const facts = { ...own(), protocol: ownProtocol };
    const ofPeer = { certificateName, record: known(hello.node), seen };
    if (twins === undefined) return judgeHello(facts, hello, ofPeer);

    const link = this.#linkOf(hello.node);
    const isFromElsewhere = from !== undefined && parseAddress(from)?.host !== parseAddress(link?.address ?? '')?.host;
    return twins().judge(facts, hello, ofPeer, link && { hello: link.hello, isFromElsewhere });
  }

  #failed(peer: Peer, address: string, outcome: DialOutcome): void {
    // Others are expected where it only may be.
    const isOther = outcome.kind === 'refused' && outcome.refusal.code === 'wrongName';
    const isElsewhere = !peer.addresses().includes(address);
    if (outcome.kind === 'refused' && outcome.foundCluster !== undefined && !isElsewhere) {
      this.#refused(peer.node, address, linkRefusals.memberReplaced(peer.node, address, outcome.foundCluster), 'us');
      showCertificate(address, this.#clientContext(), this.#settings.handshakeMsMax);
    } else if (outcome.kind === 'refused' && !(isOther && isElsewhere)) {
      // A seed may lead to a clone of the peer, which takes this node for the copy.
      const isDoubtful = isElsewhere && ['diskOlder', 'nodeIsCopy'].includes(outcome.refusal.code);
      this.#refused(peer.node, address, outcome.refusal, outcome.by, isDoubtful);
    }
    peer.contact.attempted(address, outcome, !isElsewhere);
    if (outcome.kind === 'answered') this.#warnOfClosedPort(peer);
    peer.lastFailure = failureOf(address, outcome);
    this.#options.log.debug({ peer: peer.node }, `cannot connect to ${peer.node}: ${peer.lastFailure}`);
    if (!peer.isListed) this.#forgetGuest(peer);
  }

  #refused(of: string, address: string, refusal: LinkRefusal, by: PeerRefusal['by'], isDoubtful = false): void {
    if (this.#isClosed || refusal.code === 'sameProcess') return;
    const { clock, log, refused } = this.#options;
    // It must not pass for the cause when the link that stands is lost later.
    const isOfTwin = refusal.code === 'identityInUse' || refusal.code === 'nodeIsCopy';
    const name = isOfTwin && this.isLinked(of as NodeId) ? secondProcessOf(of) : of;
    if (this.#refusals.note(name, refusal, by, clock.nowMs())) {
      const said = by === 'us' ? 'rejected a link with' : 'link rejected by';
      log.warn({ peer: of, address, code: refusal.code }, `${said} ${name}: ${refusal.text}`);
    }
    if (!isDoubtful) refused?.({ ...this.#refusals.lastOf(name)!, of });
  }

  #linked(greeted: Greeted): void {
    const { hello } = greeted;
    const { clock, log } = this.#options;
    if (!this.#mayCome(hello.node)) {
      for (const lane of laneNames) greeted.sockets[lane].terminate();
      return;
    }
    const peer = this.#peer(hello.node);
    const old = peer.link;
    if (old !== null) {
      peer.link = null;
      old.terminate();
      this.#unlinked(peer, old, 'replaced by a newer link');
    }
    peer.dialler.stop();
    const link = new Link(greeted, this.#settings, this.#counts, clock, {
      received: (lane, frame) => this.#told.received(peer.node, lane, frame),
      broke: (reason, isPeersFault) => {
        if (isPeersFault) this.#options.misbehaved?.(peer.node, reason);
        this.#broke(peer, link, reason);
      },
    });
    peer.link = link;
    peer.lastFailure = null;
    peer.contact.linked();
    peer.saidAddress(hello.address);
    this.#remember(hello);
    this.#refusals.forget(peer.node);
    this.#refusals.forget(secondProcessOf(peer.node));
    this.#linksMade++;
    log.info({ peer: peer.node, address: greeted.address }, `connected to ${peer.node}`);
    this.#told.tell((events) => events.linked(peer.node));
    link.open();
  }

  /** Guests have a bound; nodes of the list do not count. */
  #mayCome(node: NodeId): boolean {
    if (this.#isClosed) return false;
    if (this.#peers.has(node)) return true;
    const guests = [...this.#peers.values()].filter(({ isListed }) => !isListed).length;
    return guests < this.#settings.guestsMax;
  }

  #remember({ node, incarnation, marks }: Hello): void {
    this.#seen.set(node, { incarnation, mark: marks[0] ?? null });
  }

  /** It waits to be dialled and cannot dial itself. */
  #knocked({ node, address, incarnation }: Hello): string | null {
    if (!this.#mayCome(node)) return null;
    const peer = this.#peer(node);
    const isNews = peer.saidAddress(address) || peer.knockedIncarnation !== incarnation;
    peer.knockedIncarnation = incarnation;
    if (peer.link !== null) return null;

    const note = peer.contact.knocked(isNews);
    if (note !== null) this.#warnOfClosedPort(peer);
    if (isNews) peer.dialler.hurry();
    peer.dialler.start();
    return note;
  }

  #broke(peer: Peer, link: Link, reason: string): void {
    if (peer.link !== link) return;
    peer.link = null;
    this.#unlinked(peer, link, reason);
    if (peer.isListed) peer.dialler.lost(link.stoodMs());
    else this.#forgetGuest(peer);
  }

  #unlinked(peer: Peer, link: Link, reason: string): void {
    this.#linksBroken++;
    peer.lastFailure = reason;
    const { log } = this.#options;
    log.warn({ peer: peer.node, address: link.address }, `lost the link to ${peer.node}: ${reason}`);
    this.#told.tell((events) => events.unlinked(peer.node));
  }

  /** It comes again, or is listed. */
  #forgetGuest(peer: Peer): void {
    peer.dialler.stop();
    if (this.#peers.get(peer.node) === peer && peer.link === null) this.#peers.delete(peer.node);
  }

  #cut(peer: Peer, reason: string): void {
    const { link } = peer;
    peer.dialler.stop();
    peer.isListed = false;
    peer.link = null;
    this.#peers.delete(peer.node);
    if (link === null) return;
    link.terminate();
    this.#unlinked(peer, link, reason);
  }

  #look(): void {
    this.#cancelLook = this.#options.clock.after(this.#settings.lookMs, () => this.#look());
    const { timeoutScale = () => 1 } = this.#options;
    for (const { node, link } of this.#peers.values()) {
      link?.look(Math.min(timeoutScale(node), this.#settings.silenceScaleMax));
    }
  }
}
