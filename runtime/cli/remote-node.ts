/**
 * Decides whether a command goes to a remote node, and collects its URL, token and trusted certificates.
 *
 * A `RemoteNode` is always safe to send the token to: its URL is HTTPS, or its host is a loopback address.
 */
import { X509Certificate } from 'node:crypto';
import { badFile, wrongUsage } from './codes.ts';
import type { Input } from './input.ts';
import type { CliIo } from './io.ts';
import { readWhole } from './lines.ts';
import { plainHttp, tokenMalformed, tokenMissing } from './remote-codes.ts';
import { decodeText } from './text-encoding.ts';

export interface RemoteNode {
  /** Without a final slash. It can have the path under which a proxy serves the node. */
  readonly url: string;
  readonly token: string;
  /** PEM certificates that replace the public roots. */
  readonly ca: string | null;
}

const caBytesMax = 4 * 1024 * 1024;

/**
 * Returns the URL as it was given, or null for a local node. An option precedes the environment.
 * @throws {OperationError} `wrongUsage` when both a remote and a local node are named, because a guess could change the wrong cluster
 */
export function givenUrl(input: Input, environment: CliIo['environment']): string | null {
  const local = ['data', 'config'].find((name) => input.option(name) !== null);
  const url = input.option('url');
  if (url !== null && local !== undefined) throw wrongUsage(`--url and --${local} cannot be combined.`);
  if (url !== null) return url;
  if (local !== undefined || !environment.RINGPOST_URL) {
    if (input.option('cacert') !== null)
      throw wrongUsage('--cacert applies only to a remote node. Name one with --url.');
    return null;
  }
  if (!environment.RINGPOST_DATA) return environment.RINGPOST_URL;
  throw wrongUsage({
    problem: 'Both RINGPOST_URL and RINGPOST_DATA are set.',
    fix: 'unset one of them, or choose the node with --url or --data.',
  });
}

/** @throws {OperationError} `wrongUsage`, `tlsRequired`, `tokenMissing`, `tokenMalformed`, `badFile` */
export async function remoteNodeOf(text: string, input: Input, io: CliIo): Promise<RemoteNode> {
  const url = baseUrl(text);
  const token = io.environment.RINGPOST_TOKEN?.trim() ?? '';
  if (token === '') throw tokenMissing();
  if (!/^rpo_\w+$/.test(token)) throw tokenMalformed();
  const caFile = input.option('cacert') ?? (io.environment.RINGPOST_CACERT || null);
  return { url, token, ca: caFile === null ? null : await readCertificates(caFile, io) };
}

function baseUrl(text: string): string {
  const trimmed = text.trim();
  const url = URL.parse(trimmed.includes('://') ? trimmed : `https://${trimmed}`);
  // The text is not repeated, because it may contain a password.
  if (url === null || !['http:', 'https:'].includes(url.protocol) || url.username + url.password + url.search !== '') {
    throw wrongUsage({
      problem: 'The URL of the node is not valid.',
      fix: 'write it as https://HOST or https://HOST:PORT, without a user name or a query.',
    });
  }
  // The parser has normalised IP addresses, and a name cannot end in a number.
  const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(url.hostname);
  if (url.protocol === 'http:' && !isLoopback) throw plainHttp(url.origin);
  // The address of the console or of the API is often pasted.
  return url.origin + url.pathname.replace(/(\/admin\/v1|\/console(\/.*)?)?\/*$/, '');
}

async function readCertificates(path: string, io: CliIo): Promise<string> {
  const bytes = await readWhole(path, io, caBytesMax);
  const isDer = bytes[0] === 0x30 && bytes[1] === 0x82;
  const blocks = isDer
    ? [bytes]
    : decodeText(bytes, path).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  const fix = 'name the PEM file of the CA, or of the self-signed certificate of the node.';
  if (blocks === null) throw badFile(path, 'it contains no certificate', fix);
  try {
    return blocks.map((block) => new X509Certificate(block).toString()).join('');
  } catch {
    throw badFile(path, 'a certificate in it is damaged', fix);
  }
}
