/**
 * Finds the client of an HTTP request. Forwarding headers count only if the connection comes from a trusted proxy.
 *
 * Each proxy appends the address that it saw. The list is therefore read from the right, up to the first address that is not a
 * trusted proxy. Everything to the left of that address was written by the client.
 */
import { isIP, SocketAddress } from 'node:net';
import { networkMatcher } from '../../../runtime/base/ip-networks.ts';
import { isLoopback } from './loopback.ts';

export interface ProxyRules {
  /** `http.trustedProxies` */
  readonly networks: readonly string[];
  /** `http.proxyHeader` */
  readonly header: 'auto' | 'x-forwarded-for' | 'forwarded';
}

export const noProxies: ProxyRules = { networks: [], header: 'auto' };

export interface RequestClient {
  /** IP address. */
  readonly address: string;
  /** The client used TLS, to this node or to its proxy. */
  readonly isEncrypted: boolean;
  /** The client runs on this machine. */
  readonly isLocal: boolean;
  readonly isForwarded: boolean;
}

/** The other end of a connection. */
export interface Peer {
  readonly address: string;
  readonly isEncrypted: boolean;
  /** Set for a PROXY header from another machine, whose loopback address is not ours. */
  readonly isRemote?: boolean;
}

type Headers = Readonly<Record<string, string | readonly string[] | undefined>>;

/** What one proxy recorded about the connection that it received. */
interface Hop {
  readonly node: string;
  readonly scheme: string | undefined;
}

export class TrustedProxies {
  readonly includes: (address: string) => boolean;
  readonly #header: ProxyRules['header'];

  constructor({ networks, header }: ProxyRules) {
    this.includes = networkMatcher(networks);
    this.#header = header;
  }

  clientOf(peer: Peer, headers: Headers): RequestClient {
    const { isRemote = false, ...direct } = peer;
    let client: RequestClient = { ...direct, isLocal: !isRemote && isLoopback(peer.address), isForwarded: false };
    if (!this.includes(peer.address)) return client;
    for (const { node, scheme } of this.#hops(headers).toReversed()) {
      const address = addressOf(node);
      client = {
        // A hidden or malformed address counts as the proxy that reported it.
        address: address ?? client.address,
        isEncrypted: scheme === undefined ? client.isEncrypted : scheme.toLowerCase() === 'https',
        // The loopback address of a proxy on another machine is not ours.
        isLocal: client.isLocal && address !== null && isLoopback(address),
        isForwarded: true,
      };
      if (address === null || !this.includes(address)) break;
    }
    return client;
  }

  #hops(headers: Headers): readonly Hop[] {
    const nodes = this.#header === 'forwarded' ? [] : listOf(headers['x-forwarded-for']);
    if (nodes.length === 0)
      return this.#header === 'x-forwarded-for' ? [] : listOf(headers.forwarded).map(forwardedHop);
    // Most proxies replace X-Forwarded-Proto instead of appending to it, so the two lists are aligned at the right.
    const schemes = listOf(headers['x-forwarded-proto']);
    return nodes.map((node, i) => ({ node, scheme: schemes.at(i - nodes.length) }));
  }
}

/** Splits at every comma. If quotes were honoured, a client's unclosed quote would swallow the entry of the proxy. */
function listOf(header: Headers[string]): string[] {
  if (header === undefined) return [];
  return [header]
    .flat()
    .flatMap((line) => line.split(','))
    .map((each) => each.trim());
}

/** Parses one element of RFC 7239 §4. A quoted value, such as a host name that the client chose, cannot add parameters. */
function forwardedHop(element: string): Hop {
  const values = new Map<string, string>();
  let parsedLength = 0;
  for (const [pair, name = '', quoted, plain] of element.matchAll(
    /\s*([\w-]+)=(?:"((?:[^"\\]|\\.)*)"\s*|([^";]*))(?:;|$)/gy,
  )) {
    if (values.has(name.toLowerCase())) break;
    values.set(name.toLowerCase(), quoted ?? plain?.trim() ?? '');
    parsedLength += pair.length;
  }
  if (parsedLength < element.length) return { node: '', scheme: undefined };
  return { node: values.get('for') ?? '', scheme: values.get('proto') };
}

/** Accepts `192.0.2.1`, `192.0.2.1:4711`, `2001:db8::1` and `[2001:db8::1]:4711`. Returns the canonical spelling. */
function addressOf(node: string): string | null {
  const [, bracketed, ipv4] = /^(?:\[([^\]]+)\]|([\d.]+))(?::[\w.-]+)?$/.exec(node) ?? [];
  const address = isIP(node) === 0 ? (bracketed ?? ipv4 ?? '') : node;
  if (isIP(address) === 4) return address;
  if (isIP(address) === 0 || address.includes('%')) return null;
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '');
}
