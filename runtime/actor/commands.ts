/**
 * Runs commands: queues them in bounded backlogs, deduplicates them by ID, and releases their answers through the output gate.
 *
 * A turn that writes no entry answers from what it read, so a majority must first confirm that this node is still the leader.
 * When the shard is lost, waiting callers get `notLeader`. The outcome is then unknown, and a retry with the same ID at the
 * new leader resolves it.
 *
 * A turn that waits for the disk returns to the front of its backlog, so an actor's commands still run in order.
 */
import type { Clock } from '../base/clock.ts';
import { errorData, OperationError } from '../base/errors.ts';
import type { LogIndex } from '../base/ids.ts';
import { InvariantError } from '../base/invariant.ts';
import { CorruptRowError } from '../codec/row.ts';
import { DeferrableRead, deferred } from '../store/cold-reads.ts';
import type { Activation } from './activation.ts';
import type { Activations } from './activations.ts';
import { Continue, ContinueAhead } from './actor.ts';
import { ChainPacer } from './chain-pacer.ts';
import { actorPaused, busy, commandSettled, deadlinePassed, isRowDamaged, notLeader, rowDamaged } from './codes.ts';
import type { Pauses } from './control/pauses.ts';
import type { EngineReports } from './engine.ts';
import type { ShardLog } from './log.ts';
import type { CommandRequest, Outcome, Settle } from './request.ts';
import type { ShardState, ShardTable } from './shard-state.ts';
import type { TurnRunner } from './turn-runner.ts';

export interface CommandLimits {
  readonly backlogCommandsMax: number;
  readonly shardBacklogCommandsMax: number;
  readonly pendingBytesMax: number;
  readonly turnMsWarn: number;
}

export interface CommandsOptions {
  readonly activations: Activations;
  readonly shards: ShardTable;
  readonly log: ShardLog;
  readonly clock: Clock;
  readonly limits: CommandLimits;
  readonly runner: TurnRunner;
  readonly pauses: Pauses;
  readonly makeReady: (activation: Activation) => void;
  readonly prefer: (activation: Activation) => void;
  readonly reports: Pick<EngineReports, 'bug' | 'turn' | 'slow'>;
}

/** Runs a handler, or returns `deferred` if its turn was abandoned and will start again. */
type Attempt = (handle: () => unknown) => unknown;

const atOnce: Attempt = (handle) => handle();

/** A multi-turn command in progress. */
interface Chain {
  /** The callers that have retried it since it started. */
  readonly retries: Settle[];
  pacer?: ChainPacer;
}

/** Chains run ahead of their commits only within this share of `pendingBytesMax`, so that they never pause the node. */
const aheadShare = 1 / 16;
/** Chains give way for this long after a turn of another actor. */
const contendedMs = 100;

export class Commands {
  readonly #o: CommandsOptions;
  /** By command ID. */
  readonly #chains = new Map<string, Chain>();

  constructor(options: CommandsOptions) {
    this.#o = options;
  }

  /** Puts a command into its actor's backlog. `settle` is called exactly once, unless the node dies. */
  take(request: CommandRequest, settle: Settle): void {
    const { activations, shards, clock, limits } = this.#o;
    let activation: Activation;
    try {
      activation = activations.of(request.kind, request.key);
    } catch (error) {
      settle({ ok: false, error: errorData(error) });
      return;
    }
    const state = shards.of(activation.shard);
    if (activation.backlog.length >= limits.backlogCommandsMax) {
      settle({ ok: false, error: busy(`${request.kind} ${request.key}`).data });
      return;
    }
    if (state.backlogCommands >= limits.shardBacklogCommandsMax) {
      settle({ ok: false, error: busy(`shard ${activation.shard}`).data });
      return;
    }
    const deadlineMs = clock.monotonicMs() + request.timeoutMs;
    this.#enqueue(activation, state, (attempt) => this.#begin(activation, state, request, deadlineMs, settle, attempt));
    if (request.principal.kind === 'account') this.#o.prefer(activation);
  }

  /** Drains the backlog of an actor whose shard was lost. Each command detects the loss and settles with `notLeader`. */
  lost(activation: Activation): void {
    for (const run of activation.backlog.splice(0)) run();
  }

  #enqueue(activation: Activation, state: ShardState, step: (attempt: Attempt) => void): void {
    const run = (): void => step(attempt);
    const attempt = activation.kind.defersColdTurns === true ? this.#deferrable(activation, state, run) : atOnce;
    state.backlogCommands++;
    activation.backlog.push(run);
    this.#o.makeReady(activation);
  }

  #deferrable(activation: Activation, state: ShardState, run: () => void): Attempt {
    // Not the key, under which the actor's queries load their rows: a command must not wait behind all of them.
    const read = new DeferrableRead(activation.prefix);
    return (handle) => {
      const answer = read.attempt(handle, () => {
        activation.awaitsDisk = false;
        this.#o.makeReady(activation);
      });
      if (answer !== deferred) return answer;

      activation.awaitsDisk = true;
      state.backlogCommands++;
      activation.backlog.unshift(run);
      return deferred;
    };
  }

  /** Runs the first turn of a command, unless the command is already in progress or finished. */
  #begin(
    activation: Activation,
    state: ShardState,
    request: CommandRequest,
    deadlineMs: number,
    settle: Settle,
    attempt: Attempt,
  ): void {
    state.backlogCommands--;
    if (!state.isServed) return settle(ledElsewhere);
    const again = this.#chains.size === 0 ? undefined : this.#chains.get(chainName(request.id));
    if (again !== undefined) {
      again.retries.push(settle);
      return;
    }
    if (this.#o.clock.monotonicMs() > deadlineMs) {
      settle({ ok: false, error: deadlinePassed().data });
      return;
    }
    const known = state.dedup.lookup(request.id);
    if (known.state === 'known') {
      // Return the recorded answer, but only after its effect is durable.
      const { answer, index } = known;
      const { log } = this.#o;
      state.gate.afterOrLost(log.lastIndex(activation.shard), (isCommitted) =>
        settle(isCommitted ? { ok: true, answer, copies: log.copies(activation.shard, index) } : ledElsewhere),
      );
      return;
    }
    if (known.state === 'elsewhere') return settle(ledElsewhere);
    if (known.state === 'settled') {
      settle({ ok: false, error: commandSettled().data });
      return;
    }
    const isPaused = this.#o.pauses.find(state.shard, request.kind, request.key)?.refusesCommands === true;
    const command = isPaused ? activation.kind.control?.whilePaused?.(request.command) : request.command;
    if (command == null) {
      const refusal: Outcome = { ok: false, error: actorPaused(request.kind).data };
      return this.#answerAfter(state, this.#o.log.lastIndex(state.shard), refusal, false, settle, undefined);
    }
    this.#run(activation, state, request, command, settle, attempt);
  }

  /** @param chain present in a continued turn */
  #run(
    activation: Activation,
    state: ShardState,
    request: CommandRequest,
    command: { readonly kind: string },
    settle: Settle,
    attempt: Attempt,
    chain?: Chain,
  ): void {
    const { log, clock, limits } = this.#o;
    const begunMs = clock.monotonicMs();
    try {
      const result = this.#turn(activation, state, request, command, chain !== undefined, attempt);
      if (result === undefined) return;
      const { index, answer, isRecorded } = result;
      if (answer instanceof Continue) this.#goOn(activation, request, index, answer, settle, chain ?? { retries: [] });
      else {
        if (chain !== undefined) this.#chains.delete(chainName(request.id));
        this.#answerAfter(state, index, { ok: true, answer }, isRecorded, settle, chain);
      }
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      if (chain !== undefined) this.#chains.delete(chainName(request.id));
      // A refusal may also depend on uncommitted state, so it waits at the gate like any answer.
      const refusal: Outcome = { ok: false, error: this.#refusal(activation, command, error) };
      this.#answerAfter(state, log.lastIndex(activation.shard), refusal, false, settle, chain);
    }
    const tookMs = clock.monotonicMs() - begunMs;
    this.#o.reports.turn(tookMs);
    if (tookMs > limits.turnMsWarn) this.#o.reports.slow(activation.kind.kind, command.kind, tookMs);
  }

  /**
   * Schedules the next turn of a chain. A started chain ignores its deadline, because stopping would leave it half done. The
   * next turn waits for the previous commit or for the pacer, so that other messages never queue behind an entire chain on the way
   * to disk.
   */
  #goOn(
    { shard, prefix }: Activation,
    request: CommandRequest,
    index: LogIndex,
    next: Continue<unknown>,
    settle: Settle,
    chain: Chain,
  ): void {
    this.#chains.set(chainName(request.id), chain);
    const state = this.#o.shards.of(shard);
    const command = next.command as { readonly kind: string };
    const failAsLost = (): void => {
      this.#chains.delete(chainName(request.id));
      tell(ledElsewhere, settle, chain);
    };
    const enqueue = (): void => {
      if (!state.isServed) return failAsLost();
      // The earlier activation may have been evicted while it was idle.
      const activation = this.#o.activations.of(request.kind, request.key);
      this.#enqueue(activation, state, (attempt) => {
        state.backlogCommands--;
        if (!state.isServed) return failAsLost();
        this.#run(activation, state, request, command, settle, attempt, chain);
      });
    };
    if (!(next instanceof ContinueAhead)) return state.gate.afterOrLost(index, enqueue);

    // The shard must not count as drained between two turns.
    state.backlogCommands++;
    chain.pacer ??= this.#newPacer(state, prefix);
    chain.pacer.schedule(index, () => {
      state.backlogCommands--;
      enqueue();
    });
  }

  #newPacer({ gate }: ShardState, prefix: string): ChainPacer {
    const { clock, log, limits } = this.#o;
    return new ChainPacer({
      clock,
      gate,
      log,
      hasRoom: () => log.pendingBytes < aheadShare * limits.pendingBytesMax,
      isContended: () => this.#isContended(prefix),
    });
  }

  #isContended(prefix: string): boolean {
    return this.#o.clock.monotonicMs() - this.#o.runner.otherTurnMs(prefix) < contendedMs;
  }

  #turn(
    activation: Activation,
    state: ShardState,
    request: CommandRequest,
    command: { readonly kind: string },
    isContinued: boolean,
    attempt: Attempt,
  ) {
    const { runner } = this.#o;
    const { id, settledBelow, bodies } = request;
    const turn = runner.begin(activation, request.principal, request.trace, id);
    turn.isContended = isContinued && this.#isContended(activation.prefix);
    const answer = attempt(() => {
      const result = runner.handle(activation, { role: 'command', message: command }, () =>
        activation.kind.command(turn, command, activation.volatile),
      );
      runner.requireBodyHeads(turn);
      return result;
    });
    if (answer === deferred) return undefined;
    // Only a command that had an effect needs a dedup record. Repeating any other command is harmless.
    const isRecorded = !(answer instanceof Continue) && (isContinued || turn.hasChanges);
    try {
      const rows = isRecorded ? state.dedup.record(id, settledBelow, answer, turn.latestMs) : undefined;
      const index = runner.seal(activation, turn, rows === undefined ? { bodies } : { bodies, rows });
      return { index, answer, isRecorded };
    } catch (error) {
      // The handler's in-memory state assumes that the turn was kept.
      activation.resetVolatile();
      throw error;
    }
  }

  /** @param isOwn true if this turn wrote entry `index`, whose commit then proves that this node was the leader */
  #answerAfter(
    state: ShardState,
    index: LogIndex,
    outcome: Outcome,
    isOwn: boolean,
    settle: Settle,
    chain: Chain | undefined,
  ): void {
    state.gate.afterOrLost(index, (isCommitted) => {
      if (!isCommitted) return tell(ledElsewhere, settle, chain);
      const known: Outcome = outcome.ok
        ? { ok: true, answer: outcome.answer, copies: this.#o.log.copies(state.shard, index) }
        : outcome;
      if (isOwn) tell(known, settle, chain);
      else state.confirm((isLeader) => tell(isLeader ? known : ledElsewhere, settle, chain));
    });
  }

  #refusal(activation: Activation, command: { readonly kind: string }, error: unknown): ReturnType<typeof errorData> {
    if (isRowDamaged(error)) {
      // If another replica has the row, leadership moves there.
      this.#o.shards.of(activation.shard).damaged(`a row of ${activation.kind.kind} ${activation.key}`, error);
    }
    if (error instanceof OperationError) return error.data;
    activation.resetVolatile();
    this.#o.reports.bug(`${activation.kind.kind} ${command.kind}`, error);
    return errorData(error instanceof CorruptRowError ? rowDamaged(error) : error);
  }
}

const chainName = ({ caller, seq }: CommandRequest['id']): string => `${caller} ${seq}`;

/** Created once, because thousands of callers may receive it at the same time. */
export const ledElsewhere: Outcome = { ok: false, error: notLeader().data };

function tell(outcome: Outcome, settle: Settle, chain: Chain | undefined): void {
  settle(outcome);
  if (chain !== undefined) for (const other of chain.retries) other(outcome);
}
