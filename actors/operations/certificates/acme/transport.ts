/** HTTPS requests to the CA, bounded in time and size. Redirects are not followed. */
import { readFile } from 'node:fs/promises';
import type { Clock } from '../../../../runtime/base/clock.ts';
import { HttpClient, HttpError, type HttpResponse } from '../../../../runtime/http/client.ts';
import { acmeBadResponse, acmeCaFileUnusable, acmeUnreachable, acmeUntrusted } from '../codes.ts';

export interface AcmeRequest {
  readonly method: 'GET' | 'HEAD' | 'POST';
  readonly url: string;
  readonly body?: string;
}

export interface AcmeResponse {
  readonly status: number;
  readonly headers: HttpResponse['headers'];
  readonly body: string;
}

/** @throws {OperationError} if no complete response arrives */
export type Send = (request: AcmeRequest) => Promise<AcmeResponse>;

export interface TransportOptions {
  /** Replaces the built-in root certificates. */
  readonly caFile: string | null;
  readonly userAgent: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const timeoutMs = 30_000;
const responseBytesMax = 128 * 1024;

/** The caller closes the connections with `close`. */
export function openTransport(options: TransportOptions): { readonly send: Send; close(): void } {
  let client: HttpClient | undefined;
  return {
    async send(asked) {
      const { caFile } = options;
      client ??= new HttpClient({ keepAlive: true, tls: caFile === null ? {} : { ca: await readRoots(caFile) } });
      return await exchange(asked, client, options);
    },
    close: () => client?.close(),
  };
}

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? 'unknown error';

async function readRoots(path: string): Promise<string> {
  const text = await readFile(path, 'utf8').catch((error: unknown) => {
    throw acmeCaFileUnusable(path, codeOf(error));
  });
  if (!text.includes('-----BEGIN CERTIFICATE-----')) throw acmeCaFileUnusable(path, 'it holds no PEM certificate');
  return text;
}

async function exchange(asked: AcmeRequest, client: HttpClient, options: TransportOptions): Promise<AcmeResponse> {
  const { url, body } = asked;
  const { userAgent, clock, signal } = options;
  const { host, protocol } = new URL(url);
  // RFC 8555 §6.1.
  if (protocol !== 'https:') throw acmeBadResponse(url, 'the URL does not use HTTPS');
  const headers = {
    'user-agent': userAgent,
    ...(body === undefined ? {} : { 'content-type': 'application/jose+json' }),
  };
  try {
    const response = await client.send({
      ...asked,
      headers,
      signal,
      responseBytesMax,
      deadline: { clock, ms: timeoutMs },
    });
    return { ...response, body: response.body.toString() };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof HttpError)) throw error;
    if (error.kind === 'timeout') throw acmeUnreachable(host, `no response in ${timeoutMs / 1_000} s`);
    if (error.kind === 'tooLarge') throw acmeBadResponse(url, `it is larger than ${responseBytesMax} bytes`);
    const code = codeOf(error);
    throw /CERT|UNABLE_TO_VERIFY/.test(code) ? acmeUntrusted(host, code) : acmeUnreachable(host, code, error);
  }
}
