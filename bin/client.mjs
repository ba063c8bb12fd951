/** The entry point `ringpost/client`. */
import { loadLibrary } from './load-library.mjs';

export const { ActorError, connect, listActors, listRuns, workflowRun } = loadLibrary('library/client.ts');
