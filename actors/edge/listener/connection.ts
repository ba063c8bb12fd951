/**
 * One client connection, including its TLS and deflate layers.
 *
 * Guarantees:
 * - Output written in one event loop turn is sent together.
 * - `drained` bounds the output buffered for a slow client, and disconnects one that does not read.
 * - Unencrypted input is discarded when TLS starts.
 * - `end` sends the pending output and then closes, whatever the client does.
 *
 * `imap/` and `pop3/` interpret the bytes. `client-listener.ts` admits clients.
 */
import type { Socket } from 'node:net';
import type { Duplex, Readable, Writable } from 'node:stream';
import { TLSSocket, type TLSSocketOptions } from 'node:tls';
import { constants, createInflateRaw } from 'node:zlib';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { ServerTls } from './certificate.ts';
import { DeflateStream } from './deflate-stream.ts';

export interface ConnectionHost {
  take(bytes: Buffer): void;
  /** The client sends no more; it may still read. */
  inputEnded(): void;
  /** The socket is gone. Called once. */
  closed(): void;
}

export interface ConnectionFacts {
  /** IP address, as a trusted proxy says where there is one. */
  readonly clientAddress: string;
  readonly clock: Clock;
  /** How long a TLS handshake may take; and how long a client may not read while something waits for it. */
  readonly handshakeMsMax: number;
  readonly unreadMsMax: number;
}

/** Text gathered up to here is written at once: a long answer is not held whole. */
const gatheredCharactersMax = 64 * 1024;
/** How long a client may take to close its side when ours is closed. */
const partingMsMax = 1_000;

export class Connection {
  readonly clientAddress: string;
  readonly #facts: ConnectionFacts;
  readonly #host: ConnectionHost;
  #socket: Socket;
  #input: Readable;
  #output: Writable;
  #deflate: DeflateStream | null = null;
  #text = '';
  #isFlushAsked = false;
  #isCorked = false;
  /** Nothing more is said. */
  #isEnding = false;
  #isClosed = false;
  #cancelEnd = (): void => undefined;
  // By name, since others listen to the socket too.
  readonly #taken = (bytes: Buffer): void => this.#host.take(bytes);
  readonly #ended = (): void => this.#host.inputEnded();
  readonly #closed = (): void => this.#close();

  /** `socket` has done its handshake where TLS comes first. */
  constructor(socket: Socket, facts: ConnectionFacts, makeHost: (connection: Connection) => ConnectionHost) {
    this.clientAddress = facts.clientAddress;
    this.#facts = facts;
    this.#socket = socket;
    this.#input = socket;
    this.#output = socket;
    this.#host = makeHost(this);
    this.#listen(socket);
    this.#read(socket);
  }

  get isEncrypted(): boolean {
    return this.#socket instanceof TLSSocket;
  }

  get isCompressed(): boolean {
    return this.#deflate !== null;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Of text, one character is one byte. */
  write(data: string | Uint8Array): void {
    // Behind the end it would be an error, which takes what still waits for the client with it.
    if (this.#isClosed || this.#isEnding) return;
    // One call of the system for all that is said in a turn: three a message cost as much as reading it.
    if (!this.#isCorked) this.#output.cork();
    this.#isCorked = true;
    if (typeof data === 'string') {
      this.#text += data;
      if (this.#text.length >= gatheredCharactersMax) this.#writeText();
    } else {
      this.#writeText();
      this.#output.write(data);
    }
    if (this.#isFlushAsked) return;
    this.#isFlushAsked = true;
    this.#facts.clock.soon(() => this.flush());
  }

  /** Sends what was written. It happens by itself once others had a turn. */
  flush(): void {
    this.#isFlushAsked = false;
    if (!this.#isCorked) return;
    this.#writeText();
    this.#output.uncork();
    this.#isCorked = false;
  }

  /** More waits for the client than it should: `drained` tells when it has read on. */
  get isFull(): boolean {
    const output = this.#output;
    // The stream's own mark is 64 KiB. Clients fetch pieces of that size, and the tagged response would take a second write.
    return output.writableNeedDrain && output.writableLength >= 2 * output.writableHighWaterMark;
  }

  /** False: it is gone, perhaps because it read nothing for too long. */
  async drained(): Promise<boolean> {
    if (!this.isFull) return !this.#isClosed;
    this.flush();
    while (!this.#isClosed && this.#output.writableNeedDrain) {
      const output = this.#output;
      await new Promise<void>((resolve) => {
        const cancel = this.#facts.clock.after(this.#facts.unreadMsMax, () => this.destroy());
        const goOn = (): void => {
          cancel();
          output.removeListener('drain', goOn);
          this.#socket.removeListener('close', goOn);
          resolve();
        };
        output.once('drain', goOn);
        this.#socket.once('close', goOn);
      });
    }
    return !this.#isClosed;
  }

  pause(): void {
    this.#input.pause();
  }

  resume(): void {
    if (!this.#isClosed) this.#input.resume();
  }

  /** The server's end of STARTTLS, once the answer to it was written. False when the handshake failed: all is over. */
  async startTls(context: ServerTls): Promise<boolean> {
    this.flush();
    const clear = this.#socket;
    this.#endReading();
    clear.removeListener('close', this.#closed);
    const secure = await secured(clear, context, this.#facts);
    if (secure === null) {
      this.#close();
      return false;
    }
    this.#socket = secure;
    this.#input = secure;
    this.#output = secure;
    this.#listen(secure);
    this.#read(secure);
    return !this.#isClosed;
  }

  /** RFC 4978: from here on both sides compress. */
  startDeflate(): void {
    this.flush();
    const socket = this.#socket;
    this.#endReading();
    const deflate = new DeflateStream();
    // Programs never end their stream: where the bytes end is no error.
    const inflate = createInflateRaw({ finishFlush: constants.Z_SYNC_FLUSH });
    const end = (): void => this.destroy();
    deflate.on('error', end);
    inflate.on('error', end);
    deflate.pipe(socket);
    socket.pipe(inflate);
    this.#deflate = deflate;
    this.#output = deflate;
    this.#read(inflate);
  }

  /** Sends what was written, then ends. Nothing more is taken from the client, or written. */
  end(): void {
    if (this.#isClosed || this.#isEnding) return;
    this.flush();
    this.#isEnding = true;
    const { clock, unreadMsMax } = this.#facts;
    const destroy = (): void => void this.#socket.destroy();
    this.#cancelEnd = clock.after(unreadMsMax, destroy);
    this.#socket.once('finish', () => {
      this.#cancelEnd();
      // It closes by itself when the client has closed its side too.
      this.#cancelEnd = clock.after(partingMsMax, destroy);
    });
    // Read on, since a close with unread bytes would be a reset that takes the last words with it.
    this.#endReading();
    this.#input.resume();
    // Deflate ends the socket, behind its last output.
    this.#output.end();
  }

  /** At once: what still waits for the client is lost. */
  destroy(): void {
    this.#isEnding = true;
    this.#socket.destroy();
  }

  #writeText(): void {
    const text = this.#text;
    if (text === '') return;
    this.#text = '';
    if (!this.#isClosed && this.#output.writable) this.#output.write(text, 'latin1');
  }

  #listen(socket: Socket): void {
    socket.on('error', () => socket.destroy());
    socket.once('close', this.#closed);
    // Between a handshake and this, it may have gone.
    if (socket.closed) this.#close();
  }

  #read(input: Duplex): void {
    this.#input = input;
    input.on('data', this.#taken);
    input.once('end', this.#ended);
    input.resume();
  }

  #endReading(): void {
    this.#input.removeListener('data', this.#taken);
    this.#input.removeListener('end', this.#ended);
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#cancelEnd();
    this.#text = '';
    this.#deflate?.destroy();
    this.#host.closed();
  }
}

/** The server's side of a handshake. Null when it failed; the socket is gone then. */
export function secured(
  socket: Socket,
  tls: Pick<TLSSocketOptions, 'secureContext' | 'SNICallback' | 'ALPNProtocols'>,
  { clock, handshakeMsMax }: Pick<ConnectionFacts, 'clock' | 'handshakeMsMax'>,
): Promise<TLSSocket | null> {
  return new Promise((resolve) => {
    const secure = new TLSSocket(socket, { ...tls, isServer: true });
    // The topmost socket is destroyed, never the one below it: that would tear a handshake down from under it.
    const cancel = clock.after(handshakeMsMax, () => secure.destroy());
    const end = (isSecure: boolean): void => {
      cancel();
      if (!isSecure) secure.destroy();
      resolve(isSecure ? secure : null);
    };
    secure.on('error', () => end(false));
    secure.on('_tlsError', () => end(false));
    secure.once('close', () => end(false));
    secure.once('secure', () => end(true));
  });
}
