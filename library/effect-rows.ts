/**
 * The actor's side of effects. `effect-runner.ts` is the node's side, and decides about retries.
 *
 *     turn.effect --> ready -- claim --> running --+-- result ---> removed, in the turn of the result handler
 *                       ^                   |      +-- failure --> dead letter, whose retry makes it ready again
 *                       +-- lease expires --+      +-- retry ----> waiting, until its timer makes it ready
 *
 *     ['e', id]         the state
 *     ['f', id]         the input, which is written only once
 *     ['q', name, id]   exists while the effect is ready; the term index leads the runner to these rows
 *
 * Guarantees: a pending effect has either its 'q' row or its timer. Every step can be repeated, and only the step that removes the
 * effect delivers an outcome. The ID is the idempotency key. It has 80 random bits, so no restore or other cluster issues it again.
 */
import type { View } from '../runtime/actor/actor.ts';
import { newLease, type StoredLease } from '../runtime/actor/lease.ts';
import type { ActorTurn } from '../runtime/actor/turn.ts';
import type { ErrorData } from '../runtime/base/errors.ts';
import { timeOfId } from '../runtime/base/ids.ts';
import { keyParts } from '../runtime/store/keys.ts';
import type { ActorKind, Effect } from './actor-types.ts';
import { handlerMissing } from './codes.ts';
import { generationOf, sweepTimer } from './generations.ts';
import { decodeValue, type Encoded } from './values.ts';

export const stateTable = 'e';
const inputTable = 'f';
export const readyTable = 'q';
export const effectTimerPrefix = '$effect:';
export const effectIndex = { [readyTable]: (name: string): string[] => [name] };

const missingRetryMs = 30_000;

export interface EffectRow {
  readonly name: string;
  /** The generation of the actor that started it, unless that is 0. No later one gets the outcome. */
  readonly generation?: number;
  readonly attempts: number;
  readonly failures: number;
  /** The number of attempts whose lease expired. */
  readonly interruptions: number;
  readonly lease: StoredLease | null;
  readonly retryAtMs: number | null;
  readonly lastError: ErrorData | null;
}

export interface EffectGrant extends Pick<EffectRow, 'attempts' | 'failures' | 'interruptions'> {
  readonly leaseId: string;
  readonly input: Encoded;
  /** The effect's ID, if the runner has not asked for it by that. */
  readonly id?: string;
}

/** A free slot for an effect that the handler of an outcome may start. That turn then also claims it, which saves a commit. */
export interface SlotOffer {
  readonly name: string;
  readonly node: string;
  readonly leaseMs: number;
}

export type EffectOutcome = { readonly result: Encoded } | { readonly error: ErrorData };

export type EffectStep =
  | { readonly step: 'claim'; readonly node: string; readonly leaseMs: number }
  /** Without an error, the attempt does not count as a failure. */
  | { readonly step: 'retry'; readonly leaseId: string; readonly delayMs: number; readonly error: ErrorData | null }
  /** `asNotice` leaves the handler to a notice, which is retried and then kept as a dead letter. */
  | {
      readonly step: 'end';
      readonly leaseId: string;
      readonly outcome: EffectOutcome;
      readonly asNotice: boolean;
      readonly offer?: SlotOffer;
    }
  | { readonly step: 'deliver'; readonly input: Encoded; readonly outcome: EffectOutcome }
  | { readonly step: 'restart'; readonly input: Encoded; readonly attempts: number };

/** The field `step` tells it from the messages of the application. `kind` is only a label. */
export type EffectMessage = EffectStep & { readonly kind: string; readonly name: string; readonly id: string };

export type Delivery = Extract<EffectMessage, { step: 'deliver' }>;

export const hasEffect = ({ effects = {} }: ActorKind, name: string): boolean => Object.hasOwn(effects, name);

/** The options that only the effects of workflows have. */
export interface OwnOptions {
  /** True for a step. It leaves no dead letter, and gets no further attempt once its actor is deleted. */
  readonly isStep?: boolean;
  /** The log line for a permanent failure. */
  readonly failureText?: string;
  /** Returns the effect that the handler of this outcome is likely to start. */
  readonly followedBy?: (outcome: EffectOutcome) => string | undefined;
}

export const ownOptions: unique symbol = Symbol.for('ringpost.effectOptions');
export const ownOptionsOf = (effect: Effect | undefined): OwnOptions =>
  (effect as { [ownOptions]?: OwnOptions } | undefined)?.[ownOptions] ?? {};

export function addEffect(turn: ActorTurn, id: string, name: string, input: Encoded, attempts = 0): void {
  turn.put([inputTable, id], [input]);
  const row = { name, attempts, failures: 0, interruptions: 0, lease: null, retryAtMs: null, lastError: null };
  const generation = generationOf(turn);
  makeReady(turn, id, generation === 0 ? row : { ...row, generation });
}

function makeReady(turn: ActorTurn, id: string, row: EffectRow): void {
  turn.put([stateTable, id], { ...row, lease: null, retryAtMs: null });
  turn.put([readyTable, row.name, id], row.name);
  turn.announce();
}

const inputOf = (view: Pick<View, 'get'>, id: string): Encoded => view.get<[Encoded]>([inputTable, id])![0];

/** Ends a back-off or a lease. */
export function effectTimerFired(kind: ActorKind, turn: ActorTurn, timer: string): void {
  const id = timer.slice(effectTimerPrefix.length);
  const row = turn.get<EffectRow>([stateTable, id]);
  if (row === undefined) return;

  // A node without the effect may not keep the index, so no runner would find the row.
  if (!hasEffect(kind, row.name)) return turn.setTimer(timer, turn.nowMs + missingRetryMs);

  makeReady(turn, id, { ...row, interruptions: row.interruptions + (row.lease === null ? 0 : 1) });
}

/** @param deliver runs the application's handler in this turn */
export function takeEffectStep(
  kind: ActorKind,
  turn: ActorTurn,
  message: EffectMessage,
  deliver: (delivery: Delivery) => void,
): EffectGrant | null {
  const { id, name } = message;
  const needsCode = message.step === 'end' ? !message.asNotice : message.step !== 'retry';
  if (needsCode && !hasEffect(kind, name)) throw handlerMissing(`effect "${name}" of "${kind.name}"`);

  const row = turn.get<EffectRow>([stateTable, id]);
  const { isStep = false } = ownOptionsOf(kind.effects?.[name]);
  if (message.step === 'deliver') deliver(message);
  else if (message.step === 'restart') addEffect(turn, id, name, message.input, message.attempts);
  else if (row === undefined) return null;
  else if (message.step === 'claim' && isStep && isOfDeletedActor(turn, row)) end(turn, id, row, { result: '' });
  else if (message.step === 'claim') return claim(turn, id, row, newLease(turn, message.node, message.leaseMs));
  else if (message.step === 'retry') {
    if (row.lease?.id === message.leaseId) backOff(turn, id, row, message.delayMs, message.error);
  } else if ('result' in message.outcome || row.lease?.id === message.leaseId) {
    // A result counts even after its lease, because the work is done.
    const delivery = end(turn, id, row, message.outcome);
    if (isStep) turn.deadLetter = null;
    if (delivery === null) return null;
    if (message.asNotice) turn.tell({ kind: kind.name, key: turn.key }, delivery);
    else deliver(delivery);
    if (message.offer !== undefined) return claimStarted(turn, message.offer);
  }
  return null;
}

/** Claims the first effect of that name which this turn has started. */
function claimStarted(turn: ActorTurn, { name, node, leaseMs }: SlotOffer): EffectGrant | null {
  const ready = [...turn.puts].filter(([key, value]) => typeof value === 'string' && keyParts(key)[4] === readyTable);
  const [key] = ready.find(([, value]) => value === name) ?? [];
  if (key === undefined) return null;

  const id = keyParts(key).at(-1) as string;
  const grant = claim(turn, id, turn.get<EffectRow>([stateTable, id])!, newLease(turn, node, leaseMs))!;
  // The row has never been stored, so it needs no deletion.
  turn.puts.delete(key);
  turn.isAnnounced = ready.length > 1;
  return { ...grant, id };
}

function claim(turn: ActorTurn, id: string, row: EffectRow, lease: StoredLease): EffectGrant | null {
  if (row.lease !== null || row.retryAtMs !== null) return null;

  const { name, failures, interruptions } = row;
  const attempts = row.attempts + 1;
  turn.delete([readyTable, name, id]);
  turn.put([stateTable, id], { ...row, attempts, lease });
  turn.setTimer(effectTimerPrefix + id, lease.expiresMs);
  return { leaseId: lease.id, attempts, failures, interruptions, input: inputOf(turn, id) };
}

function backOff(turn: ActorTurn, id: string, row: EffectRow, delayMs: number, error: ErrorData | null): void {
  const retryAtMs = turn.nowMs + delayMs;
  const failure = error && { failures: row.failures + 1, lastError: error };
  turn.put([stateTable, id], { ...row, ...failure, lease: null, retryAtMs });
  turn.setTimer(effectTimerPrefix + id, retryAtMs);
}

const isOfDeletedActor = (turn: ActorTurn, { generation = 0 }: EffectRow): boolean => generation !== generationOf(turn);

/** Returns null if the actor was deleted after it started the effect. */
function end(turn: ActorTurn, id: string, row: EffectRow, outcome: EffectOutcome): Delivery | null {
  const { name, attempts } = row;
  const input = inputOf(turn, id);
  turn.delete([stateTable, id]);
  turn.delete([inputTable, id]);
  if (row.lease === null) turn.delete([readyTable, name, id]);
  turn.clearTimer(effectTimerPrefix + id);

  if ('error' in outcome) {
    const notice: EffectMessage = { kind: `effect ${name}`, step: 'restart', id, name, input, attempts };
    turn.deadLetter = { notice, error: outcome.error };
  }
  if (isOfDeletedActor(turn, row)) {
    // This may have been the last row of the actor.
    turn.setTimer(sweepTimer, turn.nowMs);
    return null;
  }
  return { kind: `${'error' in outcome ? 'failure' : 'result'} of ${name}`, step: 'deliver', id, name, input, outcome };
}

/** The outcome of an attempt that began before a pause is stored. Its handler waits, as a notice. */
export const runsWhilePaused = (step: EffectStep): boolean =>
  step.step === 'retry' || (step.step === 'end' && step.asNotice);

export function nextEffect(view: Pick<View, 'range'>, after: string | null): { id: string; name: string } | undefined {
  const [row] = view.range<EffectRow>({ prefix: [stateTable], limit: 1, ...(after && { from: [stateTable, after] }) });
  return row && { id: row.key[1] as string, name: row.value.name };
}

/** Runs no failure handler, which could start the effect again. The outcome of a running attempt is ignored. */
export function cancelEffect(turn: ActorTurn, id: string, error: ErrorData): void {
  end(turn, id, turn.get<EffectRow>([stateTable, id])!, { error });
}

export interface PendingEffect extends Pick<EffectRow, 'name' | 'attempts' | 'retryAtMs' | 'lastError'> {
  readonly idempotencyKey: string;
  readonly state: 'ready' | 'running' | 'waiting';
  readonly createdMs: number;
  /** The node that runs it. */
  readonly node: string | null;
  readonly input: unknown;
}

/** Describes an effect that has a row in `stateTable`. */
export function pendingEffect(view: Pick<View, 'get'>, id: string): PendingEffect {
  const { name, attempts, lease, retryAtMs, lastError } = view.get<EffectRow>([stateTable, id])!;
  return {
    idempotencyKey: id,
    name,
    state: lease !== null ? 'running' : retryAtMs === null ? 'ready' : 'waiting',
    createdMs: timeOfId(id),
    attempts,
    node: lease?.node ?? null,
    retryAtMs,
    lastError,
    input: decodeValue(inputOf(view, id)),
  };
}
