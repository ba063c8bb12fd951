/**
 * The contract between an actor and the engine.
 *
 *      ask(ref, command)                                    answer
 *            |                                                ^
 *            v                                                |   output gate: released only when every
 *        [backlog] --> turn: handler(turn, command)           |   entry the turn could have read is committed
 *                        | get / range   see the overlay      |
 *                        | put / delete                       |
 *                        | tell / after / record              |
 *                        v                                    |
 *                   [write-set] --> log entry --> committed --+--> outbox sends, timers, events
 *
 *      query(ref, query): reads committed rows only; answers after a majority has confirmed the leader.
 *
 * A handler is a synchronous function without I/O, promises or its own clock. If it throws, its turn is discarded. An
 * `OperationError` is returned to the caller; any other error is logged and returned as `internal`.
 *
 * `cluster/` decides which node runs an actor. `log.ts` defines how a write-set becomes durable.
 */
import type { KeyPart } from '../store/keys.ts';
import type { ReadableStore } from '../store/layered-store.ts';
import type { KindControl } from './control/protocol.ts';
import type { CommandId, Copies } from './request.ts';
import type { TimeRange } from '../base/time-range.ts';

interface Kinded {
  readonly kind: string;
}

/** The messages that an actor accepts. Each actor declares them in its `protocol.ts` and passes them to `defineActor`. */
export interface Protocol {
  /** Changes the actor. A retry with the same ID takes effect only once. */
  readonly command: Kinded;
  /** Reads committed state. */
  readonly query: Kinded;
  /** A one-way message from another actor, delivered exactly once and in order for each pair of shards. */
  readonly notice: Kinded;
  /** Kind of command or query -> its answer. */
  readonly answers: object;
}

export type AnswerTo<P extends Protocol, M extends Kinded> = M['kind'] extends keyof P['answers']
  ? P['answers'][M['kind']]
  : never;

/** The name of one actor. `protocol` exists for the compiler only. */
export interface ActorRef<P extends Protocol = Protocol> {
  readonly kind: string;
  /** Well-formed text without U+0000 to U+0004, of 1 to 320 bytes; else `badActorKey`. */
  readonly key: string;
  readonly protocol?: P;
}

/** A kind's public handle: `mailboxes.ref(id)`. */
export interface ActorName<P extends Protocol> {
  readonly kind: string;
  ref(key: string): ActorRef<P>;
}

export function defineActor<P extends Protocol>(kind: string): ActorName<P> {
  return { kind, ref: (key) => ({ kind, key }) };
}

/** The identity of the caller. Edges and the admin API set it, and actors authorize by it. */
export interface Principal {
  readonly kind: 'node' | 'operator' | 'account' | 'anonymous';
  readonly id: string;
}

/** An event in the history of a subject, such as a message ID. It is part of the write-set, so it is as durable as the effect. */
export interface ActorEvent {
  readonly subject: string;
  readonly kind: string;
  readonly detail: Readonly<Record<string, string | number | boolean | null>>;
  /** Not stored. The node's log gets one line for each element, with these fields in addition to `detail`. */
  readonly logLines?: readonly ActorEvent['detail'][];
}

/** A body by its content hash (SHA-256, base64url) and its length in bytes. */
export interface BodyRef {
  readonly hash: string;
  readonly sizeBytes: number;
}

export interface RangeQuery {
  /** All rows whose keys begin with these parts and have at least one more. Empty: all rows of the actor. */
  readonly prefix: readonly KeyPart[];
  /** Starts after this key (before it when `reverse`). */
  readonly from?: readonly KeyPart[];
  /** Stops before this key (after it when `reverse`). */
  readonly to?: readonly KeyPart[];
  readonly limit: number;
  readonly reverse?: boolean;
}

export interface ActorRow<T> {
  readonly key: readonly KeyPart[];
  readonly value: T;
}

/** A query's view of the actor's own committed rows. A value that was read must not be modified in place. */
export interface View extends TimeRange {
  readonly key: string;
  readonly principal: Principal;
  get<T>(key: readonly KeyPart[]): T | undefined;
  range<T>(query: RangeQuery): ActorRow<T>[];
  /** Returns the outline that the shard keeps of a body in object storage, or null if it has none. Only queries have it. */
  bodyOutline?(hash: string): Uint8Array | null;
}

/** Some fields of a row. It is valid until that row is written. */
export interface OpenRow<Fields> {
  readonly fields: Fields;
  readonly sizeBytes: number;
  /** Writes the row with these values, and with its other fields as they are. */
  put(fields: Fields): void;
}

/** A command's view and operations. Reads include the writes of earlier turns, whether committed or not. */
export interface Turn extends View {
  /** Ties log lines and events to one request. */
  readonly trace: string;
  /** The command's ID, which is the same in every turn of a chain and in a retry. Null for a notice or a timer. */
  readonly commandId: CommandId | null;
  /** How long this node has been running. */
  readonly uptimeMs: number;
  /** Returns a cluster-unique ID. The IDs of a shard sort by creation, even if a clock goes back. */
  newId(): string;
  put(key: readonly KeyPart[], value: unknown): void;
  delete(key: readonly KeyPart[]): void;
  /** Reads a few fields of an object. For a large row that is much cheaper than `get` and `put`. */
  open<Fields extends object>(
    key: readonly KeyPart[],
    names: readonly (keyof Fields & string)[],
  ): OpenRow<Fields> | undefined;
  /** Sends a notice after this turn is committed. `bodies` stay referenced until it is delivered. */
  tell<P extends Protocol>(ref: ActorRef<P>, notice: P['notice'], bodies?: readonly BodyRef[]): void;
  /**
   * Sets (or moves) the timer of that name. It survives restarts and fires once, when `nowMs` reaches `dueMs`. If the clock goes
   * back, it keeps its delay instead. So a handler checks its deadline against `earliestMs` before a step that cannot be undone.
   */
  setTimer(name: string, dueMs: number): void;
  clearTimer(name: string): void;
  record(event: ActorEvent): void;
  /**
   * After this turn is committed, notifies the watchers of the kind that the actor has work for an outside party (a courier).
   * The announcement is not stored, so a timer must repeat it. After a crash, watchers are notified of every actor whose timer
   * is due soon.
   */
  announce(): void;
  /** Holds a reference to a body until `releaseBody` is called with the same tag. */
  holdBody(body: BodyRef, tag: string): void;
  releaseBody(hash: string, tag: string): void;
  /** The remaining read budget in rows. Bulk work should stop early and return `Continue`. */
  readonly rowsLeft: number;
  /** True in a continued turn while other actors have commands. Bulk work should then do less. */
  readonly isContended?: boolean;
}

/**
 * Returned by a handler instead of an answer: commit this turn, let other commands run, then run `command`. If a crash or a
 * leader change interrupts the chain, a retry restarts it from the first command. Each turn must therefore be idempotent, or
 * record its progress in a row keyed by `commandId`.
 */
export class Continue<C> {
  readonly command: C;
  constructor(command: C) {
    this.command = command;
  }
}

/** Like `Continue`, but the next turn may run before this one is committed (`chain-pacer.ts`). The answer still waits for all. */
export class ContinueAhead<C> extends Continue<C> {}

/** A kind of actor. `A` is the in-memory state of an activation. It can be dropped at any time, so it is never authoritative. */
export interface ActorKind<P extends Protocol = Protocol, A = unknown> {
  readonly kind: string;
  /** Version given to rows written now (0 … 255). */
  readonly rowVersion: number;
  /** The reason why its timer destroys no data. A kind with a timer needs this, or a test of its way back. */
  readonly harmless?: string;
  /** Converts a row of an older version to `rowVersion`. Required when `rowVersion` is 2 or more. */
  upgradeRow?(value: unknown, fromVersion: number, key: readonly KeyPart[]): unknown;
  /**
   * Rows with counters whose values clients remember, by the first part of their key. An unsafe recovery can lose the latest
   * values, so each function advances its row far enough that no value is issued twice. It may be applied more than once.
   * The functions run in this order. `get` reads a row of the same actor that a later function advances.
   */
  readonly leaps?: Readonly<Record<string, (row: never, get: (key: readonly KeyPart[]) => unknown) => unknown>>;
  /**
   * True for the kinds of command that are accepted on a full disk: deletions, and the small steps that lead to one or let a node
   * start. Default: none. Queries, timers and notices without bodies always run. A command that brings a body never does.
   */
  readonly runsOnFullDisk?: ((commandKind: string, command?: Kinded) => boolean) | undefined;
  /**
   * True for the commands that a majority acknowledges at any durability level (`durability.ts`), because the operator needs them
   * while a region is lost. They must store no user data. Default: none.
   */
  readonly needsOnlyMajority?: ((command: { readonly kind: string }) => boolean) | undefined;
  /**
   * Returns since when the actor has held the body with that tag, if it knows. It dates the bodies that exist when object
   * storage is turned on. Default: they count as new.
   */
  bodyHeldSinceMs?(view: View, tag: string): number | undefined;
  /** Creates the in-memory state of a new activation. */
  activate?(): A;
  /** Called after a handler was interrupted. Its `finally` blocks have not run. */
  interrupted?(): void;
  /**
   * Lets a command or a timer be abandoned and run again when it needs rows from the disk, so that other actors do not wait for
   * them. Its handlers must change nothing but the turn.
   */
  readonly defersColdTurns?: boolean;
  /** Keeps an idle activation for at least this long, unless the node has too many. */
  readonly idleMsMin?: number;
  /** True for a row that must not stay in memory between turns. The cache limits only the number of rows. */
  isLargeRow?(value: unknown): boolean;
  /**
   * True for a row that can be built again from other data. If it is corrupt, it reads as null instead of failing the turn. A backup
   * stores that null, and so does the scrub of a shard with one replica.
   */
  isDerivedRow?(key: readonly KeyPart[]): boolean;
  /**
   * The terms by which `term-search.ts` finds an actor, for its rows by the first part of their key. The terms of a value must be
   * the same in every version of the program.
   */
  readonly indexedRows?: Readonly<Record<string, (row: never) => readonly string[]>>;
  /** False for an actor that lists leave out, because it has only bookkeeping rows. Default: true. */
  readonly isListed?: (store: ReadableStore, shard: number, key: string) => boolean;
  /** How an operator's pause and cancel treat the kind. */
  readonly control?: KindControl;
  command(turn: Turn, command: P['command'], activation: A): unknown;
  query(view: View, query: P['query']): unknown;
  notice?(turn: Turn, notice: P['notice'], activation: A): void;
  timer?(turn: Turn, name: string, activation: A): void;
  /**
   * Corrects the times in the actor's rows after a clock has gone back. It must change nothing when it is repeated, and lose
   * nothing if the clock is now behind. Returns a cursor to continue from in another turn.
   */
  repairTimes?(turn: Turn, cursor: string | null, activation: A): string | void;
}

export interface BodyAttachment {
  readonly hash: string;
  readonly bytes: Uint8Array;
  /** True if `bytes` and `checksum` are those of `compressBody`. Only the core thread sees such a body. */
  readonly isCompressed?: boolean;
  /** True if the engine owns the buffer and may detach it after writing it. */
  readonly isOwn?: boolean;
  /** From `hashBody` or `verifyBody`. With it, other nodes need not compute the hash. */
  readonly checksum?: number | null;
  /** The node that sent the command and keeps these bytes until it is answered. Its replica gets the entry without them. */
  readonly keptBy?: string | null;
}

export interface AskOptions {
  readonly principal: Principal;
  readonly trace?: string;
  /** After this time the caller gets `deadlinePassed` (transient), but the command may still take effect. Default: 30 s. */
  readonly timeoutMs?: number;
  /** Bodies that the command references and that the store may not have yet. */
  readonly bodies?: readonly BodyAttachment[];
  /** Called with the replica count of a command's entry before the promise settles. */
  readonly onCopies?: (copies: Copies) => void;
  /**
   * For queries only: read from a nearby replica without confirming that it is current. The result may be stale. The callback
   * receives a time (ms since 1970); the result includes everything committed before it.
   */
  readonly local?: (asOfMs: number) => void;
  /**
   * For queries only: across regions or under load, accept an answer from a replica that was complete at most a second ago.
   * The callback is called only for such an answer. Any other answer is confirmed as usual. See `read-recent.ts`.
   */
  readonly recent?: (asOfMs: number) => void;
}

/** The interface through which edges and tools call actors. It is the same in the core and in a worker. */
export interface Actors {
  /** @throws {OperationError} the actor's refusal, or a transient error after which the command may or may not have run */
  ask<P extends Protocol, const C extends P['command']>(
    ref: ActorRef<P>,
    command: C,
    options: AskOptions,
  ): Promise<AnswerTo<P, C>>;
  query<P extends Protocol, const Q extends P['query']>(
    ref: ActorRef<P>,
    query: Q,
    options: AskOptions,
  ): Promise<AnswerTo<P, Q>>;
}
