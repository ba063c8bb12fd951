/** Reads the settings of the identity provider, and caches its discovery document for each thread. */
import * as client from 'openid-client';
import type { Clock } from '../../../runtime/base/clock.ts';
import { invariant } from '../../../runtime/base/invariant.ts';
import { HttpClient } from '../../../runtime/http/client.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { SettingReader } from '../../base/live-settings.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';
import { oidcUnavailable } from './codes.ts';

export const askOptions = { principal: { kind: 'node', id: 'oidc' }, timeoutMs: 15_000 } as const;
const requestSecondsMax = 10;
const keptMs = 60 * 60_000;
/** Unauthenticated clients cause discoveries, so a failure is remembered too. */
const failureKeptMs = 3_000;

interface Discovery {
  readonly key: string;
  readonly configuration: Promise<client.Configuration>;
  untilMs: number;
}

const discoveries = new WeakMap<CoreApi, Discovery>();
const httpClient = new HttpClient();
const responseBytesMax = 4 * 1024 * 1024;

/** Replaces `fetch` in the libraries, which set the deadline through `signal`. */
export async function fetchFromProvider(
  url: string,
  {
    method,
    headers,
    body,
    signal,
  }: Pick<client.CustomFetchOptions, 'method' | 'signal'> & {
    headers: Headers | Record<string, string>;
    body?: unknown;
  },
): Promise<Response> {
  invariant(body == null || body instanceof URLSearchParams, 'a request to the provider has no body or a form');
  const fields = { ...Object.fromEntries(new Headers(headers)), 'accept-encoding': 'identity' };
  const answer = await httpClient.send({
    method,
    url,
    headers: fields,
    body: body?.toString(),
    signal,
    responseBytesMax,
    // Otherwise users with single sign-on could not check the restored data.
    runsInRehearsal: true,
  });
  return new Response(answer.body.length === 0 ? null : new Uint8Array(answer.body), {
    status: answer.status,
    headers: Object.entries(answer.headers).map(([name, value]): [string, string] => [name, String(value)]),
  });
}

/** Includes the client secret, which `LiveSettings` lacks. */
export async function readOidcSettings(core: CoreApi): Promise<SettingReader> {
  const all = await core.query(clusterSettings, { kind: 'all', withSecrets: true }, askOptions);
  return (key) => all[key]?.value ?? '';
}

/** @throws {OperationError} `oidcUnavailable` */
export function providerOf(core: CoreApi, clock: Clock, setting: SettingReader): Promise<client.Configuration> {
  const key = ['oidc.issuer', 'oidc.clientId', 'oidc.clientSecret', 'oidc.audience'].map(setting).join('\n');
  const known = discoveries.get(core);
  if (known?.key === key && clock.monotonicMs() < known.untilMs) return known.configuration;
  const discovery: Discovery = {
    key,
    untilMs: clock.monotonicMs() + keptMs,
    configuration: discover(setting).catch((error: unknown) => {
      discovery.untilMs = clock.monotonicMs() + failureKeptMs;
      throw oidcUnavailable(error);
    }),
  };
  discoveries.set(core, discovery);
  return discovery.configuration;
}

async function discover(setting: SettingReader): Promise<client.Configuration> {
  const issuer = new URL(setting('oidc.issuer'));
  // The setting allows http only on loopback.
  const execute = [
    client.enableNonRepudiationChecks,
    ...(issuer.protocol === 'http:' ? [client.allowInsecureRequests] : []),
  ];
  // Verifying signed access tokens needs no registered client, but the library needs an id.
  const clientId = setting('oidc.clientId') || setting('oidc.audience');
  const authentication = clientAuthentication(setting('oidc.clientSecret'));
  return await client.discovery(issuer, clientId, undefined, authentication, {
    execute,
    timeout: requestSecondsMax,
    [client.customFetch]: fetchFromProvider,
  });
}

/** RFC 8414 §2: Basic is the default. */
function clientAuthentication(secret: string): client.ClientAuth {
  if (secret === '') return client.None();
  return (server, ...request) => {
    const hasBasic = server.token_endpoint_auth_methods_supported?.includes('client_secret_basic') ?? true;
    return (hasBasic ? client.ClientSecretBasic : client.ClientSecretPost)(secret)(server, ...request);
  };
}
