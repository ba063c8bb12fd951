/**
 * Sends delay notices for, and expires, the messages of an unreachable domain and those that wait for an IP pool.
 *
 * Few of these messages are attempted, so their age alone decides. Each is visited once per purpose, oldest first, one page per
 * turn. For a reachable domain, `results.ts` does the same after each attempt.
 */
import { expire, lastWords, warnOfDelay, ageStartMs } from './expiry.ts';
import type { DeliveryPolicy } from './protocol.ts';
import type { Item, Queue } from './queue.ts';
import { stateKey, type StateRow } from './rows.ts';
import { isFuture } from '../../../runtime/base/time-range.ts';

const itemsPerTurnMax = 200;
/** The timer fires for this no more often. */
const stepMs = 60_000;
/** Each revisit reads the whole queue, so one serves many messages. */
const revisitsPerAge = 50;

export function age(queue: Queue, policy: DeliveryPolicy): void {
  const { head, turn } = queue;
  if (head.revisitMs !== undefined && head.revisitMs <= turn.earliestMs) {
    delete head.oldTo;
    delete head.lateTo;
    delete head.revisitMs;
  }
  const next = [walk(queue, 'oldTo', policy.expireMs, (item) => expire(queue, item))];
  if (policy.delayWarnMs > 0) next.push(walk(queue, 'lateTo', policy.delayWarnMs, (item) => warn(queue, item, policy)));
  const times = [...next, head.revisitMs ?? null].filter((each) => each !== null);
  if (times.length === 0) delete head.agesMs;
  else head.agesMs = Math.max(turn.nowMs + stepMs, Math.min(...times));
}

function warn(queue: Queue, item: Item, policy: DeliveryPolicy): void {
  if (item.state.isWarned) return;
  // RFC 3463 §3.5: no answer from host.
  queue.change(item, { isWarned: warnOfDelay(queue, item, lastWords(queue, item, 'deferred', '4.4.1'), policy) });
}

/** @returns when the next mail has that age; null: there is none, or the next turn goes on */
function walk(queue: Queue, cursor: 'oldTo' | 'lateTo', ageMs: number, act: (item: Item) => void): number | null {
  const { head, turn } = queue;
  const last = head[cursor];
  const from = last === undefined ? {} : { from: stateKey(last) };
  // Ids begin with their time.
  const rows = turn.range<StateRow>({ prefix: ['s'], ...from, limit: itemsPerTurnMax });
  for (const { key } of rows) {
    const item = queue.item(String(key[1]))!;
    const atMs = ageStartMs(turn, head, item) + ageMs;
    const isYoung = atMs > turn.earliestMs;
    if (isYoung && item.state.ageFromMs === undefined && !isFuture(turn, item.row.enqueuedMs)) return atMs;
    if (isYoung) head.revisitMs = Math.min(head.revisitMs ?? Infinity, atMs + Math.ceil(ageMs / revisitsPerAge));
    // One that is being tried hears of its age by its result; one that is held has no end.
    else if (item.state.state === 'queued' || item.state.state === 'inDoubt') {
      if (!queue.mayGoOn(item)) return null;
      act(item);
    }
    head[cursor] = item.id;
  }
  if (rows.length === itemsPerTurnMax) queue.isBehind = true;
  return null;
}
