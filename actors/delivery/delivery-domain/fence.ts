/**
 * The dot record, and the fencing of attempts that have none.
 *
 * A courier sends the final dot of a fenceable attempt only after `recordDot` has committed. An attempt without the record has
 * therefore delivered nothing: it can be ended at any time, is not in doubt, and does not count against the retry schedule.
 *
 * An attempt is fenceable only if both its courier and the leader that began it know the record. Its courier never falls back to
 * `confirm`, so this still holds when leadership passes through an older node.
 */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { expire, isTooOld, retryMs } from './expiry.ts';
import type { AttemptRef, DeliveryDomainAnswers, DeliveryPolicy } from './protocol.ts';
import type { Item, Queue } from './queue.ts';
import { type StateRow, stateKey } from './rows.ts';

/** Fences in a row after which a message waits for the first retry interval: it may be what crashes its couriers. */
const promptFencesMax = 5;

/** Runs for every message, so it touches only the state row. No counter, index or timer depends on the record. */
export function recordDot(turn: Turn, { itemId, attemptId }: AttemptRef): DeliveryDomainAnswers['recordDot'] {
  const key = stateKey(itemId);
  const row = turn.get<StateRow>(key);
  if (row?.state !== 'attempting' || row.attempt?.id !== attemptId || row.isStopping === true) return { go: false };
  if (row.attempt.dot === 'unsent')
    turn.put(key, { ...row, attempt: { ...row.attempt, dot: 'recorded' } } satisfies StateRow);
  return { go: true };
}

/** True if the item has a running attempt that certainly has not sent its final dot. */
export function isFenceable({ state }: Item): boolean {
  return state.state === 'attempting' && state.attempt?.dot === 'unsent';
}

/** Ends a fenceable attempt and queues its message again. A later `recordDot` or result of that attempt is refused. */
export function fence(queue: Queue, item: Item, policy: DeliveryPolicy): void {
  const { turn, head } = queue;
  const fences = (item.state.fences ?? 0) + 1;
  const isPrompt = fences <= promptFencesMax;
  if (!isPrompt && isTooOld(queue, item, policy)) return expire(queue, item);
  const dueMs = turn.nowMs + (isPrompt ? 0 : retryMs(policy, 1));
  queue.change(item, { state: 'queued', attempt: null, dueMs, fences });
  // These messages are late already, and must not also wait for each other on one connection.
  head.isOneAtATime = true;
}
