/**
 * Whether the SPF record of a domain lets through all that its mail leaves from (RFC 7208).
 *
 * Promises: who is named in another way is let through, too: by address, or by a record elsewhere. What only the provider of
 * a relay can know is called neither right nor wrong.
 */
import { BlockList, isIP, isIPv4 } from 'node:net';
import type { Lookup } from './dns-lookup.ts';

export interface SpfSender {
  /** Name or IP address. */
  readonly host: string;
  /** Terms that name it whatever its addresses are: `mx`, `a:mail.example.org`. */
  readonly terms: readonly string[];
  readonly addresses: readonly string[];
}

export interface SpfQuestion {
  readonly domain: string;
  /** The record. */
  readonly text: string;
  /** Nodes that mail leaves from. */
  readonly nodes: readonly SpfSender[];
  /** When there is one, all mail leaves through it; its addresses are looked up. */
  readonly relay: Omit<SpfSender, 'addresses'> | null;
}

/** `unclear`: it may be let through, which cannot be seen from here. */
export type SpfVerdict = 'passes' | 'fails' | 'unclear';

/** RFC 7208 §4.6.4. */
const lookupsMax = 10;

/** What the terms of a record come to. */
interface Reach {
  readonly addresses: BlockList;
  /** Some term says what cannot be followed: a macro, `exists:`, too many look-ups. */
  isVague: boolean;
  isAll: boolean;
  lookups: number;
}

/** @throws {OperationError} `dnsUnreachable`, from `lookUp` */
export async function judgeSpf(question: SpfQuestion, lookUp: Lookup): Promise<SpfVerdict> {
  const { domain, text, nodes, relay } = question;
  const terms = passingTerms(text);
  const isNamed = (sender: Pick<SpfSender, 'terms'>): boolean => sender.terms.some((term) => terms.includes(term));
  const unnamed = relay === null ? nodes.filter((node) => !isNamed(node)) : [];
  if (relay === null ? unnamed.length === 0 : isNamed(relay)) return 'passes';
  if (terms.length === 0) return 'fails';
  // Mail leaves a provider from addresses that only a record of its own names.
  if (relay !== null && terms.some((term) => /^(?:include:|redirect=)/.test(term))) return 'passes';

  const reach: Reach = { addresses: new BlockList(), isVague: false, isAll: false, lookups: 0 };
  await follow(reach, domain, terms, lookUp);
  if (relay === null) return worst(unnamed.map(({ addresses }) => reached(reach, addresses)));
  const addresses = isIP(relay.host) === 0 ? await addressesOf(relay.host, lookUp) : [relay.host];
  const verdict = reached(reach, addresses);
  // From a relay near by, mail may go out by the address of a node; from any other, by one that the record has besides.
  const isNear = addresses.every((address) => nearby.test(address));
  const own = new Set(['a', 'mx', `mx:${domain}`, ...nodes.flatMap(termsOf)]);
  return verdict === 'fails' && (isNear || terms.some((term) => !own.has(term))) ? 'unclear' : verdict;
}

const nearby = /^(?:10\.|127\.|192\.168\.|172\.(?:1[6-9]|2\d|3[01])\.|::1$|f[cd]|fe80:)/i;

const termsOf = ({ terms, addresses }: SpfSender): string[] => [
  ...terms,
  ...addresses.map((address) => `${isIPv4(address) ? 'ip4' : 'ip6'}:${address}`),
];

const worst = (verdicts: readonly SpfVerdict[]): SpfVerdict =>
  verdicts.find((one) => one === 'fails') ?? verdicts.find((one) => one === 'unclear') ?? 'passes';

function reached({ addresses: all, isVague, isAll }: Reach, addresses: readonly string[]): SpfVerdict {
  const inside = addresses.filter((address) => all.check(address, familyOf(address)));
  if (isAll || (inside.length > 0 && inside.length === addresses.length)) return 'passes';
  // Of several addresses mail may leave from one only.
  return isVague || inside.length > 0 || addresses.length === 0 ? 'unclear' : 'fails';
}

/** What lets somebody through, in lower case and without `+`. */
function passingTerms(text: string): string[] {
  const terms = text.toLowerCase().split(/ +/).slice(1);
  const all = terms.findIndex((term) => /^[-+~?]?all$/.test(term));
  // RFC 7208 §5.1: after `all` nothing counts, and with it no `redirect`.
  const counting = all === -1 ? terms : terms.slice(0, all + 1).filter((term) => !term.startsWith('redirect='));
  return counting
    .filter((term) => /^(?:\+?[a-z]\w*(?:[:/]|$)|redirect=)/.test(term))
    .map((term) => term.replace(/^\+/, ''));
}

async function follow(reach: Reach, domain: string, terms: readonly string[], lookUp: Lookup): Promise<void> {
  for (const term of terms) await followTerm(reach, domain, term, lookUp);
}

async function followTerm(reach: Reach, domain: string, term: string, lookUp: Lookup): Promise<void> {
  const [, name, value = domain, bits, bits6] =
    /^(\w+)(?:[:=]([^/%]+))?(?:\/(\d{1,3}))?(?:\/\/(\d{1,3}))?$/.exec(term) ?? [];
  if (name === 'all') {
    reach.isAll = true;
    return;
  }
  if (name === 'ip4' || name === 'ip6') return add(reach, value, bits);
  if (name === undefined || !/^(?:a|mx|include|redirect)$/.test(name) || ++reach.lookups > lookupsMax) {
    reach.isVague = true;
    return;
  }
  if (name === 'a' || name === 'mx') {
    const hosts = name === 'a' ? [value] : (await lookUp('MX', value)).map(hostOfMx);
    const addresses = await Promise.all(hosts.slice(0, lookupsMax).map((host) => addressesOf(host, lookUp)));
    for (const address of addresses.flat()) add(reach, address, isIPv4(address) ? bits : bits6);
    return;
  }
  const [next = ''] = (await lookUp('TXT', value)).filter(isSpf);
  await follow(reach, value, passingTerms(next), lookUp);
}

export const isSpf = (text: string): boolean => /^v=spf1(?: |$)/i.test(text);

const hostOfMx = (text: string): string => (text.split(' ').at(-1) ?? '').replace(/\.$/, '');

const addressesOf = async (host: string, lookUp: Lookup): Promise<string[]> =>
  (await Promise.all([lookUp('A', host), lookUp('AAAA', host)])).flat();

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIPv4(address) ? 'ipv4' : 'ipv6');

function add(reach: Reach, address: string, bits: string | undefined): void {
  const most = isIPv4(address) ? 32 : 128;
  const prefix = Number(bits ?? most);
  if (isIP(address) === 0 || prefix > most) reach.isVague = true;
  else reach.addresses.addSubnet(address, prefix, familyOf(address));
}
