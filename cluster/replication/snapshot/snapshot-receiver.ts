/**
 * Replaces the state of a shard with a snapshot from its leader.
 *
 *     durably marked incomplete -> a sender is known -> old rows deleted -> parts requested ahead, and written in order
 *        -> the last part names the leader's position -> entries applied up to there -> `installed`
 *
 * Guarantees: after a crash or a broken link it resumes from the last durable part. Rows of another shard are rejected.
 * Acknowledgements count only when the state is complete.
 * The bodies of the old state stay until the snapshot has referenced them again, unless space is short.
 * Leaves to others: the rate (`snapshot-throttle.ts`), bodies and rows (`part-queue.ts`), entries after the base, which arrive as
 * appends and wait (`../log/entry-applier.ts`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { invariant } from '../../../runtime/base/invariant.ts';
import { backoffMs } from '../../../runtime/base/waiting.ts';
import type { RowKey } from '../../../runtime/store/keys.ts';
import type { Checkpoints } from '../log/checkpoints.ts';
import type { EntryApplier } from '../log/entry-applier.ts';
import { atEnd } from '../log/entry-applier.ts';
import type { InstallingMark } from '../log/batch.ts';
import type { BodyStager } from '../bodies/body-stager.ts';
import type { SnapshotThrottle } from './snapshot-throttle.ts';
import { PartQueue } from './part-queue.ts';
import { RateMeter } from './rate-meter.ts';
import { behindAll, isRowOf, partsPerRequest } from './snapshot-parts.ts';
import { eraseState, type StateEraserOptions } from './state-eraser.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import { type CopyPart, encodeHost } from '../wire/wire.ts';

/** A request without an answer is repeated after this time. */
const askedMsMax = 2_000;
/** The time doubles with each repetition, because the duplicates of a part would fill a slow link. */
const backedOffMsMax = 16_000;
/** Unreferenced bodies are swept again when no snapshot has advanced for this long. */
const stalledMsMax = 600_000;

interface Job {
  readonly from: NodeId | null;
  readonly base: number;
  readonly parts: PartQueue;
  /** True if the old state may have been discarded as corrupt. */
  readonly checksBodies: boolean;
  /** True if the old state may have left bodies without a reference. */
  hasOldBodies: boolean;
  /** Nothing is requested while the old rows are being deleted. */
  isBusy: boolean;
  /** Since when the next part is expected. Null if none is. */
  askedMs: number | null;
  /** How long to wait for the next part. */
  timeoutMs: number;
  cancel: (() => void) | undefined;
}

const unbegun = { isBusy: false, askedMs: null, timeoutMs: askedMsMax, cancel: undefined };

export interface SnapshotReceiverOptions extends StateEraserOptions {
  readonly checkpoints: Checkpoints;
  readonly staging: BodyStager;
  readonly outgoing: MessageSender;
  readonly applying: EntryApplier;
  readonly clock: Clock;
  readonly pace: SnapshotThrottle;
  readonly want: (group: HostedGroup, from: NodeId, hashes: readonly string[]) => void;
  /** The core may be told that the state is whole. */
  readonly installed: (group: HostedGroup) => void;
  readonly wake: () => void;
}

export class SnapshotReceiver {
  readonly #o: SnapshotReceiverOptions;
  readonly #jobs = new Map<HostedGroup, Job>();
  readonly #references: RateMeter;
  #advancedMs = 0;
  #cancelRefresh: (() => void) | undefined;

  constructor(options: SnapshotReceiverOptions) {
    this.#o = options;
    this.#references = new RateMeter(options.clock);
  }

  get rates(): { readonly bytesPerSecond: number; readonly referencesPerSecond: number } {
    return { bytesPerSecond: this.#o.pace.receivedBytes.perSecond, referencesPerSecond: this.#references.perSecond };
  }

  /** The time since any snapshot has begun or advanced. A wait for the rate limit counts as progress. */
  get idleMs(): number {
    const { clock, pace } = this.#o;
    return pace.waitMs > 0 ? 0 : Math.min(clock.monotonicMs() - this.#advancedMs, pace.receivedBytes.idleMs);
  }

  get underWay(): number {
    return this.#jobs.size;
  }

  /** True while bodies without a reference must not be deleted, because a snapshot will probably reference them again. */
  get keepsBodies(): boolean {
    const { clock, pace } = this.#o;
    if (this.#jobs.size === 0 || clock.monotonicMs() - this.#advancedMs > stalledMsMax) return false;
    return [...this.#jobs.values()].some(({ hasOldBodies }) => hasOldBodies) && pace.lacksRoomMs(false) === 0;
  }

  /**
   * A copy begins, or the one that is under way goes on, maybe from another node.
   * @param isRestart true at the start of the node, which no longer knows what it discarded, or why
   */
  begin(group: HostedGroup, from: NodeId | null, isRestart = false): void {
    const { installing } = group.mark;
    invariant(installing !== null, 'a snapshot is recorded in the replica state before it starts');
    const base = installing.base.index;
    let job = this.#jobs.get(group);
    if (job === undefined || job.base !== base || job.from !== from) {
      job?.cancel?.();
      const checksBodies = isRestart || from === null || job?.checksBodies === true;
      const hasOldBodies = isRestart || job?.hasOldBodies === true;
      job = { from, base, ...unbegun, checksBodies, hasOldBodies, parts: this.#newQueue(group, from, checksBodies) };
      this.#advancedMs = this.#o.clock.monotonicMs();
      this.#jobs.set(group, job);
      // Rows of a copy before it may be gathered and not in the store yet, where clearing would not see them.
      if (!installing.isCleared) this.#busy(group, job);
    }
    if (!job.isBusy) this.#goOn(group, job);
  }

  linked(node: NodeId): void {
    for (const [group, job] of this.#jobs) {
      if (job.from !== node || job.isBusy) continue;
      job.askedMs = null;
      this.#goOn(group, job);
    }
  }

  /** False: it is not what a leader would send; nothing of it is taken. */
  received(group: HostedGroup, from: NodeId, base: number, after: string | null, part: CopyPart): boolean {
    const job = this.#jobs.get(group);
    const { installing } = group.mark;
    if (job === undefined || installing === null || job.from !== from || job.base !== base) return true;
    // Late or twice.
    if (job.isBusy || !installing.isCleared || nextCursor(group, job) !== after) return true;
    // More than was requested.
    if (job.parts.length >= 2 * partsPerRequest) return true;
    let bytes = 0;
    for (let at = 0; at < part.rows.length; at += 2) {
      if (!isRowOf(group.shard, part.rows[at] as RowKey)) return false;
      bytes += part.rows[at]!.length + part.rows[at + 1]!.length;
    }
    const nowMs = this.#o.clock.monotonicMs();
    this.#o.pace.received(bytes);
    job.parts.add(part, bytes);
    this.#refreshLater();

    job.timeoutMs = Math.max(askedMsMax, Math.min(backedOffMsMax, 2 * (nowMs - (job.askedMs ?? nowMs))));
    job.askedMs = part.hasMore === true ? nowMs : null;
    if (part.hasMore === true) this.#later(group, job, job.timeoutMs);
    else this.#goOn(group, job);
    return true;
  }

  lacks(hash: string): boolean {
    for (const { parts } of this.#jobs.values()) if (parts.lacks(hash)) return true;
    return false;
  }

  /** Some body is here, or will not come. */
  arrived(hash: string, isHere: boolean): void {
    for (const { parts } of this.#jobs.values()) parts.arrived(hash, isHere);
  }

  /** More of the group is applied. */
  applied(group: HostedGroup): void {
    const job = this.#jobs.get(group);
    const end = group.mark.installing?.end;
    if (job === undefined || end == null || group.isEndHeld || group.applied.index < end.index) return;
    job.cancel?.();
    this.#jobs.delete(group);
    if (this.#jobs.size === 0) this.#o.staging.corrupt.clear();
    const { gathering, installed, outgoing } = this.#o;
    group.setInstalling(null);
    gathering.marked(group);
    gathering.whenDurable(() => {
      // Another one has begun meanwhile: nothing is whole.
      if (group.mark.installing !== null) return;
      installed(group);
      if (job.from === null) return;
      outgoing.send(job.from, 'bulk', encodeHost(group.shard, { kind: 'copied', base: job.base }), 0);
    });
  }

  /** What it takes is of no use to this node any more. */
  forget(group: HostedGroup): void {
    this.#jobs.get(group)?.cancel?.();
    this.#jobs.delete(group);
  }

  stop(): void {
    this.#cancelRefresh?.();
    for (const { cancel } of this.#jobs.values()) cancel?.();
  }

  #goOn(group: HostedGroup, job: Job): void {
    const { installing } = group.mark;
    if (installing === null || installing.end !== null) {
      this.applied(group);
      return;
    }
    // What is here may be all that is left, until somebody leads who has a copy.
    if (job.from === null) this.#later(group, job);
    else if (!installing.isCleared) this.#clear(group, job);
    else if (job.askedMs === null) this.#ask(group, job, job.from);
  }

  #clear(group: HostedGroup, job: Job): void {
    const isWanted = (): boolean => this.#jobs.get(group) === job;
    job.isBusy = true;
    eraseState(this.#o, {
      shard: group.shard,
      isWanted,
      releasing: () => {
        job.hasOldBodies = true;
        this.#advancedMs = this.#o.clock.monotonicMs();
      },
      ended: () => {
        if (!isWanted()) return;
        this.#mark(group, { isCleared: true });
        this.#busy(group, job);
      },
    });
    this.#o.wake();
  }

  #ask(group: HostedGroup, job: Job, from: NodeId): void {
    const { outgoing, wake, clock, pace } = this.#o;
    const after = nextCursor(group, job);
    const bytesMax = pace.requestBytes;
    // This runs again whenever a part is written.
    if (after === undefined || job.parts.length >= partsPerRequest || job.parts.bytes >= bytesMax) return;
    // The first part comes when the giver has a place for it.
    const isFirst = after === null;
    const isVoter = group.raft.configuration.voters.includes(group.self);
    const waitMs = Math.max(pace.lacksRoomMs(isVoter), pace.waitMs);
    if (waitMs > 0) return this.#later(group, job, waitMs);
    outgoing.send(from, 'bulk', encodeHost(group.shard, { kind: 'copyWanted', base: job.base, after, bytesMax }), 0);
    job.askedMs = clock.monotonicMs();
    this.#later(group, job, job.timeoutMs);
    // The first request may only be queued at the sender, which relies on its repetition.
    if (!isFirst) job.timeoutMs = backoffMs(job.timeoutMs, 1, backedOffMsMax);
    wake();
  }

  /** What was asked for may be lost. */
  #later(group: HostedGroup, job: Job, waitMs = askedMsMax): void {
    job.cancel?.();
    job.cancel = this.#o.clock.after(Math.ceil(waitMs), () => {
      job.cancel = undefined;
      job.askedMs = null;
      if (this.#jobs.get(group) !== job) return;
      if (job.from !== group.raft.leader) this.#askLeader(group, job);
      if (!job.isBusy && this.#jobs.get(group) === job) this.#goOn(group, job);
    });
  }

  /**
   * A leader cannot tell that its offer was lost or forgotten, because the acknowledgements are the same during any snapshot.
   * The rows of an earlier leader may be newer than this one's state, so they are discarded.
   */
  #askLeader(group: HostedGroup, job: Job): void {
    const { leader, suspects } = group.raft;
    const { installing } = group.mark;
    if (leader === null || suspects.has(leader) || installing?.end !== null) return;
    this.#mark(group, { from: leader, ...(job.from !== null && { isCleared: false, copiedTo: null }) });
    this.begin(group, leader);
    this.#o.wake();
  }

  #refreshLater(): void {
    this.#cancelRefresh ??= this.#o.clock.after(askedMsMax, () => {
      this.#cancelRefresh = undefined;
      for (const { parts } of this.#jobs.values()) {
        parts.refresh();
        if (parts.length > 0) this.#refreshLater();
      }
    });
  }

  #newQueue(group: HostedGroup, from: NodeId | null, checksBodies: boolean): PartQueue {
    const parts: PartQueue = new PartQueue(this.#o, {
      checksBodies,
      isCurrent: () => this.#jobs.get(group)?.parts === parts,
      want: (hashes) => this.#o.want(group, from!, hashes),
      written: (part, references) => {
        this.#references.add(references);
        this.#written(group, this.#jobs.get(group)!, part);
      },
    });
    return parts;
  }

  /** The position goes into the same batch as the rows before it. */
  #written(group: HostedGroup, job: Job, part: Pick<CopyPart, 'next' | 'end'>): void {
    const { applying, clock } = this.#o;
    this.#advancedMs = clock.monotonicMs();
    this.#mark(group, { copiedTo: part.next, end: part.end });
    if (part.end === null) return this.#goOn(group, job);
    group.isEndHeld = true;
    this.#busy(group, job, () => {
      if (group.mark.installing?.end == null || group.mark.installing.base.index !== job.base) return;
      group.isEndHeld = false;
      group.applied = atEnd(group.applied, group.mark.installing);
      applying.moved(group, 0);
      applying.apply(group);
    });
  }

  /** Goes on when what was gathered is durable. */
  #busy(group: HostedGroup, job: Job, then: () => void = () => undefined): void {
    job.isBusy = true;
    this.#o.gathering.whenDurable(() => {
      job.isBusy = false;
      if (this.#jobs.get(group) !== job) return;
      then();
      if (this.#jobs.get(group) === job) this.#goOn(group, job);
    });
  }

  #mark(group: HostedGroup, changes: Partial<InstallingMark>): void {
    const { installing } = group.mark;
    invariant(installing !== null, 'a snapshot in progress is recorded in the replica state');
    group.setInstalling({ ...installing, ...changes });
    this.#o.gathering.marked(group);
  }
}

/**
 * From where the next part is wanted, or undefined if the last one has arrived.
 *
 * A witness wants no row; but it has to know where the leader's state is, and to hold the
 * log up to there: one whose own log was lost may have acked all of that.
 */
function nextCursor(
  { mark: { installing }, isWitness }: HostedGroup,
  { parts: { last } }: Job,
): string | null | undefined {
  if (installing === null || (last ?? installing).end !== null) return undefined;
  return isWitness ? behindAll : (last?.next ?? installing.copiedTo);
}
