/**
 * Decides whether a request is about the person who has had an account. It reads and changes nothing.
 *
 * The SCIM id does not decide that: Okta links a new employee to an inactive user who has the same userName.
 */
import type { Attributes, Identity } from '../../../directory/scim/protocol.ts';
import { valuesAt } from './filter.ts';
import { valueIn } from './schema.ts';

export const comparable = (value: unknown): string =>
  typeof value === 'string' ? value.normalize('NFKC').toLowerCase().replaceAll(/\s+/g, ' ').trim() : '';

/** @param provider absent for attributes that were stored without one */
export function identityOf(attributes: Attributes, provider?: string): Identity {
  const { externalId, userName } = attributes;
  const givenName = comparable(valueIn(attributes.name, 'givenName'));
  const familyName = comparable(valueIn(attributes.name, 'familyName'));
  const name = comparable(
    attributes.displayName ?? valueIn(attributes.name, 'formatted') ?? `${givenName} ${familyName}`,
  );
  const logins = [userName, ...valuesAt(attributes, ['emails', 'value'])].map(comparable);
  // By default, Entra ID sends the mailNickname, which a successor has too.
  const isReusable = logins.some((login) => [login, login.split('@')[0]].includes(comparable(externalId)));
  return {
    ...(provider !== undefined && { provider }),
    ...(typeof externalId === 'string' && externalId !== '' && { externalId, isReusable }),
    ...(name !== '' && { name }),
    ...(givenName !== '' && { givenName }),
    ...(familyName !== '' && { familyName }),
  };
}

const hasBoth = (a: Identity, b: Identity, field: keyof Identity): boolean =>
  a[field] !== undefined && b[field] !== undefined;
const differsIn = (a: Identity, b: Identity, field: keyof Identity): boolean =>
  hasBoth(a, b, field) && a[field] !== b[field];
const hasStableIds = (a: Identity, b: Identity): boolean => a.isReusable === false && b.isReusable === false;

/** Matches a UUID, a hash, or an id of Okta or Google. Any other id may be a nickname that passes to a successor. */
const hasGeneratedId = ({ externalId = '' }: Identity): boolean =>
  /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[\da-f]{20}|^00u[\da-z]{17}$/i.test(externalId);

/** The parts decide where both have them, because a display name often has a department or a remark. */
function hasOtherName(a: Identity, b: Identity): boolean {
  if (differsIn(a, b, 'givenName') || differsIn(a, b, 'familyName')) return true;
  return !(hasBoth(a, b, 'givenName') && hasBoth(a, b, 'familyName')) && differsIn(a, b, 'name');
}

/**
 * Returns what makes a change of a user look like another person, or null.
 * @param isReturning the user is inactive, or has just been activated
 */
export function doubtAbout(known: Identity, sent: Identity, isReturning: boolean): string | null {
  if (!hasStableIds(known, sent)) return isReturning && hasOtherName(known, sent) ? 'another name' : null;
  if (known.externalId !== sent.externalId)
    return isReturning || hasOtherName(known, sent) ? 'another externalId' : null;
  // A provider may only be repeating the stored externalId.
  if (hasGeneratedId(known) && hasBoth(known, sent, 'givenName'))
    return isReturning && differsIn(known, sent, 'givenName') ? 'another given name' : null;
  return isReturning && hasOtherName(known, sent) ? 'another name' : null;
}

/** Compares a new user with one who is deleted or inactive. */
export function compareWithLeaver(
  known: Identity,
  sent: Identity,
  isSameAddress: boolean,
): 'same' | 'other' | 'unsure' {
  const isSameProvider = known.provider === undefined ? isSameAddress : known.provider === sent.provider;
  const isSameId = known.externalId !== undefined && known.externalId === sent.externalId;
  if (isSameProvider && hasStableIds(known, sent)) {
    if (!isSameId) return 'other';
    const isInDoubt = hasGeneratedId(known) ? differsIn(known, sent, 'givenName') : hasOtherName(known, sent);
    return isInDoubt ? 'unsure' : 'same';
  }
  const isSimilar = (isSameId || hasBoth(known, sent, 'name')) && !hasOtherName(known, sent);
  return isSameAddress && isSimilar ? 'unsure' : 'other';
}
