/**
 * Keeps a twin out: a second process with a node's identity, started from a copy of its disk. The simulator runs this too.
 *
 *     twin ── hello ──> peer ── "met" ──> linked process ── "copy" ──> peer ── nodeIsCopy ──> twin stops
 *
 * Guarantees: while a link stands, no other process of that node replaces it, whatever its incarnation or generation. A twin is told
 * to stop only by the verdict of the process that it duplicates, so a restart is at most delayed until its old link has broken.
 * Leaves to others: asking at a node's former addresses, and what a node does about its twin (`../node/twin-watch.ts`).
 */
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import { LruCache } from '../../runtime/base/lru-cache.ts';
import { contradicts, type Mark } from './boot-record.ts';
import { type LinkRefusal, linkRefusals } from './codes.ts';
import { type Hello, isPrintable, judgeHello, type KnownOfPeer } from './hello.ts';
import type { Frame, Lane, Transport, TransportEvents } from './transport.ts';

export interface Twin {
  /** The nonce of its latest boot record. */
  readonly nonce: string;
  /** For people. */
  readonly address: string;
  /** As in `Hello`. */
  readonly movedMs: number | null;
}

/** `rival`: either of the two may be the copy, so both keep running. */
export type Verdict = 'self' | 'copy' | 'rival';

export interface TwinGuardOptions {
  /** The channel `twins`. */
  readonly transport: Transport;
  readonly clock: Clock;
  /** Newest first. */
  readonly marks: () => readonly Mark[];
  /** The other members. */
  readonly peers: () => readonly NodeId[];
  /** Called at each meeting with a twin of this node. @param isNew its boot record was not seen before */
  readonly met: (twin: Twin, verdict: Exclude<Verdict, 'self'>, isNew: boolean) => void;
}

/** The link that stands to the sender's node. */
export interface StandingLink {
  readonly hello: Hello;
  /** The new link comes from another machine. That alone reveals a twin that was cloned with its memory. */
  readonly isFromElsewhere: boolean;
}

/** After a restart or a partition, the original has this long to link before a process at another place is accepted. */
const headStartMs = 3_000;
/** A process that waits for its turn tries more often than this, even if it must try many silent seeds in between. */
const waitingMsMax = 120_000;
/** A closed port shows for this long that the original is not running. */
const absentMsMax = 30_000;
const noncesKept = 64;

export class TwinGuard implements TransportEvents {
  readonly #o: TwinGuardOptions;
  readonly #startedMs: number;
  readonly #ownTwins = new LruCache<string, true>(noncesKept);
  /** The node that called each of these nonces a copy's. */
  readonly #copies = new LruCache<string, NodeId>(noncesKept);
  readonly #waiting = new Map<NodeId, { readonly firstMs: number; readonly lastMs: number }>();
  readonly #absentMs = new Map<NodeId, number>();

  constructor(options: TwinGuardOptions) {
    this.#o = options;
    this.#startedMs = options.clock.monotonicMs();
    options.transport.listen(this);
  }

  /** Extends `judgeHello`. Twins come before generations, because a promoted copy must not end the original cluster. */
  judge(
    own: Parameters<typeof judgeHello>[0],
    hello: Hello,
    known: KnownOfPeer,
    link: StandingLink | null,
  ): LinkRefusal | null {
    const { node, marks } = hello;
    const refusal = judgeHello(own, hello, known);
    if (refusal?.code === 'wrongName' || refusal?.code === 'otherCluster') return refusal;

    const twin = { nonce: marks[0]?.nonce ?? '', address: hello.address, movedMs: hello.movedMs ?? null };
    if (node === own.node) return refusalFor(this.meet(twin), node);
    if (marks.some(({ nonce }) => this.#copies.peek(nonce) === node)) return linkRefusals.nodeIsCopy(node);
    if (link !== null && (link.isFromElsewhere || !isSameProcess(link.hello, hello))) {
      // A node of an earlier release has no such channel.
      if (link.hello.movedMs !== undefined) this.#send(node, ['met', twin.nonce, twin.address, twin.movedMs]);
      return linkRefusals.identityInUse(node);
    }

    return refusal ?? (link === null && this.#mustWait(hello, known) ? linkRefusals.moveUnconfirmed(node) : null);
  }

  /** Judges a process that has reached this one under this node's name. */
  meet(twin: Twin): Verdict {
    return this.#isOwn(twin) ? 'self' : this.#judgeTwin(twin);
  }

  received(from: NodeId, _lane: Lane, frame: Frame): void {
    const [kind, nonce, address, movedMs] = Array.isArray(frame) ? (frame as unknown[]) : [];
    if (!isPrintable(nonce, 64)) return;
    if (kind === 'copy') return this.#copies.set(nonce, from);
    if (kind !== 'met' || !isPrintable(address, 300)) return;
    const twin = { nonce, address, movedMs: typeof movedMs === 'number' ? movedMs : null };
    if (this.#judgeTwin(twin) === 'copy') this.#send(from, ['copy', nonce]);
  }

  linked(peer: NodeId): void {
    this.#waiting.delete(peer);
    this.#absentMs.delete(peer);
  }

  unlinked(): void {}

  linkRefused(peer: NodeId): void {
    this.#absentMs.set(peer, this.#o.clock.monotonicMs());
  }

  /**
   * A twin is the copy if this process was running before the twin first started at its place. A process without a quorum says so only
   * to a twin that has served nothing yet, because its cluster may have continued with the twin.
   */
  #judgeTwin(twin: Twin): Exclude<Verdict, 'self'> {
    const { clock, peers, transport, met } = this.#o;
    const { nonce, movedMs } = twin;
    const isEarlier = movedMs !== null && movedMs <= clock.monotonicMs() - this.#startedMs;
    const hasQuorum = 2 * peers().filter((peer) => transport.isLinked(peer)).length >= peers().length;
    const verdict = isEarlier && (movedMs === 0 || hasQuorum) && !this.#isOwn(twin) ? 'copy' : 'rival';

    const isNew = this.#ownTwins.peek(nonce) === undefined;
    this.#ownTwins.set(nonce, true);
    met(twin, verdict, isNew);
    return verdict;
  }

  #isOwn(twin: Twin): boolean {
    return this.#o.marks().some(({ nonce }) => nonce === twin.nonce);
  }

  /** Whether the sender has moved, none of its starts since then is known here, and its original may yet link. */
  #mustWait(hello: Hello, { record, seen }: KnownOfPeer): boolean {
    const { node, incarnation, movedMs = null, movedIncarnation = incarnation } = hello;
    const knownIncarnation = Math.max(record?.started?.incarnation ?? 0, seen?.incarnation ?? 0);
    if (movedMs === null || knownIncarnation >= movedIncarnation) return false;

    const nowMs = this.#o.clock.monotonicMs();
    if (nowMs - (this.#absentMs.get(node) ?? Number.NEGATIVE_INFINITY) < absentMsMax) return false;

    const before = this.#waiting.get(node);
    const firstMs = before !== undefined && nowMs - before.lastMs < waitingMsMax ? before.firstMs : nowMs;
    this.#waiting.set(node, { firstMs, lastMs: nowMs });
    return nowMs - firstMs < headStartMs;
  }

  #send(to: NodeId, frame: Frame): void {
    this.#o.transport.send(to, 'control', frame);
  }
}

function isSameProcess(earlier: Hello, later: Hello): boolean {
  const [mark] = earlier.marks;
  return earlier.incarnation === later.incarnation && (mark === undefined || !contradicts(mark, later.marks));
}

function refusalFor(verdict: Verdict, node: NodeId): LinkRefusal {
  if (verdict === 'self') return linkRefusals.sameProcess(node);
  return verdict === 'copy' ? linkRefusals.nodeIsCopy(node) : linkRefusals.identityInUse(node);
}
