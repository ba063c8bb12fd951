/**
 * Tells whether a library node should get calls. The conditions are those of every node (`runtime/observe/health.ts`).
 *
 * Guarantees: a check reads only memory. This file loads no engine code, because `runtime.ts` imports it.
 */
import type { HealthReport } from '../runtime/observe/health.ts';
import { badArgument } from './codes.ts';
import { actorErrorOf } from './errors.ts';
import type { ActorNode, Readiness, UnreadyReason } from './node-types.ts';

export interface RunHealth {
  readonly failed: AbortSignal;
  health(): HealthReport;
  /** True if a majority has recorded this start of the node. */
  isAccepted(): boolean;
}

/** The other conditions are stages of the start. */
const codeOfCondition: Readonly<Record<string, UnreadyReason['code']>> = {
  space: 'lowSpace',
  open: 'draining',
  reach: 'cutOff',
  replicas: 'joining',
};

const reason = (code: UnreadyReason['code'], text: string): UnreadyReason => ({ code, text });

/** Follows one node from the call of `startNode` to its end. */
export class NodeReadiness {
  /** Null while the node starts or restarts. */
  run: RunHealth | null = null;
  isClosed: boolean = false;
  readonly #closing: AbortSignal;

  constructor(closing: AbortSignal) {
    this.#closing = closing;
  }

  read(): Readiness {
    const reasons = this.#reasons();
    return { isReady: reasons.length === 0, reasons };
  }

  #reasons(): UnreadyReason[] {
    const { run } = this;
    if (this.isClosed || run?.failed.aborted === true) return [reason('closed', 'this node has stopped')];
    if (this.#closing.aborted) return [reason('closing', 'this node is stopping')];
    if (run === null) return [reason('starting', 'this node is starting; run "ringpost status"')];

    const unmet = run.health().conditions.filter(({ isMet }) => !isMet);
    const reasons = unmet.map(({ name, text }) => reason(codeOfCondition[name] ?? 'starting', text));
    if (run.isAccepted()) return reasons;

    const text = 'this node has not reached a majority since its start; run "ringpost cluster status"';
    return [reason('cutOff', text), ...reasons.filter(({ code }) => code !== 'cutOff' && code !== 'joining')];
  }
}

export const readinessByNode: WeakMap<ActorNode, NodeReadiness> = new WeakMap();

/** Tells whether the node should get calls now, and otherwise why not. It reads only memory. @throws {ActorError} `badArgument` */
export function readinessOf(node: ActorNode): Readiness {
  const readiness = readinessByNode.get(node);
  if (readiness !== undefined) return readiness.read();

  throw actorErrorOf(badArgument('node', node, 'the result of "await startNode(…)" from the same package'));
}
