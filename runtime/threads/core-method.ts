/**
 * A typed call from a worker thread to the core thread, for administration and status.
 *
 * The caller and the handler share one declaration, so the compiler checks the argument and the result at both ends.
 * `CoreApi.inspect` is only the transport.
 */
import type { CoreApi } from './core-api.ts';

export interface CoreMethod<Argument, Result> {
  /** Identifies the method between threads and between nodes, so it never changes. */
  readonly name: string;
  /** @throws {OperationError} `unknownTopic` when the core has no handler, or what the handler throws */
  call(core: Pick<CoreApi, 'inspect'>, argument: Argument): Promise<Result>;
  /** Returns the entry for the core's table of handlers. */
  handledBy(handler: (argument: Argument) => Result | Promise<Result>): [string, (argument: unknown) => unknown];
}

/** The argument and the result must be plain data, because they cross a thread. */
export function coreMethod<Argument, Result>(name: string): CoreMethod<Argument, Result> {
  return {
    name,
    call: (core, argument) => core.inspect(name, argument) as Promise<Result>,
    handledBy: (handler) => [name, (argument) => handler(argument as Argument)],
  };
}
