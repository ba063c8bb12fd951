/**
 * The queues that wait for a connection slot or a permit of a site, and the rules by which they take turns.
 *
 * Transactional mail is served first, and bulk dialogues end with their current batch to make room for it. Within a priority the
 * queue that has waited longest is called first, and a dialogue keeps its slot for one time slice. A site with mail of its own
 * waits like its borrowers. The list is kept in rows, because a provider can have many thousands of domains.
 *
 * A call reserves nothing, so a borrower that never answers delays the others only briefly. The list affects order, never the limits.
 */
import { dueCounts } from './flows.ts';
import { deliveryDomains, type Priority, priorities } from './protocol.ts';
import type { Queue } from './queue.ts';
import { type Call, type HeadRow, type WaiterRow, waiterKey, waitIndexes, type Waitlist } from './rows.ts';
import { callAtMs, callMs, mayTryAtMs, permitsAvailable, rateAtMs } from './wake.ts';

const sliceMs = 2_000;
/** A called queue may pass the list for this long. */
const passMs = 5_000;
const callsPerTurnMax = 20;
const callsKeptMax = 100;
/** Permits that a called queue is expected to take. */
const permitsPerCall = 5;

export const emptyWaitlist: Waitlist = { transactional: 0, bulk: 0, calls: [] };

export const waitingCount = ({ waitlist = emptyWaitlist }: HeadRow): number => waitlist.transactional + waitlist.bulk;

function waiterOf({ head, turn }: Queue, borrower: string): WaiterRow | undefined {
  return waitingCount(head) === 0 ? undefined : turn.get<WaiterRow>(waiterKey(borrower));
}

function callsWithin({ head, turn }: Queue, ageMs: number): readonly Call[] {
  return head.waitlist?.calls.filter(({ atMs }) => turn.nowMs - atMs < ageMs) ?? [];
}

/**
 * True if other queues must be served before this one.
 * @param openedMs when the requesting dialogue got its slot; null if it has none yet
 */
export function mustYield(queue: Queue, borrower: string, priority: Priority, openedMs: number | null): boolean {
  const { waitlist } = queue.head;
  if (waitlist === undefined) return false;
  const own = waiterOf(queue, borrower);
  const rivals = (of: Priority): number => waitlist[of] - (own?.priority === of ? 1 : 0);
  const isUrgent = (call: Call): boolean => call.priority === 'transactional' && call.borrower !== borrower;
  if (priority === 'bulk' && (rivals('transactional') > 0 || callsWithin(queue, 2 * callMs).some(isUrgent)))
    return true;
  if (rivals(priority) === 0) return false;
  if (openedMs !== null) return queue.turn.nowMs - openedMs >= sliceMs;
  return !callsWithin(queue, passMs).some((call) => call.borrower === borrower);
}

/** Adds a refused queue to the list. One that was called in vain gets its old position back. */
export function joinWaitlist(queue: Queue, borrower: string, priority: Priority): void {
  const { head, turn } = queue;
  const before = waiterOf(queue, borrower);
  if (before?.priority === priority) return;
  const call = callsWithin(queue, passMs).find((each) => each.borrower === borrower);
  const sinceMs = (before ?? call)?.sinceMs ?? turn.nowMs;
  leaveWaitlist(queue, borrower);
  const waitlist = head.waitlist ?? emptyWaitlist;
  turn.put(waiterKey(borrower), { priority, sinceMs } satisfies WaiterRow);
  queue.putIndex([waitIndexes[priority], sinceMs, borrower]);
  head.waitlist = { ...waitlist, [priority]: waitlist[priority] + 1 };
}

export function leaveWaitlist(queue: Queue, borrower: string): void {
  const { head, turn } = queue;
  if (head.waitlist === undefined) return;
  const waiter = waiterOf(queue, borrower);
  head.waitlist = { ...head.waitlist, calls: head.waitlist.calls.filter((call) => call.borrower !== borrower) };
  if (waiter === undefined) return;
  turn.delete(waiterKey(borrower));
  turn.delete([waitIndexes[waiter.priority], waiter.sinceMs, borrower]);
  head.waitlist = { ...head.waitlist, [waiter.priority]: head.waitlist[waiter.priority] - 1 };
}

/** Notifies as many waiting queues as there are slots and permits for. */
export function callWaiters(queue: Queue): void {
  const { head, turn } = queue;
  const { policy } = head;
  if (head.waitlist === undefined || policy === null || head.isPaused) return;
  listOwnMail(queue);
  for (const priority of priorities) {
    if (head.waitlist[priority] === 0) continue;
    if (callAtMs(head, priority) > turn.nowMs) return;
    const expected = callsWithin(queue, callMs).filter((call) => priority === 'bulk' || call.priority === priority);
    const room = Math.min(
      policy.concurrency - head.dialogues,
      Math.max(1, Math.floor(permitsAvailable(queue, policy) / permitsPerCall)),
    );
    const limit = Math.min(callsPerTurnMax, room - expected.length);
    if (limit <= 0) return;
    for (const { id: borrower, timeMs: sinceMs } of queue.earliest(waitIndexes[priority], limit)) {
      callWaiter(queue, { borrower, priority, sinceMs, atMs: turn.nowMs });
    }
  }
}

function callWaiter(queue: Queue, call: Call): void {
  const { head, turn } = queue;
  leaveWaitlist(queue, call.borrower);
  head.waitlist = { ...head.waitlist!, calls: [...callsWithin(queue, passMs), call].slice(-callsKeptMax) };
  if (call.borrower === turn.key) turn.announce();
  else turn.tell(deliveryDomains.ref(call.borrower), { kind: 'look' });
}

/** A site that is at its limit announces nothing, so no courier would ask on behalf of its own mail. */
function listOwnMail(queue: Queue): void {
  const { head, turn } = queue;
  const priority = ownPriority(queue);
  if (priority === undefined) return leaveWaitlist(queue, turn.key);
  // Couriers may be unable to take its mail, as when its IP pool is used up. It must not block the borrowers meanwhile.
  const isCalled = callsWithin(queue, passMs).some((call) => call.borrower === turn.key && call.priority === priority);
  if (!isCalled && (isAtLimit(queue) || waitingCount(head) > 0)) joinWaitlist(queue, turn.key, priority);
}

/** Puts the site's own mail back on the list when a courier asks for it and a borrower was faster. */
export function relistOwnMail(queue: Queue): void {
  const priority = queue.head.waitlist === undefined ? undefined : ownPriority(queue);
  if (priority !== undefined && isAtLimit(queue)) joinWaitlist(queue, queue.turn.key, priority);
}

function ownPriority(queue: Queue): Priority | undefined {
  const { head, turn } = queue;
  const isBackingOff = head.unreached > 0 && mayTryAtMs(queue) > turn.nowMs;
  return isBackingOff ? undefined : priorities.find((each) => dueCounts(head)[each] > 0);
}

function isAtLimit({ head, turn }: Queue): boolean {
  return (head.policy !== null && head.dialogues >= head.policy.concurrency) || rateAtMs(head) > turn.nowMs;
}
