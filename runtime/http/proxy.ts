/** The outgoing proxy of this process. Threads inherit it when they start, and child processes get it by `proxyVariables`. */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import { networkMatcher } from '../base/ip-networks.ts';
import type { HttpClientConfig } from './config.ts';

interface ProxyChoice {
  /** Includes the password. Empty if there is no proxy. */
  readonly url: string;
  readonly bypass: readonly string[];
}

const sharedName = 'ringpost.httpProxy';
/** A proxy would connect to its own machine. */
const loopback = ['localhost', '127.0.0.0/8', '::1'];

const current = (): ProxyChoice =>
  (getEnvironmentData(sharedName) as ProxyChoice | undefined) ?? { url: '', bypass: [] };

/** Call this before the first request, and before starting the threads that send requests. */
export function useProxy({ httpClient: { proxy, noProxy } }: HttpClientConfig): void {
  setEnvironmentData(sharedName, { url: proxy?.reveal() ?? '', bypass: noProxy } satisfies ProxyChoice);
}

/** Returns the variables that give a `ringpost` command the same proxy, whatever its configuration file says. */
export function proxyVariables(): Record<string, string> {
  const { url, bypass } = current();
  return { RINGPOST_HTTP_CLIENT_PROXY: url, RINGPOST_HTTP_CLIENT_NO_PROXY: bypass.join(',') };
}

/** Returns the host without the brackets of an IPv6 address. `URL` has already rewritten spellings such as `0x7f.1`. */
export const hostOf = (url: URL): string => url.hostname.replace(/^\[|\]$/g, '');

/** Returns null if the connection is direct. */
export function proxyFor(target: URL): URL | null {
  const { url, bypass } = current();
  if (url === '') return null;
  const host = hostOf(target).replace(/\.$/, '');
  const direct = [...loopback, ...bypass];
  return networkMatcher(direct)(host) || direct.some((name) => `.${host}`.endsWith(`.${name}`)) ? null : new URL(url);
}
