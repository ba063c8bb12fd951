/** A WebAuthn authenticator in software, with one ES256 credential. The browser tests use Chromium's. */
import { generateKeyPairSync, hash, randomBytes, sign } from 'node:crypto';
import { isoCBOR } from '@simplewebauthn/server/helpers';

export interface Ceremony {
  readonly origin: string;
  readonly isVerified?: boolean;
  /** Synchronised passkeys always report 0. */
  readonly counter?: number;
}

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64url');

export class Authenticator {
  readonly #keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  readonly #id = randomBytes(16);
  #userHandle = '';

  create(options: any, ceremony: Ceremony, format = 'none'): object {
    this.#userHandle = options.user.id;
    const { x = '', y = '' } = this.#keys.publicKey.export({ format: 'jwk' });
    const point = (part: string) => new Uint8Array(Buffer.from(part, 'base64url'));
    const key = isoCBOR.encode(
      new Map<number, any>([
        [1, 2],
        [3, -7],
        [-1, 1],
        [-2, point(x)],
        [-3, point(y)],
      ]),
    );
    const authData = Buffer.concat([head(ceremony, 0x40), Buffer.alloc(16), Buffer.of(0, 16), this.#id, key]);
    const attestation = new Map<string, any>([
      ['fmt', format],
      ['attStmt', new Map()],
      ['authData', new Uint8Array(authData)],
    ]);
    const clientDataJSON = text(clientData('webauthn.create', options, ceremony));
    return this.#credential({ clientDataJSON, attestationObject: text(isoCBOR.encode(attestation)) });
  }

  get(options: any, ceremony: Ceremony): object {
    const [data, client] = [head(ceremony, 0), clientData('webauthn.get', options, ceremony)];
    const signature = sign('sha256', Buffer.concat([data, hash('sha256', client, 'buffer')]), this.#keys.privateKey);
    const response = { clientDataJSON: text(client), authenticatorData: text(data), signature: text(signature) };
    return this.#credential({ ...response, userHandle: this.#userHandle });
  }

  #credential(response: object): object {
    return { id: text(this.#id), rawId: text(this.#id), type: 'public-key', clientExtensionResults: {}, response };
  }
}

const clientData = (type: string, { challenge }: any, { origin }: Ceremony): Buffer =>
  Buffer.from(JSON.stringify({ type, challenge, origin }));

/** WebAuthn §6.1: the hash of the host name, the flags and the counter. */
function head({ origin, isVerified = true, counter = 0 }: Ceremony, flags: number): Buffer {
  const rpIdHash = hash('sha256', new URL(origin).hostname, 'buffer');
  return Buffer.concat([rpIdHash, Buffer.of(flags | (isVerified ? 0x05 : 0x01), 0, 0, 0, counter)]);
}
