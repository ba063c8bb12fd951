/** JSON over HTTP to one server of Consul or etcd. Redirects are not followed, so credentials go only to the configured server. */
import { Agent as HttpAgent, type IncomingMessage, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import type { OperationError } from '../../runtime/base/errors.ts';
import { safeText } from '../../runtime/cli/units.ts';
import { formatRegistryUrl } from '../../runtime/config/registry-url.ts';
import { registryBadResponse, registryDenied, registryUnreachable } from './codes.ts';
import { fieldsOf, parseJson } from './entries.ts';
import { type RegistryOptions, responseBytesMax } from './registry.ts';

export interface JsonResponse {
  readonly status: number;
  readonly text: string;
}

const quotedCharactersMax = 200;

export class JsonClient {
  readonly url: string;
  readonly #o: RegistryOptions;
  readonly #agent: HttpAgent;
  #headers: Readonly<Record<string, string>> = {};
  #isClosed = false;

  constructor(options: RegistryOptions) {
    this.#o = options;
    this.url = formatRegistryUrl(options.url);
    this.#agent = options.url.isTls
      ? new HttpsAgent({ keepAlive: true, ...options.tls, rejectUnauthorized: true })
      : new HttpAgent({ keepAlive: true });
  }

  /** Replaces the headers that authenticate each request. */
  authenticateWith(headers: Readonly<Record<string, string>>): void {
    this.#headers = headers;
  }

  async send(method: 'GET' | 'PUT' | 'POST', path: string, body?: object): Promise<JsonResponse> {
    if (this.#isClosed) throw registryUnreachable(this.url, 'the connection was closed');
    const { host, port, isTls } = this.#o.url;
    const headers = { 'content-type': 'application/json', ...this.#headers };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      (isTls ? httpsRequest : httpRequest)({ host, port, method, path, headers, agent: this.#agent }, resolve)
        .on('error', reject)
        .end(body === undefined ? undefined : JSON.stringify(body));
    });
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    for await (const chunk of response as AsyncIterable<Buffer>) {
      sizeBytes += chunk.length;
      if (sizeBytes > responseBytesMax) throw registryBadResponse(this.url, 'it is larger than 2 MB');
      chunks.push(chunk);
    }
    return { status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() };
  }

  /** Returns the JSON of a successful response, or undefined if it has none. @throws {OperationError} for any other status */
  resultOf(response: JsonResponse): unknown {
    if (response.status !== 200) throw this.errorOf(response, response.status === 401 || response.status === 403);
    return parseJson(response.text);
  }

  errorOf({ status, text }: JsonResponse, isDenied: boolean): OperationError {
    const { message } = fieldsOf(parseJson(text));
    const secrets = [...Object.values(this.#headers), this.#o.login?.password].filter((each) => each !== undefined);
    // A server may repeat a secret in its error.
    const hidden = secrets.reduce(
      (rest, secret) => rest.replaceAll(secret, '***'),
      typeof message === 'string' ? message : text,
    );
    const detail = safeText(hidden.trim().slice(0, quotedCharactersMax));
    const reason = `HTTP status ${status}${detail === '' ? '' : ` (${detail})`}`;
    return (isDenied ? registryDenied : registryBadResponse)(this.url, reason);
  }

  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }
}
