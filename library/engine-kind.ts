/** Adapts the actor kinds of an application to the engine, which runs them like its own. */
import { kindsMax } from '../cluster/membership/metadata/features.ts';
import type { ActorKind as EngineKind, View as EngineView } from '../runtime/actor/actor.ts';
import type { KindControl } from '../runtime/actor/control/protocol.ts';
import type { ActorTurn as EngineTurn } from '../runtime/actor/turn.ts';
import { answerCall, type CallNotice } from './actor-calls.ts';
import { type Role, tableOfRole } from './arguments.ts';
import { cleanupTimer, removeOldIds, runOnce } from './caller-ids.ts';
import { badArgument, badDefinition, handlerMissing } from './codes.ts';
import { defineActor } from './define-actor.ts';
import { removeTimer, restoreTimer, sweep } from './deletion.ts';
import {
  cancelEffect,
  type Delivery,
  effectIndex,
  type EffectMessage,
  effectTimerFired,
  effectTimerPrefix,
  nextEffect,
  runsWhilePaused,
  takeEffectStep,
} from './effect-rows.ts';
import { actorErrorOf, failureOf } from './errors.ts';
import { requireReserve, requireSpace } from './full-store.ts';
import { isHiddenTimer, ownTimerName, sweepTimer } from './generations.ts';
import {
  forgetInterruptedHandler,
  HandlerRun,
  HandlerTurn,
  HandlerView,
  type Message,
  takeTimer,
  takeTimerPayload,
} from './handler-turn.ts';
import type { ActorKind, Turn, View } from './actor-types.ts';
import { advanceSchedule, repairSchedules, scheduledTimer } from './schedule-rows.ts';
import { isListed } from './is-listed.ts';
import { decodeValue, type Encoded, encodedBytes } from './values.ts';

/** The engine caches up to 48,000 rows, so they take about 200 MB at most. */
const cachedBytesMax = 4 * 1024;

const control: KindControl = {
  whilePaused: (command: Message | EffectMessage) => ('step' in command && runsWhilePaused(command) ? command : null),
  timerName: (stored) =>
    stored === cleanupTimer || stored === sweepTimer || stored.startsWith(effectTimerPrefix)
      ? null
      : ownTimerName(stored),
  isTimerVoid: isHiddenTimer,
  takeTimer,
  restoreTimer,
  nextEffect,
  cancelEffect,
};

/** Checks the `kinds` option, and returns the engine's kinds by name. @throws {ActorError} */
export function engineKindsOf(kinds: readonly ActorKind[]): ReadonlyMap<string, EngineKind> {
  if (!Array.isArray(kinds) || kinds.length === 0 || kinds.length > kindsMax) {
    throw actorErrorOf(badArgument('kinds', kinds, `an array with 1 to ${kindsMax} results of defineActor`));
  }
  const listed = new Map<string, EngineKind>();
  for (const given of kinds as readonly ActorKind[]) {
    const kind = defineActor(given);
    if (listed.has(kind.name)) {
      throw actorErrorOf(badDefinition(`Two actor kinds are named "${kind.name}".`, 'give each kind its own name.'));
    }
    listed.set(kind.name, engineKindOf(kind, listed));
  }
  return listed;
}

function engineKindOf(kind: ActorKind, listed: ReadonlyMap<string, EngineKind>): EngineKind {
  const handle = (role: Role, inner: EngineView, { kind: name, input }: Message): Encoded => {
    const run = new HandlerRun(kind, role, name);
    const table = kind[tableOfRole[role]]!;
    if (!Object.hasOwn(table, name)) throw handlerMissing(run.description);
    const context: View =
      role === 'query' ? new HandlerView(run, inner) : new HandlerTurn(run, inner as EngineTurn, listed);
    return HandlerRun.complete(run, () => table[name]!(context as Turn, decodeValue(input)));
  };

  const runCommand = (turn: EngineTurn, command: Message): Encoded => {
    const answer = handle('command', turn, command);
    requireSpace(turn, answer);
    return answer;
  };

  const deliver = (turn: EngineTurn, { name, id, input, outcome }: Delivery): void => {
    const isResult = 'result' in outcome;
    const table = isResult ? kind.results! : kind.failures!;
    if (!Object.hasOwn(table, name)) return;

    const run = new HandlerRun(kind, isResult ? 'result handler' : 'failure handler', name);
    const value = isResult ? decodeValue(outcome.result) : failureOf(outcome.error);
    HandlerRun.complete(run, () =>
      table[name]!(new HandlerTurn(run, turn, listed), value as never, decodeValue(input), id),
    );
  };
  const step = (turn: EngineTurn, message: EffectMessage): unknown =>
    takeEffectStep(kind, turn, message, (delivery) => deliver(turn, delivery));

  return {
    kind: kind.name,
    control,
    isListed: (store, shard, key) => isListed(store, shard, kind.name, key),
    ...(kind.effects && { indexedRows: effectIndex }),
    ...(kind.timer && { repairTimes: repairSchedules }),
    // The version of the library's format. Each row holds the application's version.
    rowVersion: 1,
    // `full-store.ts` decides after the handler has run.
    runsOnFullDisk: () => true,
    interrupted: forgetInterruptedHandler,
    // The rows that hold the application's values are arrays that end with an encoded value.
    isLargeRow: (row) => Array.isArray(row) && encodedBytes(row.at(-1) as Encoded) > cachedBytesMax,
    command(turn: EngineTurn, command: Message | EffectMessage) {
      if ('step' in command) {
        const grant = step(turn, command);
        requireSpace(turn, '');
        return grant;
      }
      if (command.id === undefined) return runCommand(turn, command);

      const answer = runOnce(turn, command.id, command, () => runCommand(turn, command));
      requireReserve(turn);
      return answer;
    },
    query: (view, query: Message) => handle('query', view, query),
    notice(turn: EngineTurn, notice: Message | EffectMessage | CallNotice) {
      if ('step' in notice) step(turn, notice);
      else if ('caller' in notice) answerCall(turn, notice, () => handle(notice.role, turn, notice));
      else handle('notice', turn, notice);
      requireReserve(turn);
    },
    timer(turn: EngineTurn, storedName) {
      if (storedName === cleanupTimer) return removeOldIds(turn);
      if (storedName.startsWith(effectTimerPrefix)) return effectTimerFired(kind, turn, storedName);
      if (storedName === sweepTimer) return sweep(turn);
      if (isHiddenTimer(turn, storedName)) return removeTimer(turn, storedName);

      const name = ownTimerName(storedName);
      const run = new HandlerRun(kind, 'timer', name);
      if (kind.timer === undefined) throw handlerMissing(run.description);

      // A schedule advances first, so that the handler can clear or replace it.
      const scheduled = scheduledTimer(turn, storedName);
      if (scheduled !== undefined && !advanceSchedule(turn, storedName, scheduled)) return;

      const payload = decodeValue(scheduled?.payload ?? takeTimerPayload(turn, storedName));
      HandlerRun.complete(run, () => kind.timer!(new HandlerTurn(run, turn, listed), name, payload));
      requireReserve(turn);
    },
  };
}
