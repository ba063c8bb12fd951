/** The address of a content filter: a TCP port or a Unix socket, in the notations of Postfix and Sendmail. */
import { formatHostPort, type HostPort, parseHostPort } from '../../../../runtime/config/host-ports.ts';

export type SocketAddress = HostPort | { readonly path: string };

/** The size of `sun_path` on Linux, without its final NUL. */
const pathBytesMax = 107;

/** Accepts `HOST:PORT`, `inet:HOST:PORT`, `inet:PORT@HOST`, `inet6:…`, `unix:/PATH`, `local:/PATH` and `/PATH`. */
export function parseSocketAddress(text: string): SocketAddress | null {
  const path = /^(?:unix:|local:)?(\/[^\s,\p{Cc}]+)$/iu.exec(text)?.[1];
  if (path !== undefined) return Buffer.byteLength(path) <= pathBytesMax ? { path } : null;
  // Sendmail's `inet:PORT` would otherwise be read as a host named "inet".
  if (/^(?:inet6?|unix|local):\d+$/i.test(text)) return null;
  const rest = text.replace(/^inet6?:/i, '');
  const [, port, host] = /^(\d+)@\[?([^[\]]+)\]?$/.exec(rest) ?? [];
  if (host !== undefined) return parseHostPort(formatHostPort({ host, port: Number(port) }));
  return parseHostPort(rest.replace(/^\[([\d.]+)\]/, '$1'));
}

export function formatSocketAddress(address: SocketAddress): string {
  return 'path' in address ? `unix:${address.path}` : formatHostPort(address);
}

/** Returns an IPv4-mapped address as IPv4, which is the form that filters match their networks against. */
export const plainAddress = (address: string): string => address.replace(/^::ffff:(?=\d+\.)/i, '');
