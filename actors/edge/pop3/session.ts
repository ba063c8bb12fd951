/**
 * One POP3 connection. It runs commands in sequence.
 *
 * Memory is bounded: an over-long line ends the session, and input is paused while a command runs. Idle clients are
 * disconnected. Each command gets one response, and nothing is sent after an incomplete one. `commands.ts` implements the
 * commands, and `../listener/connection.ts` does the I/O.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import { InvariantError } from '../../../runtime/base/invariant.ts';
import type { Connection } from '../listener/connection.ts';
import { bearerLineBytesMax, bearerMechanisms } from '../listener/sasl-bearer.ts';
import type { Session, SessionPlace } from '../listener/session-server.ts';
import { commands } from './commands.ts';
import type { Account, Dialogue, Pop3Edge, ResponseCode } from './dialogue.ts';
import type { Maildrop } from './maildrop.ts';

/** RFC 2449 §4 has 255 bytes; a token as password in AUTH PLAIN is longer. */
const lineBytesMax = 4_096;
const lineFeed = 0x0a;
/** Wrong commands in a row: whoever speaks another protocol is not listened to for ever. */
const mistakesMax = 20;

export interface SessionFacts extends SessionPlace {
  readonly edge: Pop3Edge;
}

export class Pop3Session implements Dialogue, Session {
  readonly edge: Pop3Edge;
  name: string | null = null;
  account: Account | null = null;
  drop: Maildrop | null = null;
  readonly #facts: SessionFacts;
  readonly #connection: Connection;
  #bytes: Buffer = Buffer.alloc(0);
  #isRunning = false;
  #isEnding = false;
  #hasInputEnded = false;
  /** The command that runs has begun its answer. */
  #isAnswering = false;
  #mistakes = 0;
  #awaitsLine: ((line: string | null) => void) | null = null;
  #cancelSilence = (): void => undefined;

  constructor(connection: Connection, facts: SessionFacts) {
    this.#connection = connection;
    this.#facts = facts;
    this.edge = facts.edge;
    this.#waitForClient();
  }

  // ---- what commands see -----------------------------------------------------------------------------------------

  get clientAddress(): string {
    return this.#connection.clientAddress;
  }

  get isEncrypted(): boolean {
    return this.#connection.isEncrypted;
  }

  get canStartTls(): boolean {
    return !this.isEncrypted && this.#facts.tls() !== null;
  }

  ok(text = ''): void {
    this.#isAnswering = true;
    this.#connection.write(`+OK${text === '' ? '' : ` ${text}`}\r\n`);
  }

  refuse(text: string, code?: ResponseCode): void {
    this.#connection.write(`-ERR ${code === undefined ? '' : `[${code}] `}${text.replace(/\p{Cc}+/gu, ' ')}\r\n`);
  }

  async send(data: string | Uint8Array): Promise<boolean> {
    this.#isAnswering = true;
    this.#connection.write(data);
    return await this.#connection.drained();
  }

  async askLine(challenge: string): Promise<string | null> {
    this.#connection.write(`+ ${challenge}\r\n`);
    const line = this.#nextLine();
    if (line !== null) return line;
    this.#waitForClient();
    this.#connection.resume();
    return await new Promise<string | null>((resolve) => {
      this.#awaitsLine = resolve;
    });
  }

  async startTls(): Promise<void> {
    const context = this.#facts.tls();
    // RFC 2595 §4: what came in clear behind the command is not heard.
    this.#bytes = Buffer.alloc(0);
    this.name = null;
    if (context !== null) await this.#connection.startTls(context);
    this.#bytes = Buffer.alloc(0);
  }

  end(): void {
    this.#isEnding = true;
  }

  // ---- what the connection brings --------------------------------------------------------------------------------

  take(bytes: Buffer): void {
    this.#bytes = this.#bytes.length === 0 ? bytes : Buffer.concat([this.#bytes, bytes]);
    const wake = this.#awaitsLine;
    if (wake === null) return void this.#run();
    const line = this.#nextLine();
    if (line === null) return;
    this.#awaitsLine = null;
    this.#cancelSilence();
    this.#connection.pause();
    wake(line);
  }

  inputEnded(): void {
    this.#hasInputEnded = true;
    this.#awaitsLine?.(null);
    this.#awaitsLine = null;
    if (!this.#isRunning) this.#hangUp();
  }

  closed(): void {
    this.#isEnding = true;
    this.#cancelSilence();
    this.#awaitsLine?.(null);
    this.#awaitsLine = null;
    this.#facts.forget(this);
  }

  // ---- for the edge ----------------------------------------------------------------------------------------------

  greet(): void {
    this.ok(`${this.edge.hostname} POP3 ready`);
  }

  /** Now when idle, else behind the answer that is being made. RFC 1939 knows no word for it. */
  letGo(): void {
    if (!this.#isRunning || this.#awaitsLine !== null) this.#hangUp();
  }

  cutOff(): void {
    this.#isEnding = true;
    this.#connection.destroy();
  }

  // ---- within ----------------------------------------------------------------------------------------------------

  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#connection.pause();
    let hasObeyed = false;
    while (!this.#isEnding) {
      const line = this.#nextLine();
      if (line === null) break;
      hasObeyed = true;
      this.#cancelSilence();
      await this.#obey(line);
      // A client that sends much and reads nothing is not read from.
      await this.#connection.drained();
      if (this.edge.isStopping) this.end();
    }
    this.#isRunning = false;
    if (this.#isEnding || this.#hasInputEnded) return this.#hangUp();
    // Who sends a byte now and then is silent too.
    if (hasObeyed) this.#waitForClient();
    this.#connection.resume();
  }

  async #obey(line: string): Promise<void> {
    const [, keyword = '', argument = ''] = /^([^ ]*) ?(.*)$/s.exec(line) ?? [];
    const command = commands.get(keyword.toUpperCase());
    const state = this.drop === null ? 'authorization' : 'transaction';
    if (command === undefined) return this.#mistake('Unknown command');
    if (command.state !== 'any' && command.state !== state) {
      return this.#mistake(state === 'authorization' ? 'Log in first' : 'Already logged in');
    }
    this.#isAnswering = false;
    try {
      await command.run(this, argument);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      if (!(error instanceof OperationError)) this.edge.bug('POP3', error);
      // A program would take the refusal for a line of its mail. Often another one has deleted it meanwhile.
      if (this.#isAnswering) return this.cutOff();
      const isTransient = !(error instanceof OperationError) || error.transient;
      const text = error instanceof OperationError ? error.message : 'Internal error';
      this.refuse(text, isTransient ? 'SYS/TEMP' : 'SYS/PERM');
    }
  }

  #mistake(text: string): void {
    this.refuse(text);
    if (++this.#mistakes >= mistakesMax) this.end();
  }

  /** Null: it has not come whole. */
  #nextLine(): string | null {
    const end = this.#bytes.indexOf(lineFeed);
    const bytesMax = bearerMechanisms(this.edge.core).length > 0 ? bearerLineBytesMax : lineBytesMax;
    if (end > bytesMax || (end < 0 && this.#bytes.length > bytesMax)) {
      this.refuse('Line too long');
      this.#hangUp();
      return null;
    }
    if (end < 0) return null;
    const line = this.#bytes.toString('utf8', 0, end);
    this.#bytes = this.#bytes.subarray(end + 1);
    return line.endsWith('\r') ? line.slice(0, -1) : line;
  }

  /** Sends what was written, and ends. */
  #hangUp(): void {
    this.#isEnding = true;
    this.#connection.end();
  }

  #waitForClient(): void {
    const { clock, greetedMsMax, silenceMsMax } = this.edge;
    this.#cancelSilence();
    this.#cancelSilence = clock.after(this.drop === null ? greetedMsMax : silenceMsMax, () => this.#hangUp());
  }
}
