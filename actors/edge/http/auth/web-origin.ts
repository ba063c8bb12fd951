/** Chooses the address of this node's web pages for one-time links. */
import type { HttpListener } from '../http-edge.ts';

/** Prefers `http.listen`, because the link is printed on the node. Returns '' if there is no listener. */
export function webOriginOf(listeners: readonly HttpListener[], hostname: string): string {
  const listener =
    listeners.find(({ role = 'http' }) => role === 'http') ?? listeners.find(({ role }) => role === 'https');
  if (listener === undefined) return '';
  const { host, port, tls } = listener;
  const isAny = host === '0.0.0.0' || host === '::';
  // Passkeys need a host name, and without TLS only loopback may sign in.
  const isLocal = host === '127.0.0.1' || host === '::1' || (isAny && tls === 'none');
  const name = isLocal ? 'localhost' : isAny ? hostname : host;
  return new URL(`${tls === 'none' ? 'http' : 'https'}://${name.includes(':') ? `[${name}]` : name}:${port}`).origin;
}
