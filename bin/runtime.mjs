/** The entry point `ringpost/runtime`. */
import { loadLibrary } from './load-library.mjs';

export const {
  ActorError,
  defineActor,
  defineEffect,
  defineWorkflow,
  nextCronTime,
  setSchedule,
  startNode,
  workflowRun,
} = loadLibrary('library/runtime.ts');
