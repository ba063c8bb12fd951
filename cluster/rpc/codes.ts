/** Operating errors of calls between nodes. `busy` and `stopping` mean the same as the engine's codes of those names. */
import { type OperationError, refused, tryLater } from '../../runtime/base/errors.ts';

const retry = 'try again.';
const retrySoon = 'try again in a moment.';

/** Never returned for a command that certainly had no effect. */
export const outcomeUnknown = (): OperationError =>
  tryLater('outcomeUnknown', {
    problem: 'The request timed out, and it may or may not have taken effect.',
    fix: retry,
  });

export const notReached = (): OperationError =>
  tryLater('notReached', {
    problem: 'The leader of the shard could not be reached in time. Nothing was changed.',
    fix: retry,
  });

export const callsBusy = (): OperationError =>
  tryLater('busy', {
    problem: 'Too many calls to other nodes are in flight.',
    fix: retrySoon,
  });

export const routerStopping = (): OperationError =>
  tryLater('stopping', {
    problem: 'This node is stopping.',
    fix: retry,
  });

export const frameRefused = (why: string): OperationError =>
  refused('frameRefused', {
    problem: `Rejected a malformed frame from another node: ${why}.`,
    fix: 'check that both nodes run compatible versions.',
  });

/** The value exceeds the limits of the mesh, so sending it would break the link. */
export const doesNotFit = (what: string, why: string): OperationError =>
  refused('doesNotFit', {
    problem: `Cannot send ${what} to another node: ${why}.`,
    fix: 'split the request into smaller ones.',
  });

export const bodiesBusy = (): OperationError =>
  tryLater('busy', {
    problem: 'Too many large bodies are in transit between these nodes.',
    fix: retrySoon,
  });

export const bodyBroken = (): OperationError =>
  tryLater('bodyBroken', {
    problem: 'A body was incomplete or corrupt when it arrived.',
    fix: retry,
  });

export const bodyElsewhere = (hash: string): OperationError =>
  tryLater('bodyElsewhere', {
    problem: `No reachable node holds body ${hash}.`,
    fix: 'try again when all nodes are up.',
  });

export const bodyMissing = (hash: string): OperationError => refused('bodyMissing', `Body ${hash} does not exist.`);

/** Some shards have no leader, or a leader did not answer. */
export const listIncomplete = (why: string): OperationError =>
  tryLater('listIncomplete', {
    problem: `The list would be incomplete: ${why}.`,
    fix: retrySoon,
  });

export const topicUnknown = (topic: string): OperationError =>
  refused('unknownTopic', {
    problem: `This node does not serve "${topic}" to other nodes.`,
    fix: 'check that both nodes run compatible versions.',
  });
