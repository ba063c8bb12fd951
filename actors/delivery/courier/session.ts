/**
 * One open SMTP connection: writes commands and matches replies to them in order (RFC 2920).
 *
 * Every expected reply is delivered, or replaced by one with `code` 0 that gives the reason. An unsolicited, malformed or late
 * reply ends the session. Waiting time and memory are bounded whatever the server does. `transaction.ts` chooses the commands.
 */
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { Extensions } from './extensions.ts';
import type { CourierLimits } from './limits.ts';
import { noReply, type Reply, ReplyReader } from './reply.ts';

export interface SessionOptions {
  readonly socket: Socket;
  readonly host: string;
  /** The name that the server gave itself in its EHLO reply, in lower case. */
  readonly serverName: string;
  readonly extensions: Extensions;
  readonly isLmtp?: boolean;
  /** For `AttemptResult.tls`. */
  readonly tls: { readonly policy: string; readonly outcome: string };
  /** For `AttemptResult.source`. */
  readonly source: string | null;
  readonly clock: Clock;
  readonly limits: CourierLimits;
}

interface Expected {
  readonly msMax: number;
  readonly resolve: (reply: Reply) => void;
}

export class Session {
  readonly host: string;
  readonly serverName: string;
  readonly ip: string | null;
  readonly extensions: Extensions;
  readonly tls: SessionOptions['tls'];
  readonly source: string | null;
  readonly isLmtp: boolean;
  /** The server offered CHUNKING, but it or a proxy in front of it did not know BDAT. */
  hasRejectedBdat = false;
  /** Chunks are on their way. A server that has not answered them yet is not silent. */
  isSendingChunks = false;
  /** Mails of which the server took the final dot and said something to it. */
  mailsEnded = 0;
  /** A transaction was begun and left: RSET must come before the next one. */
  needsReset = false;
  /** What it said unasked before it went: while a mail is on its way, the reason that it will not take it. */
  lastWord: Reply | null = null;
  /** The 421 with which the server answered a command. */
  closingReply: Reply | null = null;
  /** Set by the dialer if the session is for messages with REQUIRETLS, and qualifies. */
  usesRequireTls = false;
  readonly #socket: Socket;
  readonly #clock: Clock;
  readonly #limits: CourierLimits;
  readonly #reader: ReplyReader;
  readonly #expected: Expected[] = [];
  #lateAtMs = 0;
  #alarmAtMs = 0;
  #heardMs: number;
  #cancelAlarm: (() => void) | null = null;
  #cancelExtraTime: (() => void) | null = null;
  #end: Reply | null = null;
  #onDrain: (() => void) | null = null;
  #corks = 0;
  /** Written since `cork`: a dot and the next envelope are one piece for the socket, and not five. */
  #text = '';

  constructor({ socket, host, serverName, extensions, isLmtp = false, tls, source, clock, limits }: SessionOptions) {
    this.host = host;
    this.serverName = serverName;
    this.extensions = extensions;
    this.isLmtp = isLmtp;
    this.tls = tls;
    this.source = source;
    this.ip = socket.remoteAddress?.replace(/^::ffff:/, '') ?? null;
    this.#socket = socket;
    this.#clock = clock;
    this.#limits = limits;
    this.#heardMs = clock.monotonicMs();
    this.#reader = new ReplyReader(limits);
    socket.on('data', (chunk: Buffer) => this.#take(chunk));
    socket.on('drain', () => this.#onDrain?.());
    socket.on('error', (error) => this.end(noReply('4.4.2', `connection lost: ${error.message}`)));
    const closed = (): void => this.end(noReply('4.4.2', 'the server closed the connection'));
    socket.on('end', closed);
    socket.on('close', closed);
    if (socket.destroyed) closed();
    else socket.resume();
  }

  get isEncrypted(): boolean {
    return 'encrypted' in this.#socket;
  }

  /** Null if a trusted authority issued the certificate for the name that was dialled. Otherwise the reason. */
  get distrust(): string | null {
    const { authorized, authorizationError } = this.#socket as Partial<TLSSocket>;
    return authorized === true ? null : String(authorizationError);
  }

  /** Why it is over; null while it is not. */
  get endedBy(): Reply | null {
    return this.#end;
  }

  /** True while the socket still reads from buffers that were written to it. A server can reply before it has read them. */
  get hasUnsentBytes(): boolean {
    return this.#socket.writableLength > 0;
  }

  /** Since when a reply is waited for without a word; null: none is. */
  get waitsSinceMs(): number | null {
    return this.#expected.length === 0 || this.isSendingChunks ? null : this.#heardMs;
  }

  /** What is written until `uncork` goes out together. */
  cork(): void {
    this.#corks++;
    this.#socket.cork();
  }

  uncork(): void {
    if (this.#corks > 0 && --this.#corks === 0) this.#writeText();
    this.#socket.uncork();
  }

  write(bytes: Uint8Array | string): void {
    if (this.#end !== null) return;
    if (this.#corks > 0 && typeof bytes === 'string') {
      this.#text += bytes;
      return;
    }
    this.#writeText();
    this.#socket.write(bytes);
  }

  #writeText(): void {
    if (this.#text === '' || this.#end !== null) return;
    this.#socket.write(Buffer.from(this.#text));
    this.#text = '';
  }

  /** Sends a command line (without CRLF) and expects its reply. */
  command(line: string, msMax = this.#limits.commandMsMax): Promise<Reply> {
    this.write(`${line}\r\n`);
    return this.expect(msMax);
  }

  /** The next reply that is not expected yet. Its time runs from when those before it are here. */
  expect(msMax: number): Promise<Reply> {
    if (this.#end !== null) return Promise.resolve(this.#end);
    return new Promise((resolve) => {
      if (this.#expected.push({ msMax, resolve }) === 1) this.#watch(msMax);
    });
  }

  /** Settles when the system has taken what was written, or the session is over. */
  async drained(msMax: number): Promise<void> {
    if (this.#end !== null || !this.#socket.writableNeedDrain) return;
    await new Promise<void>((resolve) => {
      const late = (): void => this.end(noReply('4.4.2', 'timed out while sending the message data'));
      const cancel = this.#clock.after(msMax, late);
      this.#onDrain = () => {
        cancel();
        this.#onDrain = null;
        resolve();
      };
    });
  }

  /** Ends it at once; what is still expected gets `why`. */
  end(why: Reply): void {
    if (this.#end !== null) return;
    this.#end = why;
    this.#cancelAlarm?.();
    this.#cancelExtraTime?.();
    this.#socket.destroy();
    for (const { resolve } of this.#expected.splice(0)) resolve(why);
    this.#onDrain?.();
  }

  /** Ends it politely; nothing may be expected any more. */
  quit(): void {
    if (this.#end !== null) return;
    this.#end = noReply('', 'closed by this server');
    this.#cancelAlarm?.();
    this.#socket.end('QUIT\r\n');
    const cancel = this.#clock.after(this.#limits.quitMsMax, () => this.#socket.destroy());
    this.#socket.once('close', cancel);
  }

  #take(chunk: Buffer): void {
    // After QUIT nobody reads what is said.
    if (this.#end !== null) return;
    const wrong = this.#reader.push(chunk, (reply) => this.#settle(reply));
    if (wrong !== null) this.end(noReply('4.5.0', wrong));
  }

  #settle(reply: Reply): void {
    const [head, next] = this.#expected;
    if (head === undefined) {
      this.lastWord = reply;
      this.end(noReply(reply.code === 421 ? '4.3.2' : '4.5.0', `unsolicited reply: ${reply.code} ${reply.text}`));
      return;
    }
    this.#expected.shift();
    this.#cancelExtraTime?.();
    if (next !== undefined) this.#watch(next.msMax);
    head.resolve(reply);
    // RFC 5321 §3.8: the server closes the connection, whatever it was asked.
    if (reply.code !== 421) return;
    this.closingReply = reply;
    this.end(noReply('4.3.2', `the server is closing the connection: ${reply.text}`));
  }

  /** One alarm for all: moving it with each reply would cost more than the reply. */
  #watch(msMax: number): void {
    this.#heardMs = this.#clock.monotonicMs();
    this.#lateAtMs = this.#heardMs + msMax;
    // A step with a shorter limit than the one that set the alarm needs an earlier alarm.
    if (this.#cancelAlarm !== null && this.#alarmAtMs <= this.#lateAtMs) return;
    this.#cancelAlarm?.();
    this.#alarmIn(msMax);
  }

  #alarmIn(delayMs: number): void {
    this.#alarmAtMs = this.#clock.monotonicMs() + delayMs;
    this.#cancelAlarm = this.#clock.after(delayMs, () => {
      this.#cancelAlarm = null;
      if (this.#expected.length === 0) return;
      const leftMs = this.#lateAtMs - this.#clock.monotonicMs();
      if (leftMs > 0) this.#alarmIn(leftMs);
      else this.#timeOut(-leftMs);
    });
  }

  /**
   * After a pause, timers fire before sockets are read, and the command may not even have left before the pause. So the reply gets
   * back the time by which the alarm was late, and the socket is read once more.
   */
  #timeOut(overdueMs: number): void {
    const [awaited] = this.#expected;
    const endIfUnanswered = (): void => {
      if (this.#expected[0] === awaited) this.end(noReply('4.4.2', 'timed out waiting for a reply'));
    };
    const extraMs = Math.min(overdueMs, this.#limits.afterPauseMsMax);
    // Not the alarm itself: a reply that arrives meanwhile sets a new one for the next reply.
    this.#cancelExtraTime = this.#clock.after(extraMs, () => this.#clock.soon(endIfUnanswered));
  }
}
