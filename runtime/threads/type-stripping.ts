/** An installed package loads its sources through a hook, which each new thread and process must register again. */
import type { WorkerOptions } from 'node:worker_threads';

const hookOption = import.meta.url.includes('/node_modules/')
  ? `--import=${new URL('../../bin/strip-types.mjs', import.meta.url).href}`
  : null;

/** Options for a worker thread whose entry is a TypeScript file. */
export const typeStrippingOptions: Pick<WorkerOptions, 'execArgv'> =
  hookOption === null ? {} : { execArgv: [hookOption] };

/** Returns the environment for a child process whose entry is a TypeScript file. Its own children inherit the hook. */
export function withTypeStripping(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (hookOption === null) return environment;
  return { ...environment, NODE_OPTIONS: `${environment['NODE_OPTIONS'] ?? ''} ${hookOption}`.trim() };
}
