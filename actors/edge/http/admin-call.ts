/** Runs one admin request that arrived over HTTP. The socket (`admin-api.ts`) and the remote API (`admin-v1/`) share it. */
import type { Context } from 'hono';
import { type ErrorData, type OperationError, refused } from '../../../runtime/base/errors.ts';
import type { AdminRow } from '../../../runtime/cli/admin-row.ts';

export type ReportBug = (what: string, error: unknown) => void;

export interface AdminCall {
  readonly row: AdminRow;
  readonly body: Uint8Array;
  /** Passes the request to `actors/admin/access/invoke.ts`. */
  run(args: unknown, upload: Uint8Array): Promise<unknown>;
  readonly bug: ReportBug;
}

const argumentBytesMax = 8 * 1024 * 1024;
/** A batch of an import, or one message that is larger than a batch. */
export const uploadBytesMax = 300 * 1024 * 1024;

export const bodyBytesMaxOf = (row: AdminRow): number =>
  row.transfer === 'upload' ? uploadBytesMax : argumentBytesMax;

/** @throws {OperationError} `badArguments`, and what `run` throws before the first byte of the response */
export async function answerCall(c: Context, call: AdminCall): Promise<Response> {
  const { row, body } = call;
  const isUpload = row.transfer === 'upload';
  const text = isUpload ? (c.req.query('arguments') ?? '{}') : Buffer.from(body).toString('utf8');
  const result = await call.run(parseJson(text), isUpload ? body : new Uint8Array(0));
  if (row.transfer !== 'download') return c.json(result ?? null);
  const pieces = (result as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
  const first = await pieces.next();
  const bytes = ReadableStream.from(reported(first, pieces, call));
  return c.body(bytes, 200, { 'content-type': 'application/octet-stream' });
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
