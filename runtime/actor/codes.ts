/** The errors that the engine itself returns. Actors define their own. */
import { OperationError, refused, tryLater } from '../base/errors.ts';
import type { SpaceLimit } from '../store/space-guard.ts';

/** @param what an actor or a shard */
export const busy = (what: string): OperationError =>
  tryLater('busy', { problem: `Too many commands are queued for ${what}.`, fix: 'try again shortly.' });

/** The text names no key, because it can reach an unauthenticated client. */
export const actorPaused = (kind: string): OperationError =>
  tryLater('actorPaused', {
    problem: `An operator has paused this ${kind}. Nothing was changed.`,
    fix: 'try again later. "ringpost status" shows the command that resumes it.',
  });

export const timerExists = (name: string): OperationError =>
  refused('timerExists', {
    problem: `The actor has set the timer ${JSON.stringify(name)} again.`,
    fix: 'drop this dead letter, or retry it after that timer has fired.',
  });

export const deadlinePassed = (): OperationError =>
  tryLater('deadlinePassed', { problem: 'The command timed out before it started.', fix: 'try again.' });

export const commandSettled = (): OperationError =>
  refused('commandSettled', {
    problem: 'A command with this ID has already finished, and its result is no longer stored.',
    fix: 'use a new ID for a new command.',
  });

const upgrade = 'check whether this node runs an older version than the sender, and upgrade it if so.';

export const unknownKind = (kind: string): OperationError =>
  refused('unknownActorKind', { problem: `Unknown actor kind "${kind}".`, fix: upgrade });

export const noNotices = (kind: string): OperationError =>
  refused('noNotices', { problem: `Actors of kind "${kind}" do not accept notices.`, fix: upgrade });

export const badKey = (): OperationError =>
  refused('badActorKey', 'An actor key must be 1 to 320 bytes of well-formed text without U+0000 to U+0004.');

/** @param excess what the request does, e.g. `reads too many rows` */
export const turnTooLarge = (excess: string): OperationError =>
  refused('turnTooLarge', { problem: `The request ${excess} in one step.`, fix: 'split it into smaller requests.' });

export const nameTooLong = (): OperationError =>
  refused('nameTooLong', { problem: 'A name in the request is too long to store.', fix: 'use a shorter name.' });

export const noticeDamaged = (place: string): OperationError =>
  refused(
    'noticeDamaged',
    `Notice ${place} was corrupted on disk before delivery. It was meant for an actor of this shard.`,
  );

export const rowDamaged = (cause: unknown): OperationError =>
  tryLater(
    'rowDamaged',
    {
      problem: 'Stored data failed its checksum.',
      fix: "see the node's log for the affected row, and check the disk.",
    },
    cause,
  );
export const isRowDamaged = (error: unknown): boolean => error instanceof OperationError && error.code === 'rowDamaged';

/** True for the refusal of a `KindGate`. A notice or timer then waits, and has not failed. */
export const isKindNotReady = (error: unknown): boolean =>
  error instanceof OperationError && error.code === 'kindNotReady' && error.transient;

export const searchUnfinished = (): OperationError =>
  tryLater('searchUnfinished', {
    problem: 'There are too many events to search within the time limit.',
    fix: 'look up the subject by its ID.',
  });

export const bodyNotHere = (hash: string): OperationError =>
  tryLater('bodyNotHere', {
    problem: `Message body ${hash} is neither stored nor attached to the request.`,
    fix: 'send the message again.',
  });

/** @param limit `peer`: this node has space, but the shard has no majority without a node that is full */
export function storageFull(limit: SpaceLimit | 'peer' = 'disk'): OperationError {
  if (limit === 'map') {
    return tryLater('storageFull', {
      problem: "This node's store has nearly reached store.mapBytesMax.",
      fix: 'delete data, or raise store.mapBytesMax and restart the node.',
    });
  }
  if (limit === 'peer') {
    return tryLater('storageFull', {
      problem: 'Another node is full, and this shard has no majority without it.',
      fix: 'delete data, or run "ringpost cluster status", which names the node and its limit.',
    });
  }
  return tryLater('storageFull', {
    problem: "This node's disk is nearly full.",
    fix: 'free disk space or delete data, then try again.',
  });
}

export const isStorageFull = (error: unknown): boolean =>
  error instanceof OperationError && error.code === 'storageFull';

export const stopping = (): OperationError =>
  tryLater('stopping', { problem: 'This node is stopping.', fix: 'try again later, or use another node.' });

/** The outcome is unknown. A retry with the same command ID takes effect at most once. */
export const notLeader = (): OperationError =>
  tryLater('notLeader', {
    problem: 'This node is not the leader of the shard.',
    fix: 'retry the request with the same ID.',
  });

export const wrongShard = (kind: string, key: string): OperationError =>
  refused('wrongShard', {
    problem: `Actor ${kind} ${key} does not belong to the shard it was sent to.`,
    fix: 'check that all nodes have the same shard count.',
  });

/** @param reason completes "The handler …" */
export const turnInterrupted = (turn: string, reason: string): OperationError =>
  refused('turnInterrupted', {
    problem: `The handler of the ${turn} ${reason}. The turn was discarded.`,
    fix: "correct the handler, whose stack is in a node's log. If it needs more time, raise watchdog.turnMsMax.",
  });
export const isTurnInterrupted = (error: unknown): boolean =>
  error instanceof OperationError && error.code === 'turnInterrupted';

export const turnDelayed = (turn: string): OperationError =>
  tryLater('turnDelayed', {
    problem: `The ${turn} is held back, because earlier attempts did not end.`,
    fix: 'try again later, and see the logs of the nodes for the cause.',
  });
/** True if a notice or timer has to wait for another attempt, and has not failed. */
export const isTurnDelayed = (error: unknown): boolean =>
  error instanceof OperationError && error.code === 'turnDelayed';
