/** The public types of workflows. Every name here is a promise for all later releases. */
import type {
  ActorKind,
  Answer,
  AskOptions,
  EffectFailure,
  EffectInput,
  EffectResult,
  Effects,
  Handlers,
  Input,
  Turn,
  Unchecked,
  View,
} from './actor-types.ts';

export interface Signal<Value = Unchecked, Name extends string = string> {
  readonly name: Name;
  readonly value: Value;
}

/** The operations of a workflow's function. It must await nothing else, and use no I/O, clock or randomness. */
export interface Flow<Steps = Effects, SignalName extends string = string, In = Unchecked> {
  /** The ID of the run. */
  readonly id: string;
  /** The time of the latest event that the run has seen. Use it instead of `Date.now()`. */
  readonly nowMs: number;
  /** The `version` of the workflow when this run started or continued. */
  readonly version: number;
  /** The number of steps, sleeps, waits and calls so far. */
  readonly historyLength: number;
  /** Runs an effect, with its retries. Rejects with an `ActorError` if the effect fails permanently. */
  step<Name extends keyof Steps & string>(
    name: Name,
    ...input: EffectInput<Steps[Name]>
  ): Promise<EffectResult<Steps[Name]>>;
  sleep(delayMs: number): Promise<void>;
  /** Takes the oldest signal with one of these names. Resolves with `undefined` after the timeout. */
  waitForSignal<Value = Unchecked>(names: SignalName | readonly SignalName[]): Promise<Signal<Value, SignalName>>;
  waitForSignal<Value = Unchecked>(
    names: SignalName | readonly SignalName[],
    options: { readonly timeoutMs?: number | undefined },
  ): Promise<Signal<Value, SignalName> | undefined>;
  /** Runs a command of an actor exactly once. Rejects with the `ActorError` by which the actor refuses it. */
  ask<C extends Handlers<Turn>, Name extends keyof C & string>(
    kind: ActorKind<C>,
    key: string,
    command: Name,
    ...input: Input<C[Name]>
  ): Promise<Answer<C[Name]>>;
  query<Q extends Handlers<View>, Name extends keyof Q & string>(
    kind: ActorKind<Handlers<Turn>, Q>,
    key: string,
    query: Name,
    ...input: Input<Q[Name]>
  ): Promise<Answer<Q[Name]>>;
  /** Holds a cancellation back until `work` has ended. */
  withoutCancel<Result>(work: () => Promise<Result>): Promise<Result>;
  /** Starts the function again, with a new input and an empty history. Signals that wait are kept. */
  continueWith(input: In): Promise<never>;
}

/** The argument of `defineWorkflow`. */
export interface WorkflowDefinition<In, Result, Steps, SignalName extends string> {
  /** The name of the actor kind that stores the runs. It can never change. */
  readonly name: string;
  /** The results of `defineEffect`, by name. */
  readonly steps?: Steps;
  /** The names of the signals that a run accepts. */
  readonly signals?: readonly SignalName[];
  /** From 1 to 255. Raise it with a change that earlier runs must not see, and test `flow.version`. Default: 1. */
  readonly version?: number;
  /** How long a run is kept after its end. Until then, its ID cannot start another. Default: 7 days. */
  readonly keepMs?: number;
  /** The limit of `flow.historyLength`, up to 100,000. Default: 10,000. */
  readonly historyMax?: number;
  readonly run: (flow: NoInfer<Flow<Steps, SignalName, In>>, input: In) => Promise<Result>;
}

/** A run is `stopped` by a mistake in its code. It keeps its history, and can be resumed. */
export type RunStatus = 'running' | 'stopped' | 'completed' | 'failed' | 'cancelled';

export interface RunState {
  readonly id: string;
  readonly status: RunStatus;
  readonly version: number;
  readonly startedMs: number;
  readonly endedMs?: number;
  /** True from a cancellation until the run ends. */
  readonly isCancelling?: boolean;
  /** Why the run has stopped, failed or been cancelled. */
  readonly error?: EffectFailure;
}

type SignalInput<Name> = { readonly name: Name; readonly value?: unknown };
type Optional<In> = undefined extends In ? [input?: In] : [input: In];

/** The commands of a run, for `flow.ask`. They are also notices, for `turn.tell`. */
type RunCommands<In, SignalName> = {
  readonly start: (turn: Turn, ...input: Optional<In>) => boolean;
  readonly signal: (turn: Turn, signal: SignalInput<SignalName>) => void;
  readonly cancel: (turn: Turn, reason?: string) => boolean;
};

type RunQueries<Result> = {
  readonly state: (view: View) => RunState | undefined;
  readonly outcome: (view: View) => (RunState & { readonly result?: Result }) | undefined;
};

/** The result of `defineWorkflow`: an actor kind, for the option `kinds`. */
export type Workflow<
  In = Unchecked,
  Result = unknown,
  Steps extends Effects = Effects,
  SignalName extends string = Unchecked,
> = ActorKind<RunCommands<In, SignalName>, RunQueries<Result>, RunCommands<In, SignalName>, Steps>;

/** The signature of `defineWorkflow`. */
export type DefineWorkflow = <In, Result, Steps extends Effects = Effects, const SignalName extends string = never>(
  definition: WorkflowDefinition<In, Result, Steps, SignalName>,
) => Workflow<In, Result, Steps, SignalName>;

export interface ResultOptions {
  /** Ends the wait, which then rejects with the reason of the signal. The run continues. */
  readonly signal?: AbortSignal | undefined;
}

/** A handle for one run. After a transient error, each call can be repeated. */
export interface WorkflowRun<In = Unchecked, Result = unknown, SignalName extends string = string> {
  /** Resolves with false if the run exists already. Rejects with `runExists` if it has another input. */
  start(...input: Optional<In>): Promise<boolean>;
  /** Waits for the end of the run, through failovers. Rejects with its error, or with `runStopped`. */
  result(options?: ResultOptions): Promise<Result>;
  /** Stores a signal until the run waits for it. Only with an `id` is a repeated signal ignored. */
  signal(name: SignalName, value?: unknown, options?: AskOptions): Promise<void>;
  /** Asks the run to clean up and end. Resolves with false if it has ended, or was asked before. */
  cancel(reason?: string): Promise<boolean>;
  /** Resolves with `undefined` if there is no such run. */
  state(): Promise<RunState | undefined>;
  /** Lets a stopped run try again. Resolves with false if it was not stopped. */
  resume(): Promise<boolean>;
  /** Deletes the run, which frees its ID. A run that is running needs `force`, does not clean up, and repeats no step. */
  delete(options?: { readonly force?: boolean }): Promise<void>;
}

export interface ListRunsOptions {
  readonly status?: RunStatus | undefined;
  /** Starts after this ID. */
  readonly after?: string | undefined;
}
