/** Runs one admin request that arrived over HTTP. The socket (`socket-server.ts`) and an application's remote API share it. */
import { type ErrorData, type OperationError, refused } from '../base/errors.ts';
import type { AdminRow } from './admin-row.ts';

export type ReportBug = (what: string, error: unknown) => void;

export interface AdminCall {
  readonly row: AdminRow;
  readonly body: Uint8Array;
  /** Runs the endpoint, with any checks of the application. */
  run(args: unknown, upload: Uint8Array): Promise<unknown>;
  readonly bug: ReportBug;
}

const argumentBytesMax = 8 * 1024 * 1024;
/** A batch of an import, or one message that is larger than a batch. */
export const uploadBytesMax = 300 * 1024 * 1024;
/** Such a body stays in memory until the client has read the response. */
const convertBytesMax = 32 * 1024 * 1024;

export const bodyBytesMaxOf = ({ transfer }: AdminRow): number =>
  transfer === 'upload' ? uploadBytesMax : transfer === 'convert' ? convertBytesMax : argumentBytesMax;

/**
 * @param uploadArguments the query parameter `arguments`, which an upload uses because its body holds the bytes
 * @throws {OperationError} `badArguments`, and what `run` throws before the first byte of the response
 */
export async function runCall(
  call: AdminCall,
  uploadArguments = '{}',
): Promise<{ json: unknown } | { bytes: AsyncIterable<Uint8Array> }> {
  const { row, body } = call;
  const isUpload = row.transfer === 'upload' || row.transfer === 'convert';
  const text = isUpload ? uploadArguments : Buffer.from(body).toString('utf8');
  const result = await call.run(parseJson(text), isUpload ? body : new Uint8Array(0));
  if (row.transfer !== 'download' && row.transfer !== 'convert') return { json: result ?? null };
  const pieces = (result as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
  const first = await pieces.next();
  return { bytes: reported(first, pieces, call) };
}

/** A response that has begun cannot turn into an error. It ends early, and the log has the cause. */
async function* reported(
  first: IteratorResult<Uint8Array>,
  pieces: AsyncIterator<Uint8Array>,
  { row, bug }: AdminCall,
) {
  try {
    for (let piece = first; !piece.done; piece = await pieces.next()) yield piece.value;
  } catch (error) {
    bug(`admin API, ${row.name}, while sending the response`, error);
    throw error;
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text === '' ? '{}' : text);
  } catch {
    throw refused('badArguments', {
      problem: 'The arguments are not valid JSON.',
      fix: 'send a JSON object, or use the ringpost command.',
    });
  }
}

export const unknownCommand = (path: string): OperationError =>
  refused('unknownCommand', {
    problem: `This node has no admin endpoint ${path}.`,
    fix: 'use a ringpost command of the same version as the node.',
  });

export function statusOf({ code, transient }: ErrorData): 400 | 404 | 409 | 503 {
  if (transient) return 503;
  if (code === 'badArguments' || code === 'badAddress') return 400;
  return code.startsWith('noSuch') || code.startsWith('unknown') ? 404 : 409;
}
