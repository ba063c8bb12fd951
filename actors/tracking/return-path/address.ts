/**
 * The format of a signed return path, which names one recipient of one message:
 *
 *     ann@example.org                            ann+rp-TOKEN@example.org
 *     a sender that is too long for that form    rp-TOKEN@example.org
 *
 * TOKEN is the mail id, the day of sending, a MAC and the recipient index. The first form also reaches the sender at a server that
 * only knows plus addressing. Case is ignored, because some servers change it.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { dayMs } from '../../../runtime/base/durations.ts';

export interface RecipientRef {
  readonly mailId: string;
  readonly index: number;
}

export interface VerifiedPath extends RecipientRef {
  /** The original reverse-path, or null if it did not fit into the address. */
  readonly original: string | null;
}

const validDays = 30;
/** RFC 5321 §4.5.3.1.1 and §4.5.3.1.3. */
const localBytesMax = 64;
const addressBytesMax = 254;
/** The day has two base-36 digits, so it wraps. */
const dayCycle = 36 * 36;

const signedPath = /^(?:([^@]{1,32})\+)?rp-([0-9a-z]{26})([0-9a-z]{2})([0-9a-v]{12})([0-9a-z]{1,4})@([^@]+)$/i;
const dotAtom = /^[\w!#$%&'*+/=?^`{|}~.-]+$/;

export const looksSigned = (address: string): boolean => signedPath.test(address);

/** Returns null if the sender's domain is too long to leave room for a signed local part. */
export function signReturnPath(sender: string, ref: RecipientRef, secret: string, nowMs: number): string | null {
  const at = sender.lastIndexOf('@');
  const [local, domain] = [sender.slice(0, at), sender.slice(at + 1)];
  const day = (Math.floor(nowMs / dayMs) % dayCycle).toString(36).padStart(2, '0');
  const index = ref.index.toString(36);
  const tokenFor = (base: string): string =>
    `rp-${ref.mailId}${day}${macOf(secret, [base, ref.mailId, day, index, domain])}${index}`;
  const withSender = `${local}+${tokenFor(local)}`;
  const address = `${dotAtom.test(local) && withSender.length <= localBytesMax ? withSender : tokenFor('')}@${domain}`;
  return Buffer.byteLength(address) <= addressBytesMax ? address : null;
}

/** Returns null if the address is malformed, expired or not signed by any of the secrets. */
export function verifyReturnPath(address: string, secrets: readonly string[], nowMs: number): VerifiedPath | null {
  const [, base = '', mailId, day = '', mac = '', index = '', domain = ''] = signedPath.exec(address) ?? [];
  if (mailId === undefined) return null;
  const given = Buffer.from(mac.toLowerCase());
  const isSignedBy = (secret: string): boolean =>
    timingSafeEqual(given, Buffer.from(macOf(secret, [base, mailId, day, index, domain])));
  // One day ahead is allowed, for a node whose clock is slightly fast at midnight.
  const agePlusOne = (Math.floor(nowMs / dayMs) + 1 - Number.parseInt(day, 36) + dayCycle) % dayCycle;
  if (agePlusOne > validDays + 1 || !secrets.some(isSignedBy)) return null;
  return {
    mailId: mailId.toLowerCase(),
    index: Number.parseInt(index, 36),
    original: base === '' ? null : `${base}@${domain}`,
  };
}

/** Returns 60 bits as 12 characters. */
function macOf(secret: string, parts: readonly string[]): string {
  const digest = createHmac('sha256', secret).update(parts.join('\n').toLowerCase()).digest();
  return (digest.readBigUInt64BE() >> 4n).toString(32).padStart(12, '0');
}
