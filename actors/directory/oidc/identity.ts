/** Reads the claims of a user of the identity provider, and finds that user's mail account. */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { type AccountFacts, accounts } from '../account/protocol.ts';
import { addresses } from '../address/protocol.ts';
import type { SettingReader } from '../../base/live-settings.ts';
import { parseAddress } from '../../mail/address.ts';
import { sharedDirectory } from '../shared-directory/protocol.ts';
import { blockedUser, signInOf } from '../sign-in/protocol.ts';
import { askOptions } from './provider.ts';

export interface Identity {
  readonly issuer: string;
  readonly subject: string;
  readonly claims: Readonly<Record<string, unknown>>;
}

/** The name itself is tried first, because some claims are named by a URL, which contains dots. */
export function claimOf({ claims }: Identity, name: string): unknown {
  if (Object.hasOwn(claims, name)) return claims[name];
  let value: unknown = claims;
  for (const part of name.split('.')) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, part)) return undefined;
    value = (value as Record<string, unknown>)[part];
  }
  return value;
}

export const listClaimOf = (identity: Identity, name: string): string[] =>
  [claimOf(identity, name)].flat().filter((value) => typeof value === 'string');

/** Some providers send the flag as text. */
const isEmailVerified = ({ claims }: Identity): boolean => [true, 'true'].includes(claims.email_verified as string);

/** RFC 8176: `mfa`, or something that the user knows together with something that the user has. */
export function isMultiFactor(identity: Identity, setting: SettingReader): boolean {
  const mode = setting('oidc.secondFactor');
  if (mode !== 'claim') return mode === 'provider';
  const methods = listClaimOf(identity, 'amr');
  const hasAny = (...names: readonly string[]): boolean => names.some((name) => methods.includes(name));
  return hasAny('mfa') || (hasAny('pwd', 'pin') && hasAny('otp', 'hwk', 'swk', 'sc', 'sms'));
}

/**
 * Returns the enabled account whose main address the identity has. An alias does not count, because it may be shared or reassigned.
 * The first match binds the account to the user's id, so another user who gets the address at the provider does not get the mail.
 */
export async function accountOfIdentity(
  core: CoreApi,
  identity: Identity,
  setting: SettingReader,
): Promise<AccountFacts | null> {
  const address = trustedAddress(identity, setting);
  if (address === null) return null;
  const found = await core.query(addresses.ref(address), { kind: 'resolve' }, askOptions);
  if (!found.known || found.target.type !== 'mailbox') return null;
  const facts = await core.query(accounts.ref(found.target.accountId), { kind: 'facts' }, askOptions);
  if (!facts.enabled || facts.address !== address) return null;
  // Anyone who may read a shared mailbox can verify its address at the provider, and would get all rights of its owner.
  if (await core.query(sharedDirectory, { kind: 'has', accountId: facts.accountId }, askOptions)) return null;
  const ref = signInOf({ realm: 'account', id: facts.accountId });
  const { issuer, subject: user } = identity;
  const bound = await core.query(ref, { kind: 'identity' }, askOptions);
  if (bound?.user === blockedUser) return null;
  if (bound?.issuer === issuer) return bound.user === user ? facts : null;
  const { isBound } = await core.ask(ref, { kind: 'bindIdentity', issuer, user }, askOptions);
  return isBound ? facts : null;
}

function trustedAddress(identity: Identity, setting: SettingReader): string | null {
  const [mode, claim] = [setting('oidc.accounts'), setting('oidc.addressClaim')];
  const isTrusted = mode === 'trusted' || (mode === 'verified' && claim === 'email' && isEmailVerified(identity));
  const text = claimOf(identity, claim);
  if (!isTrusted || typeof text !== 'string') return null;
  try {
    return parseAddress(text).normalised;
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}
