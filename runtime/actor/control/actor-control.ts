/**
 * Carries out an operator's pause, resume and cancel on the leader of the actor, and finds the busiest actors. It is loaded at the
 * first such request.
 *
 * A cancel removes nothing: each timer, notice or effect becomes a dead letter, in an entry of its own.
 * Leaves to others: checking that all nodes know these rows (`runtime/admin/actor-control.ts`).
 */
import type { Clock } from '../../base/clock.ts';
import { type ErrorData, refused } from '../../base/errors.ts';
import { InvariantError } from '../../base/invariant.ts';
import { sleep } from '../../base/waiting.ts';
import { commandLine } from '../../cli/advice.ts';
import { after, below, joinKey, keyParts, keyspace, type RowKey, rowKey } from '../../store/keys.ts';
import type { ReadableStore } from '../../store/layered-store.ts';
import type { Activation } from '../activation.ts';
import type { Activations } from '../activations.ts';
import type { ActorKind } from '../actor.ts';
import { notLeader, rowDamaged } from '../codes.ts';
import { deadLetterEntry } from '../dead-letters.ts';
import { buryTimer, shownTimerName } from '../dead-timers.ts';
import { sliceMsMax } from '../dispatcher.ts';
import type { ShardLog } from '../log.ts';
import type { ShardState, ShardTable } from '../shard-state.ts';
import type { ActorTurn } from '../turn.ts';
import type { TurnRunner } from '../turn-runner.ts';
import type { Watchers } from '../watchers.ts';
import { type Pauses, pausesPerShardMax } from './pauses.ts';
import { isProtected } from './problems.ts';
import {
  type BusyActor,
  type CancelPage,
  type CancelRequest,
  type ControlRequest,
  type PauseAnswer,
  type SortOfWork,
  turnsOf,
} from './protocol.ts';

export interface ActorControlOptions {
  readonly kinds: ReadonlyMap<string, ActorKind>;
  readonly store: ReadableStore;
  readonly log: ShardLog;
  readonly clock: Clock;
  readonly shards: ShardTable;
  readonly activations: Activations;
  readonly runner: TurnRunner;
  readonly pauses: Pauses;
  readonly watchers: Watchers;
  readonly enqueue: (work: () => void) => void;
  /** Records a committed action in the node's log. */
  readonly done: (what: string, request: ControlRequest) => void;
}

/** One timer, notice or effect. Without a name, it is something that a cancel skips. */
interface Found {
  readonly cursor: string;
  readonly name: string | null;
  readonly cancel: (error: ErrorData) => void;
}

const pageItemsMax = 200;
/** A resume waits this long for the actor to accept commands. A request to another node may take 5 s. */
const openingMsMax = 2_000;
const openingCheckMs = 10;
/** A runaway actor is among the first that a sample meets. */
const sampledActorsMax = 10_000;
const busiestMax = 20;

export class ActorControl {
  readonly #o: ActorControlOptions;

  constructor(options: ActorControlOptions) {
    this.#o = options;
  }

  /** @throws {OperationError} `actorProtected`, `tooManyPauses`, `notLeader` */
  async pause(request: ControlRequest): Promise<PauseAnswer> {
    const { pauses, done } = this.#o;
    const { kind, key, by } = request;
    const answer = await this.#step(request, (activation, state) => {
      if (isProtected(activation.kind)) throw protectedActor(kind);
      if (pauses.countIn(state.shard) >= pausesPerShardMax && pauses.find(state.shard, kind, key) === undefined) {
        throw refused('tooManyPauses', {
          problem: `Shard ${state.shard} has ${pausesPerShardMax} paused actors already.`,
          fix: 'run "ringpost actor paused", and resume some.',
        });
      }
      return this.#answer(activation, pauses.pause(state, { kind, key }, by));
    });
    if (answer.changed) done('paused', request);
    return answer;
  }

  async resume(request: ControlRequest): Promise<PauseAnswer> {
    const { pauses, clock, done } = this.#o;
    const { activation, changed } = await this.#step(request, (found, state) => ({
      activation: found,
      changed: pauses.resume(state, request),
    }));
    if (changed) done('resumed', request);

    const isClosed = (): boolean => pauses.find(activation.shard, request.kind, request.key)?.refusesCommands === true;
    const untilMs = clock.monotonicMs() + openingMsMax;
    while (isClosed() && clock.monotonicMs() < untilMs) await sleep(clock, openingCheckMs);
    return this.#answer(activation, changed);
  }

  /** Cancels or lists one page. @throws {OperationError} `actorProtected`, `actorNotPaused`, `notLeader` */
  async cancel(request: CancelRequest): Promise<CancelPage> {
    const { clock, pauses, done } = this.#o;
    const { kind, key, sort, dryRun, by } = request;
    const error = refused('cancelled', `Cancelled by ${by}.`).data;

    const page = await this.#step(request, (activation): CancelPage => {
      if (isProtected(activation.kind)) throw protectedActor(kind);
      if (sort === 'timers' && activation.kind.control?.protects === 'timers')
        throw protectedTimers(request, pauses.find(activation.shard, kind, key)?.description.isResumed === false);

      const names: string[] = [];
      const untilMs = clock.monotonicMs() + sliceMsMax;
      let cursor = request.after;
      for (let left = pageItemsMax; ; left--) {
        const found = this.#finders[sort](activation, cursor);
        if (found === undefined) return { names, next: null };

        cursor = found.cursor;
        if (found.name !== null && found.name === (request.name ?? found.name)) {
          if (!dryRun) found.cancel(error);
          names.push(found.name);
        }
        if (left === 1 || clock.monotonicMs() > untilMs) return { names, next: cursor };
      }
    });
    if (!dryRun && page.names.length > 0) done(`cancelled ${page.names.length} of the ${sort} of`, request);
    return page;
  }

  /** Counts the turns that are committed within that time. Nothing is counted outside a sample. */
  async busiest(withinMs: number): Promise<BusyActor[]> {
    const { kinds, clock, watchers } = this.#o;
    const shownKey = (kind: string, key: string): string | null =>
      kinds.has(kind) && isProtected(kinds.get(kind)!) ? null : key;
    const counted = new Map<RowKey, BusyActor>();

    const unwatch = watchers.watchTurns(({ prefix, shard, kind: { kind }, key }, { commandId, principal, tells }) => {
      if (!counted.has(prefix) && counted.size < sampledActorsMax) {
        counted.set(prefix, { shard, kind, key: shownKey(kind, key), commands: 0, notices: 0, timers: 0, tells: null });
      }
      const actor = counted.get(prefix);
      if (actor === undefined) return;

      actor[commandId !== null ? 'commands' : principal.id === 'timer' ? 'timers' : 'notices']++;
      const told = tells.at(-1);
      if (told !== undefined) actor.tells = { kind: told.kind, key: shownKey(told.kind, told.key) };
    });
    await sleep(clock, withinMs);
    unwatch();

    return [...counted.values()].sort((a, b) => turnsOf(b) - turnsOf(a)).slice(0, busiestMax);
  }

  readonly #finders: Readonly<Record<SortOfWork, (of: Activation, cursor: string | null) => Found | undefined>> = {
    timers: (activation, cursor) => {
      const stored = this.#nextTimerName(activation, cursor);
      if (stored === undefined) return undefined;

      const now = this.#begin(activation);
      const isSet = now.timerDue(stored) !== undefined && activation.kind.control?.isTimerVoid?.(now, stored) !== true;
      return {
        cursor: stored,
        name: isSet ? shownTimerName(activation.kind, stored) : null,
        cancel: (error) => this.#turn(activation, (turn) => buryTimer(activation.kind, turn, stored, error)),
      };
    },

    notices: ({ shard, kind: { kind }, key }, cursor) => {
      const { pauses, log } = this.#o;
      const pause = pauses.find(shard, kind, key);
      if (pause === undefined) throw notPaused(kind, key);

      const seq = Math.max(pause.first, cursor === null ? 0 : Number(cursor) + 1);
      if (!(seq < pause.next)) return undefined;
      const item = pause.itemAt(seq);
      if (item === undefined) throw rowDamaged(undefined);
      if (item === null || 'timer' in item) return { cursor: String(seq), name: null, cancel: () => undefined };

      const cancel = (error: ErrorData): void =>
        void pause.remove(seq, item, ({ rows, holds }) => {
          const letter = deadLetterEntry(shard, log.lastIndex(shard) + 1, pause.state.time(), item, error);
          pause.append([...letter.rows, ...rows()], [...letter.holds, ...holds]);
        });
      return { cursor: String(seq), name: item.notice.kind, cancel };
    },

    effects: (activation, cursor) => {
      const { control } = activation.kind;
      const effect = control?.nextEffect?.(this.#begin(activation), cursor);
      return (
        effect && {
          cursor: effect.id,
          name: effect.name,
          cancel: (error) => this.#turn(activation, (turn) => control!.cancelEffect!(turn, effect.id, error)),
        }
      );
    },
  };

  /** Includes uncommitted timers, because a loop may give each timer a new name. */
  #nextTimerName({ shard, kind, key, rows }: Activation, cursor: string | null): string | undefined {
    const prefix = rowKey([keyspace.timerName, shard, kind.kind, key]);
    const { end, ...all } = below(prefix);
    const start = cursor === null ? all.start : after(joinKey(prefix, [cursor]));

    let first = this.#o.store.range({ start, end, limit: 1 })[0]?.key ?? end;
    for (const [row, { value }] of rows) if (value !== undefined && row >= start && row < first) first = row;
    return first === end ? undefined : (keyParts(first).at(-1) as string);
  }

  #begin(activation: Activation): ActorTurn {
    return this.#o.runner.begin(activation, { kind: 'operator', id: 'cancel' }, 'cancel');
  }

  #turn(activation: Activation, act: (turn: ActorTurn) => void): void {
    const turn = this.#begin(activation);
    act(turn);
    this.#o.runner.seal(activation, turn);
  }

  #answer({ shard, kind: { kind }, key }: Activation, changed: boolean): PauseAnswer {
    const { store, pauses } = this.#o;
    const exists = [keyspace.state, keyspace.timerName].some(
      (space) => store.range({ ...below(rowKey([space, shard, kind, key])), limit: 1 }).length > 0,
    );
    return { changed, exists, notices: pauses.find(shard, kind, key)?.description.notices ?? 0 };
  }

  /** Acts between two turns. Settles when the result is committed, and a majority has confirmed this leader. */
  #step<Result>(request: ControlRequest, act: (activation: Activation, state: ShardState) => Result): Promise<Result> {
    const { activations, shards, log, enqueue } = this.#o;
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    enqueue(() => {
      try {
        const activation = activations.of(request.kind, request.key);
        const state = shards.of(activation.shard);
        const result = act(activation, state);
        state.gate.afterOrLost(log.lastIndex(state.shard), (isCommitted) => {
          if (isCommitted) state.confirm((isLeader) => (isLeader ? resolve(result) : reject(notLeader())));
          else reject(notLeader());
        });
      } catch (error) {
        if (error instanceof InvariantError) throw error;
        reject(error);
      }
    });
    return promise;
  }
}

const protectedActor = (kind: string) =>
  refused('actorProtected', {
    problem: `Actors of kind "${kind}" cannot be paused or cancelled, because the cluster or its operators depend on them.`,
    fix: 'run "ringpost actor top" to find the actor that keeps it busy.',
  });

const protectedTimers = ({ kind, key }: ControlRequest, isPaused: boolean) =>
  refused('actorProtected', {
    problem: `The timers of kind "${kind}" cannot be cancelled, because accepted data or a deadline waits for them.`,
    fix: !isPaused
      ? `stop them with: ${commandLine('actor pause', [kind, key])}`
      : 'leave the actor paused. Its timers do not run until it is resumed.',
  });

const notPaused = (kind: string, key: string) =>
  refused('actorNotPaused', {
    problem: `Actor ${kind} ${key} is not paused, so no notices wait for it.`,
    fix: `first run: ${commandLine('actor pause', [kind, key])}`,
  });
