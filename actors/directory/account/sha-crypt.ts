/**
 * Computes SHA256-CRYPT and SHA512-CRYPT. The step numbers are those of "Unix crypt using SHA-256 and SHA-512" by Ulrich Drepper.
 *
 * The npm package unixcrypt is not used: its result is wrong when the password's length is a multiple of the digest size.
 */
import { hash } from 'node:crypto';

const alphabet = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const nothing = Buffer.alloc(0);

/** Returns the last field of the hash. Blocks for a few microseconds per round. */
export function shaCrypt(algorithm: 'sha256' | 'sha512', password: Buffer, salt: Buffer, rounds: number): string {
  const digestOf = (parts: readonly Buffer[]): Buffer => hash(algorithm, Buffer.concat(parts), 'buffer');
  const repeated = (part: Buffer, times: number): Buffer[] => Array.from({ length: times }, () => part);
  // Steps 1 to 12.
  const alternate = digestOf([password, salt, password]);
  const parts = [password, salt, Buffer.alloc(password.length, alternate)];
  for (let bits = password.length; bits > 0; bits >>= 1) parts.push(bits & 1 ? alternate : password);
  let digest = digestOf(parts);
  // Steps 13 to 20.
  const p = Buffer.alloc(password.length, digestOf(repeated(password, password.length)));
  const s = Buffer.alloc(salt.length, digestOf(repeated(salt, 16 + digest.readUint8(0))));
  // Step 21.
  for (let round = 0; round < rounds; round++) {
    const [first, last] = round % 2 === 0 ? [digest, p] : [p, digest];
    digest = digestOf([first, round % 3 === 0 ? nothing : s, round % 7 === 0 ? nothing : p, last]);
  }
  return encode(digest);
}

/** Step 22: each group takes one byte from each third of the digest, in an order that rotates from group to group. */
function encode(digest: Buffer): string {
  const third = Math.floor(digest.length / 3);
  const rotation = digest.length === 64 ? 1 : 2;
  let text = '';
  const append = (value: number, characters: number): void => {
    for (let i = 0; i < characters; i++) text += alphabet.charAt((value >> (6 * i)) & 63);
  };
  for (let group = 0; group < third; group++) {
    const byte = (place: number): number => digest.readUint8(group + third * ((group * rotation + place) % 3));
    append((byte(0) << 16) | (byte(1) << 8) | byte(2), 4);
  }
  const restBytes = digest.length - 3 * third;
  append(digest.readUintLE(3 * third, restBytes), restBytes + 1);
  return text;
}
