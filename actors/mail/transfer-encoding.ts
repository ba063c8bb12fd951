/** Writes the transfer encodings of RFC 2045, and the encoded words of RFC 2047. */

/** RFC 2045 §6.7, §6.8 */
const encodedLineCharactersMax = 76;

/** Splits base64 text into lines, with no line end after the last. */
export function base64Lines(text: string): string {
  const lines: string[] = [];
  for (let at = 0; at < text.length; at += encodedLineCharactersMax) {
    lines.push(text.slice(at, at + encodedLineCharactersMax));
  }
  return lines.join('\r\n');
}

const hexDigits = Buffer.from('0123456789ABCDEF');
const equalsSign = 0x3d;

/** @param bytes with CRLF line ends, which are kept */
export function quotedPrintable(bytes: Buffer): string {
  const needsEscape = (at: number): boolean => {
    const byte = bytes[at]!;
    // White space at the end of a line would be dropped on the way.
    if (byte === 0x20 || byte === 0x09) return (bytes[at + 1] ?? 0x0d) === 0x0d;
    return byte > 0x7e || byte === equalsSign || (byte < 0x20 && byte !== 0x0d && byte !== 0x0a);
  };
  // Written into a buffer: a string replacement would keep millions of pieces on the heap.
  let escapes = 0;
  for (let at = 0; at < bytes.length; at++) if (needsEscape(at)) escapes++;
  const out = Buffer.alloc(bytes.length + 2 * escapes);
  for (let at = 0, to = 0; at < bytes.length; at++) {
    const byte = bytes[at]!;
    if (needsEscape(at)) {
      out[to++] = equalsSign;
      out[to++] = hexDigits[byte >> 4]!;
      out[to++] = hexDigits[byte & 15]!;
    } else out[to++] = byte;
  }
  return out.toString('latin1').replace(/^[^\r\n]{77}[^\r\n]*/gm, wrapQuotedPrintable);
}

/** Inserts soft line breaks into one encoded line. No new line starts with a hyphen, so none can be a boundary. */
export function wrapQuotedPrintable(line: string): string {
  const lines: string[] = [];
  let at = 0;
  while (at < line.length) {
    const start = at > 0 && line[at] === '-' ? '=2D' : line[at]!;
    const room = encodedLineCharactersMax - start.length;
    let end = at + 1 + room;
    if (end < line.length) {
      // Leave room for the soft break, and keep an escape in one piece.
      end--;
      if (line[end - 1] === '=') end--;
      else if (line[end - 2] === '=') end -= 2;
    }
    lines.push(start + line.slice(at + 1, end));
    at = end;
  }
  return lines.join('=\r\n');
}

/** 52 base64 characters, so that a word and a field name fit into one line of 76. */
const wordBytesMax = 39;

/** The whole text as encoded words, separated by spaces. */
export function toEncodedWords(text: string): string {
  const pieces = [''];
  for (const character of text) {
    if (Buffer.byteLength(pieces.at(-1) + character) > wordBytesMax) pieces.push(character);
    else pieces[pieces.length - 1] += character;
  }
  return pieces.map((piece) => `=?UTF-8?B?${Buffer.from(piece).toString('base64')}?=`).join(' ');
}

/** RFC 2231 §4.1, with every byte escaped. Each section starts with a semicolon and a new line. */
export function extendedParameter(name: string, value: string): string {
  const sections = value.match(/.{1,16}/gsu) ?? [];
  return sections
    .map((section, at) => {
      const escaped = Buffer.from(section).toString('hex').toUpperCase().replace(/../g, '%$&');
      return `;\r\n ${name}*${at}*=${at === 0 ? "utf-8''" : ''}${escaped}`;
    })
    .join('');
}
