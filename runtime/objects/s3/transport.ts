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
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Rejects if no complete response arrives. */
export type Transport = (request: HttpRequest) => Promise<HttpResponse>;

export const httpTransport: Transport = ({ method, origin, path, headers, body, idleTimeoutMs }) =>
  new Promise((resolve, reject) => {
    const send = origin.startsWith('https:') ? httpsRequest : httpRequest;
    const request = send(origin, { method, path, headers, timeout: idleTimeoutMs }, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', reject);
      response.on('end', () => {
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) });
        // A server that refuses an upload may answer early and stop reading.
        if (!request.writableFinished) request.destroy();
      });
    });
    request.on('timeout', () => {
      reject(new Error(`no response for ${idleTimeoutMs / 1_000} seconds`));
      request.destroy();
    });
    request.on('error', reject);
    request.end(body);
  });
