/**
 * Where a protocol server listens. The short form is a string, the long form a table:
 *
 *     listen = "127.0.0.1:2525"                   one address            listen = ":25, [::1]:2525"   two
 *     listen = "off"
 *     listen = [{ address = ":25", tls = "starttls", proxyProtocol = true, trusted = ["10.0.0.7", "10.1.0.0/24"] }]
 */
import { isIP } from 'node:net';
import { networkMatcher } from '../base/ip-networks.ts';
import { type Field, field, keywordOf, InvalidValueError } from './fields.ts';
import { usualNetwork } from './trusted-networks.ts';

export type ListenerTls = 'none' | 'starttls' | 'implicit';

export interface Listener {
  /** IP address; `::` is all addresses of both families. */
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** `implicit`: from the first byte. */
  readonly tls: ListenerTls;
  /** Connections from `trusted` start with a PROXY header that names the client. */
  readonly proxyProtocol: boolean;
  /** Addresses and networks. */
  readonly trusted: readonly string[];
}

/** What the listeners of one protocol support. */
export interface ListenerRules {
  /** The allowed modes. The first one is the default, unless `defaultTls` chooses another. */
  readonly tls: readonly [ListenerTls, ...ListenerTls[]];
  readonly defaultTls?: (host: string) => ListenerTls;
  /** The reason why `proxyProtocol` is rejected. Absent when it is supported. */
  readonly noProxyReason?: string;
}

export function listeners(
  options: ListenerRules & { readonly does: string; readonly default: string },
): Field<readonly Listener[]> {
  const { does, tls, noProxyReason } = options;
  const proxied = noProxyReason === undefined ? ', proxyProtocol, trusted' : '';
  const hasChoices = tls.length > 1 || noProxyReason === undefined;
  const tables = hasChoices ? `, or tables {address, tls (${tls.join(', ')})${proxied}}` : '';
  return field({
    does,
    default: options.default,
    form:
      'off, an address such as 127.0.0.1:2525, [::1]:25 or :25 (all interfaces), several separated by commas or as a ' +
      `list${tables}`,
    read: (value) => parseListeners(value, options),
  });
}

/** @throws InvalidValueError */
export function parseListeners(value: unknown, rules: ListenerRules): Listener[] {
  return entriesOf(value).map((entry) => parseListener(entry, rules));
}

function entriesOf(value: unknown): readonly unknown[] {
  if (keywordOf(value) === 'off' || value === false) return [];
  if (Array.isArray(value)) return value;
  if (typeof value !== 'string') return [value];
  // The environment and --set have no tables; JSON stands in for them.
  if (/^\s*\[\s*\{/.test(value)) return parseJsonList(value);
  const addresses = value.split(/[\s,]+/).filter((part) => part !== '');
  // An empty value is an error, not `off`: it is usually a variable that was not set.
  return addresses.length === 0 ? [value] : addresses;
}

function parseJsonList(json: string): unknown[] {
  try {
    return JSON.parse(json) as unknown[];
  } catch (error) {
    throw new InvalidValueError(`the list is not valid JSON: ${(error as Error).message}`);
  }
}

const fieldsKnown = ['address', 'tls', 'proxyProtocol', 'trusted'];

function parseListener(entry: unknown, rules: ListenerRules): Listener {
  if (typeof entry === 'string') {
    const { host, port } = parseAddress(entry);
    return { host, port, tls: defaultTls(host, rules), proxyProtocol: false, trusted: [] };
  }
  if (typeof entry !== 'object' || entry === null)
    throw new InvalidValueError(`${JSON.stringify(entry)} is not a listener`);
  const unknown = Object.keys(entry).find((name) => !fieldsKnown.includes(name));
  if (unknown !== undefined) throw new InvalidValueError(`${JSON.stringify(unknown)} is not a field of a listener`);
  const { address, tls, proxyProtocol = false, trusted = [] } = entry as Record<string, unknown>;
  if (typeof address !== 'string') throw new InvalidValueError('a listener needs an address');
  const { host, port } = parseAddress(address);
  if (proxyProtocol !== false && rules.noProxyReason !== undefined) throw new InvalidValueError(rules.noProxyReason);
  return { host, port, tls: parseTls(tls, host, rules), ...parseProxy(address, proxyProtocol, trusted) };
}

function parseAddress(address: string): { readonly host: string; readonly port: number } {
  const match = /^(?:\[([^\]]*)\]|([^:]*)):(\d{1,5})$/.exec(address.trim());
  const port = Number(match?.[3]);
  if (match === null || port > 65_535)
    throw new InvalidValueError(`${JSON.stringify(address)} is not an address with a port`);
  const host = match[1] ?? match[2] ?? '';
  if (host === '') return { host: '::', port };
  // A name could mean other addresses tomorrow; this one cannot.
  if (host.toLowerCase() === 'localhost') return { host: '127.0.0.1', port };
  if (isIP(host) === 0) throw new InvalidValueError(`${JSON.stringify(host)} is not an IP address`);
  return { host, port };
}

function parseTls(tls: unknown, host: string, rules: ListenerRules): ListenerTls {
  if (tls === undefined) return defaultTls(host, rules);
  const found = rules.tls.find((each) => each === keywordOf(tls));
  if (found === undefined)
    throw new InvalidValueError(`tls ${JSON.stringify(tls)} is not one of ${rules.tls.join(', ')}`);
  return found;
}

const defaultTls = (host: string, rules: ListenerRules): ListenerTls => rules.defaultTls?.(host) ?? rules.tls[0];

function parseProxy(
  address: string,
  proxyProtocol: unknown,
  trusted: unknown,
): Pick<Listener, 'proxyProtocol' | 'trusted'> {
  if (typeof proxyProtocol !== 'boolean') throw new InvalidValueError('proxyProtocol is not true or false');
  if (!Array.isArray(trusted) || !trusted.every((each) => typeof each === 'string'))
    throw new InvalidValueError('trusted is not a list of IP addresses or networks');
  // Otherwise any client could claim any address.
  if (proxyProtocol && trusted.length === 0)
    throw new InvalidValueError(`${address} has proxyProtocol but no trusted addresses`);
  return {
    proxyProtocol,
    trusted: trusted.map((each) => (isIP(each) === 0 ? usualNetwork(each) : usualSpelling(each))),
  };
}

/** Returns a test for whether a peer is one of the `trusted` proxies of a listener. */
export function proxyMatcher(trusted: readonly string[]): (address: string) => boolean {
  const isInNetwork = networkMatcher(trusted);
  // A link-local address with the name of its interface is not a network.
  return (address) => trusted.includes(address) || isInNetwork(address);
}

/** Writes IPv4 bare, and IPv6 in its shortest form (RFC 5952 §4). */
function usualSpelling(address: string): string {
  const bare = address.replace(/^::ffff:/i, '');
  if (isIP(bare) === 4) return bare;
  // A URL has no room for the name of an interface, which stays as it is.
  return address.replace(/^[^%]+/, (ip) => new URL(`http://[${ip}]`).hostname.slice(1, -1));
}
