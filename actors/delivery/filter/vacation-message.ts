/** Formats a vacation reply (RFC 5230 §5). Nothing that the script or the original message provides can add a header field. */
import { headerFields } from '../../mail/header-fields.ts';
import { formatDate } from '../../mail/received.ts';
import type { VacationAction } from '../../mail/sieve/actions.ts';
import { quotedPrintable, toEncodedWords } from '../../mail/transfer-encoding.ts';
import type { HeaderValues } from './header-values.ts';

export interface ReplyParts {
  readonly action: VacationAction;
  readonly from: { readonly name: string; readonly address: string };
  readonly to: string;
  /** Without angle brackets. */
  readonly messageId: string;
  readonly nowMs: number;
  readonly original: { readonly subject: string; readonly values: HeaderValues };
}

const referencesMax = 20;
const textCharactersMax = 300;

export function formatReply({ action, from, to, messageId, nowMs, original }: ReplyParts): Uint8Array<ArrayBuffer> {
  const idsOf = (name: string): string[] => original.values(name)[0]?.match(/<[!-;=?-~]{1,250}>/g) ?? [];
  const parent = idsOf('message-id').slice(0, 1);
  const references = [...idsOf('references'), ...parent].slice(-referencesMax);
  const subject = action.subject ?? (original.subject === '' ? 'Automated reply' : `Auto: ${original.subject}`);
  const name = /^[\w ]+$/.test(from.name) ? fieldText(from.name) : encodedText(from.name);
  const header = [
    `From: ${from.name === '' ? '' : `${name} `}<${from.address}>`,
    `To: <${to}>`,
    `Subject: ${fieldText(subject)}`,
    `Date: ${formatDate(nowMs)}`,
    `Message-ID: <${messageId}>`,
    ...parent.flatMap((id) => [`In-Reply-To: ${id}`, `References: ${references.join('\r\n ')}`]),
    'Auto-Submitted: auto-replied',
    // Exchange ignores Auto-Submitted.
    'X-Auto-Response-Suppress: All',
    'MIME-Version: 1.0',
  ];
  const reason = Buffer.from(action.reason.replace(/\r\n|\r|\n/g, '\r\n').replace(/(?<!\r\n)$/, '\r\n'));
  return new TextEncoder().encode(
    `${header.join('\r\n')}\r\n${action.isMime ? mimeEntity(reason) : textEntity(reason)}`,
  );
}

const textEntity = (text: Buffer): string =>
  `Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n${quotedPrintable(text)}`;

/** Keeps only the Content fields. A second From, for example, would be signed with the domain's key. */
function mimeEntity(entity: Buffer): string {
  const { fields, end } = headerFields(entity);
  if (end === entity.length) return textEntity(entity);
  const kept = fields.filter(({ name }) => name.startsWith('content-'));
  return kept.map(({ from, to }) => entity.toString('utf8', from, to)).join('') + entity.toString('utf8', end);
}

const oneLine = (text: string): string =>
  text
    .slice(0, textCharactersMax)
    .toWellFormed()
    .replace(/\p{Cc}+/gu, ' ');
const encodedText = (text: string): string => toEncodedWords(oneLine(text)).replaceAll(' ', '\r\n ');
const fieldText = (text: string): string => (/[^ -~]|=\?/.test(oneLine(text)) ? encodedText(text) : oneLine(text));
