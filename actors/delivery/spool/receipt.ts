/**
 * The receipt of one `sendmail` call: which of its recipients have been accepted. It is written in the commit that accepts them.
 *
 * Fingerprints are not enough for a call that waits in a file. They last a day, and change when an alias does.
 */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { dayMs } from '../../../runtime/base/durations.ts';
import { tryLater } from '../../../runtime/base/errors.ts';
import type { CallPart, SpoolAnswers } from './protocol.ts';

const receiptKey = ['c'];
const keptMs = 30 * dayMs;
const timers = { expire: 'receiptExpire', remove: 'receiptRemove' } as const;

const bitsOf = (mask: string): bigint => BigInt(`0x${mask}`);

/** Adds recipients to the receipt, and restarts its period. Returns all that it has. */
export function addToReceipt(turn: Turn, mask: CallPart['mask']): SpoolAnswers['receipt'] {
  const all = (bitsOf(turn.get<string>(receiptKey) ?? '0') | bitsOf(mask)).toString(16);
  if (all === '0') return all;
  turn.put(receiptKey, all);
  turn.clearTimer(timers.remove);
  turn.setTimer(timers.expire, turn.nowMs + keptMs);
  return all;
}

/** @throws {OperationError} `acceptedMeanwhile` if an earlier attempt committed after the caller had read the receipt */
export function claimRecipients(turn: Turn, mask: CallPart['mask']): void {
  if ((bitsOf(turn.get<string>(receiptKey) ?? '0') & bitsOf(mask)) !== 0n) {
    throw tryLater('acceptedMeanwhile', {
      problem: 'An earlier attempt has just been accepted for some of the recipients.',
      fix: 'wait for the next attempt, which skips them.',
    });
  }
  addToReceipt(turn, mask);
}

/** Expires in two steps, so that a node that was off for months, or whose clock jumped, still has a day to take its files. */
export function expireReceipt(turn: Turn, timer: string): void {
  if (timer === timers.expire) turn.setTimer(timers.remove, turn.nowMs + dayMs);
  else turn.delete(receiptKey);
}
