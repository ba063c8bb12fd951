/**
 * What the public listeners serve. This file is loaded only if one is configured.
 *
 *     https.listen   the routes of `http-app.ts`, with /metrics and /metrics/targets behind a token; HTTP-01 and TLS-ALPN-01 challenges
 *     acme.listen    HTTP-01 challenges, and a redirect to HTTPS
 *
 * Challenges are read from the cluster at each request, so any node can answer for an order that another node placed.
 */
import { Hono, type MiddlewareHandler } from 'hono';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { clusterCertificates } from '../../operations/certificates/protocol.ts';
import { answerAlpnChallenges } from '../listener/alpn-challenge.ts';
import { LoginLog } from '../listener/login-log.ts';
import { type HttpEnv, problem, unavailableText } from './http-app.ts';
import type { PublicApps } from './http-edge.ts';
import { MetricsTokens } from './metrics-tokens.ts';

export interface PublicAppsOptions {
  readonly core: Pick<CoreApi, 'query'>;
  readonly clock: Clock;
  readonly log: Pick<Logger, 'debug' | 'info' | 'error'>;
  /** `https.metricsTokenFile` */
  readonly metricsTokenFile: string;
}

/** Certificate authorities wait about ten seconds for a response. */
const queryOptions = { principal: { kind: 'node', id: 'challenges' }, timeoutMs: 8_000 } as const;

export function publicApps(options: PublicAppsOptions): PublicApps {
  const { core, clock, log } = options;
  return {
    https: (routes) =>
      challengeApp(options)
        .use('/metrics/*', metricsGuard(options))
        .all('*', (c) => routes.fetch(c.req.raw, c.env)),
    acme: challengeApp(options).all('*', (c) => {
      const { hostname, pathname, search } = new URL(c.req.url);
      // Outlook's Autodiscover expects 302.
      return c.redirect(`https://${hostname}${pathname}${search}`, 302);
    }),
    answerAlpn: (server, handshakeMsMax) =>
      answerAlpnChallenges(server, {
        clock,
        handshakeMsMax,
        challengeFor: (name) => core.query(clusterCertificates, { kind: 'alpnChallenge', name }, queryOptions),
        failed: (name, err) => log.debug({ err, name }, 'failed to answer a TLS-ALPN-01 challenge'),
      }),
  };
}

/** RFC 8555 §8.3. Failures are logged at debug level, because anyone can cause them while there is no quorum. */
function challengeApp({ core, log }: PublicAppsOptions): Hono<HttpEnv> {
  const app = new Hono<HttpEnv>();
  app.onError((err) => {
    log.debug({ err }, 'failed to answer a request on a public listener');
    return problem(503, 'unavailable', unavailableText);
  });
  return app.get('/.well-known/acme-challenge/:token', async (c) => {
    const token = c.req.param('token');
    const isToken = /^[\w-]{1,256}$/.test(token);
    const body = isToken ? await core.query(clusterCertificates, { kind: 'httpChallenge', token }, queryOptions) : null;
    if (body === null) return problem(404, 'not found', 'No such challenge.');
    return c.body(body, 200, { 'content-type': 'application/octet-stream', 'cache-control': 'no-store' });
  });
}

function metricsGuard({ metricsTokenFile, clock, log }: PublicAppsOptions): MiddlewareHandler<HttpEnv> {
  const tokens = new MetricsTokens(metricsTokenFile, clock, log);
  const logins = new LoginLog('http', log, clock);
  return async (c, next) => {
    const { address, isEncrypted, isLocal } = c.env.client;
    if (!isEncrypted && !isLocal) return problem(403, 'forbidden', 'Metrics require HTTPS.', { code: 'tlsRequired' });
    const token = /^bearer +(\S+) *$/i.exec(c.req.header('authorization') ?? '')?.[1];
    if (token !== undefined) {
      if (await tokens.includes(token)) return await next();
      logins.record({ clientAddress: address, login: '' }, { kind: 'refused' });
    }
    const detail = 'Metrics require a bearer token from https.metricsTokenFile.';
    const response = problem(401, 'unauthorized', detail, { code: 'notAuthenticated' });
    response.headers.set('www-authenticate', 'Bearer realm="Ringpost metrics"');
    return response;
  };
}
