/**
 * The actor that stores one run of a workflow. It appends events to the history, and starts what the function has decided.
 *
 *     signal, timer, result --> event --> effect "workflow" runs the function --> decision --> effects, timers, calls
 *
 *     'head'            the state
 *     'outcome'         the result or the error
 *     ['history', n]    an event; the numbers keep rising when the run continues
 *     'sweep'           the numbers of the events that are being deleted
 *
 * Guarantees: at most one advance counts at a time, and its decision is stored in the turn that starts its operations. So each operation
 * starts once. An advance that fails stops the run and becomes a dead letter. It changes nothing else.
 */
import type { OperationError } from '../../runtime/base/errors.ts';
import { callMethod, earliestMsField } from '../actor-calls.ts';
import type { ActorKind, EffectFailure, Turn, View } from '../actor-types.ts';
import { badArgument } from '../codes.ts';
import { deleteActor } from '../deletion.ts';
import { actorErrorOf } from '../errors.ts';
import type { HandlerTurn } from '../handler-turn.ts';
import type { RunState, RunStatus } from '../workflow-types.ts';
import { noSuchRun, runEnded, runExists, runName, runStillRunning, tooManySignals } from './codes.ts';
import {
  type Advance,
  advanceEffect,
  batchBytesMax,
  type Decision,
  digestOf,
  encodeForHistory,
  type Ending,
  type HistoryEvent,
  type NewEvent,
  type NewOperation,
  type Outcome,
  outcomeOf,
  type Page,
  sizeOf,
  type StartedOperation,
  type Tally,
} from './history.ts';

export interface RunRules {
  readonly name: string;
  readonly steps: readonly string[];
  readonly signals: readonly string[];
  readonly version: number;
  readonly keepMs: number;
}

interface Head {
  status: RunStatus;
  version: number;
  readonly inputDigest: string;
  readonly startedMs: number;
  endedMs?: number;
  /** The history has the events from `first` to before `next`, and the function has seen those before `seen`. */
  first: number;
  next: number;
  seen: number;
  /** The pending advance, or the one that stopped the run. */
  advancing: string | null;
  /** The advance that saw the events before `seen`. */
  previous: string | null;
  isCancelled: boolean;
  signals: Tally;
  takenSignals: Tally;
}

const pageEventsMax = 200;
const waitingSignalsMax: Tally = { count: 1_000, bytes: 512 * 1024 };
const sweptPerTurn = 500;
const reasonLengthMax = 1_000;
/** How often an expiry is checked again while the clock is in doubt. */
const expiryRetryMs = 3_600_000;
const none: Tally = { count: 0, bytes: 0 };

/** Returns the handlers of a workflow's kind. */
export function runHandlers(rules: RunRules): Omit<ActorKind, 'name'> {
  const runOf = (turn: Turn): Run => new Run(turn as HandlerTurn, rules);
  const messages = {
    start: (turn: Turn, input: unknown) => runOf(turn).start(input),
    signal: (turn: Turn, signal: unknown) => runOf(turn).signal(signal),
    cancel: (turn: Turn, reason: unknown) => runOf(turn).cancel(reason),
  };
  const forSteps = <Handler>(handler: Handler) => Object.fromEntries(rules.steps.map((step) => [step, handler]));

  return {
    commands: {
      ...messages,
      resume: (turn) => runOf(turn).resume(),
      delete: (turn, isForced) => runOf(turn).delete(isForced === true),
    },
    notices: { ...messages, answered: (turn, { id, ...outcome }) => runOf(turn).addOutcome(id as string, outcome) },
    queries: {
      state: (view) => stateOf(view, false),
      outcome: (view) => stateOf(view, true),
    },
    timer: (turn, name) => runOf(turn).timerFired(name),
    results: {
      ...forSteps((turn: Turn, value: unknown, _input: unknown, id: string) =>
        runOf(turn).addOutcome(id, outcomeOf(value, 'result of a step')),
      ),
      [advanceEffect]: (turn: Turn, advance: Advance, page, id) => runOf(turn).advanced(id, page as Page, advance),
    },
    failures: {
      ...forSteps((turn: Turn, error: EffectFailure, _input: unknown, id: string) =>
        runOf(turn).addOutcome(id, { error }),
      ),
      [advanceEffect]: (turn: Turn, error, _page, id) => runOf(turn).stop(id, error),
    },
  };
}

function stateOf(view: View, withResult: boolean): (RunState & { readonly result?: unknown }) | undefined {
  const head = view.get<Head>('head');
  if (head === undefined) return undefined;

  const { status, version, startedMs, endedMs } = head;
  const progress = endedMs === undefined ? head.isCancelled && { isCancelling: true } : { endedMs };
  const state = { id: view.key, status, version, startedMs, ...progress };
  if (status === 'running' || (status === 'completed' && !withResult)) return state;

  const outcome = view.get<Outcome>('outcome')!;
  return 'error' in outcome ? { ...state, error: outcome.error } : { ...state, result: outcome.value };
}

/** A refusal of the library, which the caller gets like one of the application. */
const refusal = (error: OperationError): Error => actorErrorOf(error);

function checked<Result>(check: () => Result): Result {
  try {
    return check();
  } catch (error) {
    throw actorErrorOf(error);
  }
}

/** One turn of a run. */
class Run {
  readonly #turn: HandlerTurn;
  readonly #rules: RunRules;
  readonly #head: Head | undefined;

  constructor(turn: HandlerTurn, rules: RunRules) {
    this.#turn = turn;
    this.#rules = rules;
    this.#head = turn.get<Head>('head');
  }

  get #name(): string {
    return runName(this.#rules.name, this.#turn.key);
  }

  /** The head of a run that still takes events. */
  get #open(): Head | undefined {
    return this.#head?.endedMs === undefined ? this.#head : undefined;
  }

  start(input: unknown): boolean {
    const inputDigest = digestOf(checked(() => encodeForHistory(input, 'input')));
    if (this.#head !== undefined) {
      if (this.#head.inputDigest !== inputDigest) throw refusal(runExists(this.#name));
      return false;
    }

    const head: Head = { status: 'running', inputDigest, startedMs: this.#turn.nowMs, ...this.#emptyHistory(0) };
    this.#add(head, { type: 'start', input, version: head.version });
    return true;
  }

  signal(signal: unknown): void {
    const { name, value } = Object(signal) as { name: string; value: unknown };
    const { signals } = this.#rules;
    if (!signals.includes(name)) {
      throw refusal(
        badArgument('signal', name, signals.join(', ') || 'a name from the option signals of the workflow'),
      );
    }
    checked(() => encodeForHistory(value, 'signal'));
    const head = this.#open;
    if (head === undefined) throw refusal((this.#head === undefined ? noSuchRun : runEnded)(this.#name));

    this.#append(head, { type: 'signal', name, value });
    const exceeds = (measure: keyof Tally): boolean =>
      head.signals[measure] - head.takenSignals[measure] > waitingSignalsMax[measure];
    if (exceeds('count') || exceeds('bytes')) throw refusal(tooManySignals(this.#name));
    this.#advance(head);
  }

  /** Only the first request counts, because a repeated one would interrupt the clean-up. */
  cancel(reason: unknown = ''): boolean {
    if (typeof reason !== 'string') throw refusal(badArgument('reason', reason, 'a string'));
    if (this.#head === undefined) throw refusal(noSuchRun(this.#name));
    const head = this.#open;
    if (head === undefined || head.isCancelled) return false;

    this.#add(head, { type: 'cancel', reason: reason.slice(0, reasonLengthMax).toWellFormed() });
    return true;
  }

  /** Also replaces the advance of a running run, because an operator may have cancelled it. */
  resume(): boolean {
    const head = this.#head;
    if (head === undefined) throw refusal(noSuchRun(this.#name));
    if (head.endedMs !== undefined || head.advancing === null) return false;

    const wasStopped = head.status === 'stopped';
    this.#goOn(head, head.first, null);
    this.#advance(head);
    return wasStopped;
  }

  delete(isForced = false): void {
    if (this.#head === undefined) return;
    if (this.#head.status === 'running' && !isForced) throw refusal(runStillRunning(this.#name));

    deleteActor(this.#turn);
  }

  timerFired(name: string): void {
    const turn = this.#turn;
    if (name === 'sweep') return this.#sweep(...turn.get<[number, number]>('sweep')!);
    if (name !== 'expiry') return this.addOutcome(name, {});

    // A clock that is ahead must not free the ID, with which the run could start again.
    const dueMs = this.#head!.endedMs! + this.#rules.keepMs;
    if (turn[earliestMsField] >= dueMs) this.delete();
    else turn.setTimer('expiry', Math.max(dueMs, turn.nowMs + Math.min(this.#rules.keepMs, expiryRetryMs)));
  }

  addOutcome(id: string, outcome: Outcome): void {
    if (this.#open !== undefined) this.#add(this.#open, { type: 'outcome', id, ...outcome });
  }

  stop(id: string, error: EffectFailure): void {
    if (this.#head?.advancing !== id) return;

    this.#turn.put('outcome', { error });
    this.#turn.put('head', { ...this.#head, status: 'stopped' });
  }

  advanced(id: string, { from, events }: Page, advance: Advance): void {
    const head = this.#head;
    if (head?.advancing !== id) return;

    if (advance === 'unknown') this.#goOn(head, head.first, null);
    else this.#goOn(head, from + events.length, id);
    if (typeof advance === 'string') return this.#advance(head);

    const hasUnseen = head.seen < head.next;
    this.#carryOut(head, advance);
    if (advance.ending !== undefined) this.#end(head, advance.ending);
    else if (hasUnseen || advance.hasMore) this.#advance(head);
    else this.#turn.put('head', head);
  }

  #goOn(head: Head, seen: number, previous: string | null): void {
    if (head.status === 'stopped') this.#turn.delete('outcome');
    Object.assign(head, { status: 'running', advancing: null, seen, previous });
  }

  #carryOut(head: Head, { operations, cleared, takenSignals }: Decision): void {
    head.takenSignals = takenSignals;
    if (operations.length + cleared.length === 0) return;

    for (const id of cleared) this.#turn.clearTimer(id);
    this.#append(head, { type: 'started', operations: operations.map((each) => this.#begin(each)), cleared });
  }

  #begin({ input, actor, timer, ...operation }: NewOperation): StartedOperation {
    const turn = this.#turn;
    const { type, name } = operation;
    if (type === 'step') return { ...operation, id: turn.effect(name, input) };
    if (type === 'command' || type === 'query') {
      const handler = name.slice(actor!.kind.length + 1);
      return { ...operation, id: turn[callMethod]({ ...actor!, role: type, name: handler, input }) };
    }
    if (timer === undefined) return operation;

    const id = turn.newId();
    // The event from which the delay counts may have been stored while a clock was ahead.
    turn.setTimer(id, Math.max(turn.nowMs, Math.min(timer.fromMs, turn.nowMs) + timer.delayMs));
    return { ...operation, id };
  }

  #end(head: Head, ending: Ending): void {
    if (ending.status === 'continued') return this.#continue(head, ending.input, ending.kept);

    const { status, ...outcome } = ending;
    const endedMs = this.#turn.nowMs;
    this.#turn.put('outcome', outcome);
    this.#turn.put('head', { ...head, status, endedMs });
    this.#turn.setTimer('expiry', endedMs + this.#rules.keepMs);
  }

  #continue(head: Head, input: unknown, kept: readonly number[]): void {
    const { first, seen, next } = head;
    const unseen = Array.from({ length: next - seen }, (_, at) => seen + at);
    const carried = [...kept, ...unseen].map((number) => this.#event(number));

    Object.assign(head, this.#emptyHistory(next));
    // A cancellation comes first, so that the function starts no step before it.
    const { cancel = [], signal = [] } = Object.groupBy(carried, ({ type }) => type);
    for (const event of [...cancel, { type: 'start', input, version: head.version } as const, ...signal])
      this.#append(head, event);
    this.#sweep(first, next);
    this.#advance(head);
  }

  #emptyHistory(next: number): Omit<Head, 'status' | 'inputDigest' | 'startedMs'> {
    const { version } = this.#rules;
    const place = { first: next, next, seen: next, advancing: null, previous: null };
    return { version, ...place, isCancelled: false, signals: none, takenSignals: none };
  }

  #event(number: number): HistoryEvent {
    return this.#turn.get<HistoryEvent>(['history', number])!;
  }

  #append(head: Head, given: NewEvent): void {
    const event = { ...given, atMs: this.#turn.nowMs };
    this.#turn.put(['history', head.next++], event);
    if (event.type === 'cancel') head.isCancelled = true;
    if (event.type === 'signal') {
      head.signals = { count: head.signals.count + 1, bytes: head.signals.bytes + sizeOf(event) };
    }
  }

  #add(head: Head, event: NewEvent): void {
    this.#append(head, event);
    this.#advance(head);
  }

  /** Hands the unseen events to the function, unless it is busy or stopped, and stores the head. */
  #advance(head: Head): void {
    head.advancing ??= this.#turn.effect(advanceEffect, this.#page(head));
    this.#turn.put('head', head);
  }

  #page({ previous, seen: from, next }: Head): Page {
    const events: HistoryEvent[] = [];
    let bytes = 0;
    while (from + events.length < next && events.length < pageEventsMax && bytes < batchBytesMax) {
      const event = this.#event(from + events.length);
      events.push(event);
      bytes += sizeOf(event);
    }
    return { previous, from, events, bytes, isLast: from + events.length === next };
  }

  /** Deletes some of these events, and leaves the rest to a timer. They follow those of a sweep that is under way. */
  #sweep(from: number, to: number): void {
    const turn = this.#turn;
    const earlier = turn.get<[number, number]>('sweep');
    const start = earlier?.[0] ?? from;
    const end = Math.min(to, start + sweptPerTurn);
    for (let number = start; number < end; number++) turn.delete(['history', number]);

    if (end < to) {
      turn.put('sweep', [end, to]);
      turn.setTimer('sweep', turn.nowMs);
    } else if (earlier !== undefined) {
      turn.delete('sweep');
      turn.clearTimer('sweep');
    }
  }
}
