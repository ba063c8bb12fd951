/** The entry point `ringpost/runtime`. */
import { loadLibrary } from './load-library.mjs';

export const {
  ActorError,
  defineActor,
  defineEffect,
  defineWorkflow,
  deleteActor,
  listActors,
  listRuns,
  nextCronTime,
  readinessOf,
  setSchedule,
  startNode,
  workflowRun,
} = loadLibrary('library/runtime.ts');
