/**
 * Creates the options of WebAuthn ceremonies and verifies their results. It is loaded on first use.
 *
 * A passkey is stored with the host name on which it was added, and is accepted only there. A phishing site that relays the ceremony
 * has another host name, whatever Host header it sends.
 */
import { isIP } from 'node:net';
import {
  type AuthenticationResponseJSON,
  generateAuthenticationOptions,
  generateRegistrationOptions,
  type RegistrationResponseJSON,
  verifyAuthenticationResponse,
  verifyRegistrationResponse,
} from '@simplewebauthn/server';
import { decodeAttestationObject, decodeClientDataJSON } from '@simplewebauthn/server/helpers';
import { type Passkey, type PasskeyUse, passkeyRejected, type Subject } from '../../../directory/sign-in/protocol.ts';
import { objectField, textField } from './body.ts';
import { challengeMs, checkChallenge, newChallenge } from './challenges.ts';
import { passkeyNeedsHostName } from './codes.ts';
import type { AuthRequest, Body } from './context.ts';
import type { Current } from './session.ts';

const knownTransports = ['ble', 'hybrid', 'internal', 'nfc', 'smart-card', 'usb'] as const;

function rpIdOf({ origin }: AuthRequest): string {
  const { hostname } = new URL(origin);
  if (hostname.startsWith('[') || isIP(hostname) !== 0) throw passkeyNeedsHostName();
  return hostname;
}

const descriptors = (passkeys: readonly Passkey[]) =>
  passkeys.map(({ id, transports }) => ({ id, transports: knownTransports.filter((one) => transports.includes(one)) }));

const registering = ({ session }: Current): string => `register ${session.id}`;
const asserting = (pending: Current | null): string => `assert ${pending?.session.id ?? ''}`;

export async function registrationOptions(
  request: AuthRequest,
  current: Current,
  passkeys: readonly Passkey[],
): Promise<object> {
  const { subject, name } = current.user;
  return await generateRegistrationOptions({
    rpName: 'Ringpost',
    rpID: rpIdOf(request),
    userID: new TextEncoder().encode(`${subject.realm}:${subject.id}`),
    userName: name,
    userDisplayName: subject.realm === 'operator' ? `${name} (operator)` : name,
    challenge: await newChallenge(request, registering(current)),
    timeout: challengeMs,
    attestationType: 'none',
    excludeCredentials: descriptors(passkeys),
    authenticatorSelection: { residentKey: 'preferred', userVerification: 'preferred' },
  });
}

/** @throws {OperationError} `passkeyRejected` */
export async function verifyRegistration(
  request: AuthRequest,
  current: Current,
  credential: Body,
): Promise<Omit<Passkey, 'label' | 'createdMs' | 'lastUsedMs'>> {
  const rpId = rpIdOf(request);
  const { challenge } = await challengeIn(request, registering(current), credential);
  const attestation = Buffer.from(
    textField(objectField(credential, 'response'), 'attestationObject', 30_000),
    'base64url',
  );
  const { registrationInfo } = await orRejected(() => {
    // No attestation was requested. The library would fetch the revocation lists that a client's certificates name.
    const statement = decodeAttestationObject(new Uint8Array(attestation));
    const isPlain =
      ['none', 'packed'].includes(statement.get('fmt')) && statement.get('attStmt').get('x5c') === undefined;
    if (!isPlain) throw new Error('the attestation has certificates');
    return verifyRegistrationResponse({
      response: credential as unknown as RegistrationResponseJSON,
      expectedChallenge: challenge,
      expectedOrigin: request.origin,
      expectedRPID: rpId,
      requireUserVerification: false,
    });
  });
  if (registrationInfo === undefined) throw passkeyRejected();
  const { id, publicKey, counter, transports } = registrationInfo.credential;
  // WebAuthn §7.1 limits the id to 1,023 bytes.
  if (id.length > 1_364 || publicKey.length > 4_096) throw passkeyRejected();
  return {
    id,
    publicKey: Buffer.from(publicKey).toString('base64url'),
    counter,
    transports: knownTransports.filter((one) => Array.isArray(transports) && transports.includes(one)),
    rpId,
  };
}

/** @param pending the session that waits for a second factor. Without one, the options name no user and no passkey. */
export async function assertionOptions(
  request: AuthRequest,
  pending: Current | null,
  passkeys: readonly Passkey[],
): Promise<object> {
  return await generateAuthenticationOptions({
    rpID: rpIdOf(request),
    challenge: await newChallenge(request, asserting(pending)),
    timeout: challengeMs,
    allowCredentials: descriptors(passkeys),
    userVerification: pending === null ? 'required' : 'preferred',
  });
}

/** Returns the subject that a discoverable passkey claims to belong to. */
export function claimedSubject({ realm }: AuthRequest, credential: Body): Subject {
  const { userHandle } = objectField(credential, 'response');
  const handle = typeof userHandle === 'string' ? Buffer.from(userHandle, 'base64url').toString() : '';
  const [, claimedRealm, id] = /^(\w+):([0-9a-z]{1,64})$/.exec(handle) ?? [];
  if (claimedRealm !== realm || id === undefined) throw passkeyRejected();
  return { realm, id };
}

/** @throws {OperationError} `passkeyRejected` */
export async function verifyAssertion(
  request: AuthRequest,
  pending: Current | null,
  passkeys: readonly Passkey[],
  credential: Body,
): Promise<PasskeyUse> {
  const { challenge, expiresMs } = await challengeIn(request, asserting(pending), credential);
  const rpId = rpIdOf(request);
  const passkey = passkeys.find((each) => each.id === credential.id && each.rpId === rpId);
  if (passkey === undefined) throw passkeyRejected();
  const { id, counter } = passkey;
  const { verified, authenticationInfo } = await orRejected(() =>
    verifyAuthenticationResponse({
      response: credential as unknown as AuthenticationResponseJSON,
      expectedChallenge: challenge,
      expectedOrigin: request.origin,
      expectedRPID: rpId,
      credential: { id, counter, publicKey: new Uint8Array(Buffer.from(passkey.publicKey, 'base64url')) },
      // Without a password, the PIN or fingerprint is the other factor.
      requireUserVerification: pending === null,
    }),
  );
  if (!verified) throw passkeyRejected();
  return { id, counter: authenticationInfo.newCounter, challengeExpiresMs: expiresMs };
}

async function challengeIn(request: AuthRequest, purpose: string, credential: Body) {
  const clientData = textField(objectField(credential, 'response'), 'clientDataJSON');
  const challenge: unknown = await orRejected(() => decodeClientDataJSON(clientData).challenge);
  if (typeof challenge !== 'string') throw passkeyRejected();
  const expiresMs = await checkChallenge(request, purpose, challenge);
  if (expiresMs === null) throw passkeyRejected();
  return { challenge, expiresMs };
}

/** The library throws a plain error for every kind of invalid input. */
async function orRejected<Value>(check: () => Value | Promise<Value>): Promise<Value> {
  try {
    return await check();
  } catch (error) {
    throw passkeyRejected(error);
  }
}
