/**
 * Keeps the admin API, the console and operator sign-in to the clients in `http.adminNetworks`.
 *
 * Other clients are refused before any credential is evaluated. The routes for mail users stay open.
 */
import { type Context, Hono } from 'hono';
import { errorData, refused } from '../../../runtime/base/errors.ts';
import { networkMatcher } from '../../../runtime/base/ip-networks.ts';
import { readCookie } from './auth/cookies.ts';
import type { HttpEnv } from './http-app.ts';

/** Returns an app that must be routed before those that it guards. It uses their router, so no spelling of a path avoids it. */
export function adminNetworkGuard(networks: readonly string[]): Hono<HttpEnv> {
  const includes = networkMatcher(networks);
  const isAdmitted = (c: Context<HttpEnv>): boolean => includes(c.env.client.address);
  const app = new Hono<HttpEnv>();
  for (const path of ['/admin/*', '/auth/operator/*']) {
    app.use(path, async (c, next) => (isAdmitted(c) ? await next() : c.json(refusal(c), 403)));
  }
  app.use('/console/*', async (c, next) => (isAdmitted(c) ? await next() : c.text(refusal(c).text, 403)));
  // Users and operators return from the identity provider to the same path, and the cookie says which one it is.
  app.use('/auth/oidc/*', async (c, next) =>
    isAdmitted(c) || readCookie(c, 'oidc').split(' ')[0] !== 'operator' ? await next() : c.text(refusal(c).text, 403),
  );
  return app;
}

const refusal = (c: Context<HttpEnv>) =>
  errorData(
    refused('outsideAdminNetworks', {
      problem: `This node does not offer administration to ${c.env.client.address}.`,
      fix: 'connect from a network in http.adminNetworks, or run the command on a node without --url.',
    }),
  );
