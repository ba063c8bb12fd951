/**
 * The client for all outgoing HTTP. `agent.ts` opens its connections.
 *
 * Redirects are not followed, so credentials go only to the given URL. Errors contain neither the path nor a password.
 * Retries and the meaning of a status are left to the caller.
 */
import type { Agent, IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import type { TLSSocket } from 'node:tls';
import type { Clock } from '../base/clock.ts';
import { AddressError, type AgentOptions, createAgent, moduleOf, type TunnelArgs } from './agent.ts';
import { proxyFor } from './proxy.ts';
import { isRehearsal } from '../node/rehearsal.ts';

export interface HttpClientOptions extends AgentOptions {
  /** Ignores `httpClient.proxy`, for a service that runs beside the cluster. */
  readonly isDirect?: boolean;
}

export interface HttpRequest {
  readonly method: string;
  /** Its user and password become basic authentication. */
  readonly url: string | URL;
  /** Replaces the path and query of `url`, and is not normalised. */
  readonly path?: string;
  /** A Unix socket that replaces the host of `url`. */
  readonly socketPath?: string | undefined;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string | Uint8Array | undefined;
  /** With 0, the body is not awaited and the connection is closed. */
  readonly responseBytesMax: number;
  /** Covers everything from the DNS lookup to the last byte. */
  readonly deadline?: { readonly clock: Clock; readonly ms: number };
  /** Fails the request when no byte is sent or received for this long. A slow link is not a failure. */
  readonly idleTimeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
  /** Without this, a rehearsal fails the request. Even a GET can have an effect, as a heartbeat does. */
  readonly runsInRehearsal?: true;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** `stale`: the server closed a kept connection just as it was reused. `address`: see `AddressError`. */
type FailureKind = 'address' | 'connection' | 'stale' | 'untrusted' | 'timeout' | 'tooLarge';

export class HttpError extends Error {
  readonly kind: FailureKind;
  /** Set for a failure of the system, of TLS or of the proxy, such as ECONNREFUSED or PROXY_STATUS_407. */
  readonly code: string | undefined;
  /** Returns the part of the response that arrived. It is a function, so that a logged error does not show it. */
  readonly partial: () => HttpResponse | null;

  constructor(kind: FailureKind, reason: string | NodeJS.ErrnoException, partial: () => HttpResponse | null) {
    const isOwn = typeof reason === 'string';
    super(isOwn ? reason : reason.message, isOwn ? undefined : { cause: reason });
    this.kind = kind;
    this.code = isOwn ? undefined : reason.code;
    this.partial = partial;
  }
}

interface Route {
  /** Undefined for Node's global agent. */
  readonly agent: Agent | undefined;
  readonly isProxied: boolean;
}

export class HttpClient {
  readonly #options: HttpClientOptions | undefined;
  /** By origin. Clients with options never share connections, because a kept one is not checked again. */
  readonly #routes = new Map<string, Route>();
  readonly #inFlight = new Set<() => void>();

  /** Without options, direct requests share the connections of Node's global agent, which keeps them for 5 seconds. */
  constructor(options?: HttpClientOptions) {
    this.#options = options;
  }

  /** Resolves with a complete response of any status. Rejects with the reason of `signal`, or an `HttpError`. */
  async send(asked: HttpRequest): Promise<HttpResponse> {
    const { method, path, socketPath, headers, responseBytesMax, deadline, idleTimeoutMs: timeout, signal } = asked;
    signal?.throwIfAborted();
    if (isRehearsal() && asked.runsInRehearsal !== true)
      throw new HttpError('address', 'a rehearsal sends no requests', () => null);
    const url = new URL(asked.url);
    const { agent, isProxied } = this.#routeTo(url);
    const tunnel = isProxied ? new AbortController() : undefined;
    const args: TunnelArgs = { method, socketPath, headers, agent, timeout, tunnelSignal: tunnel?.signal };
    const request = moduleOf(url).request(url, path === undefined ? args : { ...args, path });

    const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
    let received: (() => HttpResponse) | undefined;
    const fail = (kind: FailureKind, reason: string | Error): void =>
      reject(new HttpError(kind, reason, () => received?.() ?? null));
    const closed = (): void => fail('connection', 'the connection was closed without an answer');
    const late = (ms = 0): void => fail('timeout', `no response for ${ms / 1_000} seconds`);
    const abort = (): void => reject(signal?.reason);
    request.on('close', closed);
    request.on('response', (response) => {
      request.off('close', closed);
      const chunks: Buffer[] = [];
      let sizeBytes = 0;
      const result = (): HttpResponse => ({
        status: response.statusCode ?? 0,
        headers: response.headers,
        body: Buffer.concat(chunks),
      });
      received = result;
      response.on('error', (error) => fail('connection', error));
      if (responseBytesMax === 0) return resolve(result());
      response.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        sizeBytes += chunk.length;
        if (sizeBytes > responseBytesMax) fail('tooLarge', `the response is longer than ${responseBytesMax} bytes`);
      });
      response.on('end', () => resolve(result()));
    });
    request.on('error', (error: NodeJS.ErrnoException) => {
      if (error instanceof AddressError) return fail('address', error.message);
      if ((request.socket as TLSSocket | null)?.authorizationError != null) return fail('untrusted', error);
      const isReset = error.code === 'ECONNRESET' || error.code === 'EPIPE';
      fail(isReset && request.reusedSocket && received === undefined ? 'stale' : 'connection', error);
    });
    if (timeout !== undefined) request.on('timeout', () => late(timeout));
    const cancelDeadline = deadline?.clock.after(deadline.ms, () => late(deadline.ms));
    signal?.addEventListener('abort', abort);
    this.#inFlight.add(closed);
    try {
      request.end(asked.body);
      const response = await promise;
      // A server that refuses an upload may answer early and stop reading.
      if (responseBytesMax === 0 || !request.writableFinished) request.destroy();
      return response;
    } catch (error) {
      request.destroy();
      tunnel?.abort();
      throw error;
    } finally {
      cancelDeadline?.();
      signal?.removeEventListener('abort', abort);
      this.#inFlight.delete(closed);
    }
  }

  /** Ends the connections of this client, and fails its requests in flight. */
  close(): void {
    for (const fail of this.#inFlight) fail();
    for (const { agent } of this.#routes.values()) agent?.destroy();
  }

  #routeTo(url: URL): Route {
    const known = this.#routes.get(url.origin);
    if (known !== undefined) return known;
    const proxy = this.#options?.isDirect === true ? null : proxyFor(url);
    if (this.#options === undefined && proxy === null) return { agent: undefined, isProxied: false };
    try {
      const agent = createAgent(url, proxy, this.#options ?? { keepAlive: true, keepAliveMsMax: 5_000 });
      const route = { agent, isProxied: proxy !== null };
      this.#routes.set(url.origin, route);
      return route;
    } catch (error) {
      throw error instanceof AddressError ? new HttpError('address', error.message, () => null) : error;
    }
  }
}

/** Sends one request on a connection of its own. */
export function sendOnce(request: HttpRequest, options: HttpClientOptions = {}): Promise<HttpResponse> {
  const client = new HttpClient(options);
  return client.send(request).finally(() => client.close());
}
