/**
 * One WebSocket. The only file that imports `ws`.
 *
 * Guarantees: `closed` is called once, and no callback runs after it or after `terminate`. An oversized message closes the
 * socket as soon as its header arrives.
 * Leaves to others: message contents, and authentication (`mesh-listener.ts`).
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions, SecureContext, TLSSocket } from 'node:tls';
import { WebSocket, WebSocketServer } from 'ws';
import { messageRefused } from './codes.ts';
import { headroomBytes } from './frame-batch.ts';
import { connectJudged, nameIn, noClusterId, otherClusterOf } from './tls.ts';

/** Where links are made; the join door is another path. */
export const meshPath = '/v1/mesh';

export interface LaneSocketEvents {
  message(bytes: Uint8Array): void;
  /** A ping came with these words, at most 125 bytes of them. */
  pinged?(words: string): void;
  /** Null: the peer ended it. */
  closed(error: Error | null): void;
}

/** Whoever shows another certificate than asked for. */
export class WrongNameError extends Error {
  readonly shown: string;

  constructor(shown: string) {
    super(`its certificate is for ${shown}`);
    this.shown = shown;
  }
}

/** A node of another cluster has answered. */
export class OtherClusterError extends Error {
  readonly clusterId: string;

  constructor(clusterId: string) {
    super(`it belongs to cluster ${clusterId}`);
    this.clusterId = clusterId;
  }
}

/** Whether a socket was ended because of what came over it, and not by the network. */
export const isRefusal = (error: NodeJS.ErrnoException | null): boolean =>
  error?.code === 'messageRefused' || error?.code?.startsWith('WS_ERR_') === true;

const silence: LaneSocketEvents = { message: () => {}, closed: () => {} };

export class LaneSocket {
  readonly #ws: WebSocket;
  /** Only the end that dialled sends a mask (RFC 6455 §5.1). */
  readonly #maskBytes: number;
  #socket: Socket | null;
  #events = silence;
  #isOver = false;

  /** @param socket below it; null while it is being dialled */
  constructor(ws: WebSocket, socket: Socket | null) {
    this.#ws = ws;
    this.#maskBytes = socket === null ? 4 : 0;
    this.#socket = socket;
    ws.on('upgrade', (response: IncomingMessage) => {
      this.#socket = response.socket;
    });
    ws.on('message', (data, isBinary) => {
      if (this.#isOver) return;
      if (isBinary) this.#events.message(data as Buffer);
      else this.#end(messageRefused('it is a text message, not a binary one'));
    });
    ws.on('ping', (words: Buffer) => {
      if (!this.#isOver) this.#events.pinged?.(words.toString('latin1'));
    });
    // ws would say goodbye first and wait for an answer: to a peer that sends what cannot be, nothing is owed.
    ws.on('error', (error) => this.#end(error));
    ws.on('close', () => this.#end(null));
  }

  /** Takes over from whoever listened before. */
  listen(events: LaneSocketEvents): void {
    this.#events = events;
  }

  /**
   * Writes header and message as one buffer. ws would write two, which TLS then copies into a third. Without compression ws queues
   * nothing, so its pings and its close frame stay in order with these writes.
   * @param released lends the bytes and the `headroomBytes` before them, which saves a copy. It is called when they may be
   *   overwritten; possibly never if the socket closes.
   */
  send(bytes: Uint8Array, released?: () => void): void {
    if (this.#isOver || this.#ws.readyState !== WebSocket.OPEN) return;

    const size = headroomBytes + bytes.length;
    const isLent = released !== undefined;
    const padded = isLent
      ? Buffer.from(bytes.buffer, bytes.byteOffset - headroomBytes, size)
      : Buffer.allocUnsafe(size);
    if (!isLent) padded.set(bytes, headroomBytes);
    this.#socket!.write(withHeader(padded, this.#maskBytes), released);
  }

  /** Bytes that the machine has not taken from us yet. */
  get bytesWaiting(): number {
    return this.#ws.bufferedAmount;
  }

  /** Bytes that have come, messages under way included. */
  get bytesRead(): number {
    return this.#socket?.bytesRead ?? 0;
  }

  /** @param words at most 125 characters of ASCII */
  ping(words: string): void {
    if (!this.#isOver) this.#ws.ping(words);
  }

  /** Messages that have come in already may still be told. */
  pause(): void {
    this.#ws.pause();
  }

  resume(): void {
    this.#ws.resume();
  }

  /**
   * What was sent before still arrives, if the peer takes it; settles when it is closed, so call `terminate` after a while.
   * Nobody is called any more.
   */
  end(): Promise<void> {
    this.#isOver = true;
    if (this.#ws.readyState === WebSocket.CLOSED) return Promise.resolve();
    const closed = new Promise<void>((resolve) => this.#ws.once('close', () => resolve()));
    this.#ws.close();
    return closed;
  }

  /** At once; nobody is called any more. */
  terminate(): void {
    this.#isOver = true;
    this.#ws.terminate();
  }

  #end(error: Error | null): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#ws.terminate();
    this.#events.closed(error);
  }
}

/** Writes the header of a final binary frame at the end of the headroom, with a mask of zeros if any (RFC 6455 §5.2). */
function withHeader(padded: Buffer, maskBytes: number): Buffer {
  const length = padded.length - headroomBytes;
  const lengthBytes = length < 126 ? 0 : length < 0x10000 ? 2 : 8;
  const lengthEnd = headroomBytes - maskBytes;
  const start = lengthEnd - lengthBytes - 2;

  for (let at = start; at < headroomBytes; at++) padded[at] = 0;
  padded[start] = 0x82;
  padded[start + 1] = (maskBytes > 0 ? 0x80 : 0) | (lengthBytes === 0 ? length : lengthBytes === 2 ? 126 : 127);
  if (lengthBytes === 2) padded.writeUInt16BE(length, lengthEnd - 2);
  if (lengthBytes === 8) padded.writeUInt32BE(length, lengthEnd - 4);
  return padded.subarray(start);
}

export interface DialOptions {
  readonly host: string;
  readonly port: number;
  /** Own certificate and key, and the authority that the peer's must be of. */
  readonly context: SecureContext;
  /** The peer's certificate must bear it: addresses change, names do not. */
  readonly name: string;
  readonly messageBytesMax: number;
  /** Called when the TCP connection is open, before TLS. The caller enforces all timeouts. */
  readonly connected: () => void;
  /** Whether whoever answers is of the cluster. */
  isOfCluster(socket: TLSSocket): boolean;
}

/** Bytes that a mask of zeros leaves as they are: masks are there for proxies that TLS keeps out anyway. */
const zeroMask = (mask: Buffer): void => void mask.fill(0);

/** Both ends ping: an answer would wait behind a heap of bytes, and ws gives up a socket on which too many wait. */
const laneOptions = { perMessageDeflate: false, skipUTF8Validation: true, autoPong: false } as const;

export function dialLane(options: DialOptions, opened: () => void): LaneSocket {
  const host = options.host.includes(':') ? `[${options.host}]` : options.host;
  const tls = {
    secureContext: options.context,
    minVersion: 'TLSv1.3',
    // Not the host's name: whoever is asked for shows its own certificate, wherever it is.
    servername: '',
    createConnection: (to: ConnectionOptions) =>
      connectJudged(to, (socket) => faultOf(socket, options)).once('connect', options.connected),
  };
  const ws = new WebSocket(`wss://${host}:${options.port}${meshPath}`, {
    ...laneOptions,
    ...(tls as object),
    maxPayload: options.messageBytesMax,
    generateMask: zeroMask,
  });
  ws.on('open', opened);
  return new LaneSocket(ws, null);
}

function faultOf(socket: TLSSocket, { name, isOfCluster }: DialOptions): Error | null {
  if (!isOfCluster(socket)) {
    if (socket.getPeerCertificate().issuer?.O === noClusterId) return new Error('an empty node there waits to join');
    const other = otherClusterOf(socket);
    if (other !== null) return new OtherClusterError(other.clusterId);
    const code = String(socket.authorizationError);
    return Object.assign(new Error(code), { code });
  }
  const shown = nameIn(socket);
  return shown === name ? null : new WrongNameError(String(shown));
}

/** Makes WebSockets of requests that `mesh-listener.ts` has looked at. */
export class LaneAcceptor {
  readonly #server: WebSocketServer;

  constructor(messageBytesMax: number) {
    this.#server = new WebSocketServer({
      ...laneOptions,
      noServer: true,
      clientTracking: false,
      maxPayload: messageBytesMax,
    });
  }

  accept(request: IncomingMessage, socket: Duplex, head: Buffer, accepted: (lane: LaneSocket) => void): void {
    this.#server.handleUpgrade(request, socket, head, (ws) => accepted(new LaneSocket(ws, socket as Socket)));
  }
}
