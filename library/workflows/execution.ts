/**
 * Runs the function of a workflow against its history.
 *
 * Guarantees:
 * - The function gets one event at a time, and runs until it waits before it gets the next. So parallel branches and races take the
 *   same course in every replay.
 * - An operation that differs from the recorded one fails the advance, before anything is started.
 * - A cancellation is thrown only when no step or call is in flight, and none starts until then. So the function knows what to undo.
 */
import { errorData, OperationError } from '../../runtime/base/errors.ts';
import type { ActorKind } from '../actor-types.ts';
import { requireActor, requireHandler, requireOptions } from '../arguments.ts';
import { badArgument, shown } from '../codes.ts';
import { ActorError, actorErrorOf, failureOf } from '../errors.ts';
import { applicationError, describeThrown } from '../handler-turn.ts';
import { decodeValue } from '../values.ts';
import type { Flow, Signal } from '../workflow-types.ts';
import {
  flowMisused,
  historyMismatch,
  historyTooLong,
  runCancelled,
  runName,
  workflowStalled,
  workflowThrew,
} from './codes.ts';
import {
  batchBytesMax,
  type Decision,
  digestOf,
  encodeForHistory,
  type Ending,
  type HistoryEvent,
  type NewOperation,
  type Operation,
  type Outcome,
  type Page,
  sizeOf,
  type StartedOperation,
  type Tally,
} from './history.ts';

export interface Program {
  readonly name: string;
  readonly steps: readonly string[];
  readonly signals: readonly string[];
  readonly historyMax: number;
  readonly run: (flow: Flow, input: unknown) => Promise<unknown>;
}

/** Calls `resume`, and resolves when all the promise jobs that follow from it have run. */
export type RunJobs = (resume: () => void) => Promise<void>;

type Settlers = Omit<PromiseWithResolvers<unknown>, 'promise'>;

/** An operation whose promise has not settled. */
interface Pending extends Settlers {
  readonly operation: NewOperation;
  /** The signals that end it. */
  readonly names: readonly string[];
}

/** An operation that was not begun, because a cancellation is due. */
interface Held extends Settlers {
  readonly begin: (settlers: Settlers) => void;
}

interface WaitingSignal extends Signal {
  readonly number: number;
  readonly bytes: number;
}

const decidedMax = 200;
/** The mean size that each operation may add to the history. */
const operationBytes = 4 * 1024;
const delayMsMax = 100 * 365 * 86_400_000;
const anyKind = { has: () => true };

export class Execution {
  /** The size of the events so far. */
  bytes = 0;
  readonly #program: Program;
  readonly #id: string;
  readonly #runJobs: RunJobs;
  #nowMs = 0;
  #operations = 0;
  /** The last operations, which the history does not have yet. */
  readonly #unrecorded: Pending[] = [];
  readonly #pending = new Set<Pending>();
  /** The started operations whose outcome or clearing the history does not have yet. */
  readonly #started = new Map<string, Pending>();
  readonly #signals: WaitingSignal[] = [];
  #takenSignals: Tally = { count: 0, bytes: 0 };
  /** A cancellation that has not been thrown, and the operations that began since. */
  #cancel: { readonly number: number; readonly reason: string; readonly held: Held[] } | null = null;
  #cancelError: ActorError | null = null;
  #shields = 0;
  #hasStarted = false;
  #isRunning = false;
  #ending: Ending | undefined;
  #fault: Error | undefined;

  constructor(program: Program, id: string, runJobs: RunJobs) {
    this.#program = program;
    this.#id = id;
    this.#runJobs = runJobs;
  }

  get #name(): string {
    return runName(this.#program.name, this.#id);
  }

  /** @throws {OperationError} the reason to stop the run. The execution is of no further use then. */
  async replay({ from, events, bytes }: Page): Promise<void> {
    this.bytes += bytes;
    for (const [at, event] of events.entries()) {
      if (event.type === 'started') this.#compare(event.operations, event.cleared);
      else await this.#resume(() => this.#take(event, from + at));
      if (this.#isCancelDue) await this.#resume(() => this.#throwCancel());
    }
  }

  /** Returns what the actor must do next. It changes nothing, so it can be repeated. @throws {OperationError} as `replay` */
  decide(): Decision {
    const hasEnded = this.#ending !== undefined;
    if (!hasEnded && this.#pending.size === 0) throw workflowStalled(this.#name);
    if (this.#unrecorded.length > 0) this.#requireRoom();

    const isOver = (each: Pending): boolean => isWait(each) && (hasEnded || !this.#pending.has(each));
    const operations: NewOperation[] = [];
    for (let bytes = 0; operations.length < Math.min(decidedMax, this.#unrecorded.length) && bytes < batchBytesMax;) {
      const next = this.#unrecorded[operations.length]!;
      const { type, name } = next.operation;
      operations.push(isOver(next) ? { type, name } : next.operation);
      bytes += sizeOf(next.operation);
    }

    const over = [...this.#started].filter(([, each]) => isOver(each)).map(([id]) => id);
    const cleared = over.slice(0, decidedMax);
    const hasMore = operations.length < this.#unrecorded.length || cleared.length < over.length;
    const decision = { operations, cleared, hasMore, takenSignals: this.#takenSignals };
    return this.#ending === undefined || hasMore ? decision : { ...decision, ending: this.#withKept(this.#ending) };
  }

  #requireRoom(): void {
    const { historyMax } = this.#program;
    if (this.#operations > historyMax) throw historyTooLong(this.#name, `${historyMax} operations`);

    const bytesMax = Math.max(historyMax * operationBytes, 4 * batchBytesMax);
    if (this.bytes > bytesMax) throw historyTooLong(this.#name, `${bytesMax / 1024} KiB`);
  }

  #withKept(ending: Ending): Ending {
    if (ending.status !== 'continued') return ending;

    const kept = [...this.#signals, ...(this.#cancel === null ? [] : [this.#cancel])].map(({ number }) => number);
    return { ...ending, kept: kept.sort((a, b) => a - b) };
  }

  async #resume(resume: () => void): Promise<void> {
    this.#isRunning = true;
    await this.#runJobs(resume);
    this.#isRunning = false;
    if (this.#fault !== undefined) throw this.#fault;
  }

  #compare(recorded: readonly StartedOperation[], cleared: readonly string[]): void {
    for (const { id, ...operation } of recorded) {
      const at = this.#operations - this.#unrecorded.length + 1;
      const begun = this.#unrecorded.shift();
      const difference = differenceOf(operation, begun?.operation);
      if (difference !== null) throw historyMismatch(this.#name, at, describe(operation), difference);
      if (id !== undefined) this.#started.set(id, begun!);
    }
    for (const id of cleared) this.#started.delete(id);
  }

  #take(event: Exclude<HistoryEvent, { type: 'started' }>, number: number): void {
    this.#nowMs = event.atMs;
    if (event.type === 'start') this.#start(event.input, event.version);
    else if (event.type === 'cancel') this.#cancel = { number, reason: event.reason, held: [] };
    else if (event.type === 'outcome') this.#settle(event.id, event);
    else {
      this.#signals.push({ name: event.name, value: event.value, number, bytes: sizeOf(event) });
      const wait = this.#pending.values().find(({ names }) => names.includes(event.name));
      if (wait !== undefined && this.#ending === undefined) this.#takeSignal(wait);
    }
  }

  #start(input: unknown, version: number): void {
    this.#hasStarted = true;
    const ended = async (): Promise<Ending> => {
      const result = await this.#program.run(this.#flow(version), input);
      return { status: 'completed', value: decodeValue(encodeForHistory(result, 'result')) };
    };
    ended().then(
      (ending) => this.#end(ending),
      (thrown: unknown) => this.#threw(thrown),
    );
  }

  #threw(thrown: unknown): void {
    if (this.#ending !== undefined) return;
    if (!(thrown instanceof ActorError)) return this.#stopAfter(thrown);

    const error = failureOf(errorData(applicationError(thrown)));
    this.#end({ status: thrown === this.#cancelError ? 'cancelled' : 'failed', error });
  }

  #end(ending: Ending): void {
    if (!this.#isRunning) this.#stop(workflowStalled(this.#name));
    this.#ending ??= ending;
  }

  #stopAfter(thrown: unknown): void {
    const run = this.#name;
    this.#stop(
      thrown instanceof OperationError ? flowMisused(run, thrown.data) : workflowThrew(run, describeThrown(thrown)),
    );
  }

  #stop(fault: Error): void {
    this.#fault ??= fault;
  }

  /** An unknown ID belongs to an earlier history of this run. */
  #settle(id: string, outcome: Outcome): void {
    const started = this.#started.get(id);
    this.#started.delete(id);
    if (started === undefined || this.#ending !== undefined || !this.#pending.delete(started)) return;

    if (!('error' in outcome)) return started.resolve(outcome.value);
    const { code, message, data } = outcome.error;
    started.reject(new ActorError(code, message, { data }));
  }

  #takeSignal(wait: Pending): void {
    const at = this.#signals.findIndex(({ name }) => wait.names.includes(name));
    if (at === -1) return;

    const { name, value, bytes } = this.#signals.splice(at, 1)[0]!;
    this.#takenSignals = { count: this.#takenSignals.count + 1, bytes: this.#takenSignals.bytes + bytes };
    this.#pending.delete(wait);
    wait.resolve({ name, value });
  }

  get #holdsOperations(): boolean {
    return this.#cancel !== null && this.#shields === 0;
  }

  get #isCancelDue(): boolean {
    return (
      this.#holdsOperations && this.#hasStarted && this.#ending === undefined && this.#pending.values().every(isWait)
    );
  }

  #throwCancel(): void {
    const { reason, held } = this.#cancel!;
    const interrupted = [...this.#pending, ...held];
    this.#cancel = null;
    this.#cancelError = actorErrorOf(runCancelled(this.#name, reason));
    this.#pending.clear();
    for (const { reject } of interrupted) reject(this.#cancelError);
  }

  #operate(begin: Held['begin']): Promise<never> {
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    // The function may await other operations first.
    promise.catch(() => undefined);
    this.#beginOrHold({ begin, resolve, reject });
    return promise as Promise<never>;
  }

  /** A mistake in `begin` stops the run instead of being thrown, because the function might catch it and take another course. */
  #beginOrHold(held: Held): void {
    const { begin, ...settlers } = held;
    try {
      if (!this.#isRunning) this.#stop(workflowStalled(this.#name));
      else if (this.#holdsOperations) this.#cancel!.held.push(held);
      else if (this.#ending === undefined) begin(settlers);
    } catch (error) {
      this.#stopAfter(error);
    }
  }

  #begin(describeIt: () => NewOperation, namesOf: () => readonly string[] = () => []): Promise<never> {
    return this.#operate((settlers) => {
      const begun: Pending = { ...settlers, names: namesOf(), operation: describeIt() };
      this.#operations++;
      this.#unrecorded.push(begun);
      this.#pending.add(begun);
      if (begun.names.length > 0) this.#takeSignal(begun);
    });
  }

  #timer(what: string, delayMs: number): NonNullable<NewOperation['timer']> {
    if (typeof delayMs === 'number' && delayMs <= delayMsMax)
      return { fromMs: this.#nowMs, delayMs: Math.max(0, delayMs) };
    throw badArgument(what, delayMs, 'a number of milliseconds, up to 100 years');
  }

  #flow(version: number): Flow {
    const { steps, signals } = this.#program;
    const call = (type: 'command' | 'query') => (kind: ActorKind, key: string, name: string, input?: unknown) =>
      this.#begin(() => {
        requireActor(anyKind, kind, key);
        requireHandler(kind, type, name);
        return { type, name: `${kind.name} ${name}`, actor: { kind: kind.name, key }, ...withInput(input, key) };
      });

    const flow = {
      id: this.#id,
      version,
      step: (name: string, input?: unknown) =>
        this.#begin(() => {
          if (!steps.includes(name))
            throw badArgument('step', name, steps.join(', ') || 'a name from the option steps');
          return { type: 'step', name, ...withInput(input) };
        }),
      sleep: (delayMs: number) =>
        this.#begin(() => ({ type: 'sleep', name: '', timer: this.#timer('delay', delayMs) })),
      waitForSignal: (given: string | readonly string[], options: { readonly timeoutMs?: number | undefined } = {}) =>
        this.#begin(
          () => {
            requireOptions(options, ['timeoutMs']);
            const { timeoutMs } = options;
            const timeout = timeoutMs !== undefined && { timer: this.#timer('timeoutMs', timeoutMs) };
            return { type: 'signal', name: [given].flat().toSorted().join(', '), ...timeout };
          },
          () => signalNames(given, signals),
        ),
      ask: call('command'),
      query: call('query'),
      withoutCancel: async <Result>(work: () => Promise<Result>): Promise<Result> => {
        this.#shields++;
        // The work may await them.
        for (const held of this.#cancel?.held.splice(0) ?? []) this.#beginOrHold(held);
        try {
          return await work();
        } finally {
          this.#shields--;
        }
      },
      continueWith: (input: unknown) =>
        this.#operate(() => {
          this.#end({ status: 'continued', input: decodeValue(encodeForHistory(input, 'input')), kept: [] });
        }),
    };
    return Object.defineProperties(flow, {
      nowMs: { get: () => this.#nowMs },
      historyLength: { get: () => this.#operations },
    }) as unknown as Flow;
  }
}

const isWait = ({ operation: { type } }: Pending): boolean => type === 'sleep' || type === 'signal';

/** Copies the input, because the function may change it before the actor gets it. */
function withInput(given: unknown, key = ''): Pick<NewOperation, 'input' | 'digest'> & { readonly digest: string } {
  const encoded = encodeForHistory(given, 'input');
  return { input: decodeValue(encoded), digest: digestOf(encoded, key) };
}

function signalNames(given: string | readonly string[], declared: readonly string[]): readonly string[] {
  const names = [given].flat();
  if (names.length > 0 && names.every((name) => declared.includes(name))) return names;
  throw badArgument('signal', given, declared.join(', ') || 'a name from the option signals');
}

function describe({ type, name }: Operation): string {
  if (type === 'sleep') return 'a sleep';
  return type === 'signal' ? `a wait for ${shown(name)}` : `the ${type} ${shown(name)}`;
}

function differenceOf(recorded: Operation, begun: Operation | undefined): string | null {
  if (begun === undefined) return 'none there';
  if (begun.type !== recorded.type || begun.name !== recorded.name) return describe(begun);
  return begun.digest === recorded.digest ? null : 'another input or key for it';
}
