/** Changes fields of a message or of a MIME part. All other bytes stay as they are, so signatures that do not cover them survive. */
import { bufferOf } from './charsets.ts';
import { decodeFieldBytes } from './encoded-words.ts';
import { headerFields } from './header-fields.ts';
import { formatText } from './header-writer.ts';

/**
 * @param isRemoved receives names in lower case
 * @param added whole lines, which go to the end of the header
 */
export function replaceFields(bytes: Uint8Array, isRemoved: (name: string) => boolean, added: string | Buffer): Buffer {
  const { fields, end } = headerFields(bytes);
  const kept = fields.filter(({ name }) => !isRemoved(name)).map(({ from, to }) => bytes.subarray(from, to));
  const isUnfinished = kept.length > 0 && kept.at(-1)!.at(-1) !== 0x0a;
  return Buffer.concat([...kept, Buffer.from(isUnfinished ? '\r\n' : ''), Buffer.from(added), bytes.subarray(end)]);
}

/** Returns the values of the fields with this lower-case name: folded, trimmed, and with one character per byte. */
export function rawValues(bytes: Uint8Array, wanted: string): string[] {
  return headerFields(bytes)
    .fields.filter(({ name }) => name === wanted)
    .map(({ valueFrom, to }) =>
      bufferOf(bytes)
        .toString('latin1', valueFrom, to)
        .replace(/^[ \t\r\n]+|\r?\n$/g, ''),
    );
}

/** Puts `[tag]` before the subject, or after its "Re:". A subject that has the tag anywhere is left alone. */
export function withSubjectTag(bytes: Uint8Array, tag: string): Uint8Array {
  const [subject = ''] = rawValues(bytes, 'subject');
  const label = `[${tag}]`;
  const comparable = (text: string): string => text.replace(/\s+/g, '').normalize().toLowerCase();
  if (comparable(decodeFieldBytes(subject.replace(/\r?\n/g, ''))).includes(comparable(label))) return bytes;
  const [, reply = '', rest = ''] = /^(re:)?[ \t\r\n]*(.*)$/is.exec(subject)!;
  // RFC 2047 §6.2: the space between two encoded words is not shown, so it goes inside the first.
  const needsSpace = formatText(label) !== label && rest.startsWith('=?');
  const words = formatText(needsSpace ? `${label} ` : label).replaceAll('?= =?', '?=\r\n =?');
  const start = ['Subject:', reply, words].filter(Boolean).join(' ');
  const gap = rest === '' ? '' : start.length + rest.length > 77 ? '\r\n ' : ' ';
  return replaceFields(bytes, (name) => name === 'subject', Buffer.from(`${start}${gap}${rest}\r\n`, 'latin1'));
}
