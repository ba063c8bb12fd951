/**
 * Finds header fields wherever any mail client might see one: also with white space or a fold before the colon, and after a
 * bare CR. A stricter parser would let a forged field through that a lenient client then displays.
 */

export interface FoundField {
  /** Byte offset of the name. */
  readonly at: number;
  /** In Latin-1, so that it has one character per byte. */
  readonly value: string;
}

/** Returns the header in Latin-1, including the line end of its last field. */
export function headerText(message: Buffer): string {
  const end = message[0] === 0x0d && message[1] === 0x0a ? -2 : message.indexOf('\r\n\r\n');
  return message.toString('latin1', 0, end === -1 ? message.length : end + 2);
}

export function* fieldsNamed(header: string, name: string): Generator<FoundField> {
  const start = new RegExp(`^${name}[\\s\\0]*:`, 'gim');
  const end = /\n(?![ \t])/g;
  let to = 0;
  for (const { index: at, 0: label } of header.matchAll(start)) {
    const from = at + label.length;
    // Fields after a bare CR share their end, which is searched only once.
    if (to < from) {
      end.lastIndex = from;
      to = end.exec(header)?.index ?? header.length;
    }
    yield { at, value: header.slice(from, to) };
  }
}

/** RFC 5322 §3.2.2: comments nest, and a quoted string has none. An unclosed comment runs to the end. */
export function withoutComments(value: string): string {
  let kept = '';
  let depth = 0;
  let isQuoted = false;
  for (const [token] of value.matchAll(/\\[^]?|[()"]|[^\\()"]+/g)) {
    if (token === '(' && !isQuoted) depth++;
    else if (depth > 0) depth -= token === ')' ? 1 : 0;
    else {
      if (token === '"') isQuoted = !isQuoted;
      kept += token;
    }
  }
  return kept;
}

export const asUtf8 = (latin1: string): string => Buffer.from(latin1, 'latin1').toString('utf8');
