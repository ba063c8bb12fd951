/**
 * The spans of an SMTP session: one trace for each sampled transaction, from MAIL to the reply to the final dot.
 *
 * A session has this object only while tracing is on. It follows the commands and their replies, so a transaction that is refused
 * at any step, or abandoned, still ends its trace.
 */
import type { Span } from '../../../runtime/observe/tracing/span.ts';
import { tracer } from '../../../runtime/observe/tracing/tracer.ts';
import type { CheckObserver, CheckResult } from '../../inbound/inspect/pipeline.ts';
import type { Dialogue } from './dialogue.ts';
import type { Reply } from './replies.ts';

type ReplyHandler = (reply: Reply) => void;
type TracedSession = Pick<Dialogue, 'role' | 'trace' | 'clientAddress' | 'tls' | 'transaction'>;

interface FinishedCheck extends CheckResult {
  readonly endMs: number;
}

export class SessionTracing implements CheckObserver {
  /** The root span of the open transaction. Null if it is not sampled. */
  span: Span | null = null;
  readonly #session: TracedSession;
  /** The checks of the connection run before any transaction, and belong to the first one. Null once it has started. */
  #early: FinishedCheck[] | null = [];
  #onReply: ReplyHandler | null = null;
  #lastRefusal: Reply | null = null;
  #hasRecipient = false;
  #dataStartMs = 0;
  /** The message is complete, so its result is recorded even if the client disconnects. */
  #isCommitting = false;

  constructor(session: TracedSession) {
    this.#session = session;
  }

  /** Call it before a verb runs. */
  command(name: string, argument: string): void {
    if (name === 'MAIL' && this.#session.transaction === null) this.#begin();
    else if (this.span === null) return;
    else if (name === 'RCPT') this.#routeRecipient(this.span, argument);
    else if (name === 'DATA') this.#onReply = (reply) => (this.#lastRefusal ??= reply);
    else if (name === 'RSET' || name === 'EHLO' || name === 'HELO') this.#abandon();
  }

  /** Returns the function that must see the reply to the current command, once. */
  takeReplyHandler(): ReplyHandler | null {
    const handler = this.#onReply;
    this.#onReply = null;
    return handler;
  }

  dataStarted(): void {
    this.#onReply = null;
    this.#dataStartMs = this.nowMs();
  }

  /** Call it at the final dot. The next reply is the result of the transaction. */
  dataEnded(sizeBytes: number): void {
    const { span } = this;
    if (span === null) return;
    span.child('receive data', { startMs: this.#dataStartMs }).end();
    span.set({ 'messaging.message.body.size': sizeBytes });
    this.#isCommitting = true;
    this.#onReply = (reply) => this.#end(span, reply);
  }

  /** @param reply the last one, if the server ends the session */
  closed(reply?: Reply): void {
    if (this.span === null || this.#isCommitting) return;
    if (reply === undefined) this.#abandon();
    else this.#end(this.span, reply);
  }

  nowMs(): number {
    return this.span === null && this.#early === null ? 0 : tracer.nowMs();
  }

  checked(check: CheckResult): void {
    if (this.span === null) this.#early?.push({ ...check, endMs: tracer.nowMs() });
    // A check without a start time began in an earlier transaction that was not sampled.
    else if (check.startMs > 0) recordCheck(this.span, { ...check, endMs: tracer.nowMs() });
  }

  #begin(): void {
    this.#abandon();
    const early = this.#early ?? [];
    this.#early = null;
    const startMs = early[0]?.startMs ?? tracer.nowMs();
    const span = tracer.root('SMTP receive', { kind: 'server', startMs });
    if (span === null) return;
    const { role, trace, clientAddress, tls } = this.#session;
    span.set({
      'network.protocol.name': 'smtp',
      'client.address': role === 'local' ? undefined : clientAddress,
      'tls.protocol.version': tls?.protocol.replace('TLSv', ''),
      'ringpost.listener': role === 'local' ? 'sendmail' : role,
      'ringpost.session': trace,
    });
    for (const check of early) recordCheck(span, check);
    this.span = span;
    this.#onReply = (reply) => {
      if (reply.code >= 400) this.#end(span, reply);
    };
  }

  #routeRecipient(root: Span, argument: string): void {
    const domain = /@([^@<>\s]+)>/.exec(argument)?.[1]?.toLowerCase();
    const span = root.child('route recipient', { attributes: { 'ringpost.recipient.domain': domain } });
    this.#onReply = (reply) => {
      endWithReply(span, reply);
      if (this.span !== root) return;
      if (reply.code < 400) this.#hasRecipient = true;
      else this.#lastRefusal = reply;
    };
  }

  /** A client whose recipients were all refused has no reason to go on, so the refusal is the result. */
  #abandon(): void {
    if (this.span === null) return;
    this.#end(this.span, this.#hasRecipient ? null : this.#lastRefusal);
  }

  #end(span: Span, reply: Reply | null): void {
    if (reply === null) span.end('abandoned');
    else endWithReply(span, reply);
    if (this.span !== span) return;
    this.span = null;
    this.#lastRefusal = null;
    this.#hasRecipient = false;
    this.#isCommitting = false;
  }
}

/** The text of a reply is left out: that of a Sieve script or a milter may quote the message. */
function endWithReply(span: Span, { code, enhanced }: Reply): void {
  span.set({ 'smtp.response.code': code, 'smtp.response.enhanced_code': enhanced });
  span.end(code < 400 ? null : String(code));
}

function recordCheck(root: Span, { inspector, stage, startMs, endMs, verdict }: FinishedCheck): void {
  const attributes = {
    'ringpost.check.stage': stage,
    'ringpost.check.verdict': verdict === 'failed' ? undefined : (verdict?.kind ?? 'none'),
  };
  root.child(`check ${inspector}`, { startMs, attributes }).end(verdict === 'failed' ? 'checkFailed' : null, endMs);
}
