/**
 * Serves automatic setup for Thunderbird and Outlook.
 *
 * It advertises this node's listeners, answers only for hosted domains, and does not reveal which accounts exist. `ringpost
 * dns` prints the DNS records that lead clients here.
 */
import { type Context, Hono } from 'hono';
import { OperationError } from '../../../../runtime/base/errors.ts';
import type { ClientService } from '../../../base/config/client-services.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { localDomains } from '../../../directory/local-domain/protocol.ts';
import { parseDomain } from '../../../mail/address.ts';
import { readBody } from '../request-body.ts';
import type { ApiEnv } from '../v1/api-context.ts';
import { problemResponse } from '../v1/problem.ts';
import { autoconfigXml } from './autoconfig.ts';
import { addressAsked, autodiscoverXml } from './autodiscover.ts';

const requestBytesMax = 16 * 1024;
const askMsMax = 10_000;
const asker = { kind: 'anonymous', id: 'client setup' } as const;

export interface SetupContext {
  readonly core: Pick<CoreApi, 'query'>;
  readonly services: readonly ClientService[];
  /** An error that is no refusal: a bug, for the node's log. */
  bug(what: string, error: unknown): void;
}

export function setupApp({ core, services, bug }: SetupContext): Hono<ApiEnv> {
  const app = new Hono<ApiEnv>();
  app.onError((error, c) => {
    if (!(error instanceof OperationError)) bug('mail client setup', error);
    return problemResponse(c, error);
  });
  const autoconfig = async (c: Context): Promise<Response> => {
    const address = c.req.query('emailaddress');
    // Some programs keep the address to themselves; then the name that they came by says enough.
    const domain = address === undefined ? domainCalled(c) : domainOf(address);
    return (await hostsDomain(domain)) ? answer(c, autoconfigXml(domain, services)) : c.notFound();
  };
  app.get('/mail/config-v1.1.xml', autoconfig);
  app.get('/.well-known/autoconfig/mail/config-v1.1.xml', autoconfig);
  const autodiscover = async (c: Context): Promise<Response> => {
    const request = new TextDecoder().decode(await readBody(c.req.raw, requestBytesMax));
    const address = (await addressAsked(request)) ?? '';
    return (await hostsDomain(domainOf(address))) ? answer(c, autodiscoverXml(address, services)) : c.notFound();
  };
  // Programs disagree on the spelling.
  for (const path of ['/autodiscover/autodiscover.xml', '/Autodiscover/Autodiscover.xml']) app.post(path, autodiscover);

  async function hostsDomain(domain: string): Promise<boolean> {
    if (services.length === 0) return false;
    try {
      const ref = localDomains.ref(parseDomain(domain));
      return (await core.query(ref, { kind: 'policy' }, { principal: asker, timeoutMs: askMsMax })).exists;
    } catch (error) {
      if (error instanceof OperationError && !error.transient) return false;
      throw error;
    }
  }
  return app;
}

const answer = (c: Context, document: string): Response =>
  c.body(document, 200, { 'content-type': 'application/xml; charset=utf-8' });

const domainOf = (address: string): string => address.slice(address.lastIndexOf('@') + 1).toLowerCase();

const domainCalled = (c: Context): string =>
  (c.req.header('host') ?? '')
    .toLowerCase()
    .replace(/:\d+$/, '')
    .replace(/^autoconfig\./, '');
