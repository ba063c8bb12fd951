/**
 * The Sender Rewriting Scheme, in the format of libsrs2 and postsrsd:
 *
 *     ann@origin.example               SRS0=HASH=DAY=origin.example=ann@forwarder.example
 *     SRS0=REST@first.example          SRS1=HASH=first.example==REST@forwarder.example
 *
 * The hash keeps the reverse direction from being an open relay, and the day limits how long an address works. Both are compared
 * without regard to case, because some servers change it.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';

/** Longer than any server keeps trying before it sends a bounce. */
export const validDays = 21;

const dayMs = 24 * 3_600_000;
/** Twice the usual length: about 41 bits without case, which cannot be guessed over SMTP. */
const hashCharacters = 8;
const base32 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';
/** The day has two base32 digits, so it wraps. */
const dayCycle = 1024;

const srs0 = /^SRS0[=+-]([^=]+)=([A-Z2-7]{2})=([^=]+)=(.+)$/i;
const srs1 = /^SRS1[=+-]([^=]+)=([^=]+)=([=+-].+)$/i;

export const looksLikeSrs = (address: string): boolean => /^"?SRS[01][=+-]/i.test(address);

/** @param sender as in MAIL FROM, not empty */
export function srsForward(sender: string, ownDomain: string, secret: string, nowMs: number): string {
  const { local, domain, withLocal } = split(sender);
  const [, , firstForwarder, rest] = srs1.exec(local) ?? [];
  if (rest !== undefined || /^SRS0[=+-]./i.test(local)) {
    const [host, tail] = [firstForwarder ?? domain, rest ?? local.slice(4)];
    return withLocal(`SRS1=${hashOf(secret, [host, tail])}=${host}=${tail}`, ownDomain);
  }
  const today = Math.floor(nowMs / dayMs) % dayCycle;
  const day = base32.charAt(today >> 5) + base32.charAt(today & 31);
  return withLocal(`SRS0=${hashOf(secret, [day, domain, local])}=${day}=${domain}=${local}`, ownDomain);
}

/** Returns the address to which a bounce goes on. Null if the address is malformed, expired or not signed by any of the secrets. */
export function srsReverse(address: string, secrets: readonly string[], nowMs: number): string | null {
  const { local, withLocal } = split(address);
  const isSigned = (given: string, parts: readonly string[]): boolean =>
    secrets.some((one) => isSame(given, hashOf(one, parts)));
  const second = srs1.exec(local);
  if (second !== null) {
    const [, hash = '', host = '', tail = ''] = second;
    return isSigned(hash, [host, tail]) ? withLocal(`SRS0${tail}`, host) : null;
  }
  const [, hash, day = '', domain = '', user = ''] = srs0.exec(local) ?? [];
  if (hash === undefined || !isSigned(hash, [day, domain, user])) return null;
  const digits = day.toUpperCase();
  const then = base32.indexOf(digits.charAt(0)) * 32 + base32.indexOf(digits.charAt(1));
  // One day ahead is allowed, for a node whose clock is slightly fast at midnight.
  const agePlusOne = (Math.floor(nowMs / dayMs) + 1 - then + dayCycle) % dayCycle;
  return agePlusOne <= validDays + 1 ? withLocal(user, domain) : null;
}

interface Parts {
  /** Without its outer quotes. */
  readonly local: string;
  readonly domain: string;
  /** Formats another address, quoted if this one is. */
  readonly withLocal: (local: string, domain: string) => string;
}

function split(address: string): Parts {
  const at = address.lastIndexOf('@');
  const quote = address.startsWith('"') && address.charAt(at - 1) === '"' ? '"' : '';
  return {
    local: address.slice(quote.length, at - quote.length),
    domain: address.slice(at + 1),
    withLocal: (local, domain) => `${quote}${local}${quote}@${domain}`,
  };
}

/** Unlike libsrs2 it separates the parts, so that the hash for `mann@victim.co` is not also that for `ann@victim.com`. */
const hashOf = (secret: string, parts: readonly string[]): string =>
  createHmac('sha1', secret).update(parts.join('\n').toLowerCase()).digest('base64').slice(0, hashCharacters);

function isSame(given: string, expected: string): boolean {
  const [a, b] = [Buffer.from(given.toLowerCase()), Buffer.from(expected.toLowerCase())];
  return a.length === b.length && timingSafeEqual(a, b);
}
