/** JSON over HTTP to one server of Consul or etcd. Redirects are not followed, so credentials go only to the configured server. */
import type { OperationError } from '../../runtime/base/errors.ts';
import { safeText } from '../../runtime/cli/units.ts';
import { formatRegistryUrl } from '../../runtime/config/registry-url.ts';
import { HttpClient, HttpError } from '../../runtime/http/client.ts';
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
  readonly #client: HttpClient;
  #headers: Readonly<Record<string, string>> = {};
  #isClosed = false;

  constructor(options: RegistryOptions) {
    this.#o = options;
    this.url = formatRegistryUrl(options.url);
    this.#client = new HttpClient({
      keepAlive: true,
      isDirect: true,
      tls: { ...options.tls, rejectUnauthorized: true },
    });
  }

  /** Replaces the headers that authenticate each request. */
  authenticateWith(headers: Readonly<Record<string, string>>): void {
    this.#headers = headers;
  }

  async send(method: 'GET' | 'PUT' | 'POST', path: string, body?: object): Promise<JsonResponse> {
    if (this.#isClosed) throw registryUnreachable(this.url, 'the connection was closed');
    const { host, port, isTls } = this.#o.url;
    const headers = { 'content-type': 'application/json', ...this.#headers };
    const url = `${isTls ? 'https' : 'http'}://${host.includes(':') ? `[${host}]` : host}:${port}`;
    const json = body === undefined ? undefined : JSON.stringify(body);
    try {
      const response = await this.#client.send({ method, url, path, headers, body: json, responseBytesMax });
      return { status: response.status, text: response.body.toString() };
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      if (error.kind === 'tooLarge') throw registryBadResponse(this.url, 'it is larger than 2 MB');
      throw error.cause instanceof Error ? error.cause : error;
    }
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
    this.#client.close();
  }
}
