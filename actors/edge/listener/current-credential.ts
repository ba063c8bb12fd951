/** Checks whether the credential of an open session is still valid. */
import type { ReadOptions } from '../../../runtime/actor/read-recent.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Authentication } from '../../directory/account/authenticate.ts';
import { accounts, bearerCredentialId, type Credential } from '../../directory/account/protocol.ts';
import { blockedUser, signInOf } from '../../directory/sign-in/protocol.ts';
import { bearerMechanisms } from './sasl-bearer.ts';

/**
 * Returns null when it was revoked or has expired, or when the account is disabled.
 * @throws {OperationError} transient, if the account cannot be reached
 */
export async function currentCredential(
  { core, clock }: { readonly core: CoreApi; readonly clock: Clock },
  { facts, credential, principal }: Extract<Authentication, { readonly kind: 'authenticated' }>,
  timeoutMs: number,
  how: ReadOptions = {},
): Promise<Credential | null> {
  const [ref, options] = [accounts.ref(facts.accountId), { principal, timeoutMs, ...how }];
  if (credential.id !== bearerCredentialId) {
    return await core.query(ref, { kind: 'credential', credentialId: credential.id } as const, options);
  }
  if ((credential.expiresMs ?? Infinity) <= clock.nowMs() || bearerMechanisms(core).length === 0) return null;
  const signIn = signInOf({ realm: 'account', id: facts.accountId });
  if ((await core.query(signIn, { kind: 'identity' }, { principal, timeoutMs }))?.user === blockedUser) return null;
  return (await core.query(ref, { kind: 'facts' } as const, options)).enabled ? credential : null;
}
