/** The rows of second factors, and the checks of TOTP codes, recovery codes and passkey uses. */
import { backoffMs } from '../../../runtime/base/waiting.ts';
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { passkeyRejected } from './codes.ts';
import type { FactorFacts, Passkey, PasskeyUse } from './protocol.ts';
import { matchTotp, stepMs } from './totp.ts';
import { isFuture } from '../../../runtime/base/time-range.ts';

export interface TotpRow {
  /** In hex. */
  readonly key: string;
  /** The latest time step whose code was accepted. */
  readonly usedStep: number;
  readonly createdMs: number;
}

interface PasskeyRow extends Passkey {
  /** The `challengeExpiresMs` of the latest use. */
  readonly usedChallengeMs?: number;
  /** The same for the latest uses. They stay rejected after `repairFactors` has lowered `usedChallengeMs`. */
  readonly usedChallenges?: readonly number[];
}

/** Consecutive wrong TOTP codes. */
interface FailuresRow {
  readonly count: number;
  readonly lockedUntilMs: number;
}

export const totpKey = ['t'];
export const passkeysKey = ['p'];
export const recoveryKey = ['r'];
export const failuresKey = ['f'];
export const resetKey = ['z'];
export const revisionKey = ['v'];

/** The fifth wrong code locks TOTP for a minute. Each further one doubles that, so a year allows about 380 guesses. */
const lockAtFailures = 5;
const lockMsMin = 60_000;
const lockMsMax = 24 * 3_600_000;

/** No challenge of a passkey is valid for longer. */
const challengeMsMax = 5 * 60_000;
const usedChallengesMax = 32;

const lockMsOf = (count: number): number =>
  count < lockAtFailures ? 0 : backoffMs(lockMsMin, count - lockAtFailures, lockMsMax);

export const passkeysOf = (view: View): readonly PasskeyRow[] => view.get<PasskeyRow[]>(passkeysKey) ?? [];

export function factorsOf(view: View): FactorFacts {
  return {
    totpCreatedMs: view.get<TotpRow>(totpKey)?.createdMs ?? null,
    passkeys: passkeysOf(view),
    recoveryCodesLeft: view.get<string[]>(recoveryKey)?.length ?? 0,
    resetMs: view.get<number>(resetKey) ?? null,
    revision: view.get<number>(revisionKey) ?? 0,
  };
}

export const totpLockedMs = (view: View): number =>
  Math.max(0, (view.get<FailuresRow>(failuresKey)?.lockedUntilMs ?? 0) - view.nowMs);

/** Uses up the code and all earlier ones, or counts a failure. */
export function useTotp(turn: Turn, code: string): boolean {
  const totp = turn.get<TotpRow>(totpKey);
  if (totp === undefined) return false;
  const usedStep = matchTotp(totp.key, code, turn.nowMs, totp.usedStep);
  if (usedStep !== null) {
    turn.put(totpKey, { ...totp, usedStep } satisfies TotpRow);
    turn.delete(failuresKey);
    return true;
  }
  const count = (turn.get<FailuresRow>(failuresKey)?.count ?? 0) + 1;
  turn.put(failuresKey, { count, lockedUntilMs: turn.nowMs + lockMsOf(count) } satisfies FailuresRow);
  return false;
}

/** Recovery codes are too long to guess. They work while TOTP is locked, and unlock it. */
export function useRecoveryCode(turn: Turn, codeHash: string): boolean {
  const hashes = turn.get<string[]>(recoveryKey) ?? [];
  if (!hashes.includes(codeHash)) return false;
  turn.put(
    recoveryKey,
    hashes.filter((each) => each !== codeHash),
  );
  turn.delete(failuresKey);
  return true;
}

/** @throws {OperationError} `passkeyRejected` for a replayed assertion, or a passkey that was removed or cloned */
export function usePasskey(turn: Turn, { id, counter, challengeExpiresMs }: PasskeyUse): void {
  const passkeys = passkeysOf(turn);
  const stored = passkeys.find((passkey) => passkey.id === id);
  if (stored === undefined || challengeExpiresMs <= (stored.usedChallengeMs ?? 0)) throw passkeyRejected();
  const { usedChallenges = [] } = stored;
  if (usedChallenges.includes(challengeExpiresMs)) throw passkeyRejected();
  // WebAuthn §6.1.1: synchronised passkeys always report 0, and all other counters must increase.
  if (stored.counter > 0 && counter <= stored.counter) throw passkeyRejected();
  const used: PasskeyRow = {
    ...stored,
    counter,
    lastUsedMs: turn.nowMs,
    usedChallengeMs: challengeExpiresMs,
    usedChallenges: [...usedChallenges, challengeExpiresMs].sort((a, b) => b - a).slice(0, usedChallengesMax),
  };
  turn.put(
    passkeysKey,
    passkeys.map((passkey) => (passkey === stored ? used : passkey)),
  );
}

/** Moves the lock, and the marks against a replay, back from the future. The marks wait until the time is confirmed. */
export function repairFactors(turn: Turn): void {
  const failures = turn.get<FailuresRow>(failuresKey);
  const lockedUntilMs = turn.nowMs + lockMsOf(failures?.count ?? 0);
  if (failures !== undefined && failures.lockedUntilMs > lockedUntilMs)
    turn.put(failuresKey, { ...failures, lockedUntilMs });
  const totp = turn.get<TotpRow>(totpKey);
  if (totp !== undefined && isFuture(turn, (totp.usedStep - 1) * stepMs))
    turn.put(totpKey, { ...totp, usedStep: Math.floor(turn.latestMs / stepMs) } satisfies TotpRow);
  const isAhead = ({ usedChallengeMs = 0 }: PasskeyRow): boolean => isFuture(turn, usedChallengeMs - challengeMsMax);
  const repaired = (passkey: PasskeyRow): PasskeyRow =>
    isAhead(passkey) ? { ...passkey, usedChallengeMs: turn.latestMs + challengeMsMax } : passkey;
  if (passkeysOf(turn).some(isAhead)) turn.put(passkeysKey, passkeysOf(turn).map(repaired));
}

export function deleteFactors(turn: Turn): void {
  for (const key of [totpKey, passkeysKey, recoveryKey, failuresKey, resetKey]) turn.delete(key);
}
