/**
 * Runs liveness: one timer for all peers, the control stream, and the interface to the host.
 *
 * Guarantees: `LivenessEvents` is never called from within a call by the host. What the host reports in one turn is evaluated
 * together at its end.
 * Requires: the host calls `roleChanged` before it sends the messages of that step. Otherwise a follower could receive the new
 * leader's first append, find no claim, and campaign.
 * Leaves to others: dispatching frames (pass on those for which `isLivenessFrame` is true).
 */
import { type Clock, machineTimeOf } from '../../../runtime/base/clock.ts';
import type { NodeId, ShardId } from '../../../runtime/base/ids.ts';
import type { Random } from '../../../runtime/base/random.ts';
import type { Lane, Transport, TransportEvents } from '../../mesh/transport.ts';
import type { LinkTiming } from './link-timing.ts';
import type { PeerStatus } from './peer-state.ts';
import type { PeerTiming } from './peer-timing.ts';
import type { Claim, GroupRole, LivenessEffect, LivenessEvent } from './protocol.ts';
import { type LivenessSettings, livenessSettings } from './settings.ts';
import { createLiveness, hearsLeader, type LivenessState, step, wakeAtMs } from './step.ts';

export interface LivenessEvents {
  alive(node: NodeId, isAlive: boolean): void;
  /** All that counts of what the node claims, on each change: what is not in the list is not claimed any more. */
  claimed(node: NodeId, claims: readonly Claim[]): void;
  /** All in one turn: one vote transaction, one frame to each peer. */
  campaign(groups: readonly ShardId[]): void;
  /** False: hand over what is led here, or step down. */
  shouldLead(shouldLead: boolean, reason: string, fix?: string): void;
  /** `Liveness.isSlow` has changed for this node. */
  diskSlow?(isSlow: boolean): void;
  /** Asks for a write, so that an idle disk is measured. */
  probeDisk?(): void;
  /** A peer sent what cannot be: for log and metrics. */
  refused(node: NodeId, reason: string): void;
}

/** What this node's work waits for, measured where it is done; all 0 when nothing waits. */
export interface WorkAges {
  /** Of the oldest write to this node's own disk that is not durable yet. */
  readonly commitMs: number;
  /** How long Raft's work has waited for a turn of the loop. */
  readonly turnMs: number;
  /** The longest write that finished since the previous reading. Null or absent if none did. */
  readonly finishedMs?: number | null;
}

export interface LivenessOptions {
  readonly self: NodeId;
  readonly incarnation: number;
  readonly members: readonly NodeId[];
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Pick<Transport, 'send' | 'isLinked'>;
  readonly events: LivenessEvents;
  readonly work: () => WorkAges;
  readonly settings?: LivenessSettings | undefined;
}

export interface PeerView {
  readonly node: NodeId;
  readonly status: PeerStatus;
  readonly incarnation: number | null;
  /** False: it says, or shows, that it should lead nothing. */
  readonly isFit: boolean;
  readonly groupsLed: number;
  readonly claims: readonly Claim[];
  /** Its wall clock less this node's; null: not measured. */
  readonly wallAheadMs: number | null;
}

export class Liveness implements TransportEvents, LinkTiming {
  readonly #options: LivenessOptions;
  readonly #state: LivenessState;
  #isRunning = false;
  #isSettling = false;
  #wakeAtMs: number | null = null;
  #cancelWake: () => void = () => {};
  /** `members` may take a living peer away: told at the end of the turn. */
  #untold: LivenessEffect[] = [];

  constructor(options: LivenessOptions) {
    this.#options = options;
    this.#state = createLiveness(options);
  }

  /** The groups have told their roles: the first pings leave. */
  start(): void {
    this.#isRunning = true;
    this.#wake();
  }

  stop(): void {
    this.#isRunning = false;
    this.#cancelWake();
  }

  received(from: NodeId, lane: Lane, frame: unknown): void {
    if (lane !== 'control' || !this.#isRunning) return;
    this.#carryOut(step(this.#state, { kind: 'received', from, frame }, this.#options.clock.monotonicMs()));
    const atMs = wakeAtMs(this.#state);
    // A peer's ping may have brought the next round forward: at once, since a timer would be one more time to wake up.
    if (atMs !== null && atMs <= this.#options.clock.monotonicMs()) this.#wake();
    else this.#setTimer();
  }

  linked(node: NodeId): void {
    this.#take({ kind: 'linked', node });
  }

  unlinked(node: NodeId): void {
    this.#take({ kind: 'unlinked', node });
  }

  /** An attempt to connect was refused: nobody listens over there. Without this, only silence tells. */
  linkRefused(node: NodeId): void {
    // Two nodes may connect to each other at once, and one of the two attempts is refused.
    if (!this.#options.transport.isLinked(node)) this.#take({ kind: 'linkRefused', node });
  }

  members(nodes: readonly NodeId[]): void {
    this.#takeLater({ kind: 'members', nodes });
  }

  /** @param candidates voters that may lead, in the order of the preference list; told at start and on each change */
  replicas(group: ShardId, candidates: readonly NodeId[]): void {
    this.#takeLater({ kind: 'replicas', group, candidates });
  }

  /** Own claims follow from it: role `leader` is a claim, from the election on, served or not. */
  roleChanged(group: ShardId, is: GroupRole): void {
    this.#takeLater({ kind: 'role', group, is });
  }

  forget(group: ShardId): void {
    this.#takeLater({ kind: 'forget', group });
  }

  /** For PreVote (`message.hearsLeader`): this node hears a living leader of the group. */
  hearsLeader(group: ShardId): boolean {
    return hearsLeader(this.#state, group);
  }

  /** True if the peer is alive and claims to lead the group. */
  isLeading(node: NodeId, group: ShardId): boolean {
    const peer = this.#state.detector.peers.get(node);
    return peer?.isAlive === true && peer.claims.termOf(group) !== undefined;
  }

  isAlive(node: NodeId): boolean {
    return node === this.#options.self || this.#state.detector.peers.get(node)?.isAlive === true;
  }

  roundTripMs(node?: NodeId): number | null {
    const { detector } = this.#state;
    if (node !== undefined) return detector.peers.get(node)?.timing.roundTripMs ?? null;
    const isMeasured = [...detector.peers.values()].some((peer) => peer.answers && peer.timing.roundTripMs !== null);
    return isMeasured ? detector.slowest((timing) => timing.roundTripMs ?? 0) : null;
  }

  responseMs(node?: NodeId): number {
    return this.#read(node, (timing) => timing.responseMs);
  }

  timeoutMs(node?: NodeId): number {
    const { silenceMs } = this.#options.settings ?? livenessSettings;
    return Math.max(
      silenceMs,
      this.#read(node, (timing) => timing.timeoutMs),
    );
  }

  /** Suspicions of the peer since this node started that a late answer then disproved. */
  falseSuspicions(node: NodeId): number {
    return this.#state.detector.peers.get(node)?.falseSuspicions ?? 0;
  }

  timeoutScale(node?: NodeId): number {
    return Math.max(1, this.timeoutMs(node) / livenessSettings.silenceMs);
  }

  get mayLead(): boolean {
    return this.#state.detector.fitness.mayLead;
  }

  /** Whether the node's disk is persistently slower than the others. Without peers nothing is measured. */
  isSlow(node: NodeId = this.#options.self): boolean {
    const { disk, peers } = this.#state.detector;
    if (node === this.#options.self) return disk.isSlow && peers.size > 0;
    const peer = peers.get(node);
    return peer?.isAlive === true && peer.isSlow;
  }

  /** This node is to lead nothing until null is said, whatever state it is in. @param reason what is said of it */
  stepAside(reason: string | null): void {
    this.#state.detector.fitness.aside = reason;
    this.#wake();
  }

  /** Groups that want a leader and have none that is heard here. */
  wanting(): ShardId[] {
    return this.#state.campaigns.wanting();
  }

  /** Returns the measured wall clocks of the peers that are up, each less this node's monotonic clock. */
  clockOffsets(): number[] {
    return [...this.#state.detector.peers.values()].flatMap(({ isAlive, wallAheadMs }) =>
      isAlive ? (wallAheadMs ?? []) : [],
    );
  }

  peers(): PeerView[] {
    const { clock } = this.#options;
    const ownAheadMs = machineTimeOf(clock) - clock.monotonicMs();
    return [...this.#state.detector.peers.values()].map((peer) => {
      const { node, status, incarnation, unfitSinceMs, wallAheadMs } = peer;
      const claims = peer.claims.list();
      return {
        node,
        status,
        incarnation,
        isFit: unfitSinceMs === null,
        groupsLed: claims.length,
        claims,
        wallAheadMs: wallAheadMs === null ? null : wallAheadMs - ownAheadMs,
      };
    });
  }

  /** Reads the timing of one peer, or of the slowest. It is 0 for a node that is not a peer. */
  #read(node: NodeId | undefined, read: (timing: PeerTiming) => number): number {
    const { detector } = this.#state;
    if (node === undefined) return detector.slowest(read);
    const peer = detector.peers.get(node);
    return peer === undefined ? 0 : read(peer.timing);
  }

  #take(event: LivenessEvent): void {
    if (!this.#isRunning) return;
    this.#carryOut(step(this.#state, event, this.#options.clock.monotonicMs()));
    this.#setTimer();
  }

  #takeLater(event: LivenessEvent): void {
    this.#untold.push(...step(this.#state, event, this.#options.clock.monotonicMs()));
    if (!this.#isRunning || this.#isSettling) return;
    this.#isSettling = true;
    this.#options.clock.soon(() => {
      this.#isSettling = false;
      this.#take({ kind: 'settle' });
    });
  }

  #wake(): void {
    this.#wakeAtMs = null;
    this.#take({ kind: 'time', wallMs: machineTimeOf(this.#options.clock), ...this.#options.work() });
  }

  #carryOut(effects: readonly LivenessEffect[]): void {
    const { transport, events } = this.#options;
    const untold = this.#untold.splice(0);
    for (const effect of untold.length === 0 ? effects : [...untold, ...effects]) {
      switch (effect.kind) {
        case 'send':
          transport.send(effect.to, 'control', effect.frame);
          break;
        case 'alive':
          events.alive(effect.node, effect.isAlive);
          break;
        case 'claimed':
          events.claimed(effect.node, effect.claims);
          break;
        case 'campaign':
          events.campaign(effect.groups);
          break;
        case 'shouldLead':
          events.shouldLead(effect.shouldLead, effect.reason, effect.fix);
          break;
        case 'diskSlow':
          events.diskSlow?.(effect.isSlow);
          break;
        case 'probeDisk':
          events.probeDisk?.();
          break;
        case 'refused':
          events.refused(effect.node, effect.reason);
          break;
      }
    }
  }

  #setTimer(): void {
    const { clock } = this.#options;
    const atMs = this.#isRunning ? wakeAtMs(this.#state) : null;
    if (atMs === this.#wakeAtMs) return;
    this.#cancelWake();
    this.#wakeAtMs = atMs;
    if (atMs === null) return;
    // What is due was done in the step before: at least a millisecond, so that a bug here is late and never a spin.
    this.#cancelWake = clock.after(Math.max(1, Math.ceil(atMs - clock.monotonicMs())), () => this.#wake());
  }
}
