/** One HTTP exchange with an S3 server. Redirects are not followed, so credentials go only to the configured endpoint. */
import { HttpClient, HttpError, type HttpResponse } from '../../http/client.ts';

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

/** Rejects if no complete response arrives. */
export type Transport = (request: HttpRequest) => Promise<HttpResponse>;

const client = new HttpClient();

/** A test cluster reads the objects of its original. */
export const httpTransport: Transport = ({ origin, truncates = false, responseBytesMax = Infinity, ...request }) =>
  client
    .send({ ...request, url: origin, responseBytesMax, ...(request.method === 'GET' && { runsInRehearsal: true }) })
    .catch((error: unknown) => {
      const start = truncates && error instanceof HttpError && error.kind === 'tooLarge' ? error.partial() : null;
      if (start === null || start.status >= 300) throw error;
      return start;
    });
