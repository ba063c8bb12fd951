/** The real oidc-provider, with a login page of its own: the built-in one loads a font from the internet. */
import { generateKeyPairSync } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { TestContext } from 'node:test';
import Provider from 'oidc-provider';
import { listen } from '../../support/log-receivers.ts';

export const client = { id: 'ringpost', secret: 'client-secret' };

/**
 * Returns the issuer. It is on 127.0.0.1 and the pages are on localhost, so the browser treats the way back as cross-site.
 * @param groupsOf the users, with their groups
 */
export async function startIdentityProvider(
  t: TestContext,
  redirectUris: readonly string[],
  groupsOf: Readonly<Record<string, readonly string[]>>,
): Promise<string> {
  const server = createServer();
  const issuer = `http://127.0.0.1:${await listen(t, server)}`;
  const provider = new Provider(issuer, {
    clients: [{ client_id: client.id, client_secret: client.secret, redirect_uris: redirectUris }],
    jwks: { keys: [generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey.export({ format: 'jwk' })] },
    cookies: { keys: ['a key for tests'] },
    features: { devInteractions: { enabled: false } },
    claims: { openid: ['sub', 'amr'], email: ['email', 'email_verified'], profile: ['preferred_username', 'groups'] },
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    renderError: (context: { body: string }, error: object) => (context.body = JSON.stringify(error)),
    findAccount: (_: unknown, sub: string) => ({
      accountId: sub,
      claims: () => ({
        sub,
        preferred_username: sub,
        email: `${sub}@example.org`,
        email_verified: true,
        groups: groupsOf[sub],
      }),
    }),
  });
  async function interact(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const accountId = new URL(request.url ?? '', issuer).searchParams.get('user');
    if (accountId === null) {
      const links = Object.keys(groupsOf).map((user) => `<p><a href="?user=${user}">Log in as ${user}</a>`);
      response.setHeader('content-type', 'text/html').end(`<link rel="icon" href="data:,">${links.join('')}`);
      return;
    }
    const grant = new provider.Grant({ accountId, clientId: client.id });
    grant.addOIDCScope('openid email profile');
    const result = { login: { accountId, amr: ['pwd', 'mfa'] }, consent: { grantId: await grant.save() } };
    await provider.interactionFinished(request, response, result);
  }
  const callback = provider.callback();
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    void (request.url?.startsWith('/interaction/') ? interact : callback)(request, response);
  });
  return issuer;
}
