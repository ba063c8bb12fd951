/**
 * Authenticates a request: requires TLS or loopback, a password or token, and the scope of the endpoint.
 *
 * It runs before the body is read. Credentials sent unencrypted from another host are not evaluated. All invalid credentials
 * get the same 401.
 */
import type { Context, MiddlewareHandler } from 'hono';
import { authenticateToken } from '../../../directory/account/authenticate-token.ts';
import { type Authentication, authenticate } from '../../../directory/account/authenticate.ts';
import { mustChangePassword, type Scope } from '../../../directory/account/protocol.ts';
import { requireCurrentCredential } from '../../listener/current-credential.ts';
import type { ApiContext, ApiEnv } from './api-context.ts';
import { missingScope, notAuthenticated, tlsRequired, tooManyFailures } from './codes.ts';
import { problemResponse } from './problem.ts';

/** RFC 7235 §4.1: both ways in. RFC 7617 §2.1: names and passwords are UTF-8. */
const challenge = 'Basic realm="Ringpost", charset="UTF-8", Bearer realm="Ringpost"';
const headerCharactersMax = 4_096;

/** @param needs one of these scopes; `api` and `all` are for everything here */
export function guard(context: ApiContext, needs: readonly Scope[]): MiddlewareHandler<ApiEnv> {
  return async (c, next) => {
    const { address: clientAddress, isEncrypted, isLocal } = c.env.client;
    if (!isEncrypted && !isLocal) return problemResponse(c, tlsRequired());
    const who = await identify(context, c.req.header('authorization') ?? '', clientAddress);
    if (who.kind === 'tooManyFailures') {
      const retryAfter = String(Math.ceil(who.retryAfterMs / 1_000));
      return problemResponse(c, tooManyFailures(), { 'retry-after': retryAfter });
    }
    if (who.kind === 'refused')
      return who.mustChange === true ? problemResponse(c, mustChangePassword()) : unauthenticated(c);
    const { scopes } = who.credential;
    if (!hasScope(scopes, needs)) {
      return problemResponse(c, missingScope(needs), {
        // RFC 6750 §3.1
        'www-authenticate': `Bearer realm="Ringpost", error="insufficient_scope", scope="${needs.join(' ')}"`,
      });
    }
    c.set('caller', { principal: who.principal, facts: who.facts, scopes, clientAddress });
    c.set('recheck', () => requireCurrentCredential(context, who));
    return await next();
  };
}

export const hasScope = (scopes: readonly Scope[], needs: readonly Scope[]): boolean =>
  [...needs, 'api' as const, 'all' as const].some((scope) => scopes.includes(scope));

const unauthenticated = (c: Context<ApiEnv>): Response =>
  problemResponse(c, notAuthenticated(), { 'www-authenticate': challenge });

/** @throws {OperationError} transient: the core cannot be asked, or too many passwords are being compared */
async function identify(
  { core, throttle, logins }: ApiContext,
  header: string,
  clientAddress: string,
): Promise<Authentication> {
  const [, scheme = '', given = ''] = /^(\w+) +(\S+) *$/.exec(header.slice(0, headerCharactersMax)) ?? [];
  switch (scheme.toLowerCase()) {
    case 'bearer': {
      const answer = await authenticateToken(core, { token: given, clientAddress }, throttle);
      logins.record({ clientAddress, login: '' }, answer);
      return answer;
    }
    case 'basic': {
      const text = Buffer.from(given, 'base64').toString('utf8');
      const colon = text.indexOf(':');
      if (colon < 0) return { kind: 'refused' };
      const login = { login: text.slice(0, colon), password: text.slice(colon + 1), scope: null, clientAddress };
      const answer = await authenticate(core, login, throttle);
      logins.record(login, answer);
      return answer;
    }
    default:
      return { kind: 'refused' };
  }
}
