/**
 * Formats ENVELOPE and BODYSTRUCTURE (RFC 9051 §7.5.2), with one character per byte.
 *
 * They are written once, at delivery. Non-ASCII text becomes a literal, which every client accepts.
 */
import type { AddressEntry, EnvelopeFields, Parameters, Part, Structure } from './structure.ts';

const plain = /^[\x20!#-[\]-~]*$/;
const quotable = /^[\x01-\x09\x0b\x0c\x0e-\x7f]*$/;

function string(text: string): string {
  if (plain.test(text)) return `"${text}"`;
  if (quotable.test(text)) return `"${text.replace(/["\\]/g, '\\$&')}"`;
  return `{${text.length}}\r\n${text}`;
}

const nstring = (text: string | null): string => (text === null ? 'NIL' : string(text));

/** The list of From, and what is in front of it and behind, without those of Sender and Reply-To. */
export interface EnvelopeTexts {
  readonly before: string;
  readonly from: string;
  readonly sender: string;
  readonly replyTo: string;
  readonly after: string;
}

export function envelopeTexts(envelope: EnvelopeFields): EnvelopeTexts {
  const { date, subject, from, sender, replyTo, to, cc, bcc, inReplyTo, messageId } = envelope;
  const authors = addresses(from);
  return {
    before: `(${nstring(date)} ${nstring(subject)} `,
    from: authors,
    sender: sender === from ? authors : addresses(sender),
    replyTo: replyTo === from ? authors : addresses(replyTo),
    after: ` ${addresses(to)} ${addresses(cc)} ${addresses(bcc)} ${nstring(inReplyTo)} ${nstring(messageId)})`,
  };
}

function formatEnvelope(envelope: EnvelopeFields): string {
  const { before, from, sender, replyTo, after } = envelopeTexts(envelope);
  return `${before}${from} ${sender} ${replyTo}${after}`;
}

function addresses(list: readonly AddressEntry[]): string {
  if (list.length === 0) return 'NIL';
  let text = '(';
  for (const { name, route = null, mailbox, host } of list)
    text += `(${nstring(name)} ${nstring(route)} ${nstring(mailbox)} ${nstring(host)})`;
  return `${text})`;
}

/** @param isExtensible BODYSTRUCTURE; false: BODY, which has no extension data */
export function formatPart(part: Part, isExtensible: boolean): string {
  if (part.parts.length > 0) {
    const inner = part.parts.map((each) => formatPart(each, isExtensible)).join('');
    const parameters = isExtensible ? ` ${parameterList(part.parameters)}${extension(part)}` : '';
    return `(${inner} ${string(part.subtype)}${parameters})`;
  }
  const { type, subtype, id, description, encoding, contentFrom, contentTo, lines, message, md5 } = part;
  const basic = `${string(type)} ${string(subtype)} ${parameterList(part.parameters)} ${nstring(id)} ${nstring(description)}`;
  const size = `${string(encoding)} ${contentTo - contentFrom}`;
  const mail = message === null ? '' : ` ${formatMail(message, isExtensible)}`;
  const count = message !== null || type === 'text' ? ` ${lines}` : '';
  return `(${basic} ${size}${mail}${count}${isExtensible ? ` ${nstring(md5)}${extension(part)}` : ''})`;
}

const formatMail = ({ envelope, root }: Structure, isExtensible: boolean): string =>
  `${formatEnvelope(envelope)} ${formatPart(root, isExtensible)}`;

function extension({ disposition, languages, location }: Part): string {
  const shown = disposition === null ? 'NIL' : `(${string(disposition.type)} ${parameterList(disposition.parameters)})`;
  const [only] = languages;
  const spoken =
    only === undefined ? 'NIL' : languages.length === 1 ? string(only) : `(${languages.map(string).join(' ')})`;
  return ` ${shown} ${spoken} ${nstring(location)}`;
}

function parameterList(parameters: Parameters): string {
  if (parameters.length === 0) return 'NIL';
  return `(${parameters.map(([name, value]) => `${string(name)} ${string(value)}`).join(' ')})`;
}
