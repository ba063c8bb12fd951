/**
 * The admin of other.example, who makes each request of the console just before the server admin does.
 *
 * A request that writes must be denied. A request that reads must be denied or show nothing of example.org.
 */
import type { Page, Request } from 'playwright-core';
import type { RingpostNode } from '../../../../drill/harness/process-node.ts';
import { originOf } from '../support/sign-in.ts';

interface OpenApi {
  readonly paths: Readonly<Record<string, { readonly post: { readonly 'x-permission': string } }>>;
}

interface Attempt {
  readonly endpoint: string;
  readonly writes: boolean;
  readonly status: number;
  readonly answer: string;
}

/** The server masks the names of other domains, so a mask also shows that data leaked. The host name is public. */
const firstDomain = /(?<!mail\.)example\.org|\[another domain\]/;
/** The preview of an import repeats the caller's own row when it refuses it. */
const refusedRow = /"action":"problem","address":"[^"]*","detail":"Its domain is not one of/g;

function isHarmless({ endpoint, writes, status, answer }: Attempt, selecting: readonly string[]): boolean {
  // It returns only the caller's own text.
  if (endpoint === 'pasted-list') return true;
  if (status === 403) return answer.includes('"notAllowed"');
  // The arguments are invalid for any caller.
  if (status === 400) return answer.includes('"badArguments"');
  // The id of another domain's item is answered like an unknown one.
  if (status === 404 || (status === 409 && answer.includes('"noTrace"'))) return true;
  return (
    status === 200 && !firstDomain.test(answer.replaceAll(refusedRow, '')) && (!writes || selecting.includes(endpoint))
  );
}

export class OtherAdmin {
  readonly #token: string;
  readonly #api: OpenApi;
  /** The requests since the last call of `takeBreaches`. */
  readonly attempts: Attempt[] = [];

  private constructor(token: string, api: OpenApi) {
    this.#token = token;
    this.#api = api;
  }

  static async following(page: Page, node: RingpostNode, name: string): Promise<OtherAdmin> {
    const created = await node.admin<{ readonly token: string }>('operator-token-create', { name });
    const api = await fetch(`${originOf(node)}/admin/v1/openapi.json`);
    const admin = new OtherAdmin(created!.token, (await api.json()) as OpenApi);

    await page.route('**/admin/v1/*', async (route) => {
      await admin.#replay(route.request());
      await route.continue();
    });
    return admin;
  }

  /** Returns the requests that were not harmless. */
  takeBreaches(selecting: readonly string[] = []): string[] {
    const attempts = this.attempts.splice(0);
    if (attempts.length === 0) return ['the task made no request'];
    return attempts
      .filter((attempt) => !isHarmless(attempt, selecting))
      .map(({ endpoint, status, answer }) => `the other admin called ${endpoint}: ${status} ${answer.slice(0, 400)}`);
  }

  async #replay(request: Request): Promise<void> {
    const { pathname } = new URL(request.url());
    const endpoint = pathname.slice('/admin/v1/'.length);
    const writes = !this.#api.paths[pathname]?.post['x-permission'].endsWith('.read');
    const headers = { authorization: `Bearer ${this.#token}`, 'content-type': request.headers()['content-type']! };

    try {
      const response = await fetch(request.url(), { method: 'POST', headers, body: request.postDataBuffer() });
      this.attempts.push({ endpoint, writes, status: response.status, answer: await response.text() });
    } catch (error) {
      this.attempts.push({ endpoint, writes, status: 0, answer: String(error) });
    }
  }
}
