/**
 * The admin API of a node: POST /admin/<endpoint> with JSON or raw bytes, over a Unix socket in the data directory.
 *
 * Only the owner of the data directory can connect (mode 0600), and has every right. Errors are `ErrorData` with status 400, 404, 409
 * or 503. The application supplies the endpoints, and `runtime/cli/admin-client.ts` is the client.
 *
 * The server may run on the thread of a user's program. So it avoids Hono, whose adaptor replaces the global `Request` and `Response`.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { Clock } from '../base/clock.ts';
import { errorData } from '../base/errors.ts';
import type { Random } from '../base/random.ts';
import { readBody } from '../http/request-body.ts';
import { closeServer } from '../http/server-close.ts';
import { type AdminCall, bodyBytesMaxOf, type ReportBug, runCall, statusOf, unknownCommand } from './admin-call.ts';
import { listenPrivately } from './private-socket.ts';

export interface AdminSocketOptions {
  /** `adminSocketPath(dataDirectory)`. */
  readonly socketPath: string;
  /** Called at each request, so that it can load the endpoint then. Returns undefined for an unknown name. */
  readonly endpoint: (name: string) => Promise<Pick<AdminCall, 'row' | 'run'> | undefined>;
  readonly clock: Clock;
  readonly random: Random;
  readonly bug: ReportBug;
}

export interface AdminSocket {
  /** Lets requests end, cuts those that are left after `graceMs`, and removes the socket. */
  stop(graceMs: number): Promise<void>;
}

/** @throws {OperationError} `alreadyRunning`, `socketPathTooLong` */
export async function serveAdminSocket(options: AdminSocketOptions): Promise<AdminSocket> {
  // An `import` reads every export, and reading `WebSocket` loads undici.
  const http = process.getBuiltinModule('node:http');
  const server = http.createServer((request, response) => void answer(request, response, options));
  const removeSocket = await listenPrivately(server, options.socketPath, options.random);
  return {
    async stop(graceMs) {
      await closeServer(server, options.clock, graceMs);
      await removeSocket();
    },
  };
}

/** Never rejects. */
async function answer(request: IncomingMessage, response: ServerResponse, options: AdminSocketOptions): Promise<void> {
  const { bug } = options;
  const url = URL.parse(request.url ?? '', 'http://localhost');
  const path = url?.pathname ?? '';
  const name = request.method === 'POST' ? /^\/admin\/([^/]+)$/.exec(path)?.[1] : undefined;
  try {
    const endpoint = name === undefined ? undefined : await options.endpoint(name);
    if (endpoint === undefined) throw unknownCommand(path);
    const headers = { get: (header: string) => request.headers[header] };
    // The connection must outlive a body that is too large, because it carries the error.
    const chunks = request.iterator({ destroyOnReturn: false });
    const body = await readBody({ headers, body: chunks }, bodyBytesMaxOf(endpoint.row));
    const result = await runCall({ ...endpoint, body, bug }, url?.searchParams.get('arguments') ?? undefined);
    if ('json' in result) sendJson(response, 200, result.json);
    else await pipeline(result.bytes, response.writeHead(200, { 'content-type': 'application/octet-stream' }));
  } catch (error) {
    // The client has disconnected, or a download has failed, which `runCall` reports.
    if (response.headersSent || error === request.errored) return;
    const data = errorData(error);
    if (data.code === 'internal') bug(`admin API, ${name}`, error);
    request.resume();
    sendJson(response, statusOf(data), data);
  }
}

function sendJson(response: ServerResponse, status: number, value: unknown): void {
  const text = JSON.stringify(value);
  response.writeHead(status, { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) });
  response.end(text);
}
