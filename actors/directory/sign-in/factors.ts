/** The rows of second factors, and the checks of TOTP codes, recovery codes and passkey uses. */
import { backoffMs } from '../../../runtime/base/waiting.ts';
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { passkeyRejected } from './codes.ts';
import type { FactorFacts, Passkey, PasskeyUse } from './protocol.ts';
import { matchTotp } from './totp.ts';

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
  const lockMs = count < lockAtFailures ? 0 : backoffMs(lockMsMin, count - lockAtFailures, lockMsMax);
  turn.put(failuresKey, { count, lockedUntilMs: turn.nowMs + lockMs } satisfies FailuresRow);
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
  // WebAuthn §6.1.1: synchronised passkeys always report 0, and all other counters must increase.
  if (stored.counter > 0 && counter <= stored.counter) throw passkeyRejected();
  const used: PasskeyRow = { ...stored, counter, lastUsedMs: turn.nowMs, usedChallengeMs: challengeExpiresMs };
  turn.put(
    passkeysKey,
    passkeys.map((passkey) => (passkey === stored ? used : passkey)),
  );
}

export function deleteFactors(turn: Turn): void {
  for (const key of [totpKey, passkeysKey, recoveryKey, failuresKey, resetKey]) turn.delete(key);
}
