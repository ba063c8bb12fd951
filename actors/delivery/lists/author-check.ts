/**
 * Decides whether list mail can keep its From field. It evaluates DMARC on the outgoing message as a member's server will, so it
 * also notices a signature that covers the absence of a List field. SPF cannot help: the return path is the list's.
 */
import { checkDmarc } from '../../inbound/inspect/authentication/dmarc.ts';
import { domainOrNull, isAligned } from '../../inbound/inspect/authentication/domains.ts';
import type { DnsContext } from '../../inbound/inspect/authentication/lookups.ts';
import { type DkimCheck, SignatureVerifier } from '../../inbound/inspect/authentication/signatures.ts';
import { authorsOf } from '../../mail/authors.ts';
import { headerFields } from '../../mail/header-fields.ts';

export interface AuthorFacts {
  /** As a member receives it, without the list's signature. */
  readonly message: Buffer;
  /** `Poster.address`. */
  readonly provenAuthor: string | null;
  readonly listDomain: string;
  /** Whether the list's domain has a DKIM key. */
  readonly isSigned: boolean;
}

const noSpf = { result: 'none', domain: '', identity: 'mailfrom' } as const;

const domainOf = (address: string): string | null => domainOrNull(address.slice(address.lastIndexOf('@') + 1));

export async function keepsAuthor(dns: DnsContext, facts: AuthorFacts): Promise<boolean> {
  const { message, provenAuthor, listDomain, isSigned } = facts;
  const header = headerFields(message);
  const { from } = authorsOf(message, header);
  const domain = from?.length === 1 ? domainOf(from[0]!) : null;
  if (domain === null) return false;
  const isProven = provenAuthor !== null && domainOf(provenAuthor) === domain;
  // The list's signature and return path would authenticate a forged author in its own domain, whatever the policy.
  const wouldVouch = !isProven && isAligned(domain, listDomain);
  const own: DkimCheck[] =
    isProven && isSigned
      ? [{ result: 'pass', domain: listDomain, selector: '', signatureStart: '', comment: null }]
      : [];
  const { policy, isDkimAligned } = await checkDmarc(dns, domain, noSpf, own);
  // After a failed lookup the policy is null, and counts as strict: a needless rewrite loses no mail.
  if (isDkimAligned || (policy === 'none' && !wouldVouch)) return true;
  const { dkim } = await new SignatureVerifier(dns).verify(message, header, [domain]);
  return (await checkDmarc(dns, domain, noSpf, dkim)).isDkimAligned;
}
