/** TOTP (RFC 6238) with the parameters that every authenticator app supports: HMAC-SHA-1, six digits and 30 seconds. */
import { createHmac, timingSafeEqual } from 'node:crypto';

export const stepMs = 30_000;

/** RFC 4226 §5.3. @param key in hex */
export function totpCode(key: string, step: number): string {
  const counter = Buffer.alloc(8);
  counter.writeBigUInt64BE(BigInt(step));
  const digest = createHmac('sha1', Buffer.from(key, 'hex')).update(counter).digest();
  const truncated = digest.readUInt32BE(digest.readUInt8(19) & 0xf) & 0x7fff_ffff;
  return String(truncated % 1_000_000).padStart(6, '0');
}

/**
 * Returns the time step of the code, or null if it matches none after `usedStep`. One step of clock drift is allowed in each
 * direction (RFC 6238 §5.2).
 */
export function matchTotp(key: string, code: string, nowMs: number, usedStep: number): number | null {
  if (!/^\d{6}$/.test(code)) return null;
  const now = Math.floor(nowMs / stepMs);
  // The latest step comes first, so that a code which two steps share is accepted only once.
  const step = [now + 1, now, now - 1].find((each) =>
    timingSafeEqual(Buffer.from(totpCode(key, each)), Buffer.from(code)),
  );
  return step !== undefined && step > usedStep ? step : null;
}
