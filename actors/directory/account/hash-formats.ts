/**
 * The password hashes of other servers that an account can store, and the limits on their cost.
 *
 * SHA-crypt, bcrypt and Argon2 are stored as `$id$…`, and salted SHA as `{SSHA256}base64`. Parsing is cheap and loads no library.
 * `password.ts` verifies, and the first login replaces the hash (`rehash.ts`).
 */

export type ForeignHash =
  | {
      readonly scheme: 'shaCrypt';
      readonly algorithm: 'sha256' | 'sha512';
      readonly rounds: number;
      readonly salt: string;
      /** In the base64 alphabet of crypt(3). */
      readonly digest: string;
    }
  | { readonly scheme: 'bcrypt'; readonly cost: number; readonly text: string }
  | { readonly scheme: 'saltedSha'; readonly algorithm: string; readonly digest: Buffer; readonly salt: Buffer };

/** Anybody can make us verify a hash. At these limits that takes a second or two, and all common defaults are below them. */
const shaCryptRoundsMax = 1_000_000;
const bcryptCostMax = 14;
const shaCryptRoundsDefault = 5_000;

const saltedShas: Readonly<Record<string, { readonly algorithm: string; readonly digestBytes: number }>> = {
  SSHA: { algorithm: 'sha1', digestBytes: 20 },
  SSHA256: { algorithm: 'sha256', digestBytes: 32 },
  SSHA512: { algorithm: 'sha512', digestBytes: 64 },
};

export const isArgon2 = (hash: string): boolean => /^\$argon2(id|i|d)\$/.test(hash);

/** Returns null for Argon2, for an unknown scheme and for a damaged hash. */
export function parseForeignHash(text: string): ForeignHash | null {
  return parseShaCrypt(text) ?? parseBcrypt(text) ?? parseSaltedSha(text);
}

function parseShaCrypt(text: string): ForeignHash | null {
  const [, id, rounds, salt = '', digest = ''] =
    /^\$([56])\$(?:rounds=([1-9]\d{3,8})\$)?([!-#%-~]{0,16})\$([./\dA-Za-z]+)$/.exec(text) ?? [];
  if (id === undefined || digest.length !== (id === '5' ? 43 : 86)) return null;
  const algorithm = id === '5' ? 'sha256' : 'sha512';
  return { scheme: 'shaCrypt', algorithm, rounds: Number(rounds ?? shaCryptRoundsDefault), salt, digest };
}

function parseBcrypt(text: string): ForeignHash | null {
  const [, cost] = /^\$2[aby]\$(0[4-9]|[1-3]\d)\$[./\dA-Za-z]{53}$/.exec(text) ?? [];
  return cost === undefined ? null : { scheme: 'bcrypt', cost: Number(cost), text };
}

function parseSaltedSha(text: string): ForeignHash | null {
  const [, name = '', encoded = ''] = /^\{(SSHA\d*)\}([+/\dA-Za-z]+={0,2})$/.exec(text) ?? [];
  const kind = saltedShas[name];
  const bytes = Buffer.from(encoded, 'base64');
  if (kind === undefined || bytes.length <= kind.digestBytes) return null;
  const { algorithm, digestBytes } = kind;
  return { scheme: 'saltedSha', algorithm, digest: bytes.subarray(0, digestBytes), salt: bytes.subarray(digestBytes) };
}

/** Returns why a hash other than Argon2 is not acceptable, or null when it is. */
export function foreignHashProblem(text: string): string | null {
  const hash = parseForeignHash(text);
  if (hash === null) {
    return /^(\$([56]|2[aby])\$|\{SSHA(256|512)?\})/.test(text)
      ? 'The password hash is incomplete or damaged.'
      : 'The password hash is not SHA512-CRYPT, SHA256-CRYPT, bcrypt, SSHA, SSHA256, SSHA512 or Argon2.';
  }
  if (hash.scheme === 'shaCrypt' && hash.rounds > shaCryptRoundsMax) {
    return `The cost of the password hash is too high: it has ${hash.rounds} rounds, and the limit is ${shaCryptRoundsMax}.`;
  }
  if (hash.scheme === 'bcrypt' && hash.cost > bcryptCostMax) {
    return `The cost of the password hash is too high: it is ${hash.cost}, and the limit for bcrypt is ${bcryptCostMax}.`;
  }
  return null;
}
