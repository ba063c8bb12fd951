/** Turns the definition of a workflow into an actor kind, whose effects are its steps and the advance of its function. */
import { systemClock } from '../../runtime/base/clock.ts';
import { dayMs } from '../../runtime/base/durations.ts';
import { whenJobsAreDone } from '../../runtime/base/waiting.ts';
import type { ActorKind, Effect } from '../actor-types.ts';
import { badDefinition, shown } from '../codes.ts';
import { defineActor } from '../define-actor.ts';
import { type OwnOptions, ownOptions } from '../effect-rows.ts';
import { actorErrorOf } from '../errors.ts';
import { decodeValue, isPlainObject } from '../values.ts';
import type { DefineWorkflow, WorkflowDefinition } from '../workflow-types.ts';
import type { Program } from './execution.ts';
import { type Advance, advanceEffect } from './history.ts';
import { runHandlers } from './run-actor.ts';

type Definition = WorkflowDefinition<unknown, unknown, Readonly<Record<string, Effect>>, string>;

/** Holds the `Program` on the effect that advances it, so that the simulator can run it on its own clocks. */
const programKey = Symbol.for('ringpost.workflow');

const properties = ['name', 'steps', 'signals', 'version', 'keepMs', 'historyMax', 'run'];
const optionsMax = { version: 255, keepMs: 100 * 365 * dayMs, historyMax: 100_000 };
/** An advance does no I/O, so only load delays it. Its timeout is short, because a run waits that long for the attempt of a node that has died. */
const advanceOptions = { timeoutMs: 3_000, attemptsMax: 1e9, backoffMs: 100, backoffMsMax: 5_000, concurrency: 1_000 };

/** The function gets the failure of a step. A dead letter could run the step again after the function has undone its work. */
const ofStep: OwnOptions = {
  isStep: true,
  failureText: 'a step of a workflow has failed permanently',
  followedBy: () => advanceEffect,
};
const ofAdvance: OwnOptions = {
  failureText: 'a run of a workflow has stopped; see "ringpost dead-letters list"',
  followedBy(outcome) {
    if ('error' in outcome) return undefined;

    const advance = decodeValue(outcome.result) as Advance;
    return typeof advance === 'string' ? advanceEffect : advance.operations.find(({ type }) => type === 'step')?.name;
  },
};

export const programOf = (effect: Effect): Program | undefined => (effect as { [programKey]?: Program })[programKey];

/** Defines a workflow. Throws an `ActorError` if the definition is invalid. */
export const defineWorkflow: DefineWorkflow = (definition) => {
  try {
    check(definition as never);
    return kindOf(definition as never) as never;
  } catch (error) {
    throw actorErrorOf(error);
  }
};

function kindOf(definition: Definition): ActorKind {
  const { name, steps = {}, run, version = 1, keepMs = 7 * dayMs, historyMax = 10_000 } = definition;
  const names = { name, steps: Object.keys(steps), signals: [...(definition.signals ?? [])] };
  const program: Program = { ...names, historyMax, run };

  const stepEffects = Object.entries(steps).map(([step, effect]) => [
    step,
    isPlainObject(effect) ? { ...effect, [ownOptions]: ofStep } : effect,
  ]);
  const advance = { ...advanceOptions, run: lazyAdvancer(program), [programKey]: program, [ownOptions]: ofAdvance };
  return (defineActor as (kind: ActorKind) => ActorKind)({
    name,
    // The format of the rows stays the same. The version keeps nodes with earlier code away from the runs of this one.
    rowVersion: version,
    upgradeRow: (value: unknown) => value,
    effects: { ...Object.fromEntries(stepEffects), [advanceEffect]: advance },
    ...runHandlers({ ...names, version, keepMs }),
  });
}

/** Returns the kind with executions of its own, which end with the node that runs it. */
export function forOneNode(kind: ActorKind): ActorKind {
  const advance = kind.effects?.[advanceEffect];
  const program = advance && programOf(advance);
  if (program === undefined) return kind;
  return { ...kind, effects: { ...kind.effects, [advanceEffect]: { ...advance, run: lazyAdvancer(program) } } };
}

/** A client defines the workflow too, and never runs it. */
function lazyAdvancer(program: Program): Effect['run'] {
  let advance: Promise<Effect['run']> | undefined;
  return async (page, context) => {
    advance ??= import('./advancer.ts').then(({ advancer }) => advancer(program, systemClock, whenJobsAreDone));
    return await (await advance)(page, context);
  };
}

function check(definition: Definition): void {
  if (!isPlainObject(definition) || typeof definition.run !== 'function') {
    const fix = 'use defineWorkflow({ name, steps, async run(flow, input) {} }).';
    throw badDefinition(`${shown(definition)} is not a workflow.`, fix);
  }

  const { name, steps = {}, signals = [] } = definition;
  const unknown = Object.keys(definition).find((property) => !properties.includes(property));
  if (unknown !== undefined) {
    throw badDefinition(`${shown(name)} has the unknown property ${shown(unknown)}.`, `use ${properties.join(', ')}.`);
  }
  if (!isPlainObject(steps) || Object.hasOwn(steps, advanceEffect)) {
    const fix = `use { name: defineEffect({ run }) }, with any name but "${advanceEffect}".`;
    throw badDefinition(`Invalid steps of ${shown(name)}: ${shown(steps)}.`, fix);
  }
  if (!Array.isArray(signals) || !signals.every((each) => typeof each === 'string' && /^[\w.-]{1,64}$/.test(each))) {
    const fix = 'use an array of names, each of 1 to 64 letters, digits, "_", "." and "-".';
    throw badDefinition(`Invalid signals of ${shown(name)}: ${shown(signals)}.`, fix);
  }

  for (const [option, max] of Object.entries(optionsMax)) {
    const value = definition[option as keyof typeof optionsMax];
    if (value !== undefined && !(Number.isInteger(value) && value >= 1 && value <= max)) {
      throw badDefinition(`Invalid ${option} of ${shown(name)}: ${shown(value)}.`, `use an integer from 1 to ${max}.`);
    }
  }
}
