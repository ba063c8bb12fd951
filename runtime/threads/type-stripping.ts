/** An installed package loads its sources through a hook, which each new thread and process must register again. */
import type { WorkerOptions } from 'node:worker_threads';

/** Whether this is a copy whose types were stripped in advance. */
const isBuilt = import.meta.url.endsWith('.js');

const hookOption =
  !isBuilt && import.meta.url.includes('/node_modules/')
    ? `--import=${new URL('../../bin/strip-types.mjs', import.meta.url).href}`
    : null;

/** Options for a worker thread whose entry is a TypeScript file. A built copy passes on no options of the application that loads it. */
export const typeStrippingOptions: Pick<WorkerOptions, 'execArgv'> =
  hookOption !== null ? { execArgv: [hookOption] } : isBuilt ? { execArgv: [] } : {};

/** Returns the environment for a child process whose entry is a TypeScript file. Its own children inherit the hook. */
export function withTypeStripping(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (hookOption === null) return environment;
  return { ...environment, NODE_OPTIONS: `${environment['NODE_OPTIONS'] ?? ''} ${hookOption}`.trim() };
}
