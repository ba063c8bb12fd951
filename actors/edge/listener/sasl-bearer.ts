/** The SASL mechanisms OAUTHBEARER (RFC 7628) and XOAUTH2, for all edges: when they are offered, and their messages. */
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { SettingsAnswers } from '../../base/settings/protocol.ts';

export interface BearerResponse {
  /** The account that the client names. OAUTHBEARER may name none. */
  readonly login: string | null;
  readonly token: string;
}

/** RFC 4954 §4 suggests this length for the lines of an exchange. A token can exceed the usual limit of a command. */
export const bearerLineBytesMax = 12_288;

/** The challenge that precedes a refusal, whatever the cause (RFC 7628 §3.2.2). The client's answer to it is ignored. */
export const bearerErrorChallenge = JSON.stringify({ status: 'invalid_token' });

const mechanisms: readonly string[] = ['OAUTHBEARER', 'XOAUTH2'];
const offering = new WeakSet<CoreApi>();

/** Keeps `bearerMechanisms` current for a thread. Returns a function that ends the subscription. */
export function followOidcSettings(core: CoreApi): () => void {
  return core.subscribe('settings', (published) => {
    const valueOf = (key: string): string => (published as SettingsAnswers['all'])[key]?.value ?? '';
    const isOn = valueOf('oidc.issuer') !== '' && valueOf('oidc.audience') !== '' && valueOf('oidc.accounts') !== 'off';
    if (isOn) offering.add(core);
    else offering.delete(core);
  });
}

/** Returns none unless OpenID Connect is configured for mail clients. */
export const bearerMechanisms = (core: CoreApi): readonly string[] => (offering.has(core) ? mechanisms : []);

/** Returns null for a malformed response. @param mechanism one of `bearerMechanisms` */
export function parseBearer(mechanism: string, response: string): BearerResponse | null {
  if (!response.endsWith('\x01\x01')) return null;
  const [head = '', ...pairs] = response.slice(0, -2).split('\x01');
  const [auth, ...others] = pairs.filter((pair) => pair.startsWith('auth='));
  const [, token] = /^auth=Bearer +(\S+)$/i.exec(auth ?? '') ?? [];
  if (token === undefined || others.length > 0) return null;
  if (mechanism === 'XOAUTH2') return /^user=./.test(head) ? { login: head.slice('user='.length), token } : null;
  // The GS2 header (RFC 5801 §4), without channel binding.
  const header = /^[ny],(?:a=([^,]*))?,$/.exec(head);
  if (header === null) return null;
  const login = header[1]?.replaceAll(/=2C|=3D/gi, (escape) => (escape[1] === '2' ? ',' : '='));
  return { login: login || null, token };
}
