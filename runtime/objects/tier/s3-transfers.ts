/** `Transfers` over the S3 client, with a time limit for each request and without its retries, which would hide a fault for minutes. */
import type { Clock } from '../../base/clock.ts';
import { invariant } from '../../base/invariant.ts';
import { slowLinkMs } from '../../base/slow-link.ts';
import { abortAtDeadline } from '../../base/waiting.ts';
import type { HttpResponse } from '../../http/client.ts';
import type { ObjectStore } from '../object-store.ts';
import { errorCodeOf } from '../s3/failures.ts';
import type { S3Options } from '../s3/options.ts';
import { s3Store } from '../s3/s3-store.ts';
import { type HttpRequest, httpTransport, type Transport } from '../s3/transport.ts';
import { parseTarget } from '../target.ts';
import { storeSlow, storeThrottling } from './codes.ts';
import { directTransfers, type OutlineOf, type RequestSize, type Transfers } from './transfers.ts';

/** The time limit of a request, not counting the time that its bytes need on a slow link. */
const requestMsMax = 10_000;
const errorResponseBytes = 65_536;

/** Amazon S3 and MinIO send a code that starts with SlowDown, and Google Cloud Storage sends 429. */
const isThrottled = (response: HttpResponse): boolean =>
  response.status === 429 ||
  (response.status === 503 && /^(?:SlowDown|RequestLimitExceeded|Throttl)/.test(errorCodeOf(response)));

/** Only a listing has a query. */
const readsObject = ({ method, path }: HttpRequest): boolean => method === 'GET' && !path.includes('?');

export function s3Transfers(options: S3Options, clock: Clock, outlineOf?: OutlineOf): Transfers {
  function storeAt(url: string, { transferBytes, objectBytes }: RequestSize): ObjectStore {
    const target = parseTarget(url);
    invariant(target.kind === 's3', 'objects.url names a bucket');
    const timeoutMs = requestMsMax + slowLinkMs(transferBytes);
    const transport: Transport = async (request) => {
      // An object that is too long is corrupt, which the check of its bytes reports. It is no fault of the store.
      const truncates = readsObject(request);
      const limits = { responseBytesMax: objectBytes + errorResponseBytes, truncates };
      const response = await abortAtDeadline(
        clock,
        timeoutMs,
        (signal) => httpTransport({ ...request, ...limits, signal }),
        () => storeSlow(url, `a request did not finish within ${Math.round(timeoutMs / 1_000)} seconds`),
      );
      if (isThrottled(response)) throw storeThrottling(url);
      return response;
    };
    return s3Store(target, options, { clock, transport, retryDelaysMs: [], idleTimeoutMs: 30_000 });
  }
  return directTransfers(storeAt, outlineOf);
}
