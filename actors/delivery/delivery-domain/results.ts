/** Applies the per-recipient results of an attempt to its queue item. */
import { takeFromDialogue } from './dialogues.ts';
import { enterDoubt } from './doubt.ts';
import { tellResults } from './events.ts';
import { expire, holdReport, isTooOld, retryMs, type Settled, warnOfDelay, ageStartMs } from './expiry.ts';
import { isFenceable } from './fence.ts';
import { forgetMail } from './memory.ts';
import type { AttemptResult, DeliveryPolicy, RecipientResult } from './protocol.ts';
import type { Item, Queue } from './queue.ts';
import { keptReplies } from './replies.ts';
import { report } from './reports.ts';
import type { StateRow } from './rows.ts';
import { keepUndeliverable } from './undeliverable.ts';
import { recordRecipients } from './trace.ts';

/**
 * Applies a result. That of a fenced or unknown attempt changes nothing. That of an attempt in doubt still counts.
 * @returns whether the attempt was running until now
 */
export function takeResult(queue: Queue, result: AttemptResult, policy: DeliveryPolicy): boolean {
  const item = queue.item(result.itemId);
  if (item === null) return false;
  if (item.state.attempt?.id !== result.attemptId) {
    if (item.state.doubted?.includes(result.attemptId) === true) takeOvertakenResult(queue, item, result, policy);
    return false;
  }
  const wasInHand = item.state.state === 'attempting';
  if (result.recipients.length === 0) putBack(queue, item);
  else endAttempt(queue, item, result, policy);
  return wasInHand;
}

/**
 * Applies the deliveries of an attempt in doubt whose retry has already begun, and ends that retry.
 * Failures are left to the retry, which may deliver what a bounce would call undeliverable.
 */
function takeOvertakenResult(queue: Queue, item: Item, result: AttemptResult, policy: DeliveryPolicy): void {
  const recipients = result.recipients.filter(({ outcome }) => outcome === 'delivered');
  const left = positionsOf(settleFinal(queue, item, { ...result, recipients })('deferred'));
  if (left.length === queue.left(item).length) return;
  const { state, attempt } = item.state;
  if (state === 'attempting') takeFromDialogue(queue, attempt!.dialogue);
  if (left.length === 0) queue.remove(item);
  else if (state !== 'attempting') queue.change(item, { left });
  else if (isFenceable(item)) queue.change(item, { state: 'queued', attempt: null, dueMs: queue.turn.nowMs, left });
  else {
    // The retry must send no further dot, but may have sent one. Its courier is not lost, so the rest is never dropped.
    const inDoubt = policy.inDoubt === 'hold' ? 'hold' : 'retry';
    enterDoubt(queue, item, { cause: 'timeout', mx: null, positions: left, policy: { ...policy, inDoubt } });
  }
}

function endAttempt(queue: Queue, item: Item, result: AttemptResult, policy: DeliveryPolicy): void {
  const of = settleFinal(queue, item, result);
  record(queue, item, 'deferred', of('deferred'), result);
  goOn(queue, item, of('deferred'), of('inDoubt'), result, policy);
}

/** No refusal settles an archive report. Its recipient stays in the item, which is then held. */
export const outcomeFor = ({ row }: Item, { outcome }: RecipientResult): RecipientResult['outcome'] =>
  outcome === 'failed' && row.message.isArchiveReport ? 'deferred' : outcome;

const isRefused = ({ result }: Settled): boolean => result.outcome === 'failed';

/** Records and reports the delivered and failed recipients. Returns a lookup of the item's recipients by outcome. */
export function settleFinal(
  queue: Queue,
  item: Item,
  result: AttemptResult,
): (outcome: RecipientResult['outcome']) => Settled[] {
  const byAddress = new Map(result.recipients.map((each) => [each.address, each]));
  const settled = queue.left(item).map(([position, { address }]): Settled => {
    return { position, result: byAddress.get(address) ?? missing(address), mx: result.mx };
  });
  const of = (outcome: RecipientResult['outcome']): Settled[] =>
    settled.filter((each) => outcomeFor(item, each.result) === outcome);
  const delivered = of('delivered');
  const failed = of('failed');
  record(queue, item, 'delivered', delivered, result);
  record(queue, item, 'failed', failed, result);
  if (delivered.length > 0 && !result.dsnPassedOn) report(queue, 'success', item, delivered);
  if (failed.length > 0) {
    report(queue, 'failure', item, failed);
    forgetMail(queue, item, positionsOf(failed));
    keepUndeliverable(queue, item, positionsOf(failed));
  }
  return of;
}

function goOn(
  queue: Queue,
  item: Item,
  deferred: readonly Settled[],
  inDoubt: readonly Settled[],
  { mx, recipients }: AttemptResult,
  policy: DeliveryPolicy,
): void {
  // A late result of an attempt that was given up already: that one counted, and its way is under way.
  if (item.state.state !== 'attempting') {
    const left = [...deferred, ...inDoubt];
    if (left.length === 0) queue.remove(item);
    else queue.change(item, { left: positionsOf(left) });
    return;
  }
  if (inDoubt.length === 0) {
    const hasTaken = recipients.some(({ outcome }) => outcome === 'delivered');
    const tooMany = hasTaken ? deferred.filter(isOneTooMany) : [];
    if (deferred.length === 0) queue.remove(item);
    else if (tooMany.length > 0) goOnAtOnce(queue, item, deferred, policy);
    else defer(queue, item, deferred, policy);
    return;
  }
  // Deferred recipients become an item of their own, unless the late result of an earlier attempt must still find them here.
  const staysTogether = item.state.doubted !== undefined && policy.inDoubt === 'retry';
  if (deferred.length > 0 && !staysTogether) deferApart(queue, item, deferred, policy);
  const positions = positionsOf(staysTogether ? [...inDoubt, ...deferred] : inDoubt);
  enterDoubt(queue, item, { cause: 'noReply', mx, positions, policy });
}

const positionsOf = (settled: readonly Settled[]): number[] =>
  settled.map(({ position }) => position).sort((a, b) => a - b);

/**
 * RFC 5321 §4.5.3.1.10: the server takes no more recipients with this mail, but with the next; old ones say 552. A full mailbox or
 * disk has the same codes.
 */
const isOneTooMany = ({ result }: Settled): boolean =>
  (result.code === 452 || result.code === 552) && !/^\d\.(?:2\.2|3\.1)$/.test(result.enhanced);

/** As no attempt: each takes somebody, so it comes to an end, and with waits in between a mail for many would get too old. */
function goOnAtOnce(queue: Queue, item: Item, deferred: readonly Settled[], policy: DeliveryPolicy): void {
  const others = deferred.filter((each) => !isOneTooMany(each));
  if (others.length > 0) deferApart(queue, item, others, policy);
  const left = positionsOf(deferred.filter(isOneTooMany));
  queue.change(item, { state: 'queued', attempt: null, dueMs: queue.turn.nowMs, left });
}

function defer(queue: Queue, item: Item, left: readonly Settled[], policy: DeliveryPolicy): void {
  if (left.some(isRefused)) return holdReport(queue, item, left);
  if (isTooOld(queue, item, policy)) return expire(queue, item, left);
  queue.change(item, deferredState(queue, item, left, policy));
}

function deferApart(queue: Queue, item: Item, left: readonly Settled[], policy: DeliveryPolicy): void {
  const { turn } = queue;
  const recipients = left.map(({ position }) => item.row.recipients[position]!);
  const apart: Item = { id: turn.newId(), row: { ...item.row, recipients }, state: { ...item.state, left: null } };
  const own = left.map((each, position) => ({ ...each, position }));
  queue.add(apart.id, apart.row, { ...apart.state, state: 'queued', attempt: null, dueMs: turn.nowMs });
  defer(queue, queue.item(apart.id)!, own, policy);
}

function deferredState(queue: Queue, item: Item, left: readonly Settled[], policy: DeliveryPolicy): Partial<StateRow> {
  const { turn } = queue;
  const attempts = item.state.attempts + 1;
  return {
    state: 'queued',
    attempt: null,
    attempts,
    // No later than its end, so that the sender hears of that in time.
    dueMs:
      turn.nowMs +
      Math.min(retryMs(policy, attempts), ageStartMs(turn, queue.head, item) + policy.expireMs - turn.earliestMs),
    left: positionsOf(left),
    ...keptReplies(left, attempts),
    isWarned: warnOfDelay(queue, item, left, policy),
    ...(item.state.fences === undefined ? {} : { fences: 0 }),
  };
}

/** Not tried: the next courier does it. One that was given up meanwhile is on its way already. */
function putBack(queue: Queue, item: Item): void {
  if (item.state.state !== 'attempting') return;
  queue.change(item, { state: 'queued', attempt: null, dueMs: queue.turn.nowMs });
}

/** A courier that says nothing of a recipient has not tried it. */
function missing(address: string): RecipientResult {
  return { address, outcome: 'deferred', code: 0, enhanced: '4.3.0', text: 'no result' };
}

function record(
  queue: Queue,
  item: Item,
  kind: 'delivered' | 'failed' | 'deferred',
  settled: readonly Settled[],
  { mx, ip, tls, source, tookMs }: AttemptResult,
): void {
  if (settled.length === 0) return;
  tellResults(queue, item, kind, settled, { mx, ip });
  recordRecipients(queue, {
    kind,
    itemId: item.id,
    message: item.row.message,
    recipients: settled.map(({ position }) => item.row.recipients[position]!),
    results: settled.map(({ result }) => result),
    detail: { attempt: item.state.attempts + 1, mx, ip, source, tookMs, tls: tls.outcome },
  });
}
