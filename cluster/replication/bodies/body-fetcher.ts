/**
 * Fetches the bodies that an entry or a snapshot row references and this node lacks, in chunks on the bulk stream.
 *
 *     wanted ──> bodiesWanted [hash, offset]… ──> peer reads (`body-provider.ts`) ──> bodies ──> staged, durable ──> next request
 *
 * Because the receiver pulls, the sender keeps no state and a transfer resumes after a broken link.
 *
 * Guarantees: one request per peer at a time, so that answers fit in memory. `arrived` is called when a body is here or no
 * candidate node has it. Bodies for entries are requested immediately; those for snapshots follow
 * `../snapshot/snapshot-throttle.ts`.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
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
/** Hashes in one ask. */
const askedMax = 1_000;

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

interface Peer {
  readonly wanted: Map<string, Wanted>;
  isAsked: boolean;
  /** When bodies of copies were asked for, among others; null: there were none. */
  copiesAskedMs: number | null;
  cancel: (() => void) | undefined;
}

export interface BodyFetcherOptions {
  readonly staging: BodyStager;
  readonly gathering: PendingBatch;
  readonly outgoing: MessageSender;
  readonly clock: Clock;
  readonly pace: SnapshotThrottle;
  readonly isLinked: (node: NodeId) => boolean;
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

  constructor(options: BodyFetcherOptions) {
    this.#o = options;
  }

  want(from: NodeId, hashes: readonly string[], others: Holders, need: Need): void {
    this.#want(from, hashes, { need, others, isDamaged: false });
  }

  #want(from: NodeId, hashes: readonly string[], wanted: Wanted): void {
    let peer = this.#peers.get(from);
    if (peer === undefined) {
      peer = { wanted: new Map(), isAsked: false, copiesAskedMs: null, cancel: undefined };
      this.#peers.set(from, peer);
    }
    for (const hash of hashes) if (peer.wanted.get(hash)?.need !== 'entry') peer.wanted.set(hash, wanted);
    this.#ask(from, peer);
  }

  /** What was on its way is lost. */
  linked(node: NodeId): void {
    const peer = this.#peers.get(node);
    if (peer === undefined) return;
    if (peer.copiesAskedMs !== null) this.#o.pace.lost(peer.copiesAskedMs);
    peer.isAsked = false;
    this.#ask(node, peer);
  }

  received(from: NodeId, pieces: readonly BodyPiece[]): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    const { staging, gathering, arrived, pace, clock } = this.#o;
    let copiedBytes = 0;
    // Not before it is durable: so a slow disk slows the sender. Asked for first, since whoever has all bodies that it waited for
    // asks for more then, and is to rest, too.
    gathering.whenDurable(() => {
      // A late answer may bring some that this ask did not name: the throttle counts them all the same.
      if (copiedBytes > 0 || peer.copiesAskedMs !== null) {
        pace.took(copiedBytes, peer.copiesAskedMs ?? clock.monotonicMs());
      }
      peer.copiesAskedMs = null;
      peer.isAsked = false;
      this.#ask(from, peer);
    });
    for (const piece of pieces) {
      const wanted = peer.wanted.get(piece.hash);
      if (wanted === undefined) continue;
      if (piece.size === notHere) {
        peer.wanted.delete(piece.hash);
        this.#notThere(piece.hash, piece.offset === damagedHere ? { ...wanted, isDamaged: true } : wanted);
        continue;
      }
      if (wanted.need === 'copy') copiedBytes += piece.bytes.byteLength;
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
    for (const { cancel } of this.#peers.values()) cancel?.();
  }

  #ask(to: NodeId, peer: Peer): void {
    if (peer.isAsked || peer.wanted.size === 0) return;
    const { staging, outgoing, pace, wake } = this.#o;
    // Of a part that was taken.
    const waitMs = Math.max(pace.lacksRoomMs(true), pace.turnMs);
    const wanted: (readonly [string, number])[] = [];
    let hasCopies = false;
    for (const [hash, { need }] of peer.wanted) {
      if (wanted.length >= askedMax) break;
      if (need === 'copy' && waitMs > 0) continue;
      wanted.push([hash, staging.received(hash)]);
      hasCopies ||= need === 'copy';
    }
    if (wanted.length === 0) {
      this.#later(to, peer, waitMs);
      return;
    }
    peer.isAsked = true;
    peer.copiesAskedMs = hasCopies ? pace.ask() : null;
    outgoing.send(to, 'bulk', encodeHost(0, { kind: 'bodiesWanted', wanted }), 64 * wanted.length);
    this.#later(to, peer, askedMsMax);
    wake();
  }

  #later(to: NodeId, peer: Peer, waitMs: number): void {
    peer.cancel?.();
    peer.cancel = this.#o.clock.after(Math.ceil(waitMs), () => {
      peer.cancel = undefined;
      peer.isAsked = false;
      this.#ask(to, peer);
    });
  }
}
