/**
 * Chooses the domains of a message to look up: public, registered names as A-labels, and never an IP address.
 *
 * A sender can pad a message with harmless links. So the choice takes turns among the kinds of link, includes the first and last
 * of each kind, and is otherwise random. The time is linear in the size of the message, up to the limits below.
 */
import { domainToASCII } from 'node:url';
import { getDomain, parse } from 'tldts';
import type { Random } from '../../../../runtime/base/random.ts';
import { structureOf } from '../../../mail/mime/read-structure.ts';
import type { Part } from '../../../mail/mime/structure.ts';
import { partText } from '../../../mail/mime/text.ts';
import { readContent } from '../signals/content.ts';

export interface ChosenDomains {
  readonly domains: readonly string[];
  /** False if the message has more domains than these. */
  readonly isComplete: boolean;
}

export const domainsMax = 30;
const hostsMax = 1_000;
const hostCharactersMax = 253;
const labelCharactersMax = 63;
const textBytesMax = 2 * 1024 * 1024;
/** Of each kind, this many at either end come before the random choice. */
const endDomains = 3;

/** The host of a URL, also of one inside a redirecting link, or the domain of a mail address. */
const hostInSource = /(?::\/\/|%3a%2f%2f|(?<!\/)@|\b(?=www\.))([\p{L}\p{M}\d_.-]{4,253})/giu;
/** Chinese and Japanese put no space between a name and the next word. */
const wordsAfterHost = /(\.[a-zA-Z]{2,24})\P{ASCII}[^.]*\.?$/u;

/** Returns null for an IP address, and for a name that cannot exist in the public DNS, such as `wiki.corp`. */
export function registeredDomain(host: string): string | null {
  // Punycode takes quadratic time in the length of a label.
  const labels = host.slice(-hostCharactersMax).split('.');
  const usable = labels.slice(labels.findLastIndex((label) => label.length > labelCharactersMax) + 1);
  const name = domainToASCII(usable.join('.')).replace(/[.-]{1,5}$/, '');
  const { domain, isIcann } = parse(name, { extractHostname: false });
  if (domain === null || isIcann !== true || /\.(?:arpa|onion)$/.test(domain)) return null;

  // Lists name the customers of a hosting service one by one, as in `shop.pages.dev`.
  const registered = getDomain(name, { extractHostname: false, allowPrivateDomains: true }) ?? domain;
  return /^(?:[\w-]{1,63}\.)+[\w-]+$/.test(registered) ? registered : null;
}

/** @param isExempt decides for a registered domain whether it is left out */
export function chooseDomains(
  bytes: Uint8Array,
  reversePath: string,
  isExempt: (domain: string) => boolean,
  random: Random,
): ChosenDomains {
  const seen = new Set<string>();
  const newDomains = (hosts: Iterable<string>): string[] =>
    [...new Set(hosts)].flatMap((host) => {
      const domain = registeredDomain(host);
      if (domain === null || seen.has(domain) || isExempt(domain)) return [];
      seen.add(domain);
      return [domain];
    });

  const { from, replyTo, links } = readContent(bytes);
  const envelopeHost = reversePath.slice(reversePath.lastIndexOf('@') + 1);
  const mentioned = mentionedHosts(bytes);
  const kinds = [
    [envelopeHost, from?.domain ?? '', ...replyTo.map(({ domain }) => domain)],
    links.filter(({ text }) => /\p{L}/u.test(text)).map(({ host }) => host),
    links.map(({ host }) => host),
    [...mentioned].map((host) => host.replace(wordsAfterHost, '$1')),
  ].map((hosts) => endsFirst(newDomains(hosts), random));

  const inTurns = Array.from({ length: domainsMax }, (_, turn) => kinds.flatMap((domains) => domains[turn] ?? []));
  return {
    domains: inTurns.flat().slice(0, domainsMax),
    isComplete: seen.size <= domainsMax && mentioned.size < hostsMax,
  };
}

function endsFirst(domains: readonly string[], random: Random): readonly string[] {
  if (domains.length <= 2 * endDomains) return domains;

  const shuffled = domains
    .slice(endDomains, -endDomains)
    .map((domain) => ({ domain, rank: Buffer.from(random.bytes(4)).readUInt32BE() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ domain }) => domain);
  return [...domains.slice(0, endDomains), ...domains.slice(-endDomains), ...shuffled];
}

/** Searches the source of the text parts. It finds pictures, forms and addresses, and links beyond the limits of `readContent`. */
function mentionedHosts(bytes: Uint8Array): ReadonlySet<string> {
  const hosts = new Set<string>();
  let bytesLeft = textBytesMax;

  for (const part of textParts(structureOf(bytes).root)) {
    const encoded = bytes.subarray(part.contentFrom, Math.min(part.contentTo, part.contentFrom + bytesLeft));
    bytesLeft -= encoded.length;
    for (const [, host = ''] of partText(encoded, part).matchAll(hostInSource)) {
      if (hosts.add(host).size === hostsMax) return hosts;
    }
  }
  return hosts;
}

/** Leaves out attachments: a list of customers is private, and an attached message may be a report of spam. */
function textParts(part: Part): Part[] {
  if (part.type === 'multipart') return part.parts.flatMap(textParts);

  const isText = part.type === 'text' && (part.subtype === 'plain' || part.subtype === 'html');
  return isText && part.disposition?.type !== 'attachment' ? [part] : [];
}
