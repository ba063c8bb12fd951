/**
 * Delivers notices between actors on different nodes, over the `notices` channel. Implements the engine's `NoticeRoute`.
 *
 *     engine -- deliver --> NoticeTransport ~ [notice, id, …] ~> NoticeTransport -- receive --> engine of the target's leader
 *            <--- done ----                <~ [noticed, id, …] ~                 <--- done ----
 *
 * Bodies are sent only when the receiver reports them missing, since replication has usually delivered them already.
 *
 * Guarantees: `done` is called exactly once, also on link loss, suspicion or timeout. `applied` is reported only when the
 * target's leader confirmed this notice: an answer returns over the link that brought the notice or not at all. A notice is
 * relayed at most once, when there is no direct link.
 * Leaves to others: ordering and retries (the engine).
 */
import type { BodyAttachment } from '../../runtime/actor/actor.ts';
import type { NoticeOutcome, NoticeRoute, ReceivedNotice } from '../../runtime/actor/notice-route.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import { slowLinkMs } from '../../runtime/base/slow-link.ts';
import { CorruptRowError } from '../../runtime/codec/row.ts';
import { bodyHash } from '../../runtime/store/body-hash.ts';
import type { LinkSlack } from '../mesh/link-slack.ts';
import type { Frame, Transport } from '../mesh/transport.ts';
import { BodyAssembler } from './body-assembler.ts';
import { BodySender } from './body-sender.ts';
import { bodiesInMemory, bodiesInStore, noBodies, type OutgoingBodies, type StoredBodies } from './body-sources.ts';
import { frameRefused } from './codes.ts';
import { FrameFields } from './frame-fields.ts';
import { type Ending, InFlightCalls } from './in-flight-calls.ts';
import { isCongested } from './peer-calls.ts';
import { requireFitting, type ValueBounds } from './plain-size.ts';
import { LeaderLocator, type LeaderLocatorOptions } from './leader-locator.ts';
import { decodePiece, pieceKind, piecesDroppedKind } from './wire-bodies.ts';
import {
  decodeNotice,
  decodeNoticed,
  type Notice,
  type Noticed,
  noticedFrame,
  noticedKind,
  noticeFrame,
  noticeKind,
  type SentNotice,
} from './wire-notices.ts';

export interface NoticeTransportOptions extends Omit<LeaderLocatorOptions, 'isLinked'> {
  readonly self: NodeId;
  readonly slackMs?: LinkSlack;
  readonly transport: Transport;
  readonly clock: Clock;
  /** Size and depth limits for one value in a frame, the same as in `PeerCalls`. */
  readonly valueBounds: ValueBounds;
  /** The number of shards, including the metadata shard. */
  readonly shards: number;
  readonly serves: (shard: ShardId) => boolean;
  readonly bodies: StoredBodies;
  /** The engine's `receiveNotice`. */
  readonly receive: (notice: ReceivedNotice) => void;
  readonly reports: {
    refusedFrame(from: NodeId, error: unknown): void;
    /** The notice is too large to send, or one of its bodies cannot be read here. It stays in the outbox. */
    undeliverable(error: unknown): void;
  };
}

/** The engine has at most 16 notices in flight for each pair of shards, and retries those that are rejected. */
const underWayMax = 10_000;
/** The timeout, not counting the time allowed for transferring bodies. */
const answerMsMax = 10_000;

export class NoticeTransport implements NoticeRoute {
  readonly #o: NoticeTransportOptions;
  readonly #reach: LeaderLocator;
  readonly #inFlight: InFlightCalls<Noticed>;
  readonly #sending: BodySender;
  readonly #assembly: BodyAssembler;
  /** The number of unanswered notices from each peer. The object is replaced with each link, and so identifies the link. */
  readonly #links = new Map<NodeId, { receiving: number }>();

  constructor(options: NoticeTransportOptions) {
    const { transport, clock, leaderOf, isAlive, linkedPeers } = options;
    this.#o = options;
    this.#reach = new LeaderLocator({ leaderOf, isAlive, linkedPeers, isLinked: (node) => transport.isLinked(node) });
    this.#inFlight = new InFlightCalls({ clock, max: underWayMax, perPeerMax: underWayMax });
    this.#sending = new BodySender(transport, clock);
    this.#assembly = new BodyAssembler(clock);
    transport.listen({
      received: (from, _lane, frame) => this.#received(from, frame),
      linked: (peer) => this.#breakLink(peer),
      unlinked: (peer) => this.#breakLink(peer),
    });
  }

  get underWay(): number {
    return this.#inFlight.size;
  }

  /** True if a notice without large bodies is waiting for an answer from that peer. */
  waitsFor(peer: NodeId): boolean {
    return this.#inFlight.impatientFor(peer).length > 0;
  }

  deliver(target: ShardId, source: ShardId, seq: number, notice: Notice, done: (outcome: NoticeOutcome) => void): void {
    const { self } = this.#o;
    const leader = this.#reach.leaderOf(target) ?? self;
    const to = leader !== self && this.#reach.isOpen(leader) ? leader : this.#reach.relayTo(leader, []);
    if (to === null) return done('notLeader');
    if (this.#fits(notice) === undefined) return done('failed');
    const of = { target, source, seq, notice };
    // Always allow a relay: notices are not redirected, and this node may never hear of a leader behind a broken link.
    this.#send(to, leader, of, noBodies, (noticed) => {
      if (noticed === 'bodyNotHere') this.#sendWithBodies(to, leader, of, done);
      else done(noticed);
    });
  }

  /** Ends the notices sent to the peer. Otherwise they would block all later ones, although a new leader is already serving. */
  suspected(peer: NodeId): void {
    this.#inFlight.suspected(peer);
  }

  /** Ends all notices in flight as not delivered. They may still be applied. */
  stop(): void {
    this.#inFlight.stop();
    this.#sending.stop();
    this.#assembly.stop();
    this.#links.clear();
  }

  #breakLink(peer: NodeId): void {
    this.#links.delete(peer);
    this.#sending.unlinked(peer);
    this.#assembly.unlinked(peer);
    this.#inFlight.unlinked(peer);
  }

  // ---- sending ---------------------------------------------------------------------------------------------------

  #send(
    to: NodeId,
    onTo: NodeId | null,
    of: SentNotice,
    { sent, sources }: OutgoingBodies,
    done: (noticed: Noticed) => void,
  ): void {
    const { transport } = this.#o;
    // The notice waits in its outbox. The engine retries this outcome within a second.
    if (isCongested(transport, to)) return done('notLeader');
    // Large bodies would restart at each false suspicion, and on a slow link never arrive.
    const wait = { timeoutMs: this.#answerMs(to, sources), isPatient: sources.length > 0 };
    const id = this.#inFlight.add(to, wait, (ending) => done(noticedOf(ending)));
    if (id === null) return done('failed');
    const sendNotice = (): void => transport.send(to, 'log', noticeFrame(id, onTo, of, sent));
    if (sources.length === 0) return sendNotice();
    const giveUp = (): void => {
      this.#inFlight.forget(id);
      done('failed');
    };
    const isQueued = this.#sending.send({
      to,
      id,
      bodies: sources,
      isWanted: () => this.#inFlight.isWaiting(id),
      done: (isWhole) => (isWhole ? sendNotice() : giveUp()),
    });
    if (!isQueued) giveUp();
  }

  #sendWithBodies(to: NodeId, onTo: NodeId | null, of: SentNotice, done: (outcome: NoticeOutcome) => void): void {
    const bodies = this.#bodiesOf(of.notice);
    if (bodies === null) return done('failed');
    const once = (noticed: Noticed): void => done(noticed === 'bodyNotHere' ? 'failed' : noticed);
    this.#send(to, onTo, of, bodies, once);
  }

  /** Returns null if a body cannot be read here. */
  #bodiesOf({ bodies }: Notice): OutgoingBodies | null {
    const hashes = bodies.map(({ hash }) => hash);
    const stored: StoredBodies = {
      size: (hash) => this.#o.bodies.size(hash),
      // Chunks are also read later, outside the `#reading` call below.
      read: (...piece) => this.#reading(() => this.#o.bodies.read(...piece)),
    };
    return this.#reading(() => bodiesInStore(hashes, stored)) ?? null;
  }

  /** Returns undefined if the notice exceeds the frame limits. */
  #fits(notice: Notice): true | undefined {
    return this.#reading(() => {
      requireFitting(notice.notice, `the notice ${notice.notice.kind}`, this.#o.valueBounds);
      return true;
    });
  }

  #reading<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      // A corrupt body or an oversized notice. The notice waits until that is repaired or another node leads its source shard.
      if (!(error instanceof CorruptRowError) && !(error instanceof OperationError)) throw error;
      this.#o.reports.undeliverable(error);
      return undefined;
    }
  }

  // ---- receiving -------------------------------------------------------------------------------------------------

  #received(from: NodeId, frame: Frame): void {
    try {
      this.#take(from, new FrameFields(frame));
    } catch (error) {
      // A faulty peer must not stop this node. Any other error is a local bug and does.
      if (!(error instanceof OperationError)) throw error;
      this.#o.reports.refusedFrame(from, error);
    }
  }

  #take(from: NodeId, fields: FrameFields): void {
    const of = fields.count('kind');
    const id = fields.count('id');
    switch (of) {
      case noticeKind:
        return this.#takeNotice(from, id, fields);
      case noticedKind:
        this.#inFlight.answered(from, id, decodeNoticed(fields));
        return;
      case pieceKind:
        return this.#assembly.take(from, id, decodePiece(fields));
      case piecesDroppedKind:
        return this.#assembly.dropped(from, id);
      default:
        throw frameRefused(`unknown notice frame kind ${of}`);
    }
  }

  #takeNotice(from: NodeId, id: number, fields: FrameFields): void {
    const { inline, staged, onTo, ...of } = decodeNotice(fields, this.#o.shards);
    const done = this.#answerTo(from, id);
    if (done === null) return;
    if (inline.some(({ hash, bytes }) => bodyHash(bytes) !== hash)) return done('failed');
    if (staged.length === 0) return this.#run(from, onTo, of, inline, done);
    this.#assembly.want(from, id, { bodies: staged, timeoutMs: this.#answerMs(from, staged) }, (assembled) => {
      if ('code' in assembled) done('failed');
      else this.#run(from, onTo, of, [...inline, ...assembled], done);
    });
  }

  /** Returns the answer callback, or null after rejecting the notice because the peer has too many in flight. */
  #answerTo(from: NodeId, id: number): ((noticed: Noticed) => void) | null {
    const { transport } = this.#o;
    let link = this.#links.get(from);
    if (link === undefined) this.#links.set(from, (link = { receiving: 0 }));
    const over = link;
    const answer = (noticed: Noticed): void => {
      if (this.#links.get(from) === over) transport.send(from, 'log', noticedFrame(id, noticed));
    };
    if (over.receiving >= underWayMax) {
      answer('failed');
      return null;
    }
    over.receiving++;
    return (noticed) => {
      over.receiving--;
      answer(noticed);
    };
  }

  #run(
    from: NodeId,
    onTo: NodeId | null,
    of: SentNotice,
    bodies: readonly BodyAttachment[],
    done: (noticed: Noticed) => void,
  ): void {
    const { serves, receive, self } = this.#o;
    if (onTo === null || serves(of.target)) return receive({ ...of, bodies, done });
    const isWay = (node: NodeId | null): node is NodeId =>
      node !== null && node !== self && node !== from && this.#reach.isOpen(node);
    const leader = [onTo, this.#reach.leaderOf(of.target)].find(isWay);
    if (leader === undefined) return done('notLeader');
    this.#send(leader, null, of, bodiesInMemory(bodies), done);
  }

  #answerMs(peer: NodeId, bodies: readonly { readonly sizeBytes: number }[]): number {
    const bytes = bodies.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return answerMsMax + slowLinkMs(bytes) + 2 * (this.#o.slackMs?.(peer) ?? 0);
  }
}

function noticedOf(ending: Ending<Noticed>): Noticed {
  if (ending.kind === 'answered') return ending.value;
  return ending.kind === 'lost' ? 'notLeader' : 'failed';
}
