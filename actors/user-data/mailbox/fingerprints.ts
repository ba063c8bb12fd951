/**
 * Detects repeated requests to a mailbox: a resend by a client that lost the reply, a repeated import, or a step of COPY or
 * MOVE that is retried after a failover.
 *
 * A fingerprint is recognised for at least one day and at most two. Expiry deletes a bounded number of rows per turn.
 */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { isKeyText } from '../../../runtime/store/keys.ts';
import { findMailbox, type OpenMailbox } from './open-mailbox.ts';
import { badFingerprint } from './refusals.ts';
import { type FingerprintRow, fingerprintKey, type TransferRow } from './rows.ts';
import { currentPeriods, nextCheckMs } from '../../../runtime/base/time-range.ts';

const dayMs = 24 * 3_600_000;
const forgottenPerTurnMax = 1000;
const fingerprintCharactersMax = 128;
/** Expiry is spread over the hours after midnight UTC, so that mailboxes do not all activate at once. */
const spreadMs = 6 * 3_600_000;

export const fingerprintTimer = 'fingerprints';

const dayOf = (ms: number): number => Math.floor(ms / dayMs);

export function knownDelivery(box: OpenMailbox, fingerprint: string | null): FingerprintRow | null {
  if (fingerprint === null) return null;
  if (fingerprint === '' || fingerprint.length > fingerprintCharactersMax || !isKeyText(fingerprint)) {
    throw badFingerprint();
  }
  return known<FingerprintRow>(box, fingerprint);
}

export function rememberDelivery(box: OpenMailbox, fingerprint: string | null, delivery: FingerprintRow): void {
  if (fingerprint !== null) remember(box, fingerprint, delivery);
}

/** Returns the result of an earlier run of this command from item `at`, or null if there was none. */
export const knownTransfer = (box: OpenMailbox, at: number): TransferRow | null =>
  known<TransferRow>(box, transferPrint(box.turn, at));

export const rememberTransfer = (box: OpenMailbox, at: number, done: TransferRow): void =>
  remember(box, transferPrint(box.turn, at), done);

const transferPrint = ({ commandId }: Turn, at: number): string => `${commandId?.caller} ${commandId?.seq} ${at}`;

function known<Row>({ turn, head }: OpenMailbox, fingerprint: string): Row | null {
  for (const today of currentPeriods(turn, dayMs)) {
    for (let day = today; day >= Math.max(today - 1, head.fingerprintsFrom); day--) {
      const row = turn.get<Row>(fingerprintKey(day, fingerprint));
      if (row !== undefined) return row;
    }
  }
  return null;
}

function remember(box: OpenMailbox, fingerprint: string, row: FingerprintRow | TransferRow): void {
  const { turn, head } = box;
  for (const day of currentPeriods(turn, dayMs)) turn.put(fingerprintKey(day, fingerprint), row);
  if (head.forgetsFingerprints && head.fingerprintsFrom <= dayOf(turn.earliestMs)) return;
  head.forgetsFingerprints = true;
  head.fingerprintsFrom = dayOf(turn.earliestMs);
  turn.setTimer(fingerprintTimer, forgetAtMs(turn, dayOf(turn.nowMs)));
}

/** Deletes expired fingerprints. Runs on `fingerprintTimer`. */
export function forgetFingerprints(turn: Turn): void {
  const box = findMailbox(turn);
  if (box === null) return;
  const today = dayOf(turn.earliestMs);
  const oldest = turn.range({ prefix: ['fp'], limit: forgottenPerTurnMax });
  const kept = oldest.find(({ key }) => Number(key[1]) >= today - 1);
  for (const { key } of oldest) {
    if (key === kept?.key) break;
    turn.delete(key);
  }
  let next: number | null = null;
  if (kept !== undefined) {
    box.head.fingerprintsFrom = Number(kept.key[1]);
    next = nextCheckMs(turn, forgetAtMs(turn, box.head.fingerprintsFrom), spreadMs);
  } else if (oldest.length === forgottenPerTurnMax) next = turn.nowMs;
  box.head.forgetsFingerprints = next !== null;
  if (next !== null) turn.setTimer(fingerprintTimer, next);
  box.save();
}

/** Returns when to delete the fingerprints of `day`: after their last use, plus an offset derived from the mailbox id. */
function forgetAtMs(turn: Turn, day: number): number {
  let hash = 0;
  for (let i = 0; i < turn.key.length; i++) hash = (Math.imul(hash, 31) + turn.key.charCodeAt(i)) >>> 0;
  return (day + 2) * dayMs + (hash % spreadMs);
}
