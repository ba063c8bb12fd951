/** `ringpost/testing`: runs the actors of an application in the deterministic simulator. */
import { kindFeatures } from '../cluster/membership/metadata/features.ts';
import { systemClock } from '../runtime/base/clock.ts';
import { sleep } from '../runtime/base/waiting.ts';
import type { Effect, EffectInput, EffectResult } from './actor-types.ts';
import { requireOptions } from './arguments.ts';
import { badArgument } from './codes.ts';
import { engineKindsOf } from './engine-kind.ts';
import { actorErrorOf } from './errors.ts';
import { runApplication } from './simulator/application-run.ts';
import { faultKinds } from './simulator/fault-injector.ts';
import { mocksOfSimulation } from './simulator/mock-effects.ts';
import type { FaultKind, SimulateOptions, Simulation } from './testing-types.ts';

export type { FaultKind, SimulateOptions, Simulation, SimulationFailure, SimulationRun } from './testing-types.ts';

const optionNames = ['kinds', 'workload', 'invariant', 'seed', 'runs', 'nodes', 'faults', 'timeoutMs', 'onRun'];
const nodesMax = 9;
/** A seed plus a number of runs stays a safe integer. */
const integerMax = 10 ** 15;

/**
 * For each seed, runs the workload on a new simulated cluster under faults, and then checks the invariant. Rejects with a
 * `SimulationFailure` at the first run that fails. The same seed and options give the same run.
 */
export async function simulate<Result>(options: SimulateOptions<Result>): Promise<void> {
  const { seed, runs, application, scenario } = checked(options);
  for (let i = 0; i < runs; i++) {
    // A run never yields to the event loop, so output and the timeouts of a test runner get their turn here.
    await sleep(systemClock, 0);
    const run = await runApplication(seed + i, application, scenario);
    await options.onRun?.(run);
  }
}

/** Sets the function that stands for an effect during the rest of this run. Some of its results are lost, so it sees repeats. */
export function mockEffect<E, Name extends keyof E & string>(
  simulation: Pick<Simulation, 'actor'>,
  kind: { readonly name: string; readonly effects?: E },
  name: Name,
  run: Effect<EffectInput<E[Name]>[0], EffectResult<E[Name]>>['run'],
): void {
  try {
    const mocks = mocksOfSimulation.get(simulation?.actor);
    if (mocks === undefined)
      throw badArgument(
        'simulation',
        simulation,
        'the argument of the workload, and import simulate and mockEffect from one package',
      );
    mocks.set(kind?.name, name, run);
  } catch (error) {
    throw actorErrorOf(error);
  }
}

function checked<Result>(options: SimulateOptions<Result>) {
  try {
    requireOptions(options, optionNames);
    const { kinds, workload, invariant, onRun, seed = 1, nodes = 3, timeoutMs = 600_000 } = options;
    const { runs = options.seed === undefined ? 20 : 1 } = options;
    requireFunction('workload', workload);
    requireFunction('invariant', invariant);
    if (onRun !== undefined) requireFunction('onRun', onRun);
    requireInteger('seed', seed, 0);
    requireInteger('runs', runs, 1);
    requireInteger('nodes', nodes, 1, nodesMax);
    requireInteger('timeoutMs', timeoutMs, 1);
    const application = {
      kinds: engineKindsOf(kinds),
      definitions: kinds,
      kindFeatures: kindFeatures(kinds),
      nodes,
      faults: checkedFaults(options.faults, nodes),
    };
    return { seed, runs, application, scenario: { kinds, workload, invariant, timeoutMs } };
  } catch (error) {
    throw actorErrorOf(error);
  }
}

function checkedFaults(given: unknown, nodes: number): FaultKind[] {
  const possible = faultKinds.filter((kind) => nodes > 1 || kind !== 'partition');
  if (given === undefined) return possible;
  const names = possible.join(', ');
  if (!Array.isArray(given)) throw badArgument('faults', given, `an array with any of ${names}`);
  for (const kind of given as FaultKind[]) {
    if (!possible.includes(kind)) throw badArgument(nodes > 1 ? 'fault' : 'fault for one node', kind, names);
  }
  return possible.filter((kind) => given.includes(kind));
}

function requireFunction(name: string, value: unknown): void {
  if (typeof value !== 'function') throw badArgument(name, value, 'a function');
}

function requireInteger(name: string, value: number, min: number, max = integerMax): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw badArgument(name, value, `an integer from ${min} to ${max}`);
}
