/**
 * Which authors of a message the submitter must own.
 *
 * Normally all of them. A redirect (RFC 5322 §3.6.6) keeps the original From and names the submitter in Resent-From. It
 * cannot be told from a forgery, so its original authors must be outside every domain that this cluster vouches for with
 * SPF or DKIM. Anybody can send a message with such a From to port 25 anyway.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import { parseSender } from '../../mail/address.ts';
import type { RecipientRouter } from './recipient-router.ts';

/**
 * @param authors all addresses in From, Sender, Resent-From and Resent-Sender
 * @param resenders see `resendersOf`; empty if the message is not a redirect
 * @param hostname name of this node, which SPF checks for a null reverse-path
 * @throws {OperationError} what the core answers when it cannot say
 */
export async function authorsToOwn(
  router: RecipientRouter,
  hostname: string,
  authors: readonly string[],
  resenders: readonly string[],
): Promise<readonly string[]> {
  if (resenders.length === 0) return authors;
  // Loaded on the first redirect: the public suffix list is large.
  const [{ getDomain }, localDomains] = await Promise.all([import('tldts'), router.localDomains()]);
  // RFC 7489 §3.1: DMARC treats all names under one organizational domain as aligned.
  const organizationOf = (domain: string): string => getDomain(domain, { validateHostname: false }) ?? domain;
  const ours = new Set([hostname.toLowerCase(), ...localDomains].map(organizationOf));
  const isOutside = (author: string): boolean => {
    const domain = domainOf(author);
    return domain !== null && domain.includes('.') && !ours.has(organizationOf(domain));
  };
  return [...resenders, ...authors.filter((author) => !isOutside(author))];
}

function domainOf(address: string): string | null {
  try {
    return parseSender(address).domain;
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}
