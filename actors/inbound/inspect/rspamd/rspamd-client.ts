/** HTTP requests to rspamd, each on a connection of its own. Answers are bounded, and redirects are not followed. */
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { Actors } from '../../../../runtime/actor/actor.ts';
import { clusterSettings } from '../../../base/settings/protocol.ts';
import { asScannerError, printable, ScannerError } from '../scanners/scanner-error.ts';

export interface RspamdRequest {
  /** The canonical value of a setting: a URL or `unix:/PATH`. */
  readonly base: string;
  readonly path: string;
  /** Empty values are left out. */
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  /** Absent for a GET request. */
  readonly body?: Uint8Array;
  readonly signal: AbortSignal;
}

export interface RspamdResponse {
  readonly status: number;
  readonly text: string;
}

const answerBytesMax = 1024 * 1024;

/** @throws {ScannerError} */
export function askRspamd({ base, path, headers, body, signal }: RspamdRequest): Promise<RspamdResponse> {
  if (signal.aborted) return Promise.reject(asScannerError(signal.reason));
  const { promise, resolve, reject } = Promise.withResolvers<RspamdResponse>();
  const socketPath = /^unix:(.*)/.exec(base)?.[1];
  const url = `${socketPath === undefined ? base : 'http://localhost'}${path}`;
  const request = (url.startsWith('https:') ? httpsRequest : httpRequest)(url, {
    method: body === undefined ? 'GET' : 'POST',
    agent: false,
    ...(socketPath === undefined ? {} : { socketPath }),
  });
  const fail = (cause: unknown): void => reject(asScannerError(cause));
  const abort = (): void => fail(signal.reason);
  signal.addEventListener('abort', abort);
  request.on('error', fail);
  request.on('response', (response) => {
    const chunks: Buffer[] = [];
    let size = 0;
    response.on('error', fail);
    response.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size > answerBytesMax) fail(new ScannerError(`the answer is longer than ${answerBytesMax} bytes`));
      else chunks.push(chunk);
    });
    response.on('end', () => resolve({ status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() }));
  });
  for (const [name, value] of Object.entries(headers)) {
    if (value.length > 0) request.setHeader(name, [value].flat().map(headerValue));
  }
  request.end(body);
  return promise.finally(() => {
    signal.removeEventListener('abort', abort);
    request.destroy();
  });
}

/** The values come from SMTP clients. Node writes one byte per character, so UTF-8 is passed as Latin-1. */
const headerValue = (text: string): string => Buffer.from(text.replaceAll(/\p{Cc}/gu, ' ')).toString('latin1');

export const statusError = ({ status, text }: RspamdResponse): ScannerError =>
  new ScannerError(`HTTP ${status} ${printable(text)}`.trim());

/**
 * Reads `rspamd.password`, which the published settings leave out.
 * @throws {OperationError} transient, if the settings cannot be read
 */
export async function readPassword(core: Pick<Actors, 'query'>): Promise<string> {
  const options = { principal: { kind: 'node', id: 'rspamd' } } as const;
  const all = await core.query(clusterSettings, { kind: 'all', withSecrets: true } as const, options);
  return all['rspamd.password']?.value ?? '';
}
