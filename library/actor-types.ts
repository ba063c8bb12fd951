/**
 * The public types of `ringpost/runtime`. Every name here is a promise for all later releases. The file imports nothing, so that the
 * declarations of the package expose no internal type.
 */

/** The key of a row. Rows sort by their parts, numbers before strings. A single part needs no array. */
export type Key = string | number | readonly (string | number)[];

export interface Row<T> {
  readonly key: readonly (string | number)[];
  readonly value: T;
}

export interface RangeOptions {
  /** Selects the rows whose keys begin with these parts and have at least one more. Default: all rows of the actor. */
  readonly prefix?: Key | undefined;
  /** Starts after this complete key, in the direction of reading. */
  readonly after?: Key | undefined;
  readonly limit: number;
  readonly reverse?: boolean | undefined;
}

/** Read access to the rows of one actor. It is valid only while the handler runs. Each read returns a copy. */
export interface View {
  /** The key of the actor. */
  readonly key: string;
  /** The time in milliseconds since 1970. Use it instead of `Date.now()`, so that simulations can be replayed. */
  readonly nowMs: number;
  get<T = Unchecked>(key: Key): T | undefined;
  range<T = Unchecked>(options: RangeOptions): Row<T>[];
}

/** One run of a handler. All its changes take effect together, or none does. */
export interface Turn extends View {
  /** Stores JSON data, which may contain `Uint8Array` values. */
  put(key: Key, value: unknown): void;
  delete(key: Key): void;
  /** Returns an ID that is unique in the cluster. */
  newId(): string;
  /** Sends a notice, which the other actor handles exactly once after this turn is committed. */
  tell<N extends Handlers<Turn>, Name extends keyof N & string>(
    kind: ActorKind<Handlers<Turn>, Handlers<View>, N>,
    key: string,
    notice: Name,
    ...input: Input<N[Name]>
  ): void;
  /** Sets or moves the timer of that name. It survives restarts and fires once. Each call replaces the payload. */
  setTimer(name: string, dueMs: number, payload?: Unchecked): void;
  clearTimer(name: string): void;
}

/** The times at which a timer repeats. */
export interface Schedule {
  /** Five fields such as `30 9 * * MON-FRI`, six with the second first, or a name such as `@daily`. */
  readonly cron: string;
  /** An IANA name such as `Europe/Berlin`. Default: `UTC`. */
  readonly timeZone?: string | undefined;
}

/** The turn of a kind that has effects. */
export interface EffectTurn<E = Effects> extends Turn {
  /** Runs the effect at least once after this turn is committed. Returns its idempotency key. */
  effect<Name extends keyof E & string>(name: Name, ...input: EffectInput<E[Name]>): string;
}

export interface EffectContext {
  /** The same in every attempt, and never used for another effect. Pass it to the service that you call. */
  readonly idempotencyKey: string;
  /** Aborted after `timeoutMs`, or when the node stops. */
  readonly signal: AbortSignal;
  /** Counts from 1. */
  readonly attempt: number;
  readonly actorKey: string;
}

/** Work outside the cluster, such as a request to another service. */
export interface Effect<In = Unchecked, Result = unknown> {
  /** An `ActorError` that is not transient fails the effect permanently. Any other error leads to a retry. */
  readonly run: (input: In, context: EffectContext) => Result | PromiseLike<Result>;
  /** The time for one attempt. Default: 30,000. */
  readonly timeoutMs?: number | undefined;
  /** After this many failed attempts, the effect becomes a dead letter. Default: 25. */
  readonly attemptsMax?: number | undefined;
  /** The delay after the first failure. It doubles with each further one. Default: 1,000. */
  readonly backoffMs?: number | undefined;
  /** Default: 600,000, or `backoffMs` if that is more. */
  readonly backoffMsMax?: number | undefined;
  /** The number of attempts that one node runs at a time. Default: 16. */
  readonly concurrency?: number | undefined;
  /** Bounds the attempts of all nodes together. Default: none. */
  readonly limit?: EffectLimit | undefined;
}

/** Bounds on the attempts of one effect in the whole cluster. Further attempts wait. */
export interface EffectLimit {
  /** The number of attempts that run at a time. */
  readonly running?: number | undefined;
  /** The number of attempts that start within any second. */
  readonly perSecond?: number | undefined;
}

/** The last error of an effect that has become a dead letter. It is plain data, so it can be stored. */
export interface EffectFailure {
  readonly code: string;
  readonly message: string;
  readonly data?: Unchecked;
}

/** The signature of `defineEffect`. */
export type DefineEffect = <In = Unchecked, Result = unknown>(effect: Effect<In, Result>) => Effect<In, Result>;

export type Effects = Readonly<Record<string, Effect>>;

export type EffectInput<F> = F extends { readonly run: (...parameters: infer P) => unknown }
  ? P extends []
    ? [input?: undefined]
    : undefined extends P[0]
      ? [input?: P[0]]
      : [input: P[0]]
  : never;

export type EffectResult<F> = F extends { readonly run: infer Run } ? Awaited<Answer<Run>> : never;

type OutcomeHandler<Context, Outcome, F> = (
  turn: Context,
  outcome: Outcome,
  input: EffectInput<F>[0],
  idempotencyKey: string,
) => void | undefined;

/** A kind without effects has the plain `Turn`, which a program may implement in its tests. */
type TurnOf<E> = string extends keyof E ? Turn : EffectTurn<E>;

/** Gives the handlers of a kind with effects the signatures that `ActorKind` has. */
type WithPlainTurn<Table, E> = string extends keyof E
  ? Table
  : { readonly [Name in keyof Table]: (turn: Turn, ...input: Input<Table[Name]>) => Answer<Table[Name]> };

/** The type of an input without an annotation, as in plain JavaScript. */
export type Unchecked = any;

/** Synchronous functions by name, each with at most one input. */
export type Handlers<Context> = Readonly<Record<string, (context: Context, input: Unchecked) => unknown>>;

/** Turns a handler that returns a promise into a type error. */
type Synchronous<F> = 0 extends 1 & Answer<F>
  ? unknown
  : [Extract<Answer<F>, PromiseLike<unknown>>] extends [never]
    ? unknown
    : 'a handler must be synchronous';

type AllSynchronous<Table> = { readonly [Name in keyof Table]: Synchronous<Table[Name]> };

/** A table that a definition leaves out is inferred as its constraint, which would accept every name. */
type Declared<Table> = string extends keyof Table ? Readonly<Record<symbol, never>> : Table;

export type Input<F> = F extends (context: never, ...input: infer I) => unknown
  ? I extends []
    ? [input?: undefined]
    : I
  : never;

export type Answer<F> = F extends (...parameters: never) => infer A ? A : never;

/** A kind of actor: the argument and the result of `defineActor`. */
export interface ActorKind<
  C = Handlers<Turn>,
  Q extends Handlers<View> = Handlers<View>,
  N = Handlers<Turn>,
  E extends Effects = Effects,
> {
  /** Stored on disk, so it can never change. */
  readonly name: string;
  readonly commands?: C;
  readonly queries?: Q;
  readonly notices?: N;
  /** Handles every timer of the actor. Unlike `void` alone, the return type rejects an async function. */
  readonly timer?: (turn: Turn, name: string, payload?: Unchecked) => void | undefined;
  /** The results of `defineEffect`, by name. */
  readonly effects?: E;
  /** Handles the result of the effect of the same name, exactly once. */
  readonly results?: Readonly<Record<string, OutcomeHandler<Unchecked, Unchecked, Effect>>>;
  /** Runs when the effect of the same name becomes a dead letter. */
  readonly failures?: Readonly<Record<string, OutcomeHandler<Unchecked, EffectFailure, Effect>>>;
  /** The version of the rows that this code writes, from 1 to 255. Default: 1. */
  readonly rowVersion?: number;
  /** Converts a row of an older version when it is read. Required if `rowVersion` is above 1. */
  readonly upgradeRow?: (value: Unchecked, fromVersion: number, key: readonly (string | number)[]) => unknown;
}

/** The argument of `defineActor`: an `ActorKind` whose handlers know its effects. */
interface Definition<C, Q, N, E> extends Pick<ActorKind, 'name' | 'rowVersion' | 'upgradeRow'> {
  readonly effects?: E;
  readonly commands?: C;
  readonly queries?: Q;
  readonly notices?: N;
  readonly timer?: (turn: TurnOf<NoInfer<E>>, name: string, payload?: Unchecked) => void | undefined;
  readonly results?: NoInfer<{
    readonly [Name in keyof E]?: OutcomeHandler<EffectTurn<E>, EffectResult<E[Name]>, E[Name]>;
  }>;
  readonly failures?: NoInfer<{ readonly [Name in keyof E]?: OutcomeHandler<EffectTurn<E>, EffectFailure, E[Name]> }>;
}

/** The signature of `defineActor`. */
export type DefineActor = <
  C extends Handlers<TurnOf<E>>,
  Q extends Handlers<View>,
  N extends Handlers<TurnOf<E>>,
  E extends Effects = Effects,
>(
  definition: Definition<C, Q, N, E> &
    NoInfer<{
      readonly commands?: AllSynchronous<C>;
      readonly queries?: AllSynchronous<Q>;
      readonly notices?: AllSynchronous<N>;
    }>,
) => ActorKind<WithPlainTurn<Declared<C>, E>, Declared<Q>, WithPlainTurn<Declared<N>, E>, E>;

export interface QueryOptions {
  /** Default: 30,000. */
  readonly timeoutMs?: number | undefined;
}

export interface AskOptions extends QueryOptions {
  /** For 24 hours, a repeated command with this ID returns the first answer and changes nothing, from any node or process. */
  readonly id?: string | undefined;
  /** The W3C header of the caller's span, which the spans of the command then follow. An invalid value is ignored. */
  readonly traceparent?: string | undefined;
}

export interface WatchOptions {
  readonly signal?: AbortSignal | undefined;
  /** Ends the watch with `notReached` if it can read nothing for this long, as on a node that is cut off. Default: it keeps trying. */
  readonly timeoutMs?: number | undefined;
}

export interface ListOptions {
  /** Starts after this key, which need not exist. */
  readonly after?: string | undefined;
}

/** A handle for one actor, on whichever node it runs. */
export interface Actor<C, Q> {
  /** Runs a command. Resolves when a majority of the replicas have its changes on disk. */
  ask<Name extends keyof C & string>(
    command: Name,
    ...rest: [...Input<C[Name]>, options?: AskOptions]
  ): Promise<Answer<C[Name]>>;
  /** Runs a query, which sees every command that was acknowledged before it. */
  query<Name extends keyof Q & string>(
    query: Name,
    ...rest: [...Input<Q[Name]>, options?: QueryOptions]
  ): Promise<Answer<Q[Name]>>;
  /** Yields the answer of a query, and again whenever it changes. Values between two reads are skipped. */
  watch<Name extends keyof Q & string>(
    query: Name,
    ...rest: [...Input<Q[Name]>, options?: WatchOptions]
  ): AsyncIterable<Answer<Q[Name]>>;
}

/** Access to the actors of a cluster, real or simulated. */
export interface Actors {
  actor<C extends Handlers<Turn>, Q extends Handlers<View>>(kind: ActorKind<C, Q>, key: string): Actor<C, Q>;
}
