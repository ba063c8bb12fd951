/**
 * One SMTP transaction: MAIL, RCPT, DATA, the message and the final dot.
 *
 *     begin()  -> MAIL RCPT RCPT [DATA]      one write where the server pipelines; may follow the dot of the mail before
 *     finish() -> (DATA) 354, confirmed, bytes and dot, reply
 *
 * Each recipient gets one result. The dot is sent only after `confirm` has agreed and at least one recipient was accepted. The
 * accepted recipients are in doubt if, and only if, the dot was sent and no reply came.
 *
 * With CHUNKING (RFC 3030) there is no DATA, and BDAT LAST is the final dot. An LMTP server answers the dot once for each accepted
 * recipient (RFC 2033 §4.2).
 */
import type { Job, RecipientResult } from '../delivery-domain/protocol.ts';
import { isInternational, isSendable, mailLine, rcptLine } from './command-lines.ts';
import type { CourierLimits } from './limits.ts';
import type { MailContent } from './mail-content.ts';
import { isPositive, noReply, type Reply, resultOf } from './reply.ts';
import type { Session } from './session.ts';
import { WireBytes } from './wire-bytes.ts';
import { isThrottledByAllHosts } from '../../mail/bounce/throttling.ts';

export interface TransactionEnd {
  /** In the order of the job's recipients. */
  readonly results: readonly RecipientResult[];
  /** The session ended before anything of the mail was handed over, and nobody was refused for good: another one may try. */
  readonly isUntouched: boolean;
  /** We broke it off: the attempt no longer stands, or the message is unreadable. No other server may be tried. */
  readonly isAborted: boolean;
}

/** As `TransactionEnd`, for the recipients that were offered. */
type OfferEnd = Omit<TransactionEnd, 'isAborted'>;

/** The outcome for the accepted recipients. */
interface DataEnd {
  /** In the order of those recipients. The last reply also applies to all further ones. */
  readonly replies: readonly Reply[];
  readonly isUntouched: boolean;
  readonly isDotSent?: true;
}

interface Envelope {
  readonly mail: Reply;
  readonly recipients: readonly Reply[];
  /** To a DATA that went out with the rest. */
  readonly data: Reply | null;
}

export interface TransactionCallbacks {
  /** Whether the attempt still stands: asked right before the dot. Never throws. */
  readonly confirm: () => Promise<boolean>;
  /** The dot is being written: the next mail's envelope may follow in the same packet. */
  readonly dotGoesOut: () => void;
  /** Its bytes are not to be had, or not all of them. */
  readonly unreadable: (error: unknown) => void;
}

export class Transaction {
  readonly #session: Session;
  readonly #job: Job;
  readonly #content: MailContent;
  readonly #limits: CourierLimits;
  #envelope: Promise<Envelope> | null = null;
  /** For each recipient of the job: why this server cannot be offered the message, or null. */
  readonly #refusals: readonly (Reply | null)[];
  /** The recipients without a refusal. */
  readonly #offered: Job['recipients'];
  readonly #isChunked: boolean;
  /** The first reply to a chunk that was not positive. */
  #chunkRefusal: Reply | null = null;
  #isAborted = false;

  constructor(session: Session, job: Job, content: MailContent, limits: CourierLimits, isChunked: boolean) {
    this.#session = session;
    this.#job = job;
    this.#content = content;
    this.#limits = limits;
    this.#isChunked = isChunked;
    const ofMessage = refusalOf(session, job, content);
    this.#refusals = job.recipients.map(({ address }) => ofMessage ?? addressRefusalOf(session, address));
    this.#offered = job.recipients.filter((_, at) => this.#refusals[at] === null);
  }

  /** Writes what may be written before an answer is here. */
  begin(): void {
    if (this.#offered.length > 0) this.#envelope ??= this.#exchange();
  }

  async finish(callbacks: TransactionCallbacks): Promise<TransactionEnd> {
    this.begin();
    const { results, isUntouched } =
      this.#envelope === null ? { results: [], isUntouched: false } : await this.#offer(this.#envelope, callbacks);
    let next = 0;
    const all = this.#job.recipients.map(({ address }, at) => {
      const refusal = this.#refusals[at] ?? null;
      return refusal === null ? results[next++]! : resultOf(address, refusal, 'failed');
    });
    return { results: all, isUntouched, isAborted: this.#isAborted };
  }

  async #offer(envelope: Promise<Envelope>, callbacks: TransactionCallbacks): Promise<OfferEnd> {
    const session = this.#session;
    const { mail, recipients, data: early } = await envelope;
    if (!isPositive(mail)) {
      if (early?.code === 354) session.end(noReply('4.5.0', 'the server accepted DATA after rejecting the sender'));
      return { ...this.#all(mail), isUntouched: mail.code === 0 || mail.code === 421 };
    }
    if (!recipients.some(isPositive)) {
      // RFC 2920 §3.1: it would take an empty mail now. Without the dot it takes none.
      if (early?.code === 354) session.end(noReply('4.5.0', 'the server accepted DATA after rejecting all recipients'));
      session.needsReset = true;
      const isUntouched = recipients.every(({ code }) => code === 0 || code === 421);
      return this.#ended(recipients, { replies: [], isUntouched });
    }
    if (this.#isChunked)
      return this.#ended(
        recipients,
        session.endedBy === null ? await this.#send(callbacks, 1) : { replies: [session.endedBy], isUntouched: true },
      );
    const data = early ?? (await session.command('DATA', this.#limits.dataMsMax));
    if (data.code !== 354) {
      if (data.code >= 200 && data.code < 400) session.end(noReply('4.5.0', `unexpected reply ${data.code} to DATA`));
      session.needsReset = true;
      const reply = data.code >= 200 && data.code < 400 ? session.endedBy! : data;
      return this.#ended(recipients, { replies: [reply], isUntouched: reply.code === 0 || reply.code === 421 });
    }
    return this.#ended(
      recipients,
      await this.#send(callbacks, session.isLmtp ? recipients.filter(isPositive).length : 1),
    );
  }

  async #exchange(): Promise<Envelope> {
    const session = this.#session;
    const { pipelining } = session.extensions;
    session.cork();
    const reset = session.needsReset ? session.command('RSET') : null;
    session.needsReset = false;
    if (!pipelining && reset !== null) await uncorked(session, reset);
    const mail = session.command(
      mailLine({ ...this.#job, recipients: this.#offered }, this.#content, session.extensions) +
        (session.usesRequireTls ? ' REQUIRETLS' : ''),
    );
    if (!pipelining && !isPositive(await uncorked(session, mail))) {
      return { mail: await mail, recipients: [], data: null };
    }
    const recipients: Promise<Reply>[] = [];
    for (const recipient of this.#offered) {
      const reply = session.command(rcptLine(recipient, session.extensions));
      recipients.push(reply);
      if (!pipelining) await reply;
    }
    // To a server that took a mail already; of a new one first see whether it takes the recipients.
    const data =
      pipelining && !this.#isChunked && session.mailsEnded > 0 ? session.command('DATA', this.#limits.dataMsMax) : null;
    if (pipelining) session.uncork();
    return { mail: await mail, recipients: await Promise.all(recipients), data: await data };
  }

  /** @param replyCount how many replies the final dot gets */
  async #send({ confirm, dotGoesOut, unreadable }: TransactionCallbacks, replyCount: number): Promise<DataEnd> {
    const session = this.#session;
    const wire = new WireBytes(!this.#isChunked);
    const isStreamed = this.#content.sizeBytes > this.#limits.pieceBytes;
    if (isStreamed) {
      try {
        await this.#stream(wire);
      } catch (error) {
        unreadable(error);
        return this.#brokenOff(noReply('4.3.0', 'the stored message could not be read'));
      }
      if (session.endedBy !== null) return this.#cutShort();
    }
    if (!(await confirm())) return this.#brokenOff(noReply('4.3.0', calledBack));
    if (session.endedBy !== null) return this.#cutShort();
    const rest = isStreamed
      ? []
      : [...(this.#content.pieces() as Iterable<Uint8Array>)].map((piece) => wire.next(piece));
    const end = wire.end();
    session.cork();
    if (this.#isChunked) session.write(`BDAT ${rest.reduce((sum, { length }) => sum + length, end.length)} LAST\r\n`);
    for (const bytes of rest) session.write(bytes);
    session.write(this.#isChunked ? end : `${end}.\r\n`);
    const answers: Promise<Reply>[] = [];
    while (answers.length < replyCount) answers.push(session.expect(this.#limits.dotMsMax));
    dotGoesOut();
    session.uncork();
    return await this.#afterDot(answers);
  }

  async #afterDot(answers: readonly Promise<Reply>[]): Promise<DataEnd> {
    const session = this.#session;
    const replies: Reply[] = [];
    for (const answer of answers) {
      const reply = await answer;
      if (!isPositive(reply) && reply.code < 400) {
        session.end(noReply('4.5.0', `unexpected reply ${reply.code} to the final dot`));
        return { replies: [...replies, session.endedBy!], isUntouched: false, isDotSent: true };
      }
      if (this.#isChunked) this.#takeChunkReply(reply);
      if (session.hasRejectedBdat) return this.#cutShort();
      replies.push(reply);
    }
    session.mailsEnded++;
    return { replies, isUntouched: false, isDotSent: true };
  }

  /** Writes a large message without its final dot. Returns when every chunk is answered, or the session is over. */
  async #stream(wire: WireBytes): Promise<void> {
    const session = this.#session;
    const { blockBytes, blockMsMax, dotMsMax } = this.#limits;
    let answered: Promise<void> | null = null;
    session.isSendingChunks = this.#isChunked;
    for await (const piece of this.#content.pieces()) {
      const bytes = wire.next(piece);
      // Servers may refuse an empty chunk that is not the last.
      if (this.#isChunked && bytes.length > 0) {
        const msMax = Math.ceil(bytes.length / blockBytes) * blockMsMax + dotMsMax;
        answered = session.command(`BDAT ${bytes.length}`, msMax).then((reply) => this.#takeChunkReply(reply));
      }
      await this.#writeBlocks(bytes);
      if (!session.hasUnsentBytes) this.#content.freePiece();
      if (!session.extensions.pipelining) await answered;
      if (session.endedBy !== null) break;
    }
    await answered;
    session.isSendingChunks = false;
  }

  /**
   * Ends the session at a refused chunk. The state of the server is then undefined (RFC 3030 §2), so its replies to a pipelined
   * envelope must not decide on the next message.
   */
  #takeChunkReply(reply: Reply): void {
    if (isPositive(reply) || this.#chunkRefusal !== null) return;
    this.#chunkRefusal = reply;
    this.#session.hasRejectedBdat = reply.code === 500 || reply.code === 502;
    this.#session.end(noReply('4.5.0', `the server answered BDAT with ${reply.code} ${reply.text}`));
  }

  /** RFC 5321 §4.5.3.2.5: each block has its own timeout, so the size of the message does not matter. */
  async #writeBlocks(bytes: Uint8Array): Promise<void> {
    const { blockBytes, blockMsMax } = this.#limits;
    for (let at = 0; at < bytes.length; at += blockBytes) {
      this.#session.write(bytes.subarray(at, at + blockBytes));
      await this.#session.drained(blockMsMax);
    }
  }

  /** It ended and never got the dot. A server that says why while the mail is on its way means the mail. */
  #cutShort(): DataEnd {
    const { lastWord, endedBy, hasRejectedBdat } = this.#session;
    const said = this.#isChunked ? this.#chunkRefusal : lastWord;
    if (said !== null && isThrottledByAllHosts(said)) return { replies: [said], isUntouched: false };
    return said !== null && said.code >= 400 && said.code !== 421 && !hasRejectedBdat
      ? { replies: [said], isUntouched: false }
      : { replies: [endedBy!], isUntouched: true };
  }

  /** RFC 5321 §4.1.1.4: there is no word for it but to go. The server throws away what has no dot. */
  #brokenOff(why: Reply): DataEnd {
    this.#isAborted = true;
    this.#session.end(why);
    return { replies: [why], isUntouched: false };
  }

  #all(reply: Reply): OfferEnd {
    const results = this.#offered.map(({ address }) => withCommand('mail', resultOf(address, notDelivered(reply))));
    return { results, isUntouched: false };
  }

  #ended(recipients: readonly Reply[], { replies, isUntouched, isDotSent }: DataEnd): OfferEnd {
    let accepted = 0;
    const hasAccepted = recipients.some(isPositive);
    const results = this.#offered.map(({ address }, at): RecipientResult => {
      const own = recipients[at]!;
      if (isPositive(own)) {
        const reply = replies[accepted++] ?? replies.at(-1)!;
        return withCommand(
          'data',
          resultOf(address, reply, isDotSent === true && reply.code === 0 ? 'inDoubt' : undefined),
        );
      }
      // RFC 5321 §4.5.3.1.10: too many recipients, said with the wrong code. The others go with the next attempt.
      return own.code === 552 && hasAccepted ? resultOf(address, own, 'deferred') : resultOf(address, own);
    });
    // Servers hang up after so many unknown recipients. If these were not settled now, each attempt would end at them.
    return { results, isUntouched: isUntouched && !results.some(({ outcome: its }) => its === 'failed') };
  }
}

/** Records which command failed, so that a refusal of the sender or the message does not suppress the recipient. */
function withCommand(command: 'mail' | 'data', result: RecipientResult): RecipientResult {
  return result.outcome === 'failed' ? { ...result, command } : result;
}

/** Text of the result when the queue took the mail back at the last moment. */
const calledBack = 'the attempt was cancelled before the final dot; nothing was delivered';

async function uncorked(session: Session, reply: Promise<Reply>): Promise<Reply> {
  session.uncork();
  return await reply;
}

/** A mail that this server can never take, known without asking it. */
function refusalOf(session: Session, job: Job, content: MailContent): Reply | null {
  const { extensions } = session;
  if (content.hasUtf8Header && !extensions.smtpUtf8)
    return noReply('5.6.7', 'the next server does not offer SMTPUTF8, which the header of this message needs');
  const { sizeBytesMax } = extensions;
  if (sizeBytesMax !== null && sizeBytesMax > 0 && content.sizeBytes > sizeBytesMax)
    return noReply(
      '5.3.4',
      `the message size of ${content.sizeBytes} bytes exceeds the next server's limit of ${sizeBytesMax}`,
    );
  return addressRefusalOf(session, job.envelope.reversePath);
}

function addressRefusalOf({ extensions }: Session, address: string): Reply | null {
  if (!isSendable(address)) return noReply('5.1.3', 'an envelope address cannot be represented in an SMTP command');
  if (!extensions.smtpUtf8 && isInternational(address))
    return noReply('5.6.7', `the next server does not offer SMTPUTF8, which the address ${address} needs`);
  return null;
}

/** A positive reply to MAIL delivers nothing. */
function notDelivered(reply: Reply): Reply {
  return isPositive(reply) ? noReply('4.5.0', reply.text) : reply;
}
