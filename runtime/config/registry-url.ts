/** The URL of a service registry: `consul://`, `etcd://` or `zk://`, each with `+tls` for an encrypted connection. */
import { isIPv6 } from 'node:net';

const defaultPorts = {
  consul: { plain: 8500, tls: 8501 },
  etcd: { plain: 2379, tls: 2379 },
  zk: { plain: 2181, tls: 2281 },
} as const;

export type RegistryKind = keyof typeof defaultPorts;

export interface RegistryUrl {
  readonly kind: RegistryKind;
  readonly isTls: boolean;
  /** A host name, or an IP address without brackets. */
  readonly host: string;
  readonly port: number;
  /** The prefix of the service names in Consul. In etcd and ZooKeeper it is a path, without the leading slash. */
  readonly name: string;
}

export const registryUrlForm = 'consul://HOST:PORT/NAME, etcd://HOST:PORT/PATH or zk://HOST:PORT/PATH';

const urlPattern = /^(consul|etcd|zk)(\+tls)?:\/\/(?:\[([^\]]+)\]|([\w.-]{1,253}))(?::(\d{1,5}))?(?:\/(.*))?$/i;
/** With the longest service appended, the name must still be a DNS label for the DNS interface of Consul. */
const consulNamePattern = /^[a-z0-9][a-z0-9-]{0,47}$/i;
const pathPattern = /^(?=.{1,200}$)\w[\w.-]*(\/\w[\w.-]*)*$/;

/** Returns null for an invalid URL. Credentials, a query and a fragment are invalid. */
export function parseRegistryUrl(text: string): RegistryUrl | null {
  const match = urlPattern.exec(text);
  if (match === null) return null;
  const [, scheme = '', tls, ipv6, otherHost = '', givenPort, path = ''] = match;
  const kind = scheme.toLowerCase() as RegistryKind;
  const isTls = tls !== undefined;
  const port = Number(givenPort ?? defaultPorts[kind][isTls ? 'tls' : 'plain']);
  const name = path.replace(/\/$/, '') || 'ringpost';
  if (port < 1 || port > 65_535 || (ipv6 !== undefined && !isIPv6(ipv6))) return null;
  if (!(kind === 'consul' ? consulNamePattern : pathPattern).test(name)) return null;
  return { kind, isTls, host: ipv6 ?? otherHost, port, name };
}

export function formatRegistryUrl({ kind, isTls, host, port, name }: RegistryUrl): string {
  return `${kind}${isTls ? '+tls' : ''}://${host.includes(':') ? `[${host}]` : host}:${port}/${name}`;
}
