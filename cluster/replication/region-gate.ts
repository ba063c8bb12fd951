/**
 * Enforces `copies.durability = regions`: holds back acknowledgements until full replicas in two regions have the entries on disk.
 *
 * Guarantees: only committed entries are confirmed, so no election loses them. A shard fails closed: while it reaches no second
 * region, or that region is overdue, it confirms nothing and refuses new changes. Nothing waits longer than `confirmMsMax`, which
 * bounds the memory. The metadata shard is exempt, so that the level and the members can always be changed.
 * Leaves to others: deciding which outputs wait (`runtime/actor/durability.ts`).
 */
import { notLeader } from '../../runtime/actor/codes.ts';
import type { Confirmation, DurabilityGate } from '../../runtime/actor/durability.ts';
import type { Copies } from '../../runtime/actor/request.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import type { ErrorData } from '../../runtime/base/errors.ts';
import type { LogIndex, ShardId } from '../../runtime/base/ids.ts';
import { isInTwoRegions, reachesTwoRegions, type RegionOf } from '../raft/regions.ts';
import { groupForming, secondRegionMissing, secondRegionUnconfirmed } from './codes.ts';
import type { HostedGroup } from './hosted-group.ts';

export type DurabilityRule =
  | { readonly level: 'majority' }
  | { readonly level: 'regions'; readonly exemptShard: ShardId; readonly regionOf: RegionOf }
  /** The node has no cluster map yet. Acknowledgements wait for it. */
  | { readonly level: 'unknown'; readonly exemptShard: ShardId };

export interface RegionGateOptions {
  readonly clock: Clock;
  readonly groups: readonly HostedGroup[];
  readonly copies: (shard: ShardId, index: LogIndex) => Copies;
  /** Asks the host for an event, at whose end it calls `release`. */
  readonly wake: () => void;
}

interface Waiter {
  readonly index: LogIndex;
  readonly untilMs: number;
  readonly done: (confirmation: Confirmation) => void;
}

/** Long enough for a large body on a slow link, and shorter than the timeout of a delivery. */
export const confirmMsMax = 15_000;
const overdueCheckMs = 1_000;

const lost: Confirmation = { ok: false, error: notLeader().data };
const unconfirmed: Confirmation = { ok: false, error: secondRegionUnconfirmed().data };
const missing = secondRegionMissing().data;

export class RegionGate implements DurabilityGate {
  /** Above 1 while a fixed group of peers forms. A shard with fewer voters then refuses changes. */
  votersMin = 1;
  #forming: ErrorData | undefined;
  readonly #o: RegionGateOptions;
  #rule: DurabilityRule = { level: 'majority' };
  /** In log order. */
  readonly #waiters = new Map<HostedGroup, Waiter[]>();
  /** The entry that the second region did not store in time. The shard stays closed until it has. */
  readonly #overdue = new Map<HostedGroup, LogIndex>();
  #cancelCheck: (() => void) | null = null;

  constructor(options: RegionGateOptions) {
    this.#o = options;
  }

  set rule(rule: DurabilityRule) {
    this.#rule = rule;
    if (rule.level === 'majority') this.#overdue.clear();
    if (this.#waiters.size > 0) this.#o.wake();
  }

  get isOn(): boolean {
    return this.#rule.level !== 'majority' || this.votersMin > 1;
  }

  get waiting(): number {
    let count = 0;
    for (const waiters of this.#waiters.values()) count += waiters.length;
    return count;
  }

  /** The shards that this node serves and that refuse changes. */
  get closedShards(): ShardId[] {
    if (!this.isOn) return [];
    return this.#o.groups.filter((group) => this.#isClosed(group)).map(({ shard }) => shard);
  }

  refusal(shard: ShardId): ErrorData | null {
    const { groups } = this.#o;
    const group = groups[shard]!;
    // The last shard holds the cluster map, through which the other nodes join.
    const isForming = shard < groups.length - 1 && group.raft.configuration.voters.length < this.votersMin;
    if (isForming && group.raft.role === 'leader') return (this.#forming ??= groupForming().data);
    return this.#isClosed(group) ? missing : null;
  }

  confirm(shard: ShardId, done: (confirmation: Confirmation) => void): void {
    const group = this.#o.groups[shard]!;
    const waiter = { index: group.applied.index, untilMs: this.#o.clock.monotonicMs() + confirmMsMax, done };
    const result = this.#judge(group, waiter.index);
    if (result !== null) return done(result);
    const waiters = this.#waiters.get(group);
    if (waiters === undefined) this.#waiters.set(group, [waiter]);
    else waiters.push(waiter);
    this.#checkLater();
  }

  /** Settles the waiters whose result is known. Called at the end of each event of the host. */
  release(): void {
    if (this.#waiters.size === 0) return;
    const nowMs = this.#o.clock.monotonicMs();
    const settled: (readonly [Waiter, Confirmation])[] = [];
    for (const [group, waiters] of this.#waiters) {
      let count = 0;
      for (const waiter of waiters) {
        let result = this.#judge(group, waiter.index);
        if (result === null && waiter.untilMs <= nowMs) {
          this.#overdue.set(group, waiter.index);
          result = unconfirmed;
        }
        if (result === null) break;
        settled.push([waiter, result]);
        count++;
      }
      if (count === waiters.length) this.#waiters.delete(group);
      else waiters.splice(0, count);
    }
    // Last, because a callback may run a command that waits here.
    for (const [{ done }, result] of settled) done(result);
  }

  /** Fails all waiters. Their callers retry at the next leader. */
  stop(): void {
    this.#cancelCheck?.();
    this.#cancelCheck = null;
    const waiters = [...this.#waiters.values()].flat();
    this.#waiters.clear();
    for (const { done } of waiters) done(lost);
  }

  /** Returns null if the result is not known yet. */
  #judge(group: HostedGroup, index: LogIndex): Confirmation | null {
    const { shard, raft } = group;
    const rule = this.#rule;
    const isStored =
      rule.level === 'majority' ||
      shard === rule.exemptShard ||
      (rule.level === 'regions' && isInTwoRegions(raft, index, rule.regionOf));
    if (isStored) return { ok: true, copies: this.#o.copies(shard, index) };
    if (raft.role !== 'leader' || group.isStopped) return lost;
    return this.#isClosed(group) ? unconfirmed : null;
  }

  #isClosed(group: HostedGroup): boolean {
    const rule = this.#rule;
    if (rule.level !== 'regions' || !group.isServed || group.raft.role !== 'leader') return false;
    if (group.shard === rule.exemptShard) return false;
    if (!reachesTwoRegions(group.raft, rule.regionOf)) return true;
    const overdue = this.#overdue.get(group);
    if (overdue === undefined) return false;
    if (!isInTwoRegions(group.raft, overdue, rule.regionOf)) return true;
    this.#overdue.delete(group);
    return false;
  }

  #checkLater(): void {
    this.#cancelCheck ??= this.#o.clock.after(overdueCheckMs, () => {
      this.#cancelCheck = null;
      if (this.#waiters.size === 0) return;
      this.#o.wake();
      this.#checkLater();
    });
  }
}
