/**
 * Creates turns and converts their changes into log entries. Commands, notices and timers all pass through here, so the
 * overlay, the budgets and the output gate are handled in one place.
 *
 * Scheduling is in `dispatcher.ts`, deduplication in `commands.ts`, and sending notices in `notice-channels.ts`.
 */
import type { Clock } from '../base/clock.ts';
import type { OperationError } from '../base/errors.ts';
import { type LogIndex, logIndex, type ShardId, timeOrderedId } from '../base/ids.ts';
import type { Random } from '../base/random.ts';
import { encodeRow } from '../codec/row.ts';
import type { FeatureFlag } from '../node/feature-flags.ts';
import { isCoveredKind } from '../store/body-locations.ts';
import { bodyHeadKey } from '../store/body-rows.ts';
import { runningAttempt, skipIfCold } from '../store/cold-reads.ts';
import { keyspace, type RowKey, rowKey } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import { keyBytesMax } from '../store/check-ops.ts';
import type { StoreOp } from '../store/store.ts';
import type { Activation } from './activation.ts';
import type { ActorEvent, BodyAttachment, Principal } from './actor.ts';
import { bodyNotHere, isTurnInterrupted, nameTooLong, turnTooLarge } from './codes.ts';
import { deadLetterEntry } from './dead-letters.ts';
import type { ShardLog } from './log.ts';
import type { CommandId } from './request.ts';
import type { ShardTable } from './shard-state.ts';
import type { TermIndex } from './term-index.ts';
import { ActorTurn, rowOf, runtimeRowVersion, type Shortage } from './turn.ts';
import type { GuardedTurn, TurnGuard } from './turn-guard.ts';
import type { EventListener } from './watchers.ts';

export interface TurnLimits {
  readonly turnRowsReadMax: number;
  readonly turnWriteBytesMax: number;
  readonly turnEntryBytesMax: number;
}

/** Holds back the actor kinds and row versions that some node of the cluster lacks. */
export interface KindGate {
  /** False for the kinds of the runtime itself, which always run. */
  guards(kind: string): boolean;
  /** True once this node is known to have every kind and row version that is in use. */
  isOpen(): boolean;
  /** Returns `kindNotReady` until all nodes have the kind and, for a write, this node's row version of it. */
  refusal(kind: string, isWrite: boolean): OperationError | null;
  /** Returns `kindNotReady` until all nodes run that release, by default 0.3.0. See `ActorTurn.newFeature`. */
  featureRefusal?(feature: string, since?: FeatureFlag): OperationError | null;
}

export interface TurnRunnerOptions {
  readonly kindGate?: KindGate | undefined;
  readonly guard: TurnGuard;
  readonly store: ReadableStore;
  readonly log: ShardLog;
  readonly terms: TermIndex;
  readonly shards: ShardTable;
  readonly clock: Clock;
  readonly random: Random;
  readonly limits: TurnLimits;
  /** True if the body is stored or is being written. */
  readonly hasBody: (hash: string) => boolean;
  /** True if the shard has a location for the body, committed or not. */
  readonly isLocated: (shard: ShardId, hash: string) => boolean;
  readonly shortage: (shard: ShardId) => Shortage | null;
  /** Returns the outbox rows of a turn and a callback that sends them after the commit. Throws if they exceed `bytesMax`. */
  readonly outbox: (activation: Activation, turn: Pick<ActorTurn, 'tells' | 'trace'>, bytesMax: number) => Outgoing;
  readonly timersSet: (activation: Activation, dueMs: readonly number[]) => void;
  /** Called after changes to the actor's rows are committed. */
  readonly changed: (activation: Activation, turn: ActorTurn) => void;
  /** Called after a turn that called `record` is committed. */
  readonly recorded: EventListener;
  /** Called after a turn that called `announce` is committed. */
  readonly announced: (activation: Activation) => void;
}

export interface Outgoing {
  readonly rows: readonly StoreOp[];
  readonly holds: ActorTurn['holds'];
  readonly committed: () => void;
}

export interface SealExtras {
  /** Further rows of this entry, e.g. the dedup record. */
  readonly rows?: (index: LogIndex, turn: ActorTurn) => readonly StoreOp[];
  readonly bodies?: readonly BodyAttachment[];
}

/** The stored events of one entry about one subject. */
export interface StoredEvents {
  readonly atMs: number;
  readonly actor: string;
  readonly key: string;
  readonly events: readonly Omit<ActorEvent, 'subject'>[];
}

export class TurnRunner {
  readonly #o: TurnRunnerOptions;
  readonly #startedMs: number;
  /** The latest turn, and the time of the latest one of any other actor. */
  readonly #latest = { prefix: '', atMs: Number.NEGATIVE_INFINITY, otherMs: Number.NEGATIVE_INFINITY };

  constructor(options: TurnRunnerOptions) {
    this.#o = options;
    this.#startedMs = options.clock.monotonicMs();
  }

  begin(activation: Activation, principal: Principal, trace: string, commandId: CommandId | null = null): ActorTurn {
    const { log, clock, random, store, limits, shards } = this.#o;
    const time = shards.of(activation.shard).time();
    activation.lastUsedMs = clock.monotonicMs();

    const latest = this.#latest;
    if (latest.prefix !== activation.prefix) latest.otherMs = latest.atMs;
    latest.prefix = activation.prefix;
    latest.atMs = activation.lastUsedMs;

    // Read-only turns leave rows in the cache and have no commit that would trim it.
    if (activation.uncommittedEntries === 0) activation.trim(log.committedIndex(activation.shard));
    return new ActorTurn({
      activation,
      store,
      committed: log.committedIndex(activation.shard),
      time,
      uptimeMs: activation.lastUsedMs - this.#startedMs,
      principal,
      trace,
      commandId,
      newId: () => timeOrderedId(Math.floor(time.entryMs), random),
      rowsReadMax: limits.turnRowsReadMax,
      shortage: this.#o.shortage,
    });
  }

  /** Runs a handler of the actor under the guard. @throws {OperationError} `turnInterrupted`, `turnDelayed` */
  handle<Result>(
    activation: Activation,
    { role, message, place }: Omit<GuardedTurn, 'kind' | 'key'>,
    handler: () => Result,
  ): Result {
    try {
      return this.#o.guard.run({ kind: activation.kind, key: activation.key, role, message, place }, handler);
    } catch (error) {
      if (isTurnInterrupted(error)) activation.resetVolatile();
      throw error;
    }
  }

  /** Returns when an actor with another prefix last began a turn. */
  otherTurnMs(prefix: string): number {
    return this.#latest.prefix === prefix ? this.#latest.otherMs : this.#latest.atMs;
  }

  /** Within a deferrable read, waits for the rows that `seal` looks up for a turn with several bodies. */
  requireBodyHeads({ bodiesNeeded }: ActorTurn): void {
    if (bodiesNeeded.size <= 1 || runningAttempt() === 0) return;

    for (const hash of bodiesNeeded) skipIfCold(() => this.#o.store.has(bodyHeadKey(hash)));
  }

  /** Returns the next entry time, which strictly increases within a shard even if the wall clock does not. */
  entryTime(shard: Activation['shard']): number {
    return this.#o.shards.of(shard).time().entryMs;
  }

  /**
   * Appends the turn's changes to the log as one entry. A turn without changes appends nothing.
   * @returns the index that must be committed before the turn's answer is released
   * @throws {OperationError} `turnTooLarge`, `nameTooLong`, `bodyNotHere`, `kindNotReady`; the turn is then discarded
   */
  seal(activation: Activation, turn: ActorTurn, extras: SealExtras = {}): LogIndex {
    const { log, shards, limits, kindGate } = this.#o;
    if (kindGate !== undefined) requireReadableByAll(kindGate, activation, turn);
    const { shard } = activation;
    const last = log.lastIndex(shard);
    const index = logIndex(last + 1);
    const rows: StoreOp[] = [];
    let bytes = 0;
    for (const [key, value] of turn.puts) {
      const row = rowOf(activation.kind.rowVersion, value);
      bytes += key.length + (row?.byteLength ?? 0);
      rows.push({ key, value: row });
    }
    if (bytes > limits.turnWriteBytesMax) throw turnTooLarge('writes too much data');
    for (const [key, dueMs] of turn.timerRows) {
      rows.push({ key, value: dueMs === undefined ? null : encodeRow(runtimeRowVersion, dueMs) });
    }
    this.#eventRows(activation, turn, index, rows);
    if (turn.deadLetter !== null) {
      const { notice, error } = turn.deadLetter;
      const stored = { kind: activation.kind.kind, key: activation.key, notice, bodies: [], trace: turn.trace };
      rows.push(...deadLetterEntry(shard, index, { entryMs: turn.timeMs, nowMs: turn.nowMs }, stored, error).rows);
    }
    if (activation.kind.indexedRows !== undefined) this.#o.terms.addRows(shards.of(shard), activation, turn, rows);
    // An oversized key would be committed and then stop every node that writes it to LMDB. The rows added below need no check,
    // because their keys consist of numbers and caller IDs.
    if (rows.some(({ key }) => key.length > keyBytesMax)) throw nameTooLong();
    const bodies = this.#neededBodies(activation, turn, extras.bodies ?? []);
    const outgoing =
      turn.tells.length === 0 ? undefined : this.#o.outbox(activation, turn, limits.turnEntryBytesMax - bytes);
    // Nothing below this line may refuse the turn: sequence numbers are allocated and the overlay changes.
    if (outgoing !== undefined) rows.push(...outgoing.rows);
    if (extras.rows !== undefined) rows.push(...extras.rows(index, turn));
    const holds = outgoing === undefined ? turn.holds : [...turn.holds, ...outgoing.holds];
    if (rows.length === 0 && holds.length === 0) return last;

    for (const [key, value] of turn.puts) activation.wrote(key, value, index);
    for (const [key, dueMs] of turn.timerRows) activation.remember(key, dueMs, index);
    activation.uncommittedEntries++;
    log.append(shard, { timeMs: turn.timeMs, rows, holds, bodies });
    shards.of(shard).gate.after(index, () => {
      activation.uncommittedEntries--;
      activation.trim(log.committedIndex(shard));
      if (turn.timersSet.length > 0) this.#o.timersSet(activation, turn.timersSet);
      outgoing?.committed();
      this.#o.changed(activation, turn);
      if (turn.isAnnounced) this.#o.announced(activation);
      const { nowMs: atMs, trace, events } = turn;
      if (events.length === 0) return;
      this.#o.recorded({ kind: activation.kind.kind, key: activation.key, shard, atMs, trace, events });
    });
    return index;
  }

  #neededBodies(
    activation: Activation,
    turn: ActorTurn,
    attached: readonly BodyAttachment[],
  ): readonly BodyAttachment[] {
    if (turn.bodiesNeeded.size === 0) return [];
    const bodies = attached.filter((body) => turn.bodiesNeeded.has(body.hash));
    for (const hash of turn.bodiesNeeded) {
      if (bodies.some((body) => body.hash === hash) || this.#o.hasBody(hash)) continue;
      if (!this.#isCovered(activation, turn, hash)) throw bodyNotHere(hash);
    }
    return bodies;
  }

  /** True if the shard's location can replace the bytes. A notice always needs them, because another shard may receive it. */
  #isCovered({ shard, kind }: Activation, { tells }: ActorTurn, hash: string): boolean {
    const isSent = tells.some(({ bodies }) => bodies.some((body) => body.hash === hash));
    return !isSent && isCoveredKind(kind.kind) && this.#o.isLocated(shard, hash);
  }

  #eventRows(activation: Activation, turn: ActorTurn, index: LogIndex, rows: StoreOp[]): void {
    if (turn.events.length === 0) return;
    const bySubject = new Map<string, Omit<ActorEvent, 'subject'>[]>();
    for (const { subject, kind, detail } of turn.events) {
      const lines = bySubject.get(subject);
      if (lines === undefined) bySubject.set(subject, [{ kind, detail }]);
      else lines.push({ kind, detail });
    }
    for (const [subject, events] of bySubject) {
      const key: RowKey = rowKey([keyspace.event, activation.shard, subject, index]);
      const stored: StoredEvents = { atMs: turn.latestMs, actor: activation.kind.kind, key: activation.key, events };
      rows.push({ key, value: encodeRow(runtimeRowVersion, stored) });
    }
  }
}

/** The sender of a notice to a new kind is refused. A stored notice would have no recipient if the deployment were rolled back. */
function requireReadableByAll(gate: KindGate, { kind }: Activation, turn: ActorTurn): void {
  const isWrite = turn.puts.size > 0;
  if (isWrite || turn.commandId !== null) requireKind(gate, kind.kind, isWrite);
  for (const tell of turn.tells) requireKind(gate, tell.kind, false);

  const { newFeature, laterFeature } = turn;
  const refusal =
    (laterFeature && gate.featureRefusal?.(laterFeature.name, laterFeature.since)) ??
    (newFeature === null ? null : gate.featureRefusal?.(newFeature));
  if (refusal != null) throw refusal;
}

function requireKind(gate: KindGate, kind: string, isWrite: boolean): void {
  const refusal = gate.guards(kind) ? gate.refusal(kind, isWrite) : null;
  if (refusal !== null) throw refusal;
}
