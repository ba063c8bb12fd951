/** The limits and settings of the SMTP edge. Limits apply per worker thread, and their relations are asserted at startup. */
import { limits as coreLimits } from '../../../runtime/base/limits.ts';
import { invariant } from '../../../runtime/base/invariant.ts';
import { sizeLimitOf } from '../../base/settings/protocol.ts';

export interface SmtpLimits {
  /** RFC 1870: the largest body, announced as SIZE. One body of this size sits in memory until it is committed. */
  readonly messageBytesMax: number;
  /** The most to which the cluster setting can raise `messageBytesMax`. */
  readonly messageBytesCeiling?: number;
  /** Bodies that are being received or committed, together; half of it those of one client. Above it DATA is answered 452 4.3.1. */
  readonly dataBytesMax: number;
  /** RFC 5321 §4.5.3.1.4 asks for 512 and each extension adds to it. A longer command is skipped: 500 5.5.2. */
  readonly commandBytesMax: number;
  /** Bytes of one over-long command that are skipped before the connection is closed. */
  readonly commandSkipBytesMax: number;
  /** Mailboxes, and addresses elsewhere, that one recipient may expand to through aliases and forwards. */
  readonly aliasMailboxesMax: number;
  readonly aliasDepthMax: number;
  /** Mailboxes, and addresses elsewhere, of one mail, its recipients together: the spool tells them all in one turn. */
  readonly mailboxesMax: number;
  /** Received lines that name this host. A mail that comes back to us loops long before `receivedMax`. */
  readonly receivedOwnMax: number;
  /** Time without a whole command (RFC 5321 §4.5.3.2.7). Shorter under connection pressure (`timeouts.ts`). */
  readonly silenceMsMax: number;
  /** In DATA: mean rate over `silenceMsMax` below which a client only holds memory. */
  readonly dataBytesPerSecondMin: number;
  /** Open connections of this edge, about 20 KB each. */
  readonly connectionsMax: number;
  /** Of one client: an IPv4 address, or an IPv6 /64, since a /64 belongs to one customer. */
  readonly connectionsPerClientMax: number;
  /** Permanent refusals without an accepted mail in between, before 421 4.7.0: address harvesting and broken clients. */
  readonly refusalsMax: number;
  /** How long a query (RCPT) may take. */
  readonly queryMsMax: number;
  /** How long the commit of a small mail may take before 451 (`door/commit-time.ts`). RFC 5321 §4.5.3.2.6 has the client wait ten minutes. */
  readonly commitMsMax: number;
  /** The expected wait for the cluster, beyond which MAIL is answered 451 4.4.5 (`overload.ts`). */
  readonly backlogMsMax: number;
}

export const defaultLimits: SmtpLimits = {
  messageBytesMax: 50 * 1024 * 1024,
  dataBytesMax: 256 * 1024 * 1024,
  commandBytesMax: 4096,
  commandSkipBytesMax: 256 * 1024,
  aliasMailboxesMax: 1000,
  aliasDepthMax: 10,
  mailboxesMax: coreLimits.turnNoticesMax,
  receivedOwnMax: 5,
  silenceMsMax: 300_000,
  dataBytesPerSecondMin: 100,
  connectionsMax: 12_000,
  connectionsPerClientMax: 1000,
  refusalsMax: 100,
  queryMsMax: 20_000,
  commitMsMax: 30_000,
  backlogMsMax: 1_000,
};

export interface SmtpSettings {
  /** Wait before the greeting, so that a client that talks first is found out (421). 0: greet at once. */
  readonly greetingDelayMs: number;
  /**
   * RFC 5321 §2.3.8 allows CR and LF only together. `refuse`: 554 5.6.0, nothing is changed on the way. `normalise`:
   * each bare one becomes CRLF, so the stored body is not what the client sent, but no relay can be smuggled through.
   */
  readonly bareLineEnds: 'refuse' | 'normalise';
  /** A mailbox over quota answers 552 5.2.2 in place of 452 4.2.2. */
  readonly overQuotaIsPermanent: boolean;
  /** RCPT refuses suppressed recipients (`suppression.appliesTo` is `all`). */
  readonly suppressesAll: boolean;
  /** RFC 5321 §4.5.3.1.8 asks for 100 at least. One routed recipient is about 500 bytes until the commit. */
  readonly recipientsMax: number;
  /** RFC 5321 §6.3: Received lines at which a mail is taken to loop ("at least 100"). */
  readonly receivedMax: number;
  /** The settings `sendmail.domain` and `auth.defaultDomain`; '' when not set. */
  readonly sendmailDomain: string;
  readonly defaultDomain: string;
  /** The setting `limits.messageBytesMax`; null until a starting node has read it. */
  readonly sizeLimit: string | null;
}

export const defaultSettings: SmtpSettings = {
  greetingDelayMs: 0,
  bareLineEnds: 'normalise',
  overQuotaIsPermanent: false,
  suppressesAll: false,
  recipientsMax: 1000,
  receivedMax: 100,
  sendmailDomain: '',
  defaultDomain: '',
  sizeLimit: 'config',
};

/**
 * Returns the size above which a message is rejected. That is all that the node can take while the setting is unknown, and for a
 * file of the sendmail spool, which may have been accepted under a higher setting.
 */
export function messageBytesMaxOf(
  { limits, settings: { sizeLimit } }: { readonly limits: SmtpLimits; readonly settings: SmtpSettings },
  isSpooled: boolean,
): number {
  if (sizeLimit === null || (isSpooled && sizeLimit !== 'config'))
    return limits.messageBytesCeiling ?? limits.messageBytesMax;
  return sizeLimitOf(limits, sizeLimit);
}

/** @throws {InvariantError} when the limits contradict each other */
export function checkLimits(limits: SmtpLimits): void {
  for (const [name, value] of Object.entries(limits)) {
    invariant(Number.isSafeInteger(value) && value > 0, `SMTP limit ${name} is a positive integer`);
  }
  invariant(limits.messageBytesMax <= limits.dataBytesMax, 'messageBytesMax does not exceed dataBytesMax');
  invariant(limits.commandBytesMax >= 512, 'commandBytesMax is at least 512 (RFC 5321 §4.5.3.1.4)');
  invariant(limits.aliasMailboxesMax <= limits.mailboxesMax, 'aliasMailboxesMax does not exceed mailboxesMax');
  invariant(limits.mailboxesMax <= coreLimits.turnNoticesMax, 'mailboxesMax does not exceed the notices of one turn');
  invariant(
    limits.connectionsPerClientMax <= limits.connectionsMax,
    'the connection limit per client does not exceed the total limit',
  );
}
