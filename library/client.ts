/** The entry point `ringpost/client`. Every export is a promise for all later releases. */
export type { Actor, ActorKind, Actors, AskOptions, ListOptions, QueryOptions, WatchOptions } from './actor-types.ts';
export type { Client, ConnectOptions } from './client-types.ts';
export { ActorError } from './errors.ts';
export { listActors } from './list-actors.ts';
export { connect } from './remote/connect.ts';
export type { RunState, RunStatus, Workflow, WorkflowRun } from './workflow-types.ts';
export { listRuns, workflowRun } from './workflows/workflow-run.ts';
