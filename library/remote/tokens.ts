/**
 * Client tokens, which act as pre-shared keys of TLS 1.3 (RFC 8446 §2.2).
 *
 * The handshake proves to each side that the other has the token, which is never sent. No certificate is involved, so a client is
 * unaffected by a CA rotation or a wrong clock, and a token is of no use on the mesh.
 */
import { createHmac } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../runtime/base/clock.ts';
import { withDeadline } from '../../runtime/base/waiting.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { ClientListenerOptions } from '../node-types.ts';
import { badToken, badTokenLimits } from './codes.ts';
import { limitsOf, type TokenLimits } from './token-limits.ts';

/** A key without a stated hash works only with SHA-256 (RFC 8446 §4.2.11). */
export const tlsOptions = {
  minVersion: 'TLSv1.3',
  ciphers: 'TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256',
} as const;

export interface SharedKey {
  /** Names the key in the handshake, unencrypted. */
  readonly identity: string;
  readonly psk: Uint8Array;
}

/** A recorded handshake allows offline guesses, so a password is not enough. */
const tokenLengthMin = 32;
const readMsMax = 10_000;

/** Ignores white space around the token, such as the line end of a file. @throws {OperationError} `badClientToken` */
export function keyOf(given: unknown): SharedKey {
  if (typeof given !== 'string') throw badToken(`its type is ${typeof given}`);
  const token = given.trim();
  if (token.length < tokenLengthMin) throw badToken(`it has fewer than ${tokenLengthMin} characters`);
  if (/\s/.test(token)) throw badToken('it contains white space');
  if (token.startsWith('rp1.')) throw badToken('it is a join token, which would let a client become a member');

  const derive = (purpose: string): Buffer => createHmac('sha256', token).update(`ringpost client ${purpose}`).digest();
  return { identity: derive('identity').toString('hex', 0, 16), psk: derive('key') };
}

/** Takes an entry of `clients.tokens`. @throws {OperationError} `badClientToken` */
export const keyOfEntry = (entry: unknown): SharedKey =>
  keyOf(typeof entry === 'object' && entry !== null ? (entry as { readonly token?: unknown }).token : entry);

/** The tokens that a node accepts now. */
export class AcceptedTokens {
  readonly #source: ClientListenerOptions['tokens'];
  readonly #clock: Clock;
  #keys = new Map<string, { readonly psk: Uint8Array; readonly limits: TokenLimits }>();
  #isFailing = false;

  constructor(source: ClientListenerOptions['tokens'], clock: Clock) {
    this.#source = source;
    this.#clock = clock;
  }

  keyFor(identity: string): Uint8Array | null {
    return this.#keys.get(identity)?.psk ?? null;
  }

  limitsFor(identity: string): TokenLimits | null {
    return this.#keys.get(identity)?.limits ?? null;
  }

  /** An invalid entry throws only after the others apply, so that it cannot hold up a revocation. Its token is revoked. */
  async read(): Promise<void> {
    const pending = Promise.resolve(typeof this.#source === 'function' ? this.#source() : this.#source);
    const tokens = await withDeadline(this.#clock, readMsMax, pending, () => badToken('clients.tokens timed out'));
    if (!Array.isArray(tokens)) throw badToken('clients.tokens did not return an array');

    const errors: unknown[] = [];
    const doubtful = new Set<string>();
    this.#keys = new Map();
    for (const token of tokens as unknown[]) {
      if (typeof token === 'string' && token.trim() === '') continue;

      let key: SharedKey | undefined;
      try {
        key = keyOfEntry(token);
        const limits = limitsOf(token);
        if (!isDeepStrictEqual(this.limitsFor(key.identity) ?? limits, limits)) {
          throw badTokenLimits('its token is also listed with other limits');
        }
        this.#keys.set(key.identity, { psk: key.psk, limits });
      } catch (error) {
        errors.push(error);
        if (key !== undefined) doubtful.add(key.identity);
      }
    }
    for (const identity of doubtful) this.#keys.delete(identity);
    if (errors.length > 0) throw errors[0];
  }

  /** Like `read`, but logs the first of a series of failures instead of throwing. */
  async refresh(log: Logger): Promise<void> {
    try {
      await this.read();
      this.#isFailing = false;
    } catch (err) {
      if (!this.#isFailing) log.error({ err }, 'clients.tokens failed; the last valid tokens that it returned apply');
      this.#isFailing = true;
    }
  }
}
