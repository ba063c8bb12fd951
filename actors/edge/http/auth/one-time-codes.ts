/** Creates TOTP keys and recovery codes, and reads the codes that users type. */
import { randomText } from '../../../../runtime/base/ids.ts';
import type { Random } from '../../../../runtime/base/random.ts';
import { hashSecret } from '../../../directory/sign-in/protocol.ts';

const base32Alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';
const recoveryCodeCount = 10;

/** Returns 160 bits (RFC 4226 §4): in hex for the actor, and in base 32 (RFC 4648) for the authenticator app. */
export function newTotpKey(random: Random): { readonly key: string; readonly secret: string } {
  const bytes = Buffer.from(random.bytes(20));
  const bits = [...bytes].map((byte) => byte.toString(2).padStart(8, '0')).join('');
  const secret = bits.replaceAll(/.{5}/g, (group) => base32Alphabet.charAt(Number.parseInt(group, 2)));
  return { key: bytes.toString('hex'), secret };
}

export function totpUri(issuer: string, name: string, secret: string): string {
  const label = encodeURIComponent(issuer);
  return `otpauth://totp/${label}:${encodeURIComponent(name)}?secret=${secret}&issuer=${label}`;
}

/** Apps show a code in groups, and paper invites mistaking 0 for O and 1 for I or L, which recovery codes do not contain. */
export const normaliseCode = (typed: string): string =>
  typed
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll(/[\s\p{Pd}]/gu, '')
    .replaceAll('o', '0')
    .replaceAll(/[il]/g, '1');

export const hashRecoveryCode = (typed: string): string => hashSecret(normaliseCode(typed));

/** Each code has 80 bits. */
export const newRecoveryCodes = (random: Random): string[] =>
  Array.from({ length: recoveryCodeCount }, () => Array.from({ length: 4 }, () => randomText(random, 4)).join('-'));
