/** The problems that `ringpost status` shows about single actors: pauses, and timers that fail. */
import { type ErrorData, problemOf } from '../../base/errors.ts';
import { commandLine } from '../../cli/advice.ts';
import { formatPlural, formatTime, safeText } from '../../cli/units.ts';
import type { NodeProblem } from '../../node/cluster-port.ts';
import type { ActorKind } from '../actor.ts';
import { cutActors } from '../cut/protocol.ts';
import { shownTimerName } from '../dead-timers.ts';
import { metadataKind } from '../shard.ts';
import type { PausedActor } from './protocol.ts';

export interface FailingTimer {
  readonly kind: ActorKind;
  readonly key: string;
  readonly name: string;
  readonly failures: number;
  readonly error: ErrorData;
}

/** One bug can break the timers of all actors of a kind. */
const shownMax = 3;
const errorCharactersMax = 400;

export const isProtected = ({ kind, control }: ActorKind): boolean =>
  kind === metadataKind || kind === cutActors.kind || control?.protects === 'actor';

export function actorProblems(paused: readonly PausedActor[], failing: readonly FailingTimer[]): NodeProblem[] {
  return [
    ...firstOf(paused, pauseProblem, (count) => ({
      code: 'actorPaused',
      what: `${formatPlural(count, 'more actor is', 'more actors are')} paused`,
      cure: 'run "ringpost actor paused"',
    })),
    ...firstOf(failing, timerProblem, (count) => ({
      code: 'timerFailing',
      what: `at least ${formatPlural(count, 'more timer fails', 'more timers fail')}`,
      cure: 'see the log, which names each timer',
    })),
  ];
}

function firstOf<Item>(
  items: readonly Item[],
  problem: (item: Item) => NodeProblem,
  rest: (count: number) => NodeProblem,
): NodeProblem[] {
  const shown = items.slice(0, shownMax).map(problem);
  return items.length > shownMax ? [...shown, rest(items.length - shownMax)] : shown;
}

function pauseProblem({ kind, key, sinceMs, by, notices, isResumed }: PausedActor): NodeProblem {
  const state = isResumed ? 'was resumed, and has not caught up yet' : `was paused by ${by} at ${formatTime(sinceMs)}`;
  return {
    code: 'actorPaused',
    what: safeText(`actor ${kind} ${key} ${state}; ${formatPlural(notices, 'notice waits', 'notices wait')}`),
    cure: isResumed ? 'see the log if this lasts' : safeText(`run: ${commandLine('actor resume', [kind, key])}`),
  };
}

function timerProblem({ kind, key, name, failures, error }: FailingTimer): NodeProblem {
  const shownName = shownTimerName(kind, name);
  const actor = isProtected(kind) ? kind.kind : `${kind.kind} ${key}`;
  const cause = `${problemOf(error).slice(0, errorCharactersMax).toWellFormed()} [${error.code}]`;
  const what = `timer ${JSON.stringify(shownName ?? name)} of ${actor} has failed ${formatPlural(failures, 'time')}: ${cause}`;

  const repair = 'correct the error that the log shows';
  const cure =
    shownName === null || isProtected(kind) || kind.control?.protects === 'timers'
      ? `${repair}; the timer is retried until it succeeds`
      : `${repair}, or stop the timer with: ${commandLine('actor cancel', [kind.kind, key], { timers: true, name: [shownName] })}`;
  return { code: 'timerFailing', what: safeText(what), cure: safeText(cure) };
}
