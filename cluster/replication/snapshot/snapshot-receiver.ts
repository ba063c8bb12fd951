/**
 * Replaces the state of a shard with a snapshot from its leader.
 *
 *     durably marked incomplete -> a sender is known -> old rows deleted -> each part: request, fetch bodies, write
 *        -> the last part names the leader's position -> entries applied up to there -> `installed`
 *
 * Guarantees: after a crash or a broken link it resumes from the last durable part. Rows of another shard are rejected.
 * Acknowledgements count only when the state is complete.
 * Leaves to others: the rate (`snapshot-throttle.ts`), entries after the base, which arrive as appends and wait
 * (`../log/entry-applier.ts`).
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { invariant } from '../../../runtime/base/invariant.ts';
import { backoffMs } from '../../../runtime/base/waiting.ts';
import type { BodyTracker } from '../../../runtime/store/bodies.ts';
import { isCovered, isCoveredKind } from '../../../runtime/store/body-locations.ts';
import type { RowKey } from '../../../runtime/store/keys.ts';
import type { LayeredStore } from '../../../runtime/store/layered-store.ts';
import type { EntryApplier } from '../log/entry-applier.ts';
import { atEnd } from '../log/entry-applier.ts';
import type { InstallingMark } from '../log/batch.ts';
import type { BodyStager } from '../bodies/body-stager.ts';
import type { SnapshotThrottle } from './snapshot-throttle.ts';
import { behindAll, isRowOf, readKnown, referenceOf } from './snapshot-parts.ts';
import type { PendingBatch } from '../log/pending-batch.ts';
import type { HostedGroup } from '../hosted-group.ts';
import type { MessageSender } from '../wire/message-sender.ts';
import type { ShardBodies } from '../bodies/shard-bodies.ts';
import { type CopyPart, encodeHost } from '../wire/wire.ts';

/** A request without an answer is repeated after this time. */
const askedMsMax = 2_000;
/** The time doubles with each repetition, because the duplicates of a part would fill a slow link. */
const backedOffMsMax = 16_000;

interface Job {
  readonly from: NodeId | null;
  readonly base: number;
  /** While a part is being written, or rows are being deleted, nothing is asked. */
  isBusy: boolean;
  /** Waits for bodies. */
  part: CopyPart | null;
  /** Of them, those that have not come yet. */
  lacking: Set<string>;
  /** Bodies that the sender has no more: an entry that comes lets go of them. */
  readonly gone: Set<string>;
  clearedTo: string | null;
  /** When the last part was asked for. */
  askedMs: number;
  /** How long to wait for the next part. */
  timeoutMs: number;
  cancel: (() => void) | undefined;
}

const unbegun = { isBusy: false, part: null, clearedTo: null, askedMs: 0, timeoutMs: askedMsMax, cancel: undefined };

export interface SnapshotReceiverOptions {
  readonly store: LayeredStore;
  readonly shardBodies: ShardBodies;
  readonly bodies: BodyTracker;
  readonly staging: BodyStager;
  readonly gathering: PendingBatch;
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

  constructor(options: SnapshotReceiverOptions) {
    this.#o = options;
  }

  get underWay(): number {
    return this.#jobs.size;
  }

  /** A copy begins, or the one that is under way goes on, maybe from another node. */
  begin(group: HostedGroup, from: NodeId | null): void {
    const { installing } = group.mark;
    invariant(installing !== null, 'a snapshot is recorded in the replica state before it starts');
    const base = installing.base.index;
    let job = this.#jobs.get(group);
    if (job === undefined || job.base !== base || job.from !== from) {
      job?.cancel?.();
      job = { from, base, ...unbegun, lacking: new Set(), gone: new Set() };
      this.#jobs.set(group, job);
      // Rows of a copy before it may be gathered and not in the store yet, where clearing would not see them.
      if (!installing.isCleared) this.#busy(group, job);
    }
    if (!job.isBusy) this.#goOn(group, job);
  }

  linked(node: NodeId): void {
    for (const [group, job] of this.#jobs) {
      if (job.from !== node || job.isBusy) continue;
      this.#o.pace.lost(job.askedMs);
      this.#goOn(group, job);
    }
  }

  /** False: it is not what a leader would send; nothing of it is taken. */
  received(group: HostedGroup, from: NodeId, base: number, after: string | null, part: CopyPart): boolean {
    const job = this.#jobs.get(group);
    const { installing } = group.mark;
    if (job === undefined || installing === null || job.from !== from || job.base !== base) return true;
    // Late or twice.
    if (job.isBusy || job.part !== null || installing.end !== null || copiedTo(group, installing) !== after)
      return true;
    let bytes = 0;
    for (let at = 0; at < part.rows.length; at += 2) {
      if (!isRowOf(group.shard, part.rows[at] as RowKey)) return false;
      bytes += part.rows[at + 1]!.length;
    }
    this.#o.pace.took(bytes, job.askedMs);
    job.timeoutMs = Math.max(askedMsMax, Math.min(job.timeoutMs, 2 * (this.#o.clock.monotonicMs() - job.askedMs)));
    job.part = part;
    this.#store(group, job);
    return true;
  }

  /** Some body is here, or will not come. */
  arrived(hash: string, isHere: boolean): void {
    for (const [group, job] of this.#jobs) {
      // A hundred come for a part: to look at all of them anew for each would keep the loop.
      if (job.part === null || !job.lacking.delete(hash)) continue;
      if (!isHere) job.gone.add(hash);
      if (job.lacking.size === 0) this.#store(group, job);
    }
  }

  /** More of the group is applied. */
  applied(group: HostedGroup): void {
    const job = this.#jobs.get(group);
    const end = group.mark.installing?.end;
    if (job === undefined || end == null || group.isEndHeld || group.applied.index < end.index) return;
    job.cancel?.();
    this.#jobs.delete(group);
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
    else if (job.part !== null) this.#store(group, job);
    else this.#ask(group, job, job.from, installing);
  }

  #clear(group: HostedGroup, job: Job): void {
    job.isBusy = true;
    this.#o.shardBodies.whenKnown(() => {
      if (this.#jobs.get(group) === job) this.#clearSome(group, job);
    });
  }

  #clearSome(group: HostedGroup, job: Job): void {
    const { bodies, gathering, wake } = this.#o;
    const { rows, next, isLast } = readKnown(this.#o, group.shard, job.clearedTo);
    for (const { key } of rows) {
      const reference = referenceOf(key);
      if (reference === null) gathering.row({ key, value: null });
      else gathering.add(bodies.release(reference.hash, reference.owner));
    }
    job.clearedTo = next;
    if (isLast) this.#mark(group, { isCleared: true });
    this.#busy(group, job);
    wake();
  }

  #ask(group: HostedGroup, job: Job, from: NodeId, installing: InstallingMark): void {
    const { outgoing, wake, clock, pace } = this.#o;
    const after = copiedTo(group, installing);
    // The first part comes when the giver has a place for it.
    const isFirst = after === null;
    const isVoter = group.raft.configuration.voters.includes(group.self);
    const waitMs = Math.max(pace.lacksRoomMs(isVoter), isFirst ? pace.waitMs : pace.turnMs);
    if (waitMs > 0) return this.#later(group, job, waitMs);
    outgoing.send(from, 'bulk', encodeHost(group.shard, { kind: 'copyWanted', base: job.base, after }), 0);
    job.askedMs = isFirst ? clock.monotonicMs() : pace.ask();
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
      if (this.#jobs.get(group) !== job) return;
      if (job.from === null) this.#askLeader(group);
      if (!job.isBusy && this.#jobs.get(group) === job) this.#goOn(group, job);
    });
  }

  /** Nobody has offered a copy: a leader that began one before this node forgot of it takes it for under way. */
  #askLeader(group: HostedGroup): void {
    const { leader, suspects } = group.raft;
    const { installing } = group.mark;
    if (leader === null || suspects.has(leader) || installing === null) return;
    this.#mark(group, { from: leader });
    this.begin(group, leader);
    this.#o.wake();
  }

  #store(group: HostedGroup, job: Job): void {
    const { part } = job;
    if (part === null || job.from === null) return;
    job.lacking = this.#lacking(job, part);
    if (job.lacking.size > 0) {
      this.#o.want(group, job.from, [...job.lacking]);
      this.#later(group, job);
      return;
    }
    job.part = null;
    const { store, gathering, staging, bodies, applying } = this.#o;
    for (let at = 0; at < part.rows.length; at += 2) {
      const key = part.rows[at] as RowKey;
      const reference = referenceOf(key);
      if (reference === null) gathering.row({ key, value: part.rows[at + 1] as Uint8Array });
      else if (isCovered(store, reference.hash, reference.owner)) {
        gathering.add(bodies.hold(reference.hash, reference.owner, true));
      } else if (!job.gone.has(reference.hash)) {
        gathering.add(staging.claim(reference.hash));
        gathering.add(bodies.hold(reference.hash, reference.owner));
      } else if (isCoveredKind(reference.owner[1])) {
        // The body may have been tiered instead of deleted. Without the reference, this replica would later retire its location.
        // The copied rows cannot rule that out, because tiering may have been turned on since they were read.
        gathering.add(bodies.hold(reference.hash, reference.owner, true));
      }
    }
    this.#mark(group, { copiedTo: part.next, end: part.end });
    if (part.end !== null) group.isEndHeld = true;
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

  #lacking({ gone }: Job, { rows }: CopyPart): Set<string> {
    const { store, bodies, staging } = this.#o;
    const lacking = new Set<string>();
    for (let at = 0; at < rows.length; at += 2) {
      const reference = referenceOf(rows[at] as RowKey);
      if (reference === null) continue;
      const { hash, owner } = reference;
      // Locations arrive in earlier parts. One that has changed since did so in an entry after the base, which has the bytes.
      if (gone.has(hash) || bodies.has(hash) || isCovered(store, hash, owner)) continue;
      // With a throttle the others of its part may take longer than one is kept that nobody claims.
      if (staging.isWhole(hash)) staging.keep(hash);
      else lacking.add(hash);
    }
    return lacking;
  }

  #mark(group: HostedGroup, changes: Partial<InstallingMark>): void {
    const { installing } = group.mark;
    invariant(installing !== null, 'a snapshot in progress is recorded in the replica state');
    group.setInstalling({ ...installing, ...changes });
    this.#o.gathering.marked(group);
  }
}

/**
 * From where the next part is wanted. A witness wants no row; but it has to know where the leader's state is, and to hold the
 * log up to there: one whose own log was lost may have acked all of that.
 */
const copiedTo = (group: HostedGroup, installing: InstallingMark): string | null =>
  group.isWitness ? behindAll : installing.copiedTo;
