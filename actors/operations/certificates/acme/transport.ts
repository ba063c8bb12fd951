/** HTTPS requests to the CA, bounded in time and size. Redirects are not followed. */
import { readFile } from 'node:fs/promises';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import type { Clock } from '../../../../runtime/base/clock.ts';
import { OperationError } from '../../../../runtime/base/errors.ts';
import { acmeBadResponse, acmeCaFileUnusable, acmeUnreachable, acmeUntrusted } from '../codes.ts';

export interface AcmeRequest {
  readonly method: 'GET' | 'HEAD' | 'POST';
  readonly url: string;
  readonly body?: string;
}

export interface AcmeResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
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
  let agent: Agent | undefined;
  return {
    async send(asked) {
      const { caFile } = options;
      agent ??= new Agent({ keepAlive: true, ...(caFile === null ? {} : { ca: await readRoots(caFile) }) });
      return await exchange(asked, agent, options);
    },
    close: () => agent?.destroy(),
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

async function exchange(asked: AcmeRequest, agent: Agent, options: TransportOptions): Promise<AcmeResponse> {
  const { method, url, body } = asked;
  const { userAgent, clock, signal } = options;
  const { host } = new URL(url);
  const headers = {
    'user-agent': userAgent,
    ...(body === undefined ? {} : { 'content-type': 'application/jose+json' }),
  };
  const outgoing = request(url, { method, agent, headers, signal });
  const { promise, resolve, reject } = Promise.withResolvers<AcmeResponse>();
  const cancel = clock.after(timeoutMs, () => reject(acmeUnreachable(host, `no response in ${timeoutMs / 1_000} s`)));
  outgoing.on('error', reject);
  outgoing.on('response', (incoming) => void readResponse(url, incoming).then(resolve, reject));
  outgoing.end(body);
  try {
    return await promise;
  } catch (error) {
    outgoing.destroy();
    signal.throwIfAborted();
    if (error instanceof OperationError) throw error;
    const code = codeOf(error);
    throw /CERT|UNABLE_TO_VERIFY/.test(code) ? acmeUntrusted(host, code) : acmeUnreachable(host, code, error);
  } finally {
    cancel();
  }
}

async function readResponse(url: string, incoming: IncomingMessage): Promise<AcmeResponse> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of incoming as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > responseBytesMax) throw acmeBadResponse(url, `it is larger than ${responseBytesMax} bytes`);
    chunks.push(chunk);
  }
  return { status: incoming.statusCode ?? 0, headers: incoming.headers, body: Buffer.concat(chunks).toString() };
}
