/** Domain names in reports and in the records that ask for them. */
import { getDomain } from 'tldts';
import { domainOrNone } from '../../base/setting-kinds.ts';

/** Returns the name in lower-case A-labels, or null if it is not a domain name. */
export const domainOrNull = (text: string): string | null => domainOrNone.canonical(text) || null;

/** The organisational domain by the public suffix list. Customers of one hosting suffix are different organisations. */
export const organizationOf = (domain: string): string =>
  getDomain(domain, { allowPrivateDomains: true, validateHostname: false }) ?? domain;
