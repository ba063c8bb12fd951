/**
 * Where a protocol server listens. The short form is a string, the long form a table:
 *
 *     listen = "127.0.0.1:2525"                   one address            listen = ":25, [::1]:2525"   two
 *     listen = "off"
 *     listen = [{ address = ":25", tls = "starttls", proxyProtocol = true, trusted = ["10.0.0.7"] }]
 */
import { isIP } from 'node:net';
import type { z } from 'zod';
import { field, keywordOf, InvalidValueError } from './fields.ts';
import { isLoopback } from './loopback.ts';

export type ListenerTls = 'none' | 'starttls' | 'implicit';

export interface Listener {
  /** IP address; `::` is all addresses of both families. */
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** `implicit`: from the first byte. */
  readonly tls: ListenerTls;
  /** Sessions begin with a PROXY line that names the client; only from `trusted`. */
  readonly proxyProtocol: boolean;
  readonly trusted: readonly string[];
}

/**
 * `submission` is port 587 (RFC 6409), `submissions` 465 (RFC 8314), `imap` 143, `imaps` 993, `pop3` 110, `pop3s` 995; `mesh` is
 * between nodes.
 */
export type ListenerProtocol =
  | 'smtp'
  | 'submission'
  | 'submissions'
  | 'imap'
  | 'imaps'
  | 'pop3'
  | 'pop3s'
  | 'http'
  | 'mesh';

const tlsOf: Readonly<Record<ListenerProtocol, readonly ListenerTls[]>> = {
  smtp: ['starttls', 'none', 'implicit'],
  submission: ['starttls'],
  submissions: ['implicit'],
  imap: ['starttls'],
  imaps: ['implicit'],
  pop3: ['starttls'],
  pop3s: ['implicit'],
  http: ['implicit', 'none'],
  // Mutual TLS with the cluster's own certificates, always: there is nothing to choose.
  mesh: ['implicit'],
};

/** Whether others can bring mail: they know of no port but 25 (RFC 5321 §4.5.4.2). */
export const isOpenToMail = (smtp: readonly Listener[]): boolean =>
  smtp.some(({ host, port }) => port === 25 && !isLoopback(host));

export function listeners(options: {
  readonly does: string;
  readonly default: string;
  readonly protocol: ListenerProtocol;
}): z.ZodType<readonly Listener[]> {
  const { does, protocol } = options;
  const proxied = protocol === 'http' ? '' : ', proxyProtocol, trusted';
  const tables = protocol === 'mesh' ? '' : `, or tables {address, tls (${tlsOf[protocol].join(', ')})${proxied}}`;
  return field({
    does,
    default: options.default,
    form:
      'off, an address such as 127.0.0.1:2525, [::1]:25 or :25 (all interfaces), several of them with commas or as a ' +
      `list${tables}`,
    read: (value) => parseListeners(value, protocol),
  });
}

/** @throws InvalidValueError */
export function parseListeners(value: unknown, protocol: ListenerProtocol): Listener[] {
  return entriesOf(value).map((entry) => parseListener(entry, protocol));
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
    throw new InvalidValueError(`the list is no JSON: ${(error as Error).message}`);
  }
}

const fieldsKnown = ['address', 'tls', 'proxyProtocol', 'trusted'];

function parseListener(entry: unknown, protocol: ListenerProtocol): Listener {
  if (typeof entry === 'string') {
    const { host, port } = parseAddress(entry);
    return { host, port, tls: defaultTls(host, protocol), proxyProtocol: false, trusted: [] };
  }
  if (typeof entry !== 'object' || entry === null)
    throw new InvalidValueError(`${JSON.stringify(entry)} is no listener`);
  const unknown = Object.keys(entry).find((name) => !fieldsKnown.includes(name));
  if (unknown !== undefined) throw new InvalidValueError(`a listener has no ${JSON.stringify(unknown)}`);
  const { address, tls, proxyProtocol = false, trusted = [] } = entry as Record<string, unknown>;
  if (typeof address !== 'string') throw new InvalidValueError('a listener has no address');
  const { host, port } = parseAddress(address);
  // A name in front of the TLS would be a name without a certificate.
  if (proxyProtocol !== false && protocol === 'mesh') throw new InvalidValueError('nodes speak without a PROXY line');
  // It would be taken for the first line of a request.
  if (proxyProtocol !== false && protocol === 'http') {
    throw new InvalidValueError('HTTP takes no PROXY line: let the balancer pass connections as they are');
  }
  return { host, port, tls: parseTls(tls, host, protocol), ...parseProxy(address, proxyProtocol, trusted) };
}

function parseAddress(address: string): { readonly host: string; readonly port: number } {
  const match = /^(?:\[([^\]]*)\]|([^:]*)):(\d{1,5})$/.exec(address.trim());
  const port = Number(match?.[3]);
  if (match === null || port > 65_535)
    throw new InvalidValueError(`${JSON.stringify(address)} is no address with a port`);
  const host = match[1] ?? match[2] ?? '';
  if (host === '') return { host: '::', port };
  // A name could mean other addresses tomorrow; this one cannot.
  if (host.toLowerCase() === 'localhost') return { host: '127.0.0.1', port };
  if (isIP(host) === 0) throw new InvalidValueError(`${JSON.stringify(host)} is no IP address`);
  return { host, port };
}

function parseTls(tls: unknown, host: string, protocol: ListenerProtocol): ListenerTls {
  if (tls === undefined) return defaultTls(host, protocol);
  const found = tlsOf[protocol].find((each) => each === keywordOf(tls));
  if (found === undefined)
    throw new InvalidValueError(`tls ${JSON.stringify(tls)} is not one of ${tlsOf[protocol].join(', ')}`);
  return found;
}

/** HTTP carries passwords and mail: in clear it stays on this machine unless somebody says otherwise. */
function defaultTls(host: string, protocol: ListenerProtocol): ListenerTls {
  if (protocol === 'http') return isLoopback(host) ? 'none' : 'implicit';
  return tlsOf[protocol][0] ?? 'implicit';
}

function parseProxy(
  address: string,
  proxyProtocol: unknown,
  trusted: unknown,
): Pick<Listener, 'proxyProtocol' | 'trusted'> {
  if (typeof proxyProtocol !== 'boolean') throw new InvalidValueError('proxyProtocol is not true or false');
  if (!Array.isArray(trusted) || !trusted.every((each) => typeof each === 'string' && isIP(each) !== 0)) {
    throw new InvalidValueError('trusted is no list of IP addresses');
  }
  // Without it anybody could claim to be anybody.
  if (proxyProtocol && trusted.length === 0)
    throw new InvalidValueError(`${address} has proxyProtocol, so it needs trusted`);
  return { proxyProtocol, trusted: (trusted as string[]).map(usualSpelling) };
}

/** Doors compare it as text with where a connection comes from: IPv4 bare, IPv6 in its shortest form (RFC 5952 §4). */
function usualSpelling(address: string): string {
  const bare = address.replace(/^::ffff:/i, '');
  if (isIP(bare) === 4) return bare;
  // A URL has no room for the name of an interface, which stays as it is.
  return address.replace(/^[^%]+/, (ip) => new URL(`http://[${ip}]`).hostname.slice(1, -1));
}
