/** The encryption of a push message (RFC 8291), and the VAPID key that identifies the cluster to push services (RFC 8292). */
import { createCipheriv, createECDH, createPrivateKey, type ECDH, hkdfSync, sign } from 'node:crypto';
import type { Random } from '../../../../runtime/base/random.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { type PushKeys, pushSubscriptions } from '../../../user-data/push-subscriptions/protocol.ts';

/** RFC 8291 §4: what fits in the 4,096 bytes that every push service accepts. */
export const plaintextBytesMax = 3_993;

const bytesOf = (text: string): Buffer => Buffer.from(text, 'base64url');
const jsonPart = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

/** @throws if the bytes are no P-256 key, which holds for one in 2^32 random values */
function keyPairOf(privateKey: Uint8Array): ECDH {
  const pair = createECDH('prime256v1');
  pair.setPrivateKey(privateKey);
  return pair;
}

export function areUsableKeys({ p256dh, auth }: PushKeys): boolean {
  const point = bytesOf(p256dh);
  if (point.length !== 65 || point[0] !== 4 || bytesOf(auth).length !== 16) return false;
  try {
    keyPairOf(Buffer.of(1)).computeSecret(point);
    return true;
  } catch {
    return false;
  }
}

/** Returns a body in the content coding aes128gcm (RFC 8188), with one record. */
export function encrypt(plaintext: string, { p256dh, auth }: PushKeys, random: Random): Buffer {
  const sender = keyPairOf(random.bytes(32));
  const salt = Buffer.from(random.bytes(16));
  const [receiverKey, senderKey] = [bytesOf(p256dh), sender.getPublicKey()];
  const info = Buffer.concat([Buffer.from('WebPush: info\0'), receiverKey, senderKey]);
  const secret = Buffer.from(hkdfSync('sha256', sender.computeSecret(receiverKey), bytesOf(auth), info, 32));
  const derive = (name: string, length: number): Buffer =>
    Buffer.from(hkdfSync('sha256', secret, salt, `Content-Encoding: ${name}\0`, length));
  const cipher = createCipheriv('aes-128-gcm', derive('aes128gcm', 16), derive('nonce', 12));
  // The record size 4,096, and the length of the key.
  const header = Buffer.concat([salt, Buffer.of(0, 0, 0x10, 0, senderKey.length), senderKey]);
  // The byte 2 ends the last record.
  return Buffer.concat([header, cipher.update(`${plaintext}\x02`), cipher.final(), cipher.getAuthTag()]);
}

export interface VapidKey {
  /** The uncompressed point, in base64url. */
  readonly publicKey: string;
  /** Returns the Authorization header for the push service with the origin `audience`. */
  authorization(audience: string, contact: string, expiresMs: number): string;
}

const vapidKeys = new WeakMap<CoreApi, VapidKey>();

/** Creates the key of the cluster at its first use. It never changes, because browsers bind their subscriptions to it. */
export async function vapidKeyOf(core: CoreApi, random: Random): Promise<VapidKey> {
  const known = vapidKeys.get(core);
  if (known !== undefined) return known;
  const options = { principal: { kind: 'node', id: 'push' } } as const;
  let d = await core.query(pushSubscriptions, { kind: 'key' }, options);
  if (d === null) {
    const key = Buffer.from(random.bytes(32));
    // An invalid key must fail before it is stored.
    keyPairOf(key);
    d = await core.ask(pushSubscriptions, { kind: 'ensureKey', key: key.toString('base64url') }, options);
  }
  const point = keyPairOf(bytesOf(d)).getPublicKey();
  const [x, y] = [point.toString('base64url', 1, 33), point.toString('base64url', 33)];
  const key = createPrivateKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', d, x, y } });
  const publicKey = point.toString('base64url');
  const authorization: VapidKey['authorization'] = (aud, sub, expiresMs) => {
    const claims = { aud, sub, exp: Math.floor(expiresMs / 1_000) };
    const signed = `${jsonPart({ typ: 'JWT', alg: 'ES256' })}.${jsonPart(claims)}`;
    const signature = sign('sha256', Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' });
    return `vapid t=${signed}.${signature.toString('base64url')}, k=${publicKey}`;
  };
  vapidKeys.set(core, { publicKey, authorization });
  return { publicKey, authorization };
}
