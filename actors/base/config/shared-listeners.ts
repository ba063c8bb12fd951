/** The listeners that a node offers to `ringpost join --cluster-defaults`, in a form that also fits another machine. */
import { formatHostPort } from '../../../runtime/config/host-ports.ts';
import type { Listener } from '../../../runtime/config/listeners.ts';
import { isLoopback } from '../../../runtime/config/loopback.ts';

/** Each section with the TLS mode that needs no mention. `http.listen` is private to a machine, and is not shared. */
const usualTls = {
  smtp: 'starttls',
  submissions: 'implicit',
  submission: 'starttls',
  imaps: 'implicit',
  imap: 'starttls',
  pop3s: 'implicit',
  pop3: 'starttls',
  managesieve: 'starttls',
  https: 'implicit',
  acme: 'none',
} as const;

type Section = keyof typeof usualTls;
export type ListenerSections = { readonly [Name in Section]?: { readonly listen: readonly Listener[] } };

const sections = Object.keys(usualTls) as Section[];
export const sharedListenerKeys: readonly string[] = sections.map((section) => `${section}.listen`);

export function sharedListenersOf(config: ListenerSections): Readonly<Record<string, string | null>> {
  return Object.fromEntries(
    sections.map((section) => [`${section}.listen`, valueOf(config[section]?.listen ?? [], usualTls[section])]),
  );
}

function valueOf(listeners: readonly Listener[], usual: string): string | null {
  if (listeners.length === 0) return 'off';
  // Listening on all interfaces instead could expose a service that was meant for one network.
  if (listeners.some(({ host }) => host !== '::' && host !== '0.0.0.0' && !isLoopback(host))) return null;
  const tables = listeners.map(({ host, port, ...rest }) => {
    return { address: host === '::' ? `:${port}` : formatHostPort({ host, port }), ...rest };
  });
  const isPlain = tables.every(({ tls, proxyProtocol }) => tls === usual && !proxyProtocol);
  return isPlain ? tables.map(({ address }) => address).join(', ') : JSON.stringify(tables);
}
