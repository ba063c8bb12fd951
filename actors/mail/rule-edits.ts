/** The changes that mail rules make to a message, and the report that an archive address gets. Both are deterministic. */
import { hash } from 'node:crypto';
import { bufferOf } from './charsets.ts';
import { withSubjectTag } from './edit-header.ts';
import { footerMarkup, withFooter } from './footer.ts';
import { headerFacts } from './header-facts.ts';
import { headerFields } from './header-fields.ts';
import { foldedFieldOf, formatText } from './header-writer.ts';
import { formatDate } from './received.ts';
import { base64Lines, quotedPrintable, toEncodedWords } from './transfer-encoding.ts';

export type RuleEdit =
  | { readonly kind: 'addHeader'; readonly name: string; readonly value: string }
  | { readonly kind: 'tagSubject'; readonly tag: string }
  | { readonly kind: 'footer'; readonly text: string; readonly html?: string | undefined };

/** Returns `bytes` itself if nothing changes, and otherwise a buffer that can be transferred to another thread. */
export function withRuleEdits(bytes: Uint8Array<ArrayBuffer>, edits: readonly RuleEdit[]): Uint8Array<ArrayBuffer> {
  const footers = new Map<string, string>();
  const fields = new Set<string>();
  let edited: Uint8Array = bytes;
  for (const edit of edits) {
    if (edit.kind === 'footer')
      footers.set(edit.text.trimEnd(), edit.html === undefined ? footerMarkup(edit.text) : `<div>${edit.html}</div>`);
    else if (edit.kind === 'addHeader') fields.add(textField(edit.name, edit.value));
    else edited = withSubjectTag(edited, edit.tag.replace(/^\[(.*)\]$/s, '$1'));
  }
  if (footers.size > 0) {
    const hasHtml = edits.some((edit) => edit.kind === 'footer' && edit.html !== undefined);
    const html = hasHtml ? [...footers.values()].join('<br>\n') : undefined;
    edited = withFooter(edited, [...footers.keys()].join('\n\n'), html);
  }
  // At the top, because a reader of one field takes the first, and the sender may have written one with the same name.
  if (fields.size > 0) edited = Buffer.concat([Buffer.from([...fields].join('')), edited]);
  return edited === bytes ? bytes : new Uint8Array(edited);
}

const textField = (name: string, value: string): string =>
  foldedFieldOf(name, formatText(value)) ?? foldedFieldOf(name, toEncodedWords(value)) ?? '';

export interface ArchivedMail {
  /** The message before any edit. */
  readonly bytes: Uint8Array;
  /** The envelope sender; '' for the null path. */
  readonly sender: string;
  /** Only those that the rule's scope may see. */
  readonly recipients: readonly string[];
  /** The author and the recipient of the report. */
  readonly from: string;
  readonly to: string;
  /** Of the report, without angle brackets. */
  readonly messageId: string;
  readonly nowMs: number;
}

const depthField = 'Ringpost-Archive-Depth';

/** Returns how many archive reports are nested in each other: 0 for other mail. The sender can forge it. */
export function archiveDepthOf(bytes: Uint8Array): number {
  const { fields } = headerFields(bytes);
  const field = fields.find(({ name }) => name === depthField.toLowerCase());
  if (field === undefined) return Number(fields.some(({ name }) => name === 'x-ms-journal-report'));
  return Number(/^\s*(\d{1,3})/.exec(bufferOf(bytes).toString('latin1', field.valueFrom, field.to))?.[1] ?? 1);
}

/** Has the layout of Exchange's journal reports, which archiving products read: the envelope as text, then the message. */
export function archiveReport(mail: ArchivedMail): Uint8Array<ArrayBuffer> {
  const { subject, messageId } = headerFacts(mail.bytes).facts;
  const envelope = [
    `Sender: ${mail.sender === '' ? '<>' : mail.sender}`,
    `Subject: ${subject}`,
    ...(messageId === null ? [] : [`Message-Id: <${messageId}>`]),
    ...mail.recipients.map((address) => `Recipient: ${address}`),
  ].map((line) => `${line.replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ')}\r\n`);
  // A message cannot contain its own digest.
  const boundary = hash('sha256', mail.bytes, 'hex').slice(0, 40);
  const [contentFields, content] = attached(bufferOf(mail.bytes));
  const depth = archiveDepthOf(mail.bytes);
  const start = [
    `From: <${mail.from}>`,
    `To: <${mail.to}>`,
    `${textField('Subject', subject)}Date: ${formatDate(mail.nowMs)}`,
    `Message-ID: <${mail.messageId}>`,
    'Auto-Submitted: auto-generated',
    'X-MS-Journal-Report:',
    ...(depth === 0 ? [] : [`${depthField}: ${depth + 1}`]),
    'MIME-Version: 1.0',
    `Content-Type: multipart/mixed; boundary="${boundary}"`,
    '',
    `--${boundary}`,
    'Content-Type: text/plain; charset=utf-8',
    'Content-Transfer-Encoding: quoted-printable',
    '',
    quotedPrintable(Buffer.from(envelope.join(''))),
    `--${boundary}`,
    ...contentFields,
    '\r\n',
  ];
  return new Uint8Array(
    Buffer.concat([Buffer.from(start.join('\r\n')), content, Buffer.from(`\r\n--${boundary}--\r\n`)]),
  );
}

/** RFC 2046 §5.2.1 forbids encoding `message/rfc822`, so a message that SMTP could not carry unchanged becomes a file. */
function attached(bytes: Buffer): [fields: string[], content: Buffer] {
  const text = bytes.toString('latin1');
  if (!/\0|\r(?!\n)|(?<!\r)\n|^[^\r\n]{999}/m.test(text)) {
    const encoding = /[\x80-\xff]/.test(text) ? '8bit' : '7bit';
    return [['Content-Type: message/rfc822', `Content-Transfer-Encoding: ${encoding}`], bytes];
  }
  const fields = [
    'Content-Type: application/octet-stream',
    'Content-Disposition: attachment; filename=message.eml',
    'Content-Transfer-Encoding: base64',
  ];
  return [fields, Buffer.from(base64Lines(bytes.toString('base64')))];
}
