/** A client of `/auth` and `/admin/v1` that keeps cookies and the CSRF token, as the web pages do. */
import assert from 'node:assert/strict';

export type Send = (url: string, init: RequestInit) => Response | Promise<Response>;

export interface Reply {
  readonly status: number;
  readonly headers: Headers;
  readonly body: any;
}

type MoreHeaders = Readonly<Record<string, string>>;

export class AuthClient {
  origin: string;
  csrfToken = '';
  readonly cookies = new Map<string, string>();
  readonly #realm: string;
  readonly #send: Send;

  constructor(origin: string, realm: 'operator' | 'account', send: Send = fetch) {
    this.origin = origin;
    this.#realm = realm;
    this.#send = send;
  }

  /** @param path absolute, or below `/auth/<realm>/` */
  get(path: string, headers: MoreHeaders = {}): Promise<Reply> {
    return this.#request(path, { method: 'GET' }, headers);
  }

  post(path: string, body: unknown = {}, headers: MoreHeaders = {}): Promise<Reply> {
    const usual = { 'content-type': 'application/json', origin: this.origin, 'x-csrf-token': this.csrfToken };
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    return this.#request(path, { method: 'POST', body: text }, { ...usual, ...headers });
  }

  /** Returns the body of a POST that must succeed. */
  async ok(path: string, body: unknown = {}): Promise<any> {
    const reply = await this.post(path, body);
    assert.equal(reply.status, 200, `${path}: ${JSON.stringify(reply.body)}`);
    return reply.body;
  }

  /** Returns the error code of a POST, or `ok`. */
  async outcome(path: string, body: unknown = {}, headers: MoreHeaders = {}): Promise<string> {
    const reply = await this.post(path, body, headers);
    return reply.status === 200 ? 'ok' : reply.body.code;
  }

  async stage(): Promise<string> {
    return (await this.get('session')).body.stage;
  }

  async #request(path: string, init: RequestInit, more: MoreHeaders): Promise<Reply> {
    const url = new URL(path, `${this.origin}/auth/${this.#realm}/`).href;
    const cookie = [...this.cookies].map(([name, value]) => `${name}=${value}`).join('; ');
    const response = await this.#send(url, { ...init, redirect: 'manual', headers: { cookie, ...more } });
    for (const line of response.headers.getSetCookie()) {
      const [, name = '', value = ''] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
      if (value === '') this.cookies.delete(name);
      else this.cookies.set(name, value);
    }
    const text = await response.text();
    const body = text === '' ? null : JSON.parse(text);
    this.csrfToken = body?.csrfToken ?? body?.session?.csrfToken ?? this.csrfToken;
    return { status: response.status, headers: response.headers, body };
  }
}

export const tokenOfLink = ({ path }: { readonly path: string }): string => path.slice(path.indexOf('=') + 1);
