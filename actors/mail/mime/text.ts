/**
 * The text of a message as people read it: transfer encodings, encoded words and charsets are decoded.
 *
 * Nothing here throws. Callers bound the bytes that they pass. HTML is left as it is.
 */
import { documentText } from '../charsets.ts';
import { decodeFieldBytes } from '../encoded-words.ts';
import { contentDecoder } from './content-decoder.ts';
import { extendedValueText, parameterOf } from './parameters.ts';
import type { Part } from './structure.ts';

/** Decodes a header field. @param bytes one character per byte, as in a `Structure` */
export const fieldText = (bytes: string): string => decodeFieldBytes(bytes);

/** Decodes a header or some of its fields: unfolded, one line per field. */
export function headerText(bytes: Uint8Array): string {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
  const lines = text.replace(/\r?\n(?=[ \t])/g, '');
  // Raw ISO-2022-JP is recognised only in 7-bit text, and another field may have 8-bit bytes.
  return lines.includes('\x1b') ? lines.split('\n').map(fieldText).join('\n') : fieldText(lines);
}

/** Text parts, and reports such as message/delivery-status (RFC 3464) and message/disposition-notification (RFC 8098). */
export const hasText = ({ type, message }: Part): boolean =>
  type === 'text' || (type === 'message' && message === null);

/** Decodes a part that `hasText`. @param content as it stands in the message */
export function partText(content: Uint8Array, part: Part): string {
  const { type, subtype, encoding } = part;
  const decoder = contentDecoder(encoding);
  const bytes = decoder === null ? content : joined(decoder.write(content), decoder.end());
  // Reports and the header that a bounce returns consist of fields, which may be folded and have encoded words.
  if ((type === 'message' || subtype === 'rfc822-headers') && bytes.length <= fieldsBytesMax) return headerText(bytes);
  return contentText(bytes, part);
}

/** Decodes the charset of a part. @param bytes without the transfer encoding */
export const contentText = (bytes: Uint8Array, { subtype, parameters }: Pick<Part, 'subtype' | 'parameters'>): string =>
  documentText(bytes, parameterOf(parameters, 'charset'), subtype === 'html');

/** Decoding this many bytes of encoded words takes some tens of milliseconds. */
const fieldsBytesMax = 64 * 1024;

/** File names and other parameter values that RFC 2231 encodes or splits, which the raw header does not show. */
export function parameterTexts({ parameters, disposition }: Part): readonly string[] {
  return [...parameters, ...(disposition?.parameters ?? [])].flatMap(([name, value]) => {
    if (name.endsWith('*')) return [extendedValueText(value)];
    return name === 'name' || name === 'filename' ? [fieldText(value)] : [];
  });
}

function joined(first: Uint8Array, last: Uint8Array): Uint8Array {
  return last.length === 0 ? first : Buffer.concat([first, last]);
}
