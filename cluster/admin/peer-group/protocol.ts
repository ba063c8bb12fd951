/**
 * The calls between the peers of a fixed group, on the join path of the mesh port.
 *
 * Guarantees: the secret is never sent. Each message carries an HMAC over its direction, its text and keying material of the TLS
 * connection (RFC 9266), so it cannot be replayed, reflected, or relayed by a proxy that ends TLS. No clock is involved. Nothing is
 * parsed before its proof is verified. A node that does not know these calls rejects them as a malformed join request.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Clock } from '../../../runtime/base/clock.ts';
import { type ErrorData, errorData, OperationError } from '../../../runtime/base/errors.ts';
import { decodeTextFile } from '../../../runtime/base/text-file.ts';
import {
  joinSecretFileVariable,
  joinSecretVariable,
  secretCharactersMin,
} from '../../../runtime/config/join-variables.ts';
import type { Environment } from '../../../runtime/config/schema.ts';
import { callStranger } from '../../identity/join-call.ts';
import { decodeRefusal } from '../../identity/join-protocol.ts';
import { isNodeName } from '../../membership/metadata/node-names.ts';
import { parseAddress } from '../../mesh/addresses.ts';
import type { Join } from '../../mesh/mesh-listener.ts';
import { joinSecretUnusable, peerSecretWrong } from './codes.ts';

/** `token` asks a member for a join token and a free name. `vacate` makes it remove the lost members at the address `self`. */
export type PeerRequest =
  | { readonly kind: 'state' }
  | { readonly kind: 'token' | 'vacate'; readonly self: string; readonly run: string; readonly name: string };

export interface PeerState {
  /** `joining`: the node has begun to join a cluster. One process never returns to `empty`. */
  readonly state: 'empty' | 'joining' | 'member';
  readonly self: string;
  readonly peers: readonly string[];
  /** Random for each process. */
  readonly run: string;
  /** Empty unless it is a member. */
  readonly clusterId: string;
  /** The hash of the key with which it is joining, or empty. */
  readonly keyHash: string;
}

export interface PeerAnswer extends PeerState {
  readonly ticket?: { readonly token: string; readonly name: string };
  readonly refusal?: ErrorData;
}

/** `unproven`: a Ringpost node answered, but not as a peer with this secret. `silent`: no node answered. */
export type Heard = PeerAnswer | { readonly state: 'unproven' | 'silent'; readonly why: string };

const peersMax = 64;

/** Called at each use, so that a changed file needs no restart. @throws {OperationError} `joinSecretUnusable` */
export async function readSecret(environment: Environment): Promise<string> {
  const inline = environment[joinSecretVariable]?.trim() ?? '';
  const path = environment[joinSecretFileVariable] ?? '';
  if (inline !== '' && path !== '')
    throw joinSecretUnusable(`Both ${joinSecretVariable} and ${joinSecretFileVariable} are set`);
  const secret = path === '' ? inline : await readSecretFile(path);
  if (secret === '') throw joinSecretUnusable('join.peers is set, but the join secret is missing or empty');
  if (secret.length < secretCharactersMin)
    throw joinSecretUnusable(`The join secret is shorter than ${secretCharactersMin} characters`);
  return secret;
}

async function readSecretFile(path: string): Promise<string> {
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    // The value is not shown, because it may be the secret itself in the wrong variable.
    throw joinSecretUnusable(`The file that ${joinSecretFileVariable} names cannot be read (${error.code})`);
  });
  return decodeTextFile(bytes).text.trim();
}

type Direction = 'request' | 'answer';

const proofOf = (secret: string, direction: Direction, binding: Uint8Array, message: string): string =>
  createHmac('sha256', secret).update(`ringpost peer ${direction}\0`).update(binding).update(message).digest('hex');

export function seal(secret: string, direction: Direction, binding: Uint8Array, value: unknown): object {
  const message = JSON.stringify(value);
  return { peerGroup: 1, message, proof: proofOf(secret, direction, binding, message) };
}

/** Returns undefined unless the proof is right. */
export function unseal(secret: string, direction: Direction, binding: Uint8Array, sealed: unknown): unknown {
  const { message, proof } = fieldsOf(sealed);
  if (typeof message !== 'string' || typeof proof !== 'string' || !/^[0-9a-f]{64}$/.test(proof)) return undefined;
  if (!timingSafeEqual(Buffer.from(proof), Buffer.from(proofOf(secret, direction, binding, message)))) return undefined;
  try {
    return JSON.parse(message);
  } catch {
    // The sender has the secret and is broken, which the caller treats like a missing proof.
    return undefined;
  }
}

export function decodePeerRequest(value: unknown): PeerRequest | null {
  const { kind, self, run, name } = fieldsOf(value);
  if (kind === 'state') return { kind };
  if (kind !== 'token' && kind !== 'vacate') return null;
  return isAddress(self) && isText(run) && isText(name) && isNodeName(name) ? { kind, self, run, name } : null;
}

export function decodePeerAnswer(value: unknown): PeerAnswer | null {
  const { state, self, peers, run, clusterId, keyHash, ticket, refusal } = fieldsOf(value);
  if (state !== 'empty' && state !== 'joining' && state !== 'member') return null;
  if (!Array.isArray(peers) || peers.length > peersMax || !peers.every(isAddress)) return null;
  if (!isAddress(self) || !isText(run) || !isText(clusterId) || !isText(keyHash)) return null;
  const { token, name } = fieldsOf(ticket);
  const refused = decodeRefusal(refusal);
  return {
    ...{ state, self, peers, run, clusterId, keyHash },
    ...(isText(token) && isText(name) ? { ticket: { token, name } } : {}),
    ...(refused === null ? {} : { refusal: refused }),
  };
}

export async function askPeer(address: string, request: PeerRequest, secret: string, clock: Clock): Promise<Heard> {
  const to = parseAddress(address);
  if (to === null) return { state: 'silent', why: 'it is not a valid address' };
  try {
    const bodyFor = (binding: Uint8Array): object => seal(secret, 'request', binding, request);
    const { body, binding } = await callStranger({ to, address, clock }, bodyFor);
    return decodePeerAnswer(unseal(secret, 'answer', binding, body)) ?? heardOfRefusal(decodeRefusal(body));
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    const { message, code } = fieldsOf(error.cause);
    if (code === 'ENOTFOUND' || code === 'EAI_AGAIN')
      return { state: 'silent', why: `its name does not resolve (${code})` };
    const cause = [code, message].find(isText);
    return {
      state: 'silent',
      why: cause === undefined ? 'it is not a Ringpost node' : `it does not answer (${cause})`,
    };
  }
}

function heardOfRefusal(refusal: ErrorData | null): Heard {
  const unproven = (why: string): Heard => ({ state: 'unproven', why });
  switch (refusal?.code) {
    case undefined:
      return { state: 'silent', why: 'it is not a Ringpost node' };
    case 'peerSecretWrong':
      return unproven('it has another join secret, or belongs to another cluster');
    case 'joinSecretUnusable':
      return unproven('it has no usable join secret');
    case 'joinClosed':
      return unproven('it is a node that is still starting');
    case 'badJoinRequest':
    case 'otherApplication':
      return unproven('it is a node without join.peers, or runs an older release');
    default:
      return unproven(`it refused the request (${refusal?.code})`);
  }
}

/** Returns the handler of peer calls for the mesh listener. `answer` is called only for a caller that has proved the secret. */
export function peerEndpoint(environment: Environment, answer: (request: PeerRequest) => Promise<PeerAnswer>): Join {
  return async (sealed, binding) => {
    let secret: string;
    try {
      secret = await readSecret(environment);
    } catch (error) {
      return { status: 503, body: errorData(error) };
    }
    const request = decodePeerRequest(unseal(secret, 'request', binding, sealed));
    if (request === null) return { status: 403, body: peerSecretWrong().data };
    return { status: 200, body: seal(secret, 'answer', binding, await answer(request)) };
  };
}

const fieldsOf = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};

const isText = (value: unknown): value is string => typeof value === 'string' && value.length <= 300;
const isAddress = (value: unknown): value is string => isText(value) && parseAddress(value) !== null;
