/**
 * Handles attempts whose outcome is unknown: the remote server may or may not have accepted the message.
 *
 * Each is written to the in-doubt ledger, and then retried, held or dropped according to the policy.
 */
import { tellOutcomes } from '../../tracking/client/tell-events.ts';
import { expire, isTooOld, retryMs } from './expiry.ts';
import { fence, isFenceable } from './fence.ts';
import { enterLedger } from './memory.ts';
import type { DeliveryPolicy, InDoubtEntry } from './protocol.ts';
import type { Item, Queue } from './queue.ts';
import { keepUndeliverable } from './undeliverable.ts';
import { recordRecipients } from './trace.ts';
import { viaList } from './via.ts';
import { accountsOf } from './accounts.ts';

/** Looked at in one turn; more than a turn may work through (`Queue.mayGoOn`). */
export const attemptsPerTurnMax = 1_000;

/** A lease that is found to be over much later may have ended by a jump of the clock. Its message is not dropped. */
const lateMsMax = 300_000;

export interface Doubt {
  readonly cause: InDoubtEntry['cause'];
  readonly mx: string | null;
  readonly positions: readonly number[];
  readonly policy: DeliveryPolicy;
}

/** Enters it, and then retries, holds or drops the recipients, or gives them up when the mail is too old. */
export function enterDoubt(queue: Queue, item: Item, doubt: Doubt): void {
  const { turn } = queue;
  const { cause, mx, positions } = doubt;
  const isKept = doubt.policy.inDoubt === 'drop' && item.row.message.isArchiveReport === true;
  const policy: DeliveryPolicy = isKept ? { ...doubt.policy, inDoubt: 'hold' } : doubt.policy;
  const attempt = item.state.attempt!;
  const { message, recipients } = item.row;
  const doubted = positions.map((position) => recipients[position]!);
  enterLedger(queue, {
    entryId: turn.newId(),
    atMs: turn.latestMs,
    itemId: item.id,
    mailId: message.mailId,
    attemptId: attempt.id,
    sender: message.envelope.reversePath,
    recipients: doubted.map(({ address }) => address),
    ...viaList(doubted),
    ...accountsOf(item.row),
    begunAtMs: attempt.begunMs,
    mx,
    cause,
    decided: policy.inDoubt,
  });
  const about = { itemId: item.id, message, recipients: doubted };
  recordRecipients(queue, { kind: 'inDoubt', ...about, detail: { cause, mx, decided: policy.inDoubt } });
  tellOutcomes(turn, message, doubted, () => ({
    type: 'inDoubt',
    reason: cause,
    text: causes[cause],
    decided: policy.inDoubt,
    attempt: item.state.attempts + 1,
    ...(mx ? { mx } : {}),
  }));
  if (policy.inDoubt === 'drop') {
    recordRecipients(queue, { kind: 'dropped', ...about, detail: { by: 'policy' } });
    keepUndeliverable(queue, item, positions);
    return queue.remove(item);
  }
  const attempts = item.state.attempts + 1;
  const common = { left: positions, attempts, lastReply: `in doubt: ${causes[cause]}` };
  if (policy.inDoubt === 'hold')
    return queue.change(item, {
      ...common,
      state: 'held',
      dueMs: null,
      ...(item.state.isPaused && { isPaused: false }),
    });
  // Not before the attempt's time is up: until then the remote server may still be at it.
  const dueMs = Math.max(attempt.untilMs, turn.nowMs + retryMs(policy, attempts));
  queue.change(item, { ...common, state: 'inDoubt', dueMs });
  const changed = queue.item(item.id)!;
  if (isTooOld(queue, changed, policy)) expire(queue, changed);
}

const causes: Readonly<Record<InDoubtEntry['cause'], string>> = {
  timeout: 'the attempt timed out without a result',
  courierLost: 'this server stopped while the message was being sent',
  noReply: 'the connection closed after the message was sent but before it was confirmed',
};

/** Ends the attempts whose lease is over. */
export function timeOut(queue: Queue, policy: DeliveryPolicy): void {
  const { turn, head } = queue;
  if (head.attempting === 0) return;
  for (const { id, timeMs } of queue.earliest('a', attemptsPerTurnMax, turn.nowMs)) {
    const item = queue.item(id);
    const mayStillRun = policy.inDoubt === 'drop' && turn.nowMs - timeMs > lateMsMax;
    if (item !== null && !abandon(queue, item, 'timeout', mayStillRun ? { ...policy, inDoubt: 'hold' } : policy))
      return;
  }
}

/**
 * Ends a running attempt without a result. It is in doubt unless it certainly sent no final dot.
 * @returns false when the turn is full, and the attempt is left to the next one
 */
export function abandon(queue: Queue, item: Item, cause: 'timeout' | 'courierLost', policy: DeliveryPolicy): boolean {
  if (item.state.state !== 'attempting') return true;
  if (!queue.mayGoOn(item)) return false;
  const positions = queue.left(item).map(([position]) => position);
  if (isFenceable(item)) fence(queue, item, policy);
  else enterDoubt(queue, item, { cause, mx: null, positions, policy });
  return true;
}
