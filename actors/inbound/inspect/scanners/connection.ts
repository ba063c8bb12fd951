/** A connection to clamd, spamd or a milter, with one reader. Every failure is a `ScannerError`, and ends the connection. */
import { Socket } from 'node:net';
import { parseSocketAddress } from './address.ts';
import { asScannerError, ScannerError } from './scanner-error.ts';
import { isRehearsal } from '../../../../runtime/node/rehearsal.ts';

/** Reading pauses when this much is unread, so a peer that sends unasked cannot fill the memory. */
const unreadBytesMax = 2 * 1024 * 1024;

type WriteCallback = (error?: NodeJS.ErrnoException | null) => void;

/**
 * A socket that keeps reading after the peer has closed. clamd answers and closes in the middle of a stream that is too long, and
 * Node would discard that answer when the next write fails. The reading side reports the end of the connection instead.
 */
class DrainingSocket extends Socket {
  override _write(chunk: unknown, encoding: BufferEncoding, done: WriteCallback): void {
    super._write(chunk, encoding, ignoringClose(done));
  }

  override _writev(chunks: { chunk: unknown; encoding: BufferEncoding }[], done: WriteCallback): void {
    super._writev?.(chunks, ignoringClose(done));
  }
}

function ignoringClose(done: WriteCallback): WriteCallback {
  return (error) => done(error?.code === 'EPIPE' || error?.code === 'ECONNRESET' ? null : error);
}

export class ScannerConnection {
  readonly #socket: Socket;
  #unread: Buffer = Buffer.alloc(0);
  #failure: ScannerError | null = null;
  #wake = (): void => undefined;

  /** @param address the canonical value of a setting */
  constructor(address: string) {
    const target = parseSocketAddress(address);
    if (target === null) throw new ScannerError('no address is set');
    if (isRehearsal()) throw new ScannerError('a rehearsal connects to no content filter');
    this.#socket = new DrainingSocket().connect(target).setNoDelay();
    this.#socket.on('data', (chunk: Buffer) => {
      this.#unread = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk]);
      if (this.#unread.length >= unreadBytesMax) this.#socket.pause();
      this.#wake();
    });
    this.#socket.on('drain', () => this.#wake());
    this.#socket.on('error', (error) => this.destroy(error));
    this.#socket.on('close', () => this.destroy());
  }

  get isOpen(): boolean {
    return this.#failure === null;
  }

  get hasUnread(): boolean {
    return this.#unread.length > 0;
  }

  /** Runs `work`, and destroys the connection if `signal` aborts meanwhile or `work` fails. */
  async during<Result>(signal: AbortSignal, work: () => Promise<Result>): Promise<Result> {
    const abort = (): void => this.destroy(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    try {
      return await work();
    } catch (error) {
      this.destroy();
      throw error;
    } finally {
      signal.removeEventListener('abort', abort);
    }
  }

  /** Copies the parts, and waits while the peer is not reading. A failure is left for `read`, as the peer may have answered first. */
  async write(...parts: readonly Uint8Array[]): Promise<void> {
    if (this.isOpen) this.#socket.write(Buffer.concat(parts));
    while (this.isOpen && this.#socket.writableNeedDrain) await this.#change();
  }

  /** @param length less than 2 MiB */
  async read(length: number): Promise<Buffer> {
    while (this.#unread.length < length) await this.#more();
    const bytes = this.#unread.subarray(0, length);
    this.#unread = this.#unread.subarray(length);
    return bytes;
  }

  /** Reads up to the byte `terminator`, and returns the text before it. */
  async readString(bytesMax: number, terminator = 0): Promise<string> {
    for (;;) {
      const end = this.#unread.subarray(0, bytesMax).indexOf(terminator);
      if (end >= 0) return (await this.read(end + 1)).toString('latin1', 0, end);
      if (this.#unread.length >= bytesMax) throw new ScannerError(`the answer is longer than ${bytesMax} bytes`);
      await this.#more();
    }
  }

  /** Closes without waiting for the peer. An idle socket hands `lastBytes` to the kernel at once, which still sends them. */
  close(lastBytes: Uint8Array): void {
    if (this.isOpen) this.#socket.write(lastBytes);
    this.destroy();
  }

  destroy(cause: unknown = new ScannerError('the connection was closed')): void {
    this.#failure ??= asScannerError(cause);
    this.#socket.destroy();
    this.#wake();
  }

  #more(): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    this.#socket.resume();
    return this.#change();
  }

  #change(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }
}
