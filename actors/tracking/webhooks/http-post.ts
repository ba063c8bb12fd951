/**
 * Posts to one destination over connections that are kept alive.
 *
 * Guarantees: unless the destination allows it, no connection is made to a private address. The check uses the very addresses that
 * the socket connects to, so a DNS answer that changes cannot evade it. Redirects are not followed, and errors never contain the URL.
 */
import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { isIP, type LookupFunction } from 'node:net';
import type { Clock } from '../../../runtime/base/clock.ts';
import { retryAfterMs } from '../../../runtime/base/retry-after.ts';
import { isPublicAddress } from '../../base/dns/public-address.ts';
import type { Resolver } from '../../base/dns/resolver.ts';
import type { Destination } from './protocol.ts';
import { hostOf } from './url.ts';

export interface PostFailure {
  readonly error: string;
  /** True if any other event would probably have failed too. */
  readonly isOutage: boolean;
  /** From a Retry-After header. */
  readonly waitMs?: number;
}

export interface Poster {
  /** Resolves with null if the receiver accepted the request. Never rejects. */
  post(headers: Readonly<Record<string, string>>, body: string): Promise<PostFailure | null>;
  /** Ends all connections, including those with a request in flight. */
  close(): void;
}

export interface PosterOptions {
  readonly clock: Clock;
  readonly resolver: Pick<Resolver, 'addresses' | 'local'>;
  /** Tests replace it, because they can only listen on loopback. */
  readonly isPublic?: (address: string) => boolean;
}

export const requestMsMax = 15_000;
/** The body of a response is discarded. Beyond this size the connection is closed instead. */
const responseBytesMax = 64 * 1024;
/** Below the keep-alive time of common servers, which is 5 s or more. */
const idleMsMax = 4_000;
/** These say that the receiver is missing or overloaded, whatever the event is. */
const outageStatuses: ReadonlySet<number> = new Set([401, 404, 405, 408, 410, 429, 502, 503, 504]);

/** Its message is safe to show. */
class PostError extends Error {}

export class HttpPoster implements Poster {
  readonly #o: PosterOptions;
  readonly #url: URL;
  readonly #allowsPrivate: boolean;
  /** Never shared between destinations, because a pooled connection is not checked again. */
  readonly #agent: HttpAgent;
  #isClosed = false;

  constructor({ url, allowsPrivate }: Destination, options: PosterOptions) {
    this.#o = options;
    this.#url = new URL(url);
    this.#allowsPrivate = allowsPrivate;
    const Agent = this.#url.protocol === 'https:' ? HttpsAgent : HttpAgent;
    this.#agent = new Agent({ keepAlive: true, timeout: idleMsMax, lookup: this.#lookup, autoSelectFamily: true });
  }

  async post(headers: Readonly<Record<string, string>>, body: string): Promise<PostFailure | null> {
    // Node does not call `lookup` for an IP address.
    const host = hostOf(this.#url);
    if (isIP(host) !== 0 && !this.#mayConnect(host)) return { error: `${host} is a private address`, isOutage: true };
    const first = await this.#send(headers, body);
    // The receiver may close an idle connection just as it is reused, which says nothing about its health.
    return (first.wasStale && !this.#isClosed ? await this.#send(headers, body) : first).failure;
  }

  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }

  #send(
    ownHeaders: Readonly<Record<string, string>>,
    body: string,
  ): Promise<{ readonly failure: PostFailure | null; readonly wasStale: boolean }> {
    return new Promise((resolve) => {
      const headers = { ...ownHeaders, 'user-agent': 'Ringpost', 'content-type': 'application/json' };
      // Node turns the user part of the URL into basic authentication.
      const send = this.#url.protocol === 'https:' ? httpsRequest : httpRequest;
      const request = send(this.#url, { method: 'POST', headers, agent: this.#agent });
      const late = (): void => void request.destroy(new PostError(`no answer within ${requestMsMax / 1_000} s`));
      const cancelTimeout = this.#o.clock.after(requestMsMax, late);
      let failure: PostFailure | null | undefined;
      let wasStale = false;
      request.on('response', (response) => {
        failure = this.#failureOf(response);
        let bytes = 0;
        response.on('data', (chunk: Buffer) => {
          bytes += chunk.length;
          if (bytes > responseBytesMax) request.destroy();
        });
      });
      request.on('error', (error: NodeJS.ErrnoException) => {
        // The status decides, even if the rest of the response is lost.
        if (failure !== undefined) return;
        const text = error instanceof PostError ? error.message : `the request failed with ${error.code ?? error.name}`;
        failure = { error: text, isOutage: true };
        wasStale = request.reusedSocket && (error.code === 'ECONNRESET' || error.code === 'EPIPE');
      });
      request.on('close', () => {
        cancelTimeout();
        const unanswered = { error: 'the connection was closed without an answer', isOutage: true };
        resolve({ failure: failure === undefined ? unanswered : failure, wasStale });
      });
      request.end(body);
    });
  }

  #failureOf({ statusCode: status = 0, headers }: IncomingMessage): PostFailure | null {
    if (status >= 200 && status < 300) return null;
    if (status >= 300 && status < 400)
      return { error: `HTTP status ${status}; redirects are not followed`, isOutage: true };
    const failure = { error: `HTTP status ${status}`, isOutage: outageStatuses.has(status) };
    const waitMs = failure.isOutage ? retryAfterMs(headers['retry-after'], this.#o.clock.nowMs()) : null;
    return waitMs === null ? failure : { ...failure, waitMs };
  }

  #mayConnect(address: string): boolean {
    return this.#allowsPrivate || (this.#o.isPublic ?? isPublicAddress)(address);
  }

  /** With `autoSelectFamily`, Node always asks for all addresses. */
  readonly #lookup: LookupFunction = (host, _options, done) => {
    this.#resolve(host).then(
      (addresses) =>
        done(
          null,
          addresses.map((address) => ({ address, family: isIP(address) })),
        ),
      (error: Error) => done(error, []),
    );
  };

  async #resolve(host: string): Promise<readonly string[]> {
    const { resolver } = this.#o;
    // An admin's URL means what it means to curl on this machine, including /etc/hosts and search domains.
    const local = this.#allowsPrivate ? await resolver.local(host) : [];
    if (local.length > 0) return local;
    const answers = await Promise.all([resolver.addresses(host, 4), resolver.addresses(host, 6)]);
    const found = answers.flatMap((answer) => (answer.status === 'found' ? answer.records : []));
    if (found.length === 0) throw new PostError(`no address was found for ${host}`);
    const allowed = found.filter((address) => this.#mayConnect(address));
    if (allowed.length === 0) throw new PostError(`${host} resolves to a private address`);
    return allowed;
  }
}
