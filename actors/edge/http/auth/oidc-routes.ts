/** Sends the browser to the identity provider, and signs in the user that the provider sends back. It is loaded on first use. */
import { errorData, OperationError } from '../../../../runtime/base/errors.ts';
import { randomText } from '../../../../runtime/base/ids.ts';
import { pageOf, signInOptions, type User, userOf } from '../../../admin/sign-in/users.ts';
import { recordAudit } from '../../../operations/audit/record.ts';
import { authorizationUrl, finishFlow } from '../../../directory/oidc/code-flow.ts';
import { oidcFailed, oidcNoAccount, oidcNoRole, oidcOff } from '../../../directory/oidc/codes.ts';
import { accountOfIdentity, type Identity, isMultiFactor } from '../../../directory/oidc/identity.ts';
import { groupsOf, syncOperator } from '../../../directory/oidc/operator.ts';
import { providerOf, readOidcSettings } from '../../../directory/oidc/provider.ts';
import { signInOf } from '../../../directory/sign-in/protocol.ts';
import type { AuthRequest } from './context.ts';
import { writeCookie } from './cookies.ts';
import { findSession } from './session.ts';
import { hasOidc, startSession } from './session-state.ts';

const callbackUri = (origin: string): string => `${origin}/auth/oidc/callback`;

/** A cookie holds 4,096 bytes. */
const returnBytesMax = 3_000;

/** Returns the path to which the browser returns. A user may ask for one of the webmail or of the account pages, and no other. */
function returnPath({ realm }: AuthRequest, asked: unknown): string {
  const url = realm === 'account' && typeof asked === 'string' ? URL.parse(`http://own${asked}`) : null;
  const page = url?.host === 'own' ? /^\/(?:mail|account)(?=\/|$)/.exec(url.pathname)?.[0] : undefined;
  if (url === null || page === undefined) return pageOf(realm);
  const path = url.pathname + url.search;
  return encodeURIComponent(path).length <= returnBytesMax ? path : page;
}

export async function beginOidc(request: AuthRequest, returnTo: unknown): Promise<{ url: string }> {
  const { c, core, clock, realm, origin } = request;
  if (!hasOidc(request)) throw oidcOff();
  const provider = await providerOf(core, clock, await readOidcSettings(core)).catch((error: unknown) => {
    logFailure(request, error);
    throw error;
  });
  const flow = { secret: randomText(request.random, 52), redirectUri: callbackUri(origin) };
  // A user who is signed in comes here to confirm a sensitive change.
  const mustLogIn = (await findSession(c, request, realm))?.session.stage === 'complete';
  writeCookie(c, 'oidc', `${realm} ${flow.secret} ${origin} ${returnPath(request, returnTo)}`);
  return { url: authorizationUrl(provider, flow, request.setting('oidc.scopes'), mustLogIn) };
}

/** `secret` and `returnTo` come from the cookie that `beginOidc` set. */
export async function finishOidc(request: AuthRequest, secret?: string, returnTo?: string): Promise<Response> {
  const { c, core, clock, realm } = request;
  const path = returnPath(request, returnTo);
  writeCookie(c, 'oidc', null);
  try {
    if (!hasOidc(request)) throw oidcOff();
    if (secret === undefined) throw oidcFailed(new Error('the browser did not send the cookie of the flow'));
    const setting = await readOidcSettings(core);
    const flow = { secret, redirectUri: callbackUri(request.origin) };
    const identity = await finishFlow(await providerOf(core, clock, setting), flow, new URL(c.req.url).search);
    const user = realm === 'operator' ? await operatorOf(request, identity) : await accountOf(request, identity);
    const open = { kind: 'open', method: 'oidc', isMultiFactor: isMultiFactor(identity, setting) } as const;
    await startSession(request, user, (session) =>
      core.ask(signInOf(user.subject), { ...open, session }, signInOptions),
    );
    return c.redirect(path, 303);
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    logFailure(request, error);
    if (!error.transient)
      request.logins.record({ clientAddress: c.env.client.address, login: '' }, { kind: 'refused' });
    return c.redirect(`${path}#error=${error.code}`, 303);
  }
}

async function operatorOf(request: AuthRequest, identity: Identity): Promise<User> {
  const { operator, isChanged } = await syncOperator(request.core, identity, request.setting);
  const problem =
    groupsOf(identity, request.setting).length === 0 ? 'is missing or empty' : 'matches no rule of oidc.roles';
  const noRole = `the claim ${request.setting('oidc.groupsClaim')} ${problem}`;
  if (operator === null) throw oidcNoRole(noRole);
  const { id, name, roles, domains } = operator;
  if (isChanged) {
    const actor = { kind: 'operator', name, via: 'session', clientAddress: request.c.env.client.address } as const;
    await recordAudit(request, { actor, action: 'operator-sync', args: { name, roles, domains } }, 'ok');
  }
  const user = roles.length === 0 ? null : await userOf(request, { realm: 'operator', id });
  if (user === null) throw oidcNoRole(roles.length === 0 ? noRole : 'the operator is disabled');
  return user;
}

async function accountOf(request: AuthRequest, identity: Identity): Promise<User> {
  const facts = await accountOfIdentity(request.core, identity, request.setting, (reason) => {
    throw oidcNoAccount(reason);
  });
  const user = facts === null ? null : await userOf(request, { realm: 'account', id: facts.accountId });
  if (user === null) throw oidcNoAccount('the account cannot sign in');
  return user;
}

/** Logs only the messages of the causes, because their other fields can hold tokens. */
function logFailure({ c, log }: AuthRequest, error: unknown): void {
  const reasons: string[] = [];
  for (let cause = error instanceof Error ? error.cause : null; cause instanceof Error; cause = cause.cause) {
    reasons.push(
      'error' in cause && typeof cause.error === 'string' ? `${cause.message} (${cause.error})` : cause.message,
    );
  }
  const fields = {
    client: c.env.client.address,
    code: errorData(error).code,
    reason: reasons.join(': ').slice(0, 500),
  };
  log.warn(fields, 'OpenID Connect sign-in failed');
}
