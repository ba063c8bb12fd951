/** The handles through which an application starts and follows runs. They work on a node, a client and a simulation. */
import type { ActorKind, Actors, Effects } from '../actor-types.ts';
import { requireOptions } from '../arguments.ts';
import { badArgument, nodeClosed } from '../codes.ts';
import { ActorError, actorErrorOf } from '../errors.ts';
import { listActors } from '../list-actors.ts';
import type { ListRunsOptions, ResultOptions, RunState, Workflow, WorkflowRun } from '../workflow-types.ts';
import { noSuchRun, runName, runStopped } from './codes.ts';
import { advanceEffect } from './history.ts';

/** Returns the handle for the run with this ID, which need not exist. */
export function workflowRun<In, Result, Steps extends Effects, SignalName extends string>(
  actors: Actors,
  workflow: Workflow<In, Result, Steps, SignalName>,
  id: string,
): WorkflowRun<In, Result, SignalName> {
  requireWorkflow(actors, workflow);
  const actor = actors.actor(workflow as ActorKind, id);
  // Explicit options keep an input such as { id } from being taken for them.
  const ask = (command: string, input?: unknown): Promise<never> => actor.ask(command, input, {}) as Promise<never>;

  async function result(options: ResultOptions = {}): Promise<Result> {
    try {
      requireOptions(options, ['signal']);
      for await (const answer of actor.watch('outcome', undefined, options)) {
        const state = answer as (RunState & { readonly result: Result }) | undefined;
        if (state === undefined) throw noSuchRun(runName(workflow.name, id));
        if (state.status === 'completed') return state.result;
        if (state.error === undefined) continue;

        const { code, message, data } = state.error;
        throw state.status === 'stopped' ? runStopped(code, message) : new ActorError(code, message, { data });
      }
    } catch (error) {
      throw actorErrorOf(error);
    }
    options.signal?.throwIfAborted();
    throw actorErrorOf(nodeClosed());
  }

  return {
    start: (...[input]) => ask('start', input),
    result,
    signal: (name, value, options = {}) => actor.ask('signal', { name, value }, options) as Promise<void>,
    cancel: (reason) => ask('cancel', reason),
    state: () => actor.query('state', undefined) as Promise<RunState | undefined>,
    resume: () => ask('resume'),
    delete: (options) => ask('delete', options?.force),
  };
}

const statuses = ['running', 'stopped', 'completed', 'failed', 'cancelled'];
const statesAtOnce = 100;

/** Yields the states of a workflow's runs, in the order of their IDs. */
export function listRuns(actors: Actors, workflow: ActorKind, options: ListRunsOptions = {}): AsyncIterable<RunState> {
  requireWorkflow(actors, workflow);
  try {
    requireOptions(options, ['status', 'after']);
    if (![undefined, ...statuses].includes(options.status))
      throw badArgument('status', options.status, statuses.join(', '));
  } catch (error) {
    throw actorErrorOf(error);
  }

  const { status, after } = options;
  const ids = listActors(actors, workflow, { after });
  async function statesOf(some: readonly string[]): Promise<RunState[]> {
    const states = await Promise.all(some.map((id) => workflowRun(actors, workflow as Workflow, id).state()));
    return states.filter(
      (state): state is RunState => state !== undefined && state.status === (status ?? state.status),
    );
  }

  return {
    async *[Symbol.asyncIterator](): AsyncGenerator<RunState, void> {
      const some: string[] = [];
      for await (const id of ids) if (some.push(id) === statesAtOnce) yield* await statesOf(some.splice(0));
      yield* await statesOf(some);
    },
  };
}

function requireWorkflow(actors: Actors, workflow: Pick<ActorKind, 'effects'>): void {
  if (typeof actors?.actor !== 'function') {
    throw actorErrorOf(badArgument('first argument', actors, 'a node, a client or a simulation'));
  }
  if (workflow?.effects?.[advanceEffect] === undefined) {
    throw actorErrorOf(badArgument('workflow', workflow, 'the result of defineWorkflow'));
  }
}
