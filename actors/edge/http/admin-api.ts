/**
 * The admin API of a node: POST /admin/<command> with JSON or raw bytes, over a Unix socket in the data directory.
 *
 * Only the owner of the data directory can connect (mode 0600), and has every right. Operators use `admin-v1/`.
 * Errors are `ErrorData` with status 400, 404, 409 or 503. The commands are in `actors/admin/`, and the client is
 * `runtime/cli/admin-client.ts`.
 */
import type { Server } from 'node:http';
import { createAdaptorServer } from '@hono/node-server';
import { type Context, Hono } from 'hono';
import { errorData } from '../../../runtime/base/errors.ts';
import { answerCall, bodyBytesMaxOf, type ReportBug, statusOf, unknownCommand } from './admin-call.ts';
import { listenPrivately } from './private-socket.ts';
import { readBody } from './request-body.ts';
import { closeServer } from './server-close.ts';
import { localCaller } from '../../admin/access/caller.ts';
import { invoke, type NodeContext } from '../../admin/access/invoke.ts';
import type { AdminContext } from '../../admin/admin-context.ts';
import type { AdminRow } from '../../../runtime/cli/admin-row.ts';

export interface AdminCommands extends NodeContext {
  /** The endpoints among which a request is looked up. On the socket, these are not all. */
  readonly rows: readonly AdminRow[];
}

export interface AdminApiOptions extends Pick<AdminContext, 'clock' | 'random'> {
  /** Called at each request. The result includes the endpoint of that name, if there is one. */
  readonly commands: (endpoint: string) => Promise<AdminCommands>;
  /** `adminSocketPath(dataDirectory)`. */
  readonly socketPath: string;
  /** An error that is no refusal: a bug, for the node's log. */
  bug(what: string, error: unknown): void;
}

export interface AdminApi {
  /** Lets requests end, and cuts what is left after `graceMs`. */
  stop(graceMs: number): Promise<void>;
}

/** @throws {OperationError} `alreadyRunning`, `socketPathTooLong` */
export async function startAdminApi(options: AdminApiOptions): Promise<AdminApi> {
  const app = new Hono();
  app.post('/admin/:name', async (c) => answer(c, await options.commands(c.req.param('name')), options.bug));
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

async function answer(c: Context, commands: AdminCommands, bug: ReportBug): Promise<Response> {
  const row = commands.rows.find(({ name }) => name === c.req.param('name'));
  if (row === undefined) return errorResponse(c, unknownCommand(c.req.path));
  try {
    const body = await readBody(c.req.raw, bodyBytesMaxOf(row));
    return await answerCall(c, {
      row,
      body,
      bug,
      run: (args, upload) => invoke(row, localCaller, commands, args, upload),
    });
  } catch (error) {
    if (errorData(error).code === 'internal') bug(`admin API, ${row.name}`, error);
    return errorResponse(c, error);
  }
}

function errorResponse(c: Context, error: unknown): Response {
  const data = errorData(error);
  return c.json(data, statusOf(data));
}
