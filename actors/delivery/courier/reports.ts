/**
 * Formats a delivery status notification: an RFC 3464 report in a multipart/report (RFC 6522).
 *
 * The same report always gives the same bytes on one node and the same Message-ID on every node, so a repeated submission is
 * detected. Text from a remote server cannot break out of its field. An unauthenticated sender never learns the target of a forward.
 */
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { formatDate } from '../../mail/received.ts';
import { withoutFields } from '../../mail/sealed-fields.ts';
import type { Report } from '../delivery-domain/protocol.ts';
import { printable } from './reply.ts';
import { english, type Phrases } from '../../base/notice-language.ts';
import { toEncodedWords } from '../../mail/transfer-encoding.ts';

/** The fields that the text of a report needs. */
export interface ReportFacts extends Pick<Report, 'kind' | 'reportId' | 'dsn' | 'atMs' | 'arrivedAtMs'> {
  readonly envelope: Pick<Report['envelope'], 'reversePath' | 'submitter' | 'tlsRequest'>;
  readonly recipients: readonly Omit<Report['recipients'][number], 'outcome'>[];
}

export interface Original {
  readonly isWhole: boolean;
  readonly bytes: Uint8Array;
}

/** A larger mail comes back as its header: nobody wants 25 MB returned. RFC 3461 §4.3 leaves that to us. */
const wholeBytesMax = 1024 * 1024;
const headerBytesMax = 64 * 1024;

export const messageIdFieldOf = (bytes: Uint8Array): Uint8Array =>
  Buffer.from(withoutFields(Buffer.from(headerOf(bytes)).toString(), (name) => name !== 'message-id'));

/** What goes back of the mail itself (RFC 3461 §6.2). What cannot be read any more is left out. */
export async function originalOf(core: CoreApi, { kind, dsn, body, envelope }: Report): Promise<Original> {
  // RFC 8689 §5: REQUIRETLS overrides RET=FULL. The report may travel without TLS, so it only identifies the message.
  const isRedacted = envelope.tlsRequest === 'required';
  const wantsBody = dsn.ret === 'full' && !isRedacted;
  const isWhole = kind === 'failure' && wantsBody && body.sizeBytes <= wholeBytesMax;
  const length = isWhole ? body.sizeBytes : Math.min(body.sizeBytes, headerBytesMax);
  try {
    const bytes = await core.readBody(body.hash, { offset: 0, length });
    if (!isRedacted) return { isWhole, bytes: isWhole ? bytes : headerOf(bytes) };
    return { isWhole, bytes: messageIdFieldOf(bytes) };
  } catch (error) {
    if ((error as { readonly transient?: boolean }).transient === true) throw error;
    return { isWhole: false, bytes: new Uint8Array() };
  }
}

export function headerOf(bytes: Uint8Array): Uint8Array {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = buffer.indexOf('\r\n\r\n');
  if (end >= 0) return buffer.subarray(0, end + 2);
  // Cut in the middle: up to its last whole line.
  const cut = buffer.lastIndexOf('\r\n');
  return buffer.subarray(0, cut < 0 ? 0 : cut + 2);
}

const kinds = {
  failure: { action: 'failed', status: '5.0.0' },
  delay: { action: 'delayed', status: '4.0.0' },
  success: { action: 'relayed', status: '2.0.0' },
  delivered: { action: 'delivered', status: '2.0.0' },
} as const;

interface Wording extends Readonly<Record<'action' | 'status' | 'subject' | 'says', string>> {
  readonly phrases: Phrases;
}

/** RFC 3464 §2.3.3: a success that no remote server was part of is a delivery to a mailbox here. */
function wordingOf({ kind, recipients }: ReportFacts, phrases: Phrases): Wording {
  const name = kind === 'success' && recipients.every(({ mx }) => mx === '') ? 'delivered' : kind;
  return { ...kinds[name], ...phrases.report[name], phrases };
}

export interface Reporter {
  readonly hostname: string;
  /** The local domain that the report comes from; null when the cluster has none. */
  readonly domain: string | null;
}

export function formatReport(
  whole: ReportFacts,
  original: Original,
  reporter: Reporter,
  phrases: Phrases = english,
): { readonly bytes: Uint8Array<ArrayBuffer>; readonly smtpUtf8: boolean } {
  const { hostname } = reporter;
  const wording = wordingOf(whole, phrases);
  const quotable = whole.envelope.tlsRequest === 'required' ? withoutReasons(whole) : whole;
  const report = whole.envelope.submitter === null ? withoutTargets(quotable) : quotable;
  const isUtf8 = report.recipients.some(({ address, orcpt }) => !isAsciiText(address + (orcpt ?? '')));
  const smtpUtf8 = !isAsciiText(report.envelope.reversePath);
  const boundary = `=_${report.reportId}`;
  const part = (type: string, encoding: string): string =>
    `--${boundary}\r\nContent-Type: ${type}\r\nContent-Transfer-Encoding: ${encoding}\r\n\r\n`;
  // RFC 6533 has types of its own where addresses are not ASCII.
  const status = isUtf8 ? 'message/global-delivery-status' : 'message/delivery-status';
  const returned = original.isWhole ? 'message/rfc822' : 'text/rfc822-headers';
  const fields = statusText(report, wording, hostname);
  const head = [
    header(report, wording, reporter, `report-type=${status.slice('message/'.length)};\r\n\tboundary="${boundary}"`),
    '\r\n',
    part('text/plain; charset=utf-8', '8bit'),
    humanText(report, wording, hostname),
    `\r\n${part(status, isUtf8 ? '8bit' : '7bit')}`,
    isUtf8 ? fields : fields.replace(/[^\p{ASCII}]/gu, '?'),
    `\r\n${part(returned, '8bit')}`,
  ].join('');
  const bytes = Buffer.concat([Buffer.from(head), original.bytes, Buffer.from(`\r\n--${boundary}--\r\n`)]);
  return { bytes: new Uint8Array(bytes), smtpUtf8 };
}

/** Removes the texts that can quote the message: the reply of another server, a Sieve rejection (5.7.1) and a moderator's note (5.7.2). */
function withoutReasons(report: ReportFacts): ReportFacts {
  const text = 'the text is withheld, because the message required TLS';
  const recipients = report.recipients.map(({ note: _dropped, ...recipient }) =>
    recipient.code === 0 && !['5.7.1', '5.7.2'].includes(recipient.enhanced) ? recipient : { ...recipient, text },
  );
  return { ...report, recipients };
}

/**
 * Hides forwarding targets from an unauthenticated sender. Such a sender cannot set ORCPT, so an ORCPT means that the recipient was
 * forwarded. The target may be private, and the remote server's reply may name it (RFC 3464 §4.2).
 */
function withoutTargets(report: ReportFacts): ReportFacts {
  const recipients = report.recipients.map((recipient) => {
    const { orcpt, code, enhanced } = recipient;
    if (orcpt === null) return recipient;
    return {
      ...recipient,
      address: orcpt.slice(orcpt.indexOf(';') + 1),
      enhanced: forwardStatus(enhanced === '' ? statusOf(code, kinds[report.kind].status) : enhanced),
      code: 0,
      text: 'this address forwards to another address, which did not accept the message',
      mx: '',
    };
  });
  return { ...report, recipients };
}

/**
 * Replaces a status that may be about the target's address with X.2.4 (RFC 3463 §3.3). Senders would otherwise stop writing to an
 * alias whose other members got the message.
 */
const forwardStatus = (status: string): string =>
  status.replace(/(?<=^[45]\.)(?:[01]\.\d+|2\.[012])$|(?<=^5\.)(?:4\.[14]|5\.0)$/, '2.4');

function header(
  report: ReportFacts,
  { subject, phrases }: Wording,
  { hostname, domain }: Reporter,
  typeParameters: string,
): string {
  const author = report.recipients[0]?.note?.author ?? null;
  const { senderName } = phrases.report;
  const name = /^[\w -]+$/.test(senderName) ? senderName : encoded(senderName);
  return lines([
    author === null ? `From: ${name} <mailer-daemon@${domain ?? hostname}>` : `From: <${addressText(author)}>`,
    `To: <${addressText(report.envelope.reversePath)}>`,
    `Subject: ${isAsciiText(subject) ? subject : encoded(subject)}`,
    `Date: ${formatDate(report.atMs)}`,
    // Never the node's name: when it dies, another node may write the same report again.
    `Message-ID: <${report.reportId}.report@${domain ?? 'report.invalid'}>`,
    // RFC 3834 §2: no autoresponder answers it.
    'Auto-Submitted: auto-replied',
    ...(phrases.language === 'en' ? [] : [`Content-Language: ${phrases.language}`]),
    'MIME-Version: 1.0',
    `Content-Type: multipart/report; ${typeParameters}`,
  ]);
}

const encoded = (text: string): string => toEncodedWords(text).replaceAll(' ', '\r\n ');

function humanText(report: ReportFacts, { says, phrases }: Wording, hostname: string): string {
  const { greeting, rejectedBy, retriedUntil } = phrases.report;
  const time = phrases.language === 'en' ? formatDate : phrases.time;
  const each = report.recipients.flatMap(({ address, code, enhanced, text, mx, willRetryUntilMs, note }) => {
    if (note !== undefined) return ['', `  ${rejectedBy(addressText(address))}`, ...indented(note.text)];
    const from = mx === '' ? '' : ` (${oneLine(mx)})`;
    const reply = [code === 0 ? '' : String(code), enhanced, oneLine(text)].filter((word) => word !== '').join(' ');
    const until = willRetryUntilMs === null ? [] : [`    ${retriedUntil(time(willRetryUntilMs))}`];
    return ['', `  <${addressText(address)}>${from}`, `    ${reply}`, ...until];
  });
  return lines([greeting(hostname), '', says, ...each]);
}

/** Keeps the lines of a user's text. A long one is broken, at a space if it has any, to stay below 998 bytes. */
function indented(text: string): string[] {
  const pieces = text
    .trimEnd()
    .split('\n')
    .flatMap((line) => printable(line, line.length).match(/.{1,200}(?: |$)|.{1,200}/gu) ?? ['']);
  return pieces.map((piece) => `    ${piece}`.trimEnd());
}

function statusText(report: ReportFacts, { action, status }: Wording, hostname: string): string {
  const { envelopeId } = report.dsn;
  const perMessage = [
    `Reporting-MTA: dns; ${hostname}`,
    ...(envelopeId === null ? [] : [`Original-Envelope-Id: ${oneLine(envelopeId)}`]),
    `Arrival-Date: ${formatDate(report.arrivedAtMs)}`,
  ];
  const perRecipient = report.recipients.flatMap((recipient) => {
    const { address, code, enhanced, text, mx, orcpt, willRetryUntilMs } = recipient;
    return [
      '',
      ...(orcpt === null ? [] : [`Original-Recipient: ${addressText(orcpt)}`]),
      `Final-Recipient: ${isAsciiText(address) ? 'rfc822' : 'utf-8'}; ${addressText(address)}`,
      `Action: ${action}`,
      `Status: ${enhanced === '' ? statusOf(code, status) : enhanced}`,
      ...(mx === '' ? [] : [`Remote-MTA: dns; ${oneLine(mx)}`]),
      // Only what the remote server said is one; our own words stand in the text above.
      ...(code === 0 ? [] : [`Diagnostic-Code: smtp; ${oneLine(`${code} ${enhanced} ${text}`)}`]),
      ...(willRetryUntilMs === null ? [] : [`Will-Retry-Until: ${formatDate(willRetryUntilMs)}`]),
    ];
  });
  return lines([...perMessage, ...perRecipient]);
}

/** RFC 3463 §2: of a server that gave no enhanced code only the class is known. */
function statusOf(code: number, byDefault: string): string {
  const ofKind = byDefault.charAt(0);
  return code >= 400 && code < 600 && ofKind !== '2' ? `${String(code).charAt(0)}.0.0` : byDefault;
}

function lines(all: readonly string[]): string {
  return `${all.join('\r\n')}\r\n`;
}

/** RFC 5322 §2.1.1: well below 998 with the name of the field in front, in bytes. */
const textCharactersMax = 300;

function oneLine(text: string): string {
  return printable(text, textCharactersMax).replace(/ {2,}/g, ' ');
}

/** An address has at most 900 bytes, and must come back unchanged. */
const addressText = (address: string): string => printable(address, 920);

function isAsciiText(text: string): boolean {
  return !/[^\p{ASCII}]/u.test(text);
}
