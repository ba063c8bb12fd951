/**
 * Serves HTTP/2 (RFC 9113) to the clients of a TLS listener that choose it by ALPN.
 *
 * The listener stays an HTTP/1.1 server and hands these connections over, so that both versions share its handshake, its
 * certificates and its limits on connections.
 */
import type { Http2Server, Http2ServerRequest, Http2ServerResponse, ServerHttp2Session } from 'node:http2';
import { createServer } from 'node:http2';
import type { Server, TLSSocket } from 'node:tls';
import type { Clock } from '../../../runtime/base/clock.ts';

export interface Http2Options {
  readonly clock: Clock;
  readonly handle: (request: Http2ServerRequest, response: Http2ServerResponse) => void;
  /** Until the headers of the first request are complete. */
  readonly headersMsMax: number;
  /** Without a request in progress, or without a byte on one stream. */
  readonly silenceMsMax: number;
  /** Until the body of a request is complete. */
  readonly requestMsMax: number;
}

export const alpnProtocols = ['h2', 'http/1.1'];

const serverOptions = {
  settings: { maxConcurrentStreams: 50, maxHeaderListSize: 16 * 1024, initialWindowSize: 128 * 1024 },
  // In megabytes. Node counts unsent responses too, and by default refuses every new stream during one large download.
  maxSessionMemory: 1_024,
};
const connectionWindowBytes = 1024 * 1024;
/** For the client to receive the GOAWAY frame. */
const lingerMs = 1_000;

/** Returns a function that ends each connection once its requests are answered. */
export function serveHttp2(server: Server, options: Http2Options): () => void {
  const sessions = new Set<ServerHttp2Session>();
  const http1 = server.listeners('secureConnection') as ((socket: TLSSocket) => void)[];
  let http2: Http2Server | undefined;
  let isClosing = false;
  server.removeAllListeners('secureConnection');
  server.on('secureConnection', (socket: TLSSocket) => {
    if (socket.alpnProtocol !== 'h2') return http1.forEach((listener) => listener.call(server, socket));
    if (isClosing) return void socket.destroy();
    http2 ??= createServer(serverOptions, options.handle);
    http2.once('session', (session: ServerHttp2Session) => {
      sessions.add(session);
      socket.once('close', () => sessions.delete(session));
      session.setLocalWindowSize(connectionWindowBytes);
      limitSilence(session, socket, options);
    });
    http2.emit('connection', socket);
  });
  return () => {
    isClosing = true;
    for (const session of sessions) session.close();
  };
}

/** The session's own timeout would not do, because a PING or a part of a header resets it. */
function limitSilence(
  session: ServerHttp2Session,
  socket: TLSSocket,
  { clock, headersMsMax, silenceMsMax, requestMsMax }: Http2Options,
): void {
  let requests = 0;
  const close = (): void => {
    session.close();
    cancel = clock.after(lingerMs, () => socket.destroy());
  };
  let cancel = clock.after(headersMsMax, close);
  socket.once('close', () => cancel());
  session.prependListener('stream', (stream) => {
    requests++;
    cancel();
    stream.setTimeout(silenceMsMax, () => stream.destroy());
    const endIfIncomplete = (): void => void (stream.state.remoteClose === 0 && stream.destroy());
    const cancelDeadline = stream.endAfterHeaders ? null : clock.after(requestMsMax, endIfIncomplete);
    stream.once('close', () => {
      cancelDeadline?.();
      if (--requests === 0 && !socket.destroyed) cancel = clock.after(session.closed ? lingerMs : silenceMsMax, close);
    });
  });
}
