/**
 * Decides which pages may use JMAP from a browser: those of this server, and those of `jmap.corsOrigins`.
 *
 * Any other origin is refused outright. Withholding the CORS headers would not stop a form or a WebSocket, to which a browser adds
 * the cookie or a password that it has stored.
 */
import type { Context } from 'hono';
import type { SettingReader } from '../../../base/live-settings.ts';
import { RequestError } from '../../jmap/protocol.ts';
import type { JmapEnv } from './context.ts';

export const preflightHeaders = {
  'access-control-allow-methods': 'GET, POST',
  'access-control-allow-headers': 'accept, authorization, cache-control, content-type, last-event-id, *',
  'access-control-max-age': '600',
} as const;

/** Returns the origin at which the client reaches this server. A proxy may have replaced the Host header. */
export function baseUrlOf(c: Context<JmapEnv>, setting: SettingReader): string {
  const { client, incoming } = c.env;
  const isDirect = !client.isForwarded && 'encrypted' in incoming.socket;
  if (!isDirect && setting('auth.publicUrl') !== '') return setting('auth.publicUrl');
  const forwarded = client.isForwarded ? c.req.header('x-forwarded-host')?.split(',')[0]?.trim() : undefined;
  return originAt(c, forwarded) ?? originAt(c, new URL(c.req.url).host)!;
}

const originAt = (c: Context<JmapEnv>, host = ''): string | undefined =>
  URL.parse(`${c.env.client.isEncrypted ? 'https' : 'http'}://${host}`)?.origin;

/**
 * Returns true if the request comes from a page of this server, or from no page. Otherwise it adds the CORS headers.
 * @throws {RequestError} for an origin that is not allowed
 */
export function admitOrigin(c: Context<JmapEnv>, setting: SettingReader, baseUrl: string): boolean {
  const origin = c.req.header('origin');
  // A link or an image sends no Origin.
  if (origin === undefined) return ['same-origin', 'none'].includes(c.req.header('sec-fetch-site') ?? 'none');
  if (origin === baseUrl || origin === originAt(c, new URL(c.req.url).host)) return true;
  if (origin === '' || !setting('jmap.corsOrigins').split(' ').includes(origin)) {
    const detail = 'Pages of this origin may not use JMAP. An administrator can add it to jmap.corsOrigins.';
    throw new RequestError(403, null, detail, { code: 'notAllowed' });
  }
  // Set on the connection's own response, because an event stream writes to that.
  c.env.outgoing.setHeader('access-control-allow-origin', origin);
  c.env.outgoing.setHeader('access-control-expose-headers', 'content-disposition, retry-after, www-authenticate');
  c.env.outgoing.setHeader('vary', 'origin');
  return false;
}
