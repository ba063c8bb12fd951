/** A client that says commands and takes answers: over TLS, compressed, or not at all as it should. */
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { constants, createDeflateRaw, createInflateRaw } from 'node:zlib';
import { systemClock } from '../../runtime/base/clock.ts';

const silenceMsMax = 60_000;

export class ImapClient {
  readonly socket: Socket;
  #top: Duplex;
  #send: (text: string | Uint8Array) => void;
  #text = '';
  #isOver = false;
  #wake = (): void => undefined;
  #closeSide: () => void;
  readonly #over = (): void => {
    this.#isOver = true;
    this.#wake();
  };

  constructor(port: number, isEncrypted = false) {
    const place = { port, host: '127.0.0.1' };
    this.socket = isEncrypted ? connectTls({ ...place, rejectUnauthorized: false }) : connect(place);
    this.#top = this.socket;
    this.#send = (text) => void this.socket.write(text);
    this.#closeSide = () => void this.socket.end();
    this.#listen(this.socket);
  }

  /** Bytes as they are. */
  write(text: string | Uint8Array): void {
    this.#send(text);
  }

  /** Everything up to and with the first line that matches. */
  async until(line: RegExp): Promise<string> {
    for (;;) {
      const found = new RegExp(`^${line.source}.*\r\n`, 'm').exec(this.#text);
      if (found !== null) {
        const end = found.index + found[0].length;
        const text = this.#text.slice(0, end);
        this.#text = this.#text.slice(end);
        return text;
      }
      if (this.#isOver) throw new Error(`the server hung up before ${line.source}: ${this.#text.slice(-500)}`);
      await this.#news();
    }
  }

  /** All answers to one command. */
  async ask(command: string, tag = 't'): Promise<string> {
    this.write(`${tag} ${command}\r\n`);
    return await this.until(new RegExp(`${tag} (?:OK|NO|BAD)`));
  }

  /** The rest of what it said, once it has hung up. */
  async ended(): Promise<string> {
    while (!this.#isOver) await this.#news();
    return this.#text;
  }

  /** Says no more, and listens on. */
  closeSide(): void {
    this.#closeSide();
  }

  async startTls(): Promise<void> {
    await this.ask('STARTTLS');
    this.switchToTls();
  }

  switchToTls(): void {
    this.#top.removeAllListeners('data');
    const secure = connectTls({ socket: this.socket, rejectUnauthorized: false });
    this.#send = (text) => void secure.write(text);
    this.#closeSide = () => void secure.end();
    this.#listen(secure);
  }

  async compress(): Promise<void> {
    await this.ask('COMPRESS DEFLATE');
    this.#top.removeAllListeners('data');
    const top = this.#top;
    const [deflate, inflate] = [createDeflateRaw(), createInflateRaw({ finishFlush: constants.Z_SYNC_FLUSH })];
    deflate.pipe(top);
    top.pipe(inflate);
    // It is over when all that came was read.
    top.removeListener('close', this.#over);
    top.once('close', () => inflate.end());
    inflate.once('close', this.#over);
    // As programs do it: the stream of deflate itself is never ended.
    this.#closeSide = () => deflate.flush(constants.Z_SYNC_FLUSH, () => void top.end());
    inflate.on('data', (bytes: Buffer) => this.#take(bytes));
    this.#send = (text) => {
      deflate.write(text);
      deflate.flush(constants.Z_SYNC_FLUSH);
    };
  }

  hangUp(): void {
    this.socket.destroy();
  }

  #listen(top: Duplex): void {
    this.#top = top;
    top.on('data', (bytes: Buffer) => this.#take(bytes));
    top.on('error', () => undefined);
    top.once('close', this.#over);
  }

  #take(bytes: Buffer): void {
    this.#text += bytes.toString('latin1');
    this.#wake();
  }

  #news(): Promise<void> {
    return new Promise((resolve, reject) => {
      const cancel = systemClock.after(silenceMsMax, () =>
        reject(new Error(`the server is silent after ${this.#text.slice(-300)}`)),
      );
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }
}
