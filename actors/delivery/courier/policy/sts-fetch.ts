/**
 * Fetches an MTA-STS policy over HTTPS (RFC 8461 §3.3), bounded in time and size.
 *
 * The request goes to the IP address that was checked, so a second DNS answer cannot redirect it. Redirects are not followed.
 */
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { isIP } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Clock } from '../../../../runtime/base/clock.ts';
import type { Resolver } from '../../../base/dns/resolver.ts';
import type { TlsFailure } from '../../../mail/tls-result.ts';
import type { StsPolicy } from '../../sts-cache/protocol.ts';
import { isPublicAddress } from '../../../base/dns/public-address.ts';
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

function download(host: string, ip: string, { clock, port = 443 }: FetchContext): Promise<string | TlsFailure> {
  const { promise, resolve } = Promise.withResolvers<string | TlsFailure>();
  const outgoing = request({
    host: ip,
    port,
    servername: host,
    path: '/.well-known/mta-sts.txt',
    headers: { host, 'user-agent': 'Ringpost' },
    agent: false,
    rejectUnauthorized: true,
  });
  const fail = (error: NodeJS.ErrnoException): void => {
    const isUntrusted = (outgoing.socket as TLSSocket | null)?.authorizationError != null;
    const reason = `${host} [${ip}]: ${error.code ?? error.message}`;
    resolve(isUntrusted ? { type: 'sts-webpki-invalid', reason } : fetchError(reason));
  };
  const cancel = clock.after(requestMsMax, () => fail(new Error(`no policy within ${requestMsMax / 1_000} seconds`)));
  outgoing.on('error', fail);
  outgoing.on('response', (incoming) => void readBody(incoming).then(resolve, fail));
  outgoing.end();
  return promise.finally(() => {
    cancel();
    outgoing.destroy();
  });
}

async function readBody(incoming: IncomingMessage): Promise<string> {
  if (incoming.statusCode !== 200) throw new Error(`HTTP status ${incoming.statusCode}`);
  // RFC 8461 §3.2: users of a web server may be able to upload other types.
  if (!/^text\/plain\s*(?:;|$)/i.test(incoming.headers['content-type'] ?? '')) {
    throw new Error('the content type is not text/plain');
  }
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of incoming as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > policyBytesMax) throw new Error(`the policy is larger than ${policyBytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
