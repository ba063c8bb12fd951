/**
 * Hosts one Raft group per shard over one store. All groups share one transaction per event-loop turn (group commit).
 *
 * Guarantees: a message that promises durability is sent only after its transaction is durable. Entries are applied once, in
 * order, when they are committed and durable here. An idle group costs nothing. A failed write or a broken invariant stops the
 * node. On a single node every shard is a group with one voter and takes the same path.
 *
 * Leaves to others: failure detection and election timing (`../membership/liveness/`), replica placement (`../placement/`), the
 * meaning of entries (the engine). README.md has a diagram of one turn.
 */
import type { Commit, Damage, RoleEvents, ShardLog, WriteSet } from '../../runtime/actor/log.ts';
import type { Copies } from '../../runtime/actor/request.ts';
import type { ShardVersions } from '../../runtime/actor/shard-versions.ts';
import type { LogIndex, NodeId, ShardId, Term } from '../../runtime/base/ids.ts';
import { invariant } from '../../runtime/base/invariant.ts';
import { compressedRows } from '../../runtime/store/compression/compressed-rows.ts';
import type { StoreOp } from '../../runtime/store/store.ts';
import { readableEnd } from '../raft/alone.ts';
import type { ConfigurationChange, Position, RaftEvent, Refusal } from '../raft/protocol.ts';
import { HostParts } from './assembly.ts';
import type { HostOptions } from './host-options.ts';
import type { HostedGroup } from './hosted-group.ts';
import { type RecoverySource, inherit, waitingRows } from './recovery/forced-recovery.ts';
import { payloadOf } from './log/payload.ts';
import { hasOtherCopies, isWholeElsewhere } from './recovery/quarantine.ts';
import { RegionGate } from './region-gate.ts';
import { type GroupStatus, statusOf } from './status.ts';

/** The minimum time between two leadership changes of one shard because of a corrupt row. */
const handOverMsMin = 24 * 3_600_000;

/** The access to a host that `recovery/local-repairs.ts` needs. */
export interface HostInternals extends Pick<HostOptions, 'store' | 'bodies'> {
  readonly parts: HostParts;
  /** Runs `act` as one event, unless the host has stopped. */
  readonly event: (act: () => void) => void;
  readonly isStopped: () => boolean;
}

export class GroupHost implements ShardLog {
  readonly regionGate: RegionGate;
  readonly #o: HostOptions;
  readonly #parts: HostParts;
  readonly #groups: readonly HostedGroup[];
  #isWakeAsked = false;
  #isStopped = false;
  #isHalted = false;
  #idle: (() => void)[] = [];
  /** When each shard was last handed to another leader because of a corrupt row. */
  readonly #handedOverMs = new Map<ShardId, number>();
  /** Shards being handed over in the current turn. */
  readonly #handingOver = new Set<ShardId>();

  /**
   * @throws {OperationError} `entryDamaged`, `logDamaged`: the log is corrupt and there is no other replica to repair it from
   */
  constructor(options: HostOptions) {
    this.#o = options;
    this.#parts = new HostParts(options, {
      event: (act) => this.#event(act),
      wake: () => this.#wake(),
      written: () => this.#tell(),
      next: () => this.flush(),
    });
    this.#groups = this.#parts.groups;
    this.regionGate = new RegionGate({
      clock: options.clock,
      groups: this.#groups,
      copies: (shard, index) => this.copies(shard, index),
      wake: () => this.#wake(),
    });
    options.transport.listen(this.#parts.incoming);
    const alone = this.#groups.filter((group) => group.isAlone).map(({ shard }) => shard);
    if (alone.length > 0) this.campaign(alone);
    this.#wake();
  }

  // ---- the engine's port -----------------------------------------------------------------------------------------

  term(shard: ShardId): Term {
    return this.#group(shard).raft.term;
  }

  serves(shard: ShardId): boolean {
    return this.#group(shard).isServed;
  }

  get versions(): ShardVersions {
    return this.#parts.roles.versions;
  }

  onRole(events: RoleEvents): void {
    this.#parts.roles.onRole(events, this.#groups);
  }

  onCommitted(listener: (commits: readonly Commit[]) => void): void {
    this.#parts.roles.onCommitted(listener);
  }

  confirm(shard: ShardId, done: (isLeader: boolean) => void): void {
    const group = this.#group(shard);
    const isServed = group.isServed && group.servesFrom !== null;
    if (!isServed || group.isAlone) return done(isServed);
    this.#parts.reads.confirm(group, done);
    this.#wake();
  }

  copies(shard: ShardId, index: LogIndex): Copies {
    const { raft, durable } = this.#group(shard);
    const { voters, witness } = raft.configuration;
    let have = durable >= index ? 1 : 0;
    for (const { node, match } of raft.followers.values()) {
      if (match >= index && node !== witness && voters.includes(node)) have++;
    }
    return [have, voters.length - (witness === null ? 0 : 1)];
  }

  lastIndex(shard: ShardId): LogIndex {
    return this.#group(shard).last;
  }

  committedIndex(shard: ShardId): LogIndex {
    return this.#group(shard).applied.index;
  }

  lastTimeMs(shard: ShardId): number {
    return this.#group(shard).lastTimeMs;
  }

  appliedTimeMs(shard: ShardId): number {
    return this.#group(shard).applied.timeMs;
  }

  damaged(shard: ShardId): Damage {
    if (this.#handingOver.has(shard)) return 'handedOver';
    const group = this.#group(shard);
    if (!hasOtherCopies(group)) return 'gone';
    // Without another complete replica, stepping down would leave the shard leaderless.
    if (!isWholeElsewhere(group)) return 'elsewhere';
    // The next leader may have the same corrupt row, or one of its own. The limit keeps the shard from moving back and forth.
    const { clock } = this.#o;
    if (clock.monotonicMs() < (this.#handedOverMs.get(shard) ?? Number.NEGATIVE_INFINITY) + handOverMsMin)
      return 'gone';
    this.#handingOver.add(shard);
    clock.soon(() => {
      this.#handingOver.delete(shard);
      this.#event(() => {
        if (this.#parts.quarantine.rotten(group)) this.#handedOverMs.set(shard, clock.monotonicMs());
      });
    });
    return 'handedOver';
  }

  noteBulkTurn(isAlone: boolean): boolean {
    return this.#parts.checkpoints.noteBulkTurn(isAlone);
  }

  get pendingBytes(): number {
    return this.#parts.applying.pendingBytes;
  }

  append(shard: ShardId, writeSet: WriteSet): LogIndex {
    const group = this.#group(shard);
    invariant(
      group.isServed && group.servesFrom !== null,
      'entries are proposed only to a shard that this node serves',
    );
    invariant(writeSet.timeMs > group.lastTimeMs, 'entry time strictly grows per shard');
    const payload = payloadOf(group.isAlone ? writeSet : this.#preparedForFollowers(writeSet));
    const inline = payload.inlineBytes(this.#o.limits.bodyInlineBytesMax);
    const entries = [{ bytes: payload.rowBytes + inline, payload }];
    const { refused } = this.#parts.stepping.step(group, { kind: 'propose', entries });
    invariant(refused === null, 'a serving leader accepts proposals');
    const index = group.last;
    const kept = group.entry(index);
    if (kept !== undefined && index > group.applied.index) {
      kept.pendingBytes = payload.rowBytes + payload.bodyBytes;
      this.#parts.applying.pendingBytes += kept.pendingBytes;
    }
    return index;
  }

  /** A compressed body proves that all nodes read compressed rows. Bulk changes have none, so they never wait for compression. */
  #preparedForFollowers(writeSet: WriteSet): WriteSet {
    if (!writeSet.bodies.some(({ isCompressed }) => isCompressed === true)) return writeSet;

    const { store } = this.#o;
    return { ...writeSet, rows: compressedRows(writeSet.rows, (key) => store.isRecent(key)) };
  }

  flush(): void {
    const { reads, stepping, outgoing, gathering, writer } = this.#parts;
    if (this.#isStopped) return;
    reads.flush();
    stepping.flush();
    // A sole voter confirms a round in the step above, and no answer of a peer follows that would report it.
    if (reads.hasSettled) this.#wake();
    if (!gathering.hasWork && !writer.isWriting) outgoing.durable(gathering.order);
    // Send before the local write, so that followers write in parallel [R §10.2.1].
    outgoing.flush();
    if (!writer.write()) for (const done of this.#idle.splice(0)) done();
  }

  /** Resolves when no write is pending and all applied rows are checkpointed. */
  drained(): Promise<void> {
    return new Promise((resolve) => {
      this.#parts.checkpoints.hurry();
      this.#idle.push(resolve);
      this.flush();
    });
  }

  reclaim(): Promise<void> {
    return this.#parts.writer.reclaim();
  }

  clearHistory(): Promise<boolean> {
    return this.#parts.writer.clearHistory();
  }

  /** Stops sending and receiving. A write in progress still completes. */
  stop(): void {
    this.#isStopped = true;
    this.#parts.outgoing.flushAll();
    this.#parts.wakes.stop();
    this.#parts.writer.stop();
    this.#parts.fetching.stop();
    this.#parts.copying.stop();
    this.#parts.scheduler.stop();
    this.#parts.staging.stop();
    this.#parts.shardBodies.stop();
    this.regionGate.stop();
  }

  // ---- liveness --------------------------------------------------------------------------------------------------

  /** Reports that a node is suspect or alive. By default all groups are notified, because the node may join any of them later. */
  alive(node: NodeId, isAlive: boolean, shards?: readonly ShardId[]): void {
    this.#event(() => {
      const groups = shards?.map((shard) => this.#group(shard)) ?? this.#groups;
      for (const group of groups) this.#parts.stepping.step(group, { kind: 'alive', node, isAlive });
      if (!isAlive) this.#parts.giving.missed(node);
    });
  }

  /** Reports all shards that the node claims to lead, with their terms. */
  claimed(node: NodeId, claims: readonly (readonly [ShardId, Term])[]): void {
    this.#event(() => {
      for (const [shard, term] of claims) {
        const group = this.#groups[shard];
        if (group === undefined || (group.raft.leader === node && group.raft.term === term)) continue;
        this.#parts.stepping.step(group, { kind: 'claimed', leader: node, term });
      }
    });
  }

  /** Starts the elections in one turn, so that they share one frame per peer and one transaction. */
  campaign(shards: readonly ShardId[]): void {
    this.#event(() => {
      for (const shard of shards) this.#parts.stepping.step(this.#group(shard), { kind: 'campaign' });
    });
  }

  /** Returns the leader of the shard as far as this replica knows. */
  leader(shard: ShardId): NodeId | null {
    return this.#group(shard).raft.leader;
  }

  /** True if this node has a complete replica of the shard, so that its state may be read. */
  holds(shard: ShardId): boolean {
    const { raft, isWitness } = this.#group(shard);
    const { voters, learners } = raft.configuration;
    return !raft.isInstalling && !isWitness && [...voters, ...learners].includes(this.#o.self);
  }

  /** True if this node stores only log positions of the shard, and no state. */
  isWitness(shard: ShardId): boolean {
    return this.#group(shard).isWitness;
  }

  /** How long the current write has been pending. Liveness uses it to detect a stalled disk. */
  get writingMs(): number {
    return this.#parts.writer.writingMs;
  }

  /** See `BatchWriter.takeFinishedMs`. Liveness uses it to detect a slow disk. */
  takeFinishedMs(): number | null {
    return this.#parts.writer.takeFinishedMs();
  }

  probeDisk(): void {
    this.#event(() => this.#parts.writer.probe());
  }

  /** Returns the shards that this node leads, including those that it does not serve yet. */
  claims(): readonly (readonly [ShardId, Term])[] {
    return this.#groups
      .filter(({ raft }) => raft.role === 'leader' && !raft.mustWait)
      .map(({ shard, raft }) => [shard, raft.term] as const);
  }

  // ---- placement and operators -----------------------------------------------------------------------------------

  /** @param done receives null once the change is appended (not yet committed), or the reason for refusing it */
  changeConfiguration(shard: ShardId, change: ConfigurationChange, done: (refused: Refusal | null) => void): void {
    this.#ask(shard, { kind: 'changeConfiguration', change }, done);
  }

  /** Starts a leadership transfer to another voter. The shard is not served here in the meantime. */
  transfer(shard: ShardId, to: NodeId, done: (refused: Refusal | null) => void): void {
    this.#ask(shard, { kind: 'transfer', to }, done);
  }

  /** Asks the leaders whether this node is still a member of shards that placement no longer assigns to it. */
  askWhetherMember(shards: readonly ShardId[]): void {
    this.#event(() => {
      for (const shard of shards) this.#parts.purging.ask(this.#group(shard));
    });
  }

  /** Deletes these replicas' state, which snapshots then replace. The caller checks that other nodes have it. */
  discard(shards: readonly ShardId[]): void {
    this.#event(() => {
      for (const shard of shards) this.#parts.quarantine.reinstall(this.#group(shard));
    });
  }

  get internals(): HostInternals {
    const { store, bodies } = this.#o;
    const isStopped = (): boolean => this.#isStopped || this.#isHalted;
    return { store, bodies, parts: this.#parts, event: (act) => this.#event(act), isStopped };
  }

  /** True while the replica waits for a snapshot and still has rows of its old state. */
  isDiscarding(shard: ShardId): boolean {
    return this.#group(shard).mark.installing?.isCleared === false;
  }

  /** Unsafe quorum recovery: makes this node the only voter of every shard. Call it only before any peer is connected. */
  standAlone(): void {
    this.#event(() => {
      for (const group of this.#groups) {
        this.#parts.stepping.step(group, { kind: 'standAlone' });
        this.#parts.stepping.step(group, { kind: 'campaign' });
      }
    });
  }

  /** Stops serving and freezes every log until the process restarts. */
  halt(): void {
    this.#event(() => {
      for (const group of this.#groups) {
        group.isStopped = true;
        this.#parts.roles.changed(group, { serves: false });
        this.#parts.reads.lost(group);
      }
    });
    this.#isHalted = true;
    this.#parts.writer.stop();
    // An overdue timer would never be cleared and would wake the event loop continuously.
    this.#parts.wakes.stop();
  }

  get isHalted(): boolean {
    return this.#isHalted;
  }

  /**
   * Unsafe quorum recovery by several nodes: this node becomes the only voter of the shards for which it is the recovery
   * source, and discards its other replicas. Call it only before any peer is connected.
   */
  inherit(sources: readonly RecoverySource[]): Promise<void> {
    return inherit({ parts: this.#parts, event: (act) => this.#event(act), drained: () => this.drained() }, sources);
  }

  /** Returns the last entry that this node would apply as the recovery source. */
  readableEnd(shard: ShardId): Position {
    return readableEnd(this.#group(shard).raft);
  }

  /** Returns the rows that applying up to `readableEnd` would change. */
  waitingRows(shard: ShardId): readonly StoreOp[] {
    return waitingRows(this.#parts, this.#group(shard));
  }

  /** Returns the positions of the entries that are retained for the shard. */
  places(shard: ShardId): readonly Position[] {
    return this.#group(shard).entries;
  }

  status(): readonly GroupStatus[] {
    return this.#groups.map(statusOf);
  }

  /** Cheaper than `status()` for callers that poll one shard. */
  statusOf(shard: ShardId): GroupStatus {
    return statusOf(this.#group(shard));
  }

  #ask(shard: ShardId, event: RaftEvent, done: (refused: Refusal | null) => void): void {
    let refused: Refusal | null = null;
    this.#event(() => {
      ({ refused } = this.#parts.stepping.step(this.#group(shard), event));
    });
    done(refused);
  }

  #group(shard: ShardId): HostedGroup {
    const group = this.#groups[shard];
    invariant(group !== undefined, 'the requested shard exists');
    return group;
  }

  /** Runs one external event, notifies the engine and schedules a flush. Any error stops the node. */
  #event(act: () => void): void {
    if (this.#isStopped || this.#isHalted) return;
    try {
      act();
      this.#tell();
    } catch (error) {
      this.#o.fatal(error);
      return;
    }
    this.#wake();
  }

  #tell(): void {
    const { roles, applying, reads } = this.#parts;
    roles.tell(applying.takeLessPending());
    reads.tell();
    this.regionGate.release();
  }

  /** Schedules one flush at the end of the turn, however many events arrive. */
  #wake(): void {
    if (this.#isWakeAsked || this.#isStopped) return;
    this.#isWakeAsked = true;
    this.#o.clock.soon(() => {
      this.#isWakeAsked = false;
      if (this.#isStopped) return;
      try {
        this.#tell();
        this.flush();
      } catch (error) {
        this.#o.fatal(error);
      }
    });
  }
}

export type { HostOptions } from './host-options.ts';
