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
  /** Sets or moves the timer of that name. It survives restarts and fires once. */
  setTimer(name: string, dueMs: number): void;
  clearTimer(name: string): void;
}

/** The type of an input without an annotation, as in plain JavaScript. */
type Unchecked = any;

/** Synchronous functions by name, each with at most one input. */
type Handlers<Context> = Readonly<Record<string, (context: Context, input: Unchecked) => unknown>>;

/** Turns a handler that returns a promise into a type error. */
type Synchronous<F> = 0 extends 1 & Answer<F>
  ? unknown
  : [Extract<Answer<F>, PromiseLike<unknown>>] extends [never]
    ? unknown
    : 'a handler must be synchronous';

type AllSynchronous<Table> = { readonly [Name in keyof Table]: Synchronous<Table[Name]> };

/** A table that a definition leaves out is inferred as its constraint, which would accept every name. */
type Declared<Table> = string extends keyof Table ? Readonly<Record<symbol, never>> : Table;

type Input<F> = F extends (context: never, ...input: infer I) => unknown
  ? I extends []
    ? [input?: undefined]
    : I
  : never;

type Answer<F> = F extends (...parameters: never) => infer A ? A : never;

/** A kind of actor: the argument and the result of `defineActor`. */
export interface ActorKind<
  C extends Handlers<Turn> = Handlers<Turn>,
  Q extends Handlers<View> = Handlers<View>,
  N extends Handlers<Turn> = Handlers<Turn>,
> {
  /** Stored on disk, so it can never change. */
  readonly name: string;
  readonly commands?: C;
  readonly queries?: Q;
  readonly notices?: N;
  /** Handles every timer of the actor. Unlike `void` alone, the return type rejects an async function. */
  readonly timer?: (turn: Turn, name: string) => void | undefined;
  /** The version of the rows that this code writes, from 1 to 255. Default: 1. */
  readonly rowVersion?: number;
  /** Converts a row of an older version when it is read. Required if `rowVersion` is above 1. */
  readonly upgradeRow?: (value: Unchecked, fromVersion: number, key: readonly (string | number)[]) => unknown;
}

/** The signature of `defineActor`. */
export type DefineActor = <C extends Handlers<Turn>, Q extends Handlers<View>, N extends Handlers<Turn>>(
  definition: ActorKind<C, Q, N> &
    NoInfer<{
      readonly commands?: AllSynchronous<C>;
      readonly queries?: AllSynchronous<Q>;
      readonly notices?: AllSynchronous<N>;
    }>,
) => ActorKind<Declared<C>, Declared<Q>, Declared<N>>;

export interface QueryOptions {
  /** Default: 30,000. */
  readonly timeoutMs?: number | undefined;
}

export interface AskOptions extends QueryOptions {
  /** For 24 hours, a repeated command with this ID returns the first answer and changes nothing, from any node or process. */
  readonly id?: string | undefined;
}

export interface WatchOptions {
  readonly signal?: AbortSignal | undefined;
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
