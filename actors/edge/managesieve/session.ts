/** One ManageSieve connection. It runs commands in sequence, and gives each exactly one response. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { InvariantError } from '../../../runtime/base/invariant.ts';
import { limits } from '../../mail/sieve/limits.ts';
import type { Connection } from '../listener/connection.ts';
import { bearerLineBytesMax, bearerMechanisms } from '../listener/sasl-bearer.ts';
import type { Session, SessionPlace } from '../listener/session-server.ts';
import { commands } from './commands.ts';
import type { Command, Dialogue, ManageSieveEdge } from './dialogue.ts';
import { type Request, type RequestLimits, RequestReader, type Word } from './request-reader.ts';
import { statusLine } from './responses.ts';
import { refusalLine, scriptTooLarge } from './script-commands.ts';
import { capabilities } from './session-commands.ts';

const anonymousLimits: RequestLimits = { literalBytesMax: 4_096, skippedBytesMax: 4_096 };
const bearerLimits: RequestLimits = { literalBytesMax: bearerLineBytesMax, skippedBytesMax: bearerLineBytesMax };
/** A request holds at most a name and a script. */
const authenticatedLimits: RequestLimits = { literalBytesMax: limits.scriptBytes + 4_096, skippedBytesMax: 2 ** 24 };
/** In total, whatever the client sends. Interactive clients ask for the password after connecting. */
const loginMsMax = 3 * 60_000;
/** RFC 5804 §1.2. */
const idleMsMax = 30 * 60_000;
/** Ends the session of a client that speaks another protocol. */
const mistakesMax = 20;

export class ManageSieveSession implements Dialogue, Session {
  readonly edge: ManageSieveEdge;
  account: Session['account'] = null;
  readonly #connection: Connection;
  readonly #place: SessionPlace;
  readonly #reader: RequestReader;
  #isReading = false;
  #isStopping = false;
  #hasEnded = false;
  #mistakes = 0;
  #cancelTimeout = (): void => undefined;

  constructor(connection: Connection, edge: ManageSieveEdge, place: SessionPlace) {
    this.edge = edge;
    this.#connection = connection;
    this.#place = place;
    this.#reader = new RequestReader(connection);
  }

  get clientAddress(): string {
    return this.#connection.clientAddress;
  }

  get isEncrypted(): boolean {
    return this.#connection.isEncrypted;
  }

  get canStartTls(): boolean {
    return !this.isEncrypted && this.#place.tls() !== null;
  }

  write(octets: string): void {
    this.#connection.write(octets);
  }

  async challenge(text = ''): Promise<string | null> {
    this.write(`"${text}"\r\n`);
    const request = await this.#read();
    const [only, ...others] = request.kind === 'words' ? request.words : [];
    return only?.kind === 'string' && others.length === 0 ? only.bytes.toString() : null;
  }

  async startTls(): Promise<void> {
    // What followed the command in clear text may have been injected on the way.
    this.#reader.discard();
    await this.#connection.startTls(this.#place.tls()!);
  }

  end(line: string): void {
    this.write(line);
    this.#hasEnded = true;
    this.#connection.end();
  }

  take(bytes: Buffer): void {
    this.#reader.take(bytes);
  }

  inputEnded(): void {
    this.#reader.end();
  }

  closed(): void {
    this.#hasEnded = true;
    this.#cancelTimeout();
    this.#reader.end();
    this.#place.forget(this);
  }

  greet(): void {
    this.write(capabilities(this) + statusLine('OK', `${this.edge.hostname} ManageSieve ready.`));
    this.#restartTimeout();
    void this.#serve();
  }

  letGo(): void {
    this.#isStopping = true;
    if (this.#isReading) this.end(statusLine('BYE', 'The server is shutting down.', 'TRYLATER'));
  }

  cutOff(): void {
    this.#hasEnded = true;
    this.#connection.destroy();
  }

  async #serve(): Promise<void> {
    while (!this.#hasEnded) {
      const request = await this.#read();
      if (this.#hasEnded) return;
      const wasAuthenticated = this.account !== null;
      if (request.kind === 'words') await this.#execute(request.words);
      else if (request.kind === 'literalTooLarge') this.write(scriptTooLarge);
      else this.#mistake('Syntax error. Put strings in double quotes.');
      if (wasAuthenticated || this.account !== null) this.#restartTimeout();
      await this.#connection.drained();
      // Checking a script takes CPU time, so other sessions run between pipelined commands.
      await new Promise<void>((resolve) => this.edge.clock.soon(resolve));
    }
  }

  async #read(): Promise<Request> {
    this.#isReading = true;
    if (this.#isStopping) this.letGo();
    const beforeLogin = bearerMechanisms(this.edge.core).length > 0 ? bearerLimits : anonymousLimits;
    const request = await this.#reader.next(this.account === null ? beforeLogin : authenticatedLimits);
    this.#isReading = false;
    if (request.kind === 'ended') this.end('');
    if (request.kind === 'overflow') this.end(statusLine('BYE', 'The request is too large.'));
    return request;
  }

  async #execute([first, ...words]: readonly Word[]): Promise<void> {
    const name = first?.kind === 'atom' ? first.bytes.toString().toUpperCase() : '';
    const command = commands.get(name);
    if (command === undefined) return this.#mistake('Unknown command.');
    if (command.state === 'authenticated' && this.account === null) return this.#mistake('Log in first.');
    if (command.state === 'anonymous' && this.account !== null) return this.#mistake('Already logged in.');
    if (!fitsUsage(words, command)) return this.#mistake(`Usage: ${[name, ...command.usage].join(' ')}`);
    try {
      await command.run(this, words);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      if (error instanceof OperationError) return this.write(refusalLine(error));
      this.edge.bug('ManageSieve', error);
      this.write(statusLine('NO', 'Internal error.', 'TRYLATER'));
    }
  }

  #mistake(text: string): void {
    if (++this.#mistakes < mistakesMax) this.write(statusLine('NO', text));
    else this.end(statusLine('BYE', 'Too many invalid commands.'));
  }

  #restartTimeout(): void {
    this.#cancelTimeout();
    if (this.#hasEnded) return;
    const timeoutMs = this.account === null ? loginMsMax : idleMsMax;
    this.#cancelTimeout = this.edge.clock.after(timeoutMs, () => this.end(statusLine('BYE', 'The session timed out.')));
  }
}

function fitsUsage(words: readonly Word[], { usage }: Command): boolean {
  const fits = (name: string, word: Word | undefined): boolean => {
    if (word === undefined) return name.startsWith('[');
    return name === 'size' ? word.kind === 'atom' && /^\d+$/.test(word.bytes.toString()) : word.kind === 'string';
  };
  return words.length <= usage.length && usage.every((name, index) => fits(name, words[index]));
}
