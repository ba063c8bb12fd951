/**
 * Fetches the bodies that an entry or a snapshot row references and this node lacks, in chunks on the bulk stream.
 *
 *     wanted ──> bodiesWanted [hash, offset]… ──> peer reads (`body-provider.ts`) ──> bodies ──> staged, durable ──> next request
 *
 * The receiver pulls, so a transfer resumes after a broken link.
 *
 * Guarantees: a few requests per peer are in flight, each for other bodies. A request counts until its answers are durable, which
 * bounds the memory. `arrived` is called when a body is here or no candidate node has it. Bodies for entries have requests of their
 * own, which are sent immediately; those for snapshots follow `../snapshot/snapshot-throttle.ts`.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { countPassingBytes } from '../../../runtime/base/memory.ts';
import { bytesIn } from './body-chunks.ts';
import { requestBodiesMax } from './body-provider.ts';
import type { BodyStager } from './body-stager.ts';
import type { SnapshotThrottle } from '../snapshot/snapshot-throttle.ts';
import type { PendingBatch } from '../log/pending-batch.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import { type BodyPiece, damagedHere, encodeHost, notHere } from '../wire/wire.ts';

/**
 * Without an answer, asked again. A link that broke says so (`linked`); one that is slow needs this long for 4 MiB at 1 Mbit/s, and
 * what was asked for twice would come twice and hold up the rest.
 */
const askedMsMax = 40_000;
/** So long a copy waits for a node that is away and may have a body that is rotten elsewhere. */
const awayMsMax = 600_000;
/** Requests in flight to one peer. */
const requestsMax: Readonly<Record<Need, number>> = { entry: 2, copy: 4 };

/** What waits for a body: mail that somebody sends, or the copy of a shard. */
export type Need = 'entry' | 'copy';

/** Who else may have a body. */
export interface Holders {
  /** Asked one after another when the first has it not, since its disk may be rotten. */
  readonly linked: readonly NodeId[];
  /** There are more, which are not to be reached now. */
  readonly areOthersAway: boolean;
}

interface Wanted {
  readonly need: Need;
  readonly others: Holders;
  /** Somebody should have it, and cannot read it. */
  readonly isDamaged: boolean;
}

interface Request {
  readonly id: number;
  readonly need: Need;
  readonly hashes: readonly string[];
  isAnswered: boolean;
  cancel: (() => void) | undefined;
}

interface Peer {
  readonly wanted: Map<string, Wanted>;
  readonly requests: Set<Request>;
  /** The hashes in `requests`. An entry does not wait for the request of a snapshot, which may be throttled. */
  readonly asked: Readonly<Record<Need, Set<string>>>;
  /** Cancels the wait for the throttle. */
  cancel: (() => void) | undefined;
}

export interface BodyFetcherOptions {
  readonly staging: BodyStager;
  readonly gathering: PendingBatch;
  readonly outgoing: MessageSender;
  readonly clock: Clock;
  readonly pace: SnapshotThrottle;
  readonly isLinked: (node: NodeId) => boolean;
  /** False if no snapshot waits for the body any more. */
  readonly isLacking: (hash: string) => boolean;
  /** A body is whole, or nobody can give it. */
  readonly arrived: (hash: string, isHere: boolean) => void;
  /** Something is to be sent or written. */
  readonly wake: () => void;
}

export class BodyFetcher {
  readonly #o: BodyFetcherOptions;
  readonly #peers = new Map<NodeId, Peer>();
  /** Bodies that wait for somebody who is away, since nobody else can read them. */
  readonly #damagedSinceMs = new Map<string, number>();
  #lastId = 0;
  /** The mean size of recent bodies, from which follows how many fit into a request. */
  #bodyBytes = 16 * 1024;

  constructor(options: BodyFetcherOptions) {
    this.#o = options;
  }

  want(from: NodeId, hashes: readonly string[], others: Holders, need: Need): void {
    this.#want(from, hashes, { need, others, isDamaged: false });
  }

  #want(from: NodeId, hashes: readonly string[], wanted: Wanted): void {
    let peer = this.#peers.get(from);
    if (peer === undefined) {
      peer = {
        wanted: new Map(),
        requests: new Set(),
        asked: { entry: new Set(), copy: new Set() },
        cancel: undefined,
      };
      this.#peers.set(from, peer);
    }
    for (const hash of hashes) if (peer.wanted.get(hash)?.need !== 'entry') peer.wanted.set(hash, wanted);
    this.#ask(from, peer);
  }

  /** What was on its way is lost. */
  linked(node: NodeId): void {
    const peer = this.#peers.get(node);
    if (peer === undefined) return;
    for (const request of peer.requests) endRequest(peer, request);
    this.#ask(node, peer);
  }

  /** @param id 0 from an older release, whose answer starts with the first body of its request */
  received(from: NodeId, pieces: readonly BodyPiece[], id = 0, hasMore = false): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    const { staging, gathering, arrived, pace } = this.#o;
    const request = [...peer.requests].find((each) =>
      id === 0 ? !each.isAnswered && each.hashes[0] === pieces[0]?.hash : each.id === id,
    );
    if (request !== undefined && hasMore) this.#expireLater(from, peer, request);
    else if (request !== undefined) {
      request.isAnswered = true;
      // A slow disk thus slows the sender.
      gathering.whenDurable(() => {
        endRequest(peer, request);
        this.#ask(from, peer);
      });
    }

    const copied = pieces.filter(({ hash }) => peer.wanted.get(hash)?.need === 'copy');
    if (copied.length > 0) pace.received(bytesIn(copied));
    countPassingBytes(bytesIn(copied));
    for (const piece of pieces) {
      const wanted = peer.wanted.get(piece.hash);
      if (wanted === undefined) continue;
      if (piece.size === notHere) {
        peer.wanted.delete(piece.hash);
        this.#notThere(piece.hash, piece.offset === damagedHere ? { ...wanted, isDamaged: true } : wanted);
        continue;
      }
      if (wanted.need === 'copy' && piece.offset === 0) this.#bodyBytes += (piece.size - this.#bodyBytes) / 32;
      staging.take(piece);
      if (!staging.isWhole(piece.hash)) continue;
      peer.wanted.delete(piece.hash);
      this.#damagedSinceMs.delete(piece.hash);
      arrived(piece.hash, true);
    }
  }

  #notThere(hash: string, wanted: Wanted): void {
    const { need, others, isDamaged } = wanted;
    const [next, ...linked] = others.linked;
    if (next !== undefined) {
      this.#want(next, [hash], { ...wanted, others: { ...others, linked } });
      return;
    }
    // Another copy, from another leader, may want it too, and that one may have it. One that is away would keep both waiting.
    for (const [node, peer] of this.#peers) if (peer.wanted.has(hash) && this.#o.isLinked(node)) return;
    // It was not deleted: a copy without it would count for one with it. Whoever copies asks again.
    if (need === 'copy' && isDamaged && others.areOthersAway && this.#mayComeBack(hash)) return;
    this.#damagedSinceMs.delete(hash);
    this.#o.arrived(hash, false);
  }

  /** Those who are away may be dead for good, and be replaced only when this copy is whole. */
  #mayComeBack(hash: string): boolean {
    const nowMs = this.#o.clock.monotonicMs();
    const sinceMs = this.#damagedSinceMs.get(hash) ?? nowMs;
    this.#damagedSinceMs.set(hash, sinceMs);
    return nowMs - sinceMs < awayMsMax;
  }

  stop(): void {
    for (const peer of this.#peers.values()) for (const { cancel } of [peer, ...peer.requests]) cancel?.();
  }

  #ask(to: NodeId, peer: Peer): void {
    for (const need of ['entry', 'copy'] as const) {
      let count = [...peer.requests].filter((request) => request.need === need).length;
      while (count < requestsMax[need] && this.#request(to, peer, need)) count++;
    }
  }

  /** Returns false if there is nothing to ask for now. */
  #request(to: NodeId, peer: Peer, need: Need): boolean {
    const { staging, outgoing, pace, clock, wake } = this.#o;
    if (peer.wanted.size === 0) return false;
    const bytesMax = need === 'copy' ? pace.requestBytes : 0;
    const fitting = need === 'copy' ? Math.ceil((2 * bytesMax) / this.#bodyBytes) : requestBodiesMax;
    const hashes = this.#unasked(peer, need, Math.min(requestBodiesMax, fitting));
    if (hashes.length === 0) return false;

    if (need === 'copy') {
      const waitMs = Math.max(pace.lacksRoomMs(true), pace.waitMs);
      if (waitMs > 0) {
        peer.cancel?.();
        peer.cancel = clock.after(Math.ceil(waitMs), () => this.#ask(to, peer));
        return false;
      }
      pace.asked();
    }

    const request: Request = { id: ++this.#lastId, need, hashes, isAnswered: false, cancel: undefined };
    peer.requests.add(request);
    for (const hash of hashes) peer.asked[need].add(hash);
    const wanted = hashes.map((hash) => [hash, staging.received(hash)] as const);
    outgoing.send(
      to,
      'bulk',
      encodeHost(0, { kind: 'bodiesWanted', wanted, id: request.id, bytesMax }),
      64 * wanted.length,
    );
    this.#expireLater(to, peer, request);
    wake();
    return true;
  }

  #unasked({ wanted, asked }: Peer, need: Need, countMax: number): string[] {
    const hashes: string[] = [];
    for (const [hash, each] of wanted) {
      if (each.need !== need || asked[need].has(hash)) continue;
      if (need === 'copy' && !this.#o.isLacking(hash)) wanted.delete(hash);
      else if (hashes.push(hash) >= countMax) break;
    }
    return hashes;
  }

  #expireLater(to: NodeId, peer: Peer, request: Request): void {
    request.cancel?.();
    // The answers to the other requests may be ahead of it on the link.
    request.cancel = this.#o.clock.after(askedMsMax * peer.requests.size, () => {
      endRequest(peer, request);
      this.#ask(to, peer);
    });
  }
}

function endRequest({ requests, asked }: Peer, request: Request): void {
  request.cancel?.();
  if (requests.delete(request)) for (const hash of request.hashes) asked[request.need].delete(hash);
}
