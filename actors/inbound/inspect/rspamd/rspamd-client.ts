/** HTTP requests to rspamd, each on a connection of its own. Answers are bounded, and redirects are not followed. */
import type { Actors } from '../../../../runtime/actor/actor.ts';
import { sendOnce } from '../../../../runtime/http/client.ts';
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
export async function askRspamd({ base, path, headers, body, signal }: RspamdRequest): Promise<RspamdResponse> {
  const socketPath = /^unix:(.*)/.exec(base)?.[1];
  const url = `${socketPath === undefined ? base : 'http://localhost'}${path}`;
  const fields = Object.entries(headers)
    .filter(([, value]) => value.length > 0)
    .map(([name, value]) => [name, [value].flat().map(headerValue)] as const);
  const method = body === undefined ? 'GET' : 'POST';
  const request = { method, url, socketPath, headers: Object.fromEntries(fields), body, signal };
  try {
    const response = await sendOnce({ ...request, responseBytesMax: answerBytesMax }, { isDirect: true });
    return { status: response.status, text: response.body.toString() };
  } catch (error) {
    throw asScannerError(error);
  }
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
