/**
 * Encrypts a secret for the public key of one node.
 *
 *     rs1.[one-time public key (SPKI, DER), tag, cipher text]        key = HKDF(ECDH(one-time key, the node's), both publics)
 *
 * Guarantees: only that node's `mesh-key.pem` decrypts it, and any modification is detected.
 * Leaves to others: storing the result (`../membership/metadata/authority-commands.ts`).
 */
import {
  createCipheriv,
  createDecipheriv,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  hkdfSync,
  type KeyObject,
} from 'node:crypto';
import { newNodeKey, publicKeyOf } from './certificates.ts';
import { sealBroken } from './codes.ts';

const form = 'rs1.';
const algorithm = 'aes-256-gcm';
const keyBytes = 32;
const ivBytes = 12;
const tagBytes = 16;
const spki = { type: 'spki', format: 'der' } as const;
/** Of any P-256 key in that form. */
const publicBytes = 91;

/** @param publicKeyPem P-256 */
export function seal(secret: string, publicKeyPem: string): string {
  const once = newNodeKey();
  const oncePublic = createPublicKey(once.publicKey);
  const to = createPublicKey(publicKeyPem);
  const { key, iv } = keyOf(createPrivateKey(once.key), to, [oncePublic, to]);
  const cipher = createCipheriv(algorithm, key, iv);
  const text = Buffer.concat([cipher.update(secret, 'utf8'), cipher.final()]);
  return form + Buffer.concat([oncePublic.export(spki), cipher.getAuthTag(), text]).toString('base64url');
}

/** @param keyPem the node's private key @throws {OperationError} `sealBroken`: it is for another key, or damaged */
export function unseal(sealed: string, keyPem: string): string {
  try {
    const packed = Buffer.from(sealed.slice(form.length), 'base64url');
    const once = createPublicKey({ key: packed.subarray(0, publicBytes), ...spki });
    const { key, iv } = keyOf(createPrivateKey(keyPem), once, [once, createPublicKey(publicKeyOf(keyPem))]);
    const decipher = createDecipheriv(algorithm, key, iv, { authTagLength: tagBytes });
    decipher.setAuthTag(packed.subarray(publicBytes, publicBytes + tagBytes));
    return decipher.update(packed.subarray(publicBytes + tagBytes), undefined, 'utf8') + decipher.final('utf8');
  } catch (cause) {
    // What OpenSSL says of it would tell an operator nothing.
    throw sealBroken(cause);
  }
}

/** Used for one secret only, since one of both keys is: so its first value may be drawn from the same source. */
function keyOf(privateKey: KeyObject, publicKey: KeyObject, publics: readonly KeyObject[]) {
  const shared = diffieHellman({ privateKey, publicKey });
  const salt = Buffer.concat(publics.map((each) => each.export(spki)));
  const bytes = Buffer.from(hkdfSync('sha256', shared, salt, 'ringpost sealed secret', keyBytes + ivBytes));
  return { key: bytes.subarray(0, keyBytes), iv: bytes.subarray(keyBytes) };
}
