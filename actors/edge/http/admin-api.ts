/**
 * The admin API of a node: POST /admin/<command> with JSON or raw bytes, over a Unix socket in the data directory.
 *
 * Only the owner of the data directory can connect (mode 0600). Each request is checked against the command's permission.
 * Errors are `ErrorData` with status 400, 404, 409 or 503. The commands are in `actors/admin/`, and the client is
 * `runtime/cli/admin-client.ts`.
 */
import type { Server } from 'node:http';
import { createAdaptorServer } from '@hono/node-server';
import { type Context, Hono } from 'hono';
import { errorData, type OperationError, refused } from '../../../runtime/base/errors.ts';
import { listenPrivately } from './private-socket.ts';
import { readBody } from './request-body.ts';
import { closeServer } from './server-close.ts';
import { localCaller } from '../../access/caller.ts';
import { invoke, type NodeContext } from '../../access/invoke.ts';
import type { AdminContext } from '../../admin/admin-context.ts';
import type { AdminRow } from '../../../runtime/cli/admin-row.ts';

export interface AdminCommands extends NodeContext {
  readonly rows: readonly AdminRow[];
}

export interface AdminApiOptions extends Pick<AdminContext, 'clock' | 'random'> {
  /** Asked at each request. */
  readonly commands: () => Promise<AdminCommands>;
  /** `adminSocketPath(dataDirectory)`. */
  readonly socketPath: string;
  /** An error that is no refusal: a bug, for the node's log. */
  bug(what: string, error: unknown): void;
}

export interface AdminApi {
  /** Lets requests end, and cuts what is left after `graceMs`. */
  stop(graceMs: number): Promise<void>;
}

const argumentBytesMax = 8 * 1024 * 1024;
/** A batch of an import, or one mail that is larger than a batch. */
const uploadBytesMax = 300 * 1024 * 1024;

/** @throws {OperationError} `alreadyRunning`, `socketPathTooLong` */
export async function startAdminApi(options: AdminApiOptions): Promise<AdminApi> {
  const app = new Hono();
  app.post('/admin/:name', async (c) => answer(c, await options.commands(), options.bug));
  app.notFound((c) => errorResponse(c, unknownCommand(new URL(c.req.url).pathname)));
  app.onError((error, c) => {
    options.bug('admin API', error);
    return errorResponse(c, error);
  });
  const server = createAdaptorServer({ fetch: app.fetch }) as Server;
  const closeSocket = await listenPrivately(server, options.socketPath, options.random);
  return {
    async stop(graceMs) {
      await closeServer(server, options.clock, graceMs);
      await closeSocket();
    },
  };
}

type Bug = AdminApiOptions['bug'];

async function answer(c: Context, { rows, ...context }: AdminCommands, bug: Bug): Promise<Response> {
  const row = rows.find(({ name }) => name === c.req.param('name'));
  if (row === undefined) return errorResponse(c, unknownCommand(c.req.path));
  try {
    const isUpload = row.transfer === 'upload';
    const body = await readBody(c.req.raw, isUpload ? uploadBytesMax : argumentBytesMax);
    const text = isUpload ? (c.req.query('arguments') ?? '{}') : Buffer.from(body).toString('utf8');
    const result = await invoke(row, localCaller, context, parseJson(text), isUpload ? body : new Uint8Array(0));
    if (row.transfer !== 'download') return c.json(result ?? null);
    const pieces = (result as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
    // What fails before the first piece is an error like any other.
    const first = await pieces.next();
    const bytes = ReadableStream.from(reported(first, pieces, row, bug));
    return c.body(bytes, 200, { 'content-type': 'application/octet-stream' });
  } catch (error) {
    if (errorData(error).code === 'internal') bug(`admin API, ${row.name}`, error);
    return errorResponse(c, error);
  }
}

/** An answer that has begun cannot turn into an error: it ends short, and the log says why. */
async function* reported(
  first: IteratorResult<Uint8Array>,
  pieces: AsyncIterator<Uint8Array>,
  row: AdminRow,
  bug: Bug,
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
      fix: 'use the ringpost command to call the admin API.',
    });
  }
}

const unknownCommand = (path: string): OperationError =>
  refused('unknownCommand', {
    problem: `This node has no admin endpoint ${path}.`,
    fix: 'use a ringpost command of the same version as the node.',
  });

function errorResponse(c: Context, error: unknown): Response {
  const data = errorData(error);
  return c.json(data, statusOf(data));
}

function statusOf({ code, transient }: { readonly code: string; readonly transient: boolean }): 400 | 404 | 409 | 503 {
  if (transient) return 503;
  if (code === 'badArguments' || code === 'badAddress') return 400;
  return code.startsWith('noSuch') || code.startsWith('unknown') ? 404 : 409;
}
