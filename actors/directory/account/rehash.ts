/**
 * Replaces an imported password hash with our own argon2id hash, at the only moment when the password is known: a login.
 *
 * The credential keeps its id, so open sessions continue. A password that was changed meanwhile stays changed.
 */
import type { Principal } from '../../../runtime/actor/actor.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { hashPassword } from './password.ts';
import { accounts, type Credential } from './protocol.ts';

/** The login waits for the commit, but must not fail or hang without it. */
const commitMsMax = 2_000;

/** @param password has been verified against `credential` */
export async function rehashIfImported(
  core: CoreApi,
  { principal, credential }: { readonly principal: Principal; readonly credential: Credential },
  { password, clientAddress }: { readonly password: string; readonly clientAddress: string },
): Promise<void> {
  if (credential.isImported !== true) return;
  try {
    const hash = await hashPassword(password, clientAddress);
    const command = { kind: 'rehash', credentialId: credential.id, hash } as const;
    await core.ask(accounts.ref(principal.id), command, { principal, timeoutMs: commitMsMax });
  } catch (error) {
    // The imported hash stays valid and listed as imported, and the next login tries again.
    if (!(error instanceof OperationError)) throw error;
  }
}
