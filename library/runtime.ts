/** The entry point `ringpost/runtime`. Every export is a promise for all later releases. */
export type {
  Actor,
  ActorKind,
  Actors,
  AskOptions,
  Key,
  QueryOptions,
  RangeOptions,
  Row,
  Turn,
  View,
  WatchOptions,
} from './actor-types.ts';
export { defineActor } from './define-actor.ts';
export { ActorError } from './errors.ts';
export type { ActorNode, LogEntry, NodeOptions } from './node-types.ts';
export { startNode } from './start-node.ts';
