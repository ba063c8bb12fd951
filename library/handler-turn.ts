/**
 * Runs one handler of an application, with a `View` or `Turn` that guards the engine's own.
 *
 * Every argument is checked before the engine sees it. The first operation that fails also fails the turn, even if the handler
 * catches the error: otherwise a debit could commit without the notice that carries its credit.
 */
import { isNativeError, isPromise } from 'node:util/types';
import type { View as EngineView } from '../runtime/actor/actor.ts';
import { isRowDamaged, turnTooLarge } from '../runtime/actor/codes.ts';
import type { ActorTurn as EngineTurn } from '../runtime/actor/turn.ts';
import { OperationError } from '../runtime/base/errors.ts';
import { InvariantError } from '../runtime/base/invariant.ts';
import { limits } from '../runtime/base/limits.ts';
import type { KeyPart } from '../runtime/store/keys.ts';
import { type ActorCall, callMethod, type CallNotice, earliestMsField } from './actor-calls.ts';
import { keyBytes, requireActor, requireHandler, requireName, requireOptions, rowKeyParts } from './arguments.ts';
import {
  applicationCodePrefix,
  asyncHandler,
  badArgument,
  badValue,
  callInHandler,
  handlerFailed,
  kindNotListed,
  rowTooNew,
  shown,
  turnEnded,
  unknownHandler,
} from './codes.ts';
import { deleteMethod, startGeneration } from './deletion.ts';
import { addEffect, hasEffect } from './effect-rows.ts';
import { ActorError, actorErrorOf, payloadOf } from './errors.ts';
import type { ActorKind, EffectTurn, Key, RangeOptions, Row, Schedule, View } from './actor-types.ts';
import {
  newSchedule,
  payloadTable,
  putSchedule,
  putTimerPayload,
  type ScheduledTimer,
  scheduledTimer,
  setScheduleMethod,
} from './schedule-rows.ts';
import { generationOf, rowTableOf, storedTimerName } from './generations.ts';
import { decodeValue, type Encoded, encodedBytes, encodeValue } from './values.ts';

/** The version is not the engine's, which stops the node at a newer row. Such a row is normal in a rolling deployment. */
export type StoredRow = readonly [version: number, value: Encoded];

/** A command, query or notice as the engine carries it. */
export interface Message {
  readonly kind: string;
  readonly input: Encoded;
  readonly id?: string;
}

const writeBytesMax = 2 * 1024 * 1024;
const writesMax = 10_000;
const effectsMax = 1_000;
const readBytesMax = 64 * 1024 * 1024;
/** A range is read in pages, so that large rows exhaust the budget before they exhaust the memory. */
const pageRows = 128;
/** The last time that a `Date` can hold. */
const dueMsMax = 8.64e15;
/** An error must fit the limits of `cluster/rpc/wire.ts`. */
const codeLengthMax = 60;
const messageLengthMax = 2_000;

/** Returns the payload of a timer, or undefined. */
export const timerPayload = (view: Pick<EngineView, 'get'>, storedName: string): unknown =>
  decodeValue(view.get<[Encoded]>([payloadTable, storedName])?.at(-1) ?? '');

/** Removes the payload of a timer, and returns it. */
export function takeTimerPayload(turn: EngineTurn, storedName: string): Encoded {
  const row = turn.peek<[Encoded]>([payloadTable, storedName]);
  if (row !== undefined) turn.delete([payloadTable, storedName]);
  return row?.at(-1) ?? '';
}

/** Removes the payload and the schedule of a timer that becomes a dead letter, and returns them. */
export function takeTimer(turn: EngineTurn, storedName: string): Encoded | ScheduledTimer {
  const scheduled = scheduledTimer(turn, storedName);
  const payload = takeTimerPayload(turn, storedName);
  return scheduled ?? payload;
}

let running: HandlerRun | null = null;

export function forgetInterruptedHandler(): void {
  running = null;
}

/** A call from a handler would re-enter the engine, and would take effect even if the turn did not. */
export function refuseInHandler(refusal: () => Error = callInHandler): void {
  running?.guard(() => {
    throw refusal();
  });
}

export class HandlerRun {
  readonly kind: ActorKind;
  /** The generation of the actor, once it has been read. */
  generation: number | undefined;
  readonly #role: string;
  readonly #name: string;
  #failure: { readonly error: unknown } | undefined;

  constructor(kind: ActorKind, role: string, name: string) {
    this.kind = kind;
    this.#role = role;
    this.#name = name;
  }

  get description(): string {
    return `${this.#role} ${shown(this.#name)} of "${this.kind.name}"`;
  }

  /** Returns the encoded answer. @throws {OperationError} if the turn must be discarded */
  static complete(run: HandlerRun, handler: () => unknown): Encoded {
    running = run;
    try {
      const answer = handler();
      if (discardsPromise(answer)) throw asyncHandler(run.description);
      const encoded = run.#role === 'command' || run.#role === 'query' ? encodeValue(answer, 'answer') : '';
      if (run.#failure !== undefined) throw run.#failure.error;
      return encoded;
    } catch (error) {
      throw run.#refusal(run.#failure === undefined ? error : run.#failure.error);
    } finally {
      running = null;
    }
  }

  guard<Result>(operation: () => Result): Result {
    if (running !== this) throw actorErrorOf(turnEnded());
    try {
      return operation();
    } catch (error) {
      // Before any call, because the error may be a stack overflow.
      this.#failure ??= { error };
      throw actorErrorOf(error);
    }
  }

  #refusal(thrown: unknown): Error {
    // The engine reports a stack overflow during the decoding of an intact row as corruption, and would replace the replica.
    const decoding = isRowDamaged(thrown) ? ((thrown as Error).cause as Error | undefined)?.cause : undefined;
    const error = decoding instanceof RangeError ? decoding : thrown;
    if (error instanceof OperationError || error instanceof InvariantError) return error;
    if (!(error instanceof ActorError)) return handlerFailed(this.description, describeThrown(error), error);
    return applicationError(error);
  }
}

/** Converts an error of the application to the form that the runtime carries, or to the reason why it is invalid. */
export function applicationError(error: ActorError): OperationError {
  const { code, transient, message } = error;
  if (typeof code !== 'string' || code === '' || code.length > codeLengthMax) {
    return badArgument('code of an ActorError', code, `a string of 1 to ${codeLengthMax} characters`);
  }

  try {
    const text = shortened(message);
    return new OperationError({ code: applicationCodePrefix + code, transient, text, ...payloadOf(error) }, error);
  } catch (invalid) {
    return invalid instanceof OperationError ? invalid : badValue('error.data', 'unreadable');
  }
}

/** Returns true for a promise. It will probably reject with `turnEnded`, which must not end the process. */
function discardsPromise(value: unknown): boolean {
  if (typeof (value as { then?: unknown } | null | undefined)?.then !== 'function') return false;
  if (isPromise(value)) value.catch(() => undefined);
  return true;
}

const shortened = (text: string): string => text.slice(0, messageLengthMax).toWellFormed();

/** Includes the top stack frame, because the caller may be on another node. */
export function describeThrown(error: unknown): string {
  if (!isNativeError(error)) return shown(error);
  const frame = /^ +(at .*:\d+\)?)$/m.exec(error.stack ?? '')?.[1];
  const isForeign = error.name === 'ActorError' && !(error instanceof ActorError);
  const name = isForeign ? 'an ActorError of another package, or of a copy of Ringpost before 0.4.0' : error.name;
  return shortened(`${name}: ${error.message}${frame === undefined ? '' : `, ${frame}`}`);
}

const generationIn = (run: HandlerRun, view: EngineView): number => (run.generation ??= generationOf(view));

/** Returns the parts of a stored key. The limit on its size is the same in every generation. */
function storedKey(run: HandlerRun, view: EngineView, key: Key, partsMin?: number): KeyPart[] {
  const parts = rowKeyParts(rowTableOf(0), key, partsMin);
  parts[0] = rowTableOf(generationIn(run, view));
  return parts;
}

export class HandlerView implements View {
  readonly key: string;
  readonly nowMs: number;
  readonly #run: HandlerRun;
  readonly #view: EngineView;
  #readBytes = 0;

  constructor(run: HandlerRun, view: EngineView) {
    this.key = view.key;
    this.nowMs = view.nowMs;
    this.#run = run;
    this.#view = view;
  }

  get<T>(key: Key): T | undefined {
    return this.#run.guard(() => {
      const parts = storedKey(this.#run, this.#view, key);
      const row = this.#view.get<StoredRow>(parts);
      return row === undefined ? undefined : (this.#decode(parts, row) as T);
    });
  }

  range<T>(options: RangeOptions): Row<T>[] {
    return this.#run.guard(() => {
      requireOptions(options, ['limit', 'prefix', 'after', 'reverse']);
      const { limit, after, reverse = false } = options;
      if (!Number.isInteger(limit) || limit < 0 || limit > limits.turnRowsReadMax) {
        throw badArgument('limit', limit, `an integer from 0 to ${limits.turnRowsReadMax}`);
      }
      if (typeof reverse !== 'boolean') throw badArgument('reverse', reverse, 'true or false');
      const prefix = storedKey(this.#run, this.#view, options.prefix === undefined ? [] : options.prefix, 0);
      let from: readonly KeyPart[] | undefined =
        after === undefined ? undefined : storedKey(this.#run, this.#view, after);
      const rows: Row<T>[] = [];
      while (rows.length < limit) {
        const wanted = Math.min(pageRows, limit - rows.length);
        const page = this.#view.range<StoredRow>({ prefix, limit: wanted, reverse, ...(from && { from }) });
        for (const { key, value } of page) rows.push({ key: key.slice(1), value: this.#decode(key, value) as T });
        if (page.length < wanted) break;
        from = page.at(-1)!.key;
      }
      return rows;
    });
  }

  #decode(parts: readonly KeyPart[], [version, encoded]: StoredRow): unknown {
    this.#readBytes += encodedBytes(encoded);
    if (this.#readBytes > readBytesMax) throw turnTooLarge('reads more than 64 MiB');
    const { name, rowVersion = 1, upgradeRow } = this.#run.kind;
    if (version === rowVersion) return decodeValue(encoded);
    if (version > rowVersion) throw rowTooNew(name, version, rowVersion);
    const upgraded = upgradeRow!(decodeValue(encoded), version, parts.slice(1));
    if (discardsPromise(upgraded)) throw asyncHandler(`upgradeRow of "${name}"`);
    return decodeValue(encodeRowValue(upgraded, 'upgradeRow()'));
  }
}

function encodeRowValue(value: unknown, what: string): Encoded {
  if (value === undefined) throw badValue(what, 'undefined');
  return encodeValue(value, what);
}

export class HandlerTurn extends HandlerView implements EffectTurn {
  readonly #run: HandlerRun;
  readonly #turn: EngineTurn;
  readonly #listed: ReadonlyMap<string, unknown>;
  #writeBytes = 0;
  #writes = 0;
  #notices = 0;
  #effects = 0;

  /** @param listed the kinds of this node, by name */
  constructor(run: HandlerRun, turn: EngineTurn, listed: ReadonlyMap<string, unknown>) {
    super(run, turn);
    this.#run = run;
    this.#turn = turn;
    this.#listed = listed;
  }

  get [earliestMsField](): number {
    return this.#turn.earliestMs;
  }

  [callMethod]({ kind, key, role, name, input }: ActorCall): string {
    return this.#run.guard(() => {
      if (!this.#listed.has(kind)) throw kindNotListed(kind);

      const caller = { kind: this.#run.kind.name, key: this.key, id: this.#turn.newId() };
      const notice: CallNotice = { kind: name, input: encodeValue(input, 'input'), role, caller };
      this.#turn.tell({ kind, key }, notice);
      return caller.id;
    });
  }

  [deleteMethod](): void {
    this.#run.guard(() => {
      this.#spend(0);
      this.#run.generation = undefined;
      startGeneration(this.#turn);
    });
  }

  put(key: Key, value: unknown): void {
    this.#run.guard(() => {
      const parts = storedKey(this.#run, this.#turn, key);
      const encoded = encodeRowValue(value, 'value');
      this.#spend(keyBytes(parts) + encodedBytes(encoded));
      this.#turn.put(parts, [this.#run.kind.rowVersion ?? 1, encoded] satisfies StoredRow);
    });
  }

  delete(key: Key): void {
    this.#run.guard(() => {
      const parts = storedKey(this.#run, this.#turn, key);
      this.#spend(keyBytes(parts));
      this.#turn.delete(parts);
    });
  }

  newId(): string {
    return this.#run.guard(() => this.#turn.newId());
  }

  tell(kind: ActorKind, key: string, name: string, ...[input]: unknown[]): void {
    this.#run.guard(() => {
      requireActor(this.#listed, kind, key, this.#run);
      requireHandler(kind, 'notice', name);
      const { turnNoticesMax } = limits;
      if (++this.#notices > turnNoticesMax) throw turnTooLarge(`sends more than ${turnNoticesMax} notices`);
      const notice: Message = { kind: name, input: encodeValue(input, 'notice') };
      this.#spend(keyBytes([key, name]) + encodedBytes(notice.input));
      this.#turn.tell({ kind: kind.name, key }, notice);
    });
  }

  effect(name: string, input?: unknown): string {
    return this.#run.guard(() => {
      const { kind } = this.#run;
      if (typeof name !== 'string' || !hasEffect(kind, name)) {
        throw unknownHandler(kind.name, `effect ${shown(name)}`, Object.keys(kind.effects ?? {}));
      }
      if (++this.#effects > effectsMax) throw turnTooLarge(`starts more than ${effectsMax} effects`);

      const id = this.#turn.newId();
      const encoded = encodeValue(input, 'input');
      this.#spend(encodedBytes(encoded));
      this.#spend(keyBytes([name, id]), 3);
      this.#turn.newFeature = 'Effects';
      addEffect(this.#turn, id, name, encoded);
      return id;
    });
  }

  setTimer(name: string, dueMs: number, payload?: unknown): void {
    this.#run.guard(() => {
      const { kind } = this.#run;
      if (kind.timer === undefined) throw unknownHandler(kind.name, 'timer handler', []);
      const isDelay = dueMs > 0 && dueMs < this.#turn.nowMs / 10;
      if (!Number.isFinite(dueMs) || dueMs > dueMsMax || isDelay) {
        throw badArgument('time of a timer', dueMs, 'milliseconds since 1970, such as turn.nowMs + 1000');
      }
      // Timers fire in the order of their times, so timers that are set in the past repeatedly would starve the others.
      const storedName = this.#changedTimer(name);
      this.#turn.setTimer(storedName, Math.max(this.#turn.nowMs, Math.ceil(dueMs)));
      if (payload === undefined) return;

      const encoded = encodeValue(payload, 'payload');
      this.#spend(keyBytes([name]) + encodedBytes(encoded));
      this.#turn.newFeature = 'Timer payloads';
      putTimerPayload(this.#turn, storedName, encoded);
    });
  }

  [setScheduleMethod](name: string, given: Schedule, payload: unknown): void {
    this.#run.guard(() => {
      const { kind } = this.#run;
      if (kind.timer === undefined) throw unknownHandler(kind.name, 'timer handler', []);
      requireName('timer name', name);
      requireOptions(given, ['cron', 'timeZone']);

      const before = scheduledTimer(this.#turn, storedTimerName(generationIn(this.#run, this.#turn), name));
      const schedule = newSchedule(given, before, this.nowMs);
      const encoded = encodeValue(payload, 'payload');
      putSchedule(this.#turn, this.#changedTimer(name), { schedule, payload: encoded });
      this.#spend(keyBytes([name, schedule.cron, schedule.timeZone]) + encodedBytes(encoded));
      this.#turn.laterFeature = { name: 'Schedules', since: '0.4.0' };
    });
  }

  clearTimer(name: string): void {
    this.#run.guard(() => this.#turn.clearTimer(this.#changedTimer(name)));
  }

  /** Removes the timer's payload, and returns its stored name. */
  #changedTimer(name: string): string {
    requireName('timer name', name);
    // Moving a timer changes three rows.
    this.#spend(keyBytes([name]), 3);

    const storedName = storedTimerName(generationIn(this.#run, this.#turn), name);
    if (this.#turn.timerDue(storedName) !== undefined) takeTimerPayload(this.#turn, storedName);
    return storedName;
  }

  /** The key of each stored row also holds the kind and the key of the actor. */
  #spend(rowBytes: number, rows = 1): void {
    this.#writeBytes += rows * (rowBytes + this.#run.kind.name.length + Buffer.byteLength(this.#turn.key));
    if (this.#writeBytes > writeBytesMax) throw turnTooLarge('writes more than 2 MiB');
    if (++this.#writes > writesMax) throw turnTooLarge(`makes more than ${writesMax} changes`);
  }
}
