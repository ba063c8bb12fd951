/**
 * Authenticated encryption with AES-256-GCM.
 *
 *     sealed:  salt 8 | counter 4 | ciphertext | tag 16
 *
 * The key itself encrypts nothing. Each `Sealer` draws a random salt, derives a subkey from it, and counts its values in memory.
 * No counter is stored, so a crash, a restored disk or a copied directory cannot repeat a nonce under the same subkey. Threads
 * may share a key (a `KeyObject` can be posted to a worker), but each needs its own `Sealer`.
 */
import { createCipheriv, createDecipheriv, createHmac, createSecretKey, type KeyObject } from 'node:crypto';
import type { Random } from '../../base/random.ts';

const saltBytes = 8;
const nonceBytes = 12;
const tagBytes = 16;
/** The difference in size between a sealed value and its plaintext. */
export const sealOverheadBytes = nonceBytes + tagBytes;
const algorithm = 'aes-256-gcm';
const gcmOptions = { authTagLength: tagBytes } as const;
/** A new subkey is drawn after this many values, far below the limits of GCM and of the counter. */
const valuesPerSubkeyDefault = 2 ** 28;
/** Stored values have one salt for each start of the node, so the cache is rarely full. */
const cachedSubkeysMax = 1024;

export class Sealer {
  readonly #key: KeyObject;
  readonly #random: Random;
  readonly #valuesPerSubkey: number;
  readonly #subkeys = new Map<bigint, KeyObject>();
  readonly #nonce = Buffer.alloc(nonceBytes);
  #subkey: KeyObject | undefined;
  #count = 0;

  constructor(key: KeyObject, random: Random, valuesPerSubkey = valuesPerSubkeyDefault) {
    this.#key = key;
    this.#random = random;
    this.#valuesPerSubkey = valuesPerSubkey;
  }

  /** @param context says where the value belongs. It is not stored, and `open` needs the same bytes. */
  seal(plain: Uint8Array, context: Uint8Array): Buffer {
    const sealed = Buffer.allocUnsafe(plain.byteLength + sealOverheadBytes);
    this.sealInto(sealed, 0, plain, context);
    return sealed;
  }

  /** Writes the sealed value to `target` from offset `at`. */
  sealInto(target: Uint8Array, at: number, plain: Uint8Array, context: Uint8Array): void {
    if (this.#subkey === undefined || this.#count === this.#valuesPerSubkey) {
      this.#nonce.set(this.#random.bytes(saltBytes));
      this.#subkey = this.#derive(this.#nonce);
      this.#count = 0;
    }
    this.#nonce.writeUInt32BE(this.#count++, saltBytes);
    const cipher = createCipheriv(algorithm, this.#subkey, this.#nonce, gcmOptions);
    cipher.setAAD(context);
    target.set(this.#nonce, at);
    target.set(cipher.update(plain), at + nonceBytes);
    cipher.final();
    target.set(cipher.getAuthTag(), at + nonceBytes + plain.byteLength);
  }

  /** Returns undefined if the value was changed, or was sealed with another key or context. */
  open(sealed: Uint8Array, context: Uint8Array): Buffer | undefined {
    if (sealed.byteLength < sealOverheadBytes) return undefined;
    const nonce = Buffer.from(sealed.buffer, sealed.byteOffset, nonceBytes);
    const tagAt = sealed.byteLength - tagBytes;
    const decipher = createDecipheriv(algorithm, this.#subkeyOf(nonce), nonce, gcmOptions);
    decipher.setAAD(context);
    decipher.setAuthTag(sealed.subarray(tagAt));
    const plain = decipher.update(sealed.subarray(nonceBytes, tagAt));
    try {
      decipher.final();
    } catch {
      // The tag does not match.
      return undefined;
    }
    return plain;
  }

  #subkeyOf(nonce: Buffer): KeyObject {
    const salt = nonce.readBigUInt64BE(0);
    let subkey = this.#subkeys.get(salt);
    if (subkey === undefined) {
      if (this.#subkeys.size === cachedSubkeysMax) this.#subkeys.delete(this.#subkeys.keys().next().value!);
      subkey = this.#derive(nonce);
      this.#subkeys.set(salt, subkey);
    }
    return subkey;
  }

  #derive(nonce: Buffer): KeyObject {
    const hmac = createHmac('sha256', this.#key).update('ringpost subkey');
    return createSecretKey(hmac.update(nonce.subarray(0, saltBytes)).digest());
  }
}
