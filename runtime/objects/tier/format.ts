/**
 * The format of an object that holds one message body.
 *
 *     "RPOBJ\0\0\1"  chunk 0 + tag  chunk 1 + tag  …        AES-256-GCM, 64 KiB of the body in each chunk but the last
 *
 * Each object has its own key, derived from the cluster key, the object's name, and the hash and size of the body. The nonce is the
 * number of the chunk. So a chunk is valid only at its place in its object, and a key and nonce never encrypt two different texts.
 */
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import type { ByteRange } from '../object-store.ts';

/** Everything that the key of an object depends on. */
export interface ObjectIdentity {
  readonly name: string;
  /** The hash and the size of the body. */
  readonly hash: string;
  readonly sizeBytes: number;
  /** The cluster key: 32 bytes in base64url. */
  readonly secret: string;
}

export const objectChunkBytes = 65_536;
const tagBytes = 16;
const sealedChunkBytes = objectChunkBytes + tagBytes;
const magic = Buffer.from('RPOBJ\0\0\u0001', 'latin1');

/** Returns the size of the object for a body of this size. */
export const objectSize = (sizeBytes: number): number =>
  magic.length + sizeBytes + Math.ceil(sizeBytes / objectChunkBytes) * tagBytes;

export function sealObject(object: ObjectIdentity, body: Uint8Array): Uint8Array {
  const key = keyOf(object);
  const sealed = Buffer.alloc(objectSize(body.length));
  let at = magic.copy(sealed);
  for (let chunk = 0; chunk * objectChunkBytes < body.length; chunk++) {
    const cipher = createCipheriv('aes-256-gcm', key, nonceOf(chunk));
    at += cipher.update(body.subarray(chunk * objectChunkBytes, (chunk + 1) * objectChunkBytes)).copy(sealed, at);
    cipher.final();
    at += cipher.getAuthTag().copy(sealed, at);
  }
  return sealed;
}

/** @param part of the body; it starts at a chunk, and ends at a chunk or at the end of the body */
export function sealedRange({ offset, length }: ByteRange): ByteRange {
  return {
    offset: magic.length + (offset / objectChunkBytes) * sealedChunkBytes,
    length: objectSize(length) - magic.length,
  };
}

/** Decrypts the bytes of `sealedRange(part)`. Returns null unless all of them are authentic. */
export function openRange(object: ObjectIdentity, part: ByteRange, sealed: Uint8Array): Uint8Array | null {
  if (sealed.length !== sealedRange(part).length) return null;
  const key = keyOf(object);
  const body = new Uint8Array(part.length);
  for (let index = 0; index * objectChunkBytes < part.length; index++) {
    const chunk = sealed.subarray(index * sealedChunkBytes, (index + 1) * sealedChunkBytes);
    const nonce = nonceOf(part.offset / objectChunkBytes + index);
    const decipher = createDecipheriv('aes-256-gcm', key, nonce, { authTagLength: tagBytes });
    decipher.setAuthTag(chunk.subarray(-tagBytes));
    body.set(decipher.update(chunk.subarray(0, -tagBytes)), index * objectChunkBytes);
    try {
      decipher.final();
    } catch {
      // The tag does not match, which is the only way in which `final` fails here.
      return null;
    }
  }
  return body;
}

/** Decrypts a complete object. Returns null unless it is authentic. */
export function openObject(object: ObjectIdentity, sealed: Uint8Array): Uint8Array | null {
  if (!magic.equals(sealed.subarray(0, magic.length))) return null;
  return openRange(object, { offset: 0, length: object.sizeBytes }, sealed.subarray(magic.length));
}

function keyOf({ name, hash, sizeBytes, secret }: ObjectIdentity): Uint8Array {
  const info = JSON.stringify(['ringpost object 1', name, hash, sizeBytes]);
  return new Uint8Array(hkdfSync('sha256', Buffer.from(secret, 'base64url'), '', info, 32));
}

function nonceOf(chunk: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUInt32BE(chunk, 8);
  return nonce;
}
