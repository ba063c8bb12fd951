/** The errors of actor definitions, handlers and calls. */
import { inspect } from 'node:util';
import { type OperationError, refused, tryLater } from '../runtime/base/errors.ts';

/** Marks the codes of an application inside the runtime, which acts on codes such as `busy` and `notLeader`. */
export const applicationCodePrefix = 'app:';

/** Formats any value for a message, briefly. */
export const shown = (value: unknown): string =>
  typeof value === 'string'
    ? JSON.stringify(value.length > 80 ? `${value.slice(0, 80)}…` : value)
    : inspect(value, { depth: 0, maxArrayLength: 8, maxStringLength: 40, breakLength: Infinity }).slice(0, 200);

export const badDefinition = (problem: string, fix: string): OperationError =>
  refused('badActorDefinition', { problem, fix });

export const asyncHandler = (handler: string): OperationError =>
  refused('asyncHandler', {
    problem: `The ${handler} is asynchronous, but handlers must be synchronous.`,
    fix: 'do the asynchronous work in the caller, and pass its result as the input. Or start it with turn.effect.',
  });

export const badArgument = (what: string, value: unknown, expected: string): OperationError =>
  refused('badArgument', { problem: `Invalid ${what}: ${shown(value)}.`, fix: `use ${expected}.` });

export const badActorKey = (kind: string, key: unknown, handler = 'caller'): OperationError =>
  refused('badActorKey', {
    problem: `The ${handler} passed ${shown(key)} as the key of an actor of kind "${kind}".`,
    fix: 'use a well-formed string of 1 to 320 bytes without U+0000 to U+0004.',
  });

export const badValue = (path: string, found: string): OperationError =>
  refused('badValue', {
    problem: `Cannot store or send ${path}: it is ${found}.`,
    fix: 'use only null, booleans, finite numbers, strings, arrays, plain objects and Uint8Array.',
  });

export const valueTooLarge = (what: string, limit = '1 MiB'): OperationError =>
  refused('valueTooLarge', {
    problem: `The ${what} is larger than ${limit}.`,
    fix: 'split it into several rows or calls.',
  });

export const kindNotListed = (name: string): OperationError =>
  refused('kindNotListed', {
    problem: `This node does not run the actor kind ${shown(name)}.`,
    fix: 'add the kind to the "kinds" option.',
  });

export const unknownHandler = (kind: string, handler: string, names: readonly string[]): OperationError =>
  refused('unknownHandler', {
    problem: `Actor kind "${kind}" has no ${handler}.`,
    fix: names.length === 0 ? 'add it to the definition.' : `define it, or use one of: ${names.join(', ')}.`,
  });

const deploy = 'deploy the current version of the application on every node.';

export const handlerMissing = (handler: string): OperationError =>
  tryLater('handlerMissing', { problem: `The node that runs the actor lacks the ${handler}.`, fix: deploy });

export const rowTooNew = (kind: string, version: number, supported: number): OperationError =>
  tryLater('rowTooNew', {
    problem: `A row of "${kind}" has version ${version}, but the node that runs the actor has rowVersion ${supported}.`,
    fix: deploy,
  });

export const handlerFailed = (handler: string, thrown: string, cause: unknown): OperationError =>
  refused(
    'handlerFailed',
    {
      problem: `The ${handler} threw ${thrown}. Nothing was changed.`,
      fix: 'correct the handler. A command or a query can refuse its call with an ActorError.',
    },
    cause,
  );

export const misplacedOptions = (handler: string): OperationError =>
  refused('badArgument', {
    problem: `The ${handler} requires no input, and its input looks like the options of the call.`,
    fix: 'pass undefined as the input, and then the options. If it is the input, pass {} after it.',
  });

export const turnEnded = (): OperationError =>
  refused('turnEnded', {
    problem: 'A turn or view was used after its handler had returned.',
    fix: 'use it only inside the handler, and set a timer for later work.',
  });

export const callInHandler = (): OperationError =>
  refused('callInHandler', {
    problem: 'A handler cannot call ask, query, watch or listActors.',
    fix: 'send a notice with turn.tell, or make the call outside the handler.',
  });

export const idReused = (id: string): OperationError =>
  refused('idReused', {
    problem: `This actor has already run a different command or input with the ID ${shown(id)}.`,
    fix: 'use a new ID for each new command.',
  });

export const nodeClosed = (): OperationError =>
  tryLater('nodeClosed', { problem: 'The node is closed. Nothing was changed.', fix: 'use a running node.' });

export const closedInFlight = (cause: unknown): OperationError =>
  tryLater(
    'outcomeUnknown',
    {
      problem: 'The node or client closed before the answer arrived. The command may or may not have taken effect.',
      fix: 'repeat it with the same ID on a running node.',
    },
    cause,
  );

export const effectFailed = (effect: string, thrown: string): OperationError =>
  tryLater('effectFailed', `The ${effect} threw ${thrown}.`);

export const effectTimedOut = (effect: string, timeoutMs: number): OperationError =>
  tryLater('effectTimedOut', {
    problem: `The ${effect} did not end within ${timeoutMs} ms. It may or may not have done its work.`,
    fix: 'check the service that it calls, or raise its timeoutMs.',
  });

export const effectInterrupted = (effect: string, attempts: number): OperationError =>
  refused('effectInterrupted', {
    problem: `${attempts} attempts of the ${effect} reported no outcome. It may or may not have done its work.`,
    fix: 'check whether it crashes or blocks the process, then run "ringpost dead-letters retry".',
  });
