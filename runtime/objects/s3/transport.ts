/** One HTTP exchange with an S3 server. Redirects are not followed, so credentials go only to the configured endpoint. */
import { request as httpRequest, type IncomingHttpHeaders } from 'node:http';
import { request as httpsRequest } from 'node:https';

export interface HttpRequest {
  readonly method: string;
  readonly origin: string;
  /** The encoded path and query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
  /** The exchange fails when no byte is sent or received for this long. A slow link is not a failure. */
  readonly idleTimeoutMs: number;
  /** Ends the exchange, which then fails with the reason of the signal. */
  readonly signal?: AbortSignal;
  /** A longer response is a failure. Default: no limit. */
  readonly responseBytesMax?: number;
  /** Returns the start of a successful response that is too long, instead of failing. The caller must verify the bytes. */
  readonly truncates?: boolean;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Rejects if no complete response arrives. */
export type Transport = (request: HttpRequest) => Promise<HttpResponse>;

export const httpTransport: Transport = (exchange) =>
  new Promise((resolve, reject) => {
    const { method, origin, path, headers, body, idleTimeoutMs, signal, responseBytesMax = Infinity } = exchange;
    const send = origin.startsWith('https:') ? httpsRequest : httpRequest;
    const request = send(origin, { method, path, headers, timeout: idleTimeoutMs }, (response) => {
      const status = response.statusCode ?? 0;
      const chunks: Buffer[] = [];
      let sizeBytes = 0;
      const finish = (): void => resolve({ status, headers: response.headers, body: Buffer.concat(chunks) });
      response.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        sizeBytes += chunk.length;
        if (sizeBytes <= responseBytesMax) return;
        if (exchange.truncates === true && status < 300) finish();
        else reject(new Error(`the response is longer than ${responseBytesMax} bytes`));
        request.destroy();
      });
      response.on('error', reject);
      response.on('end', () => {
        finish();
        // A server that refuses an upload may answer early and stop reading.
        if (!request.writableFinished) request.destroy();
      });
    });
    const fail = (error: Error): void => {
      reject(error);
      request.destroy();
    };
    request.on('timeout', () => fail(new Error(`no response for ${idleTimeoutMs / 1_000} seconds`)));
    signal?.addEventListener('abort', () => fail(signal.reason as Error));
    request.on('error', reject);
    request.end(body);
  });
