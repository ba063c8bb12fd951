/** The entry point `ringpost/runtime`. Every export is a promise for all later releases. */
import type { ActorNode, NodeOptions } from './node-types.ts';
import { isPlainObject } from './values.ts';

export type {
  Actor,
  ActorKind,
  Actors,
  AskOptions,
  Effect,
  EffectContext,
  EffectFailure,
  EffectLimit,
  EffectTurn,
  Key,
  ListOptions,
  QueryOptions,
  RangeOptions,
  Row,
  Schedule,
  Turn,
  View,
  WatchOptions,
} from './actor-types.ts';
export { defineActor, defineEffect } from './define-actor.ts';
export { deleteActor } from './deletion.ts';
export { ActorError } from './errors.ts';
export { listActors } from './list-actors.ts';
export type { Flow, RunState, RunStatus, Signal, Workflow, WorkflowRun } from './workflow-types.ts';
export { defineWorkflow } from './workflows/define-workflow.ts';
export { listRuns, workflowRun } from './workflows/workflow-run.ts';
export { nextCronTime, setSchedule } from './schedules.ts';
export type {
  ActorNode,
  ClientListenerOptions,
  LimitedToken,
  JoinOptions,
  LogEntry,
  NodeOptions,
  Readiness,
  UnreadyReason,
} from './node-types.ts';
export { readinessOf } from './readiness.ts';

/** Opens, founds or joins a cluster, and resolves when this node accepts calls. @throws {ActorError} Nothing stays open then. */
export async function startNode(options: NodeOptions): Promise<ActorNode> {
  // The caller may reuse the object while the import is pending.
  const given = isPlainObject(options) ? { ...options } : options;
  // A client imports this file for its actor definitions, and must not load the storage engine.
  return (await import('./start-node.ts')).startNode(given);
}
