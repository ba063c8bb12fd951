/**
 * Fetches an MTA-STS policy over HTTPS (RFC 8461 §3.3), bounded in time and size.
 *
 * The request goes to the IP address that was checked, so a second DNS answer cannot redirect it. Redirects are not followed.
 */
import { isIP } from 'node:net';
import type { Clock } from '../../../../runtime/base/clock.ts';
import { HttpError, type HttpResponse, sendOnce } from '../../../../runtime/http/client.ts';
import type { Resolver } from '../../../base/dns/resolver.ts';
import type { TlsFailure } from '../../../mail/tls-result.ts';
import type { StsPolicy } from '../../sts-cache/protocol.ts';
import { isPublicAddress } from '../../../../runtime/http/public-address.ts';
import { parsePolicy } from './sts-syntax.ts';

export interface FetchContext {
  readonly resolver: Pick<Resolver, 'addresses'>;
  readonly clock: Clock;
  /** Tests replace these two, because their servers are on loopback. */
  readonly port?: number;
  readonly mayConnect?: (ip: string) => boolean;
}

const policyBytesMax = 64 * 1024;
const requestMsMax = 10_000;
/** For each IP version. */
const addressesMax = 2;

const fetchError = (reason: string): TlsFailure => ({ type: 'sts-policy-fetch-error', reason });

export async function fetchPolicy(domain: string, context: FetchContext): Promise<StsPolicy | TlsFailure> {
  const { resolver, mayConnect = isPublicAddress } = context;
  const host = `mta-sts.${domain}`;
  const answers = await Promise.all([resolver.addresses(host, 4), resolver.addresses(host, 6)]);
  const found = answers.map((answer) => (answer.status === 'found' ? answer.records : []));
  const allowed = found.flatMap((ips) => ips.filter((ip) => isIP(ip) !== 0 && mayConnect(ip)).slice(0, addressesMax));
  if (allowed.length === 0) {
    const [first] = found.flat();
    return fetchError(
      first === undefined ? `no address found for ${host}` : `${host} has the private address ${first}`,
    );
  }
  const failures: TlsFailure[] = [];
  for (const ip of allowed) {
    const body = await download(host, ip, context);
    if (typeof body === 'string') {
      const policy = parsePolicy(body);
      return typeof policy === 'string' ? { type: 'sts-policy-invalid', reason: policy } : policy;
    }
    failures.push(body);
  }
  // The later addresses are often IPv6 ones that this machine has no route to.
  return failures[0]!;
}

async function download(host: string, ip: string, { clock, port = 443 }: FetchContext): Promise<string | TlsFailure> {
  const failure = (reason: string): TlsFailure => fetchError(`${host} [${ip}]: ${reason}`);
  try {
    const response = await sendOnce(
      {
        method: 'GET',
        url: `https://${host}:${port}/.well-known/mta-sts.txt`,
        headers: { host, 'user-agent': 'Ringpost' },
        responseBytesMax: policyBytesMax,
        deadline: { clock, ms: requestMsMax },
      },
      { resolve: async () => [ip], mayConnect: (address) => address === ip, tls: { rejectUnauthorized: true } },
    );
    const problem = headerProblem(response);
    return problem === null ? response.body.toString() : failure(problem);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (!(error instanceof HttpError)) return failure(code ?? message);
    if (error.kind === 'untrusted') return { ...failure(code ?? message), type: 'sts-webpki-invalid' };
    if (error.kind === 'timeout') return failure(`no policy within ${requestMsMax / 1_000} seconds`);
    if (error.kind !== 'tooLarge') return failure(code ?? message);
    return failure(headerProblem(error.partial()!) ?? `the policy is larger than ${policyBytesMax} bytes`);
  }
}

function headerProblem({ status, headers }: HttpResponse): string | null {
  if (status !== 200) return `HTTP status ${status}`;
  // RFC 8461 §3.2: users of a web server may be able to upload other types.
  return /^text\/plain\s*(?:;|$)/i.test(headers['content-type'] ?? '') ? null : 'the content type is not text/plain';
}
