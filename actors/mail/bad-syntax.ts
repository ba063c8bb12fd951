/** A syntax error in a command. The session responds with `BAD` and the text, and stays open. */
export class BadSyntax extends Error {
  override readonly name: string = 'BadSyntax';
}

/** SEARCH in a charset that is not spoken here: `NO [BADCHARSET (US-ASCII UTF-8)]` (RFC 9051 §6.4.4). */
export class BadCharset extends BadSyntax {
  override readonly name = 'BadCharset';
}

/** A name that is not valid modified UTF-7. The command itself is well-formed, so the answer is `NO [CANNOT]`. */
export class BadMailboxName extends BadSyntax {
  override readonly name = 'BadMailboxName';
}

/** Shows a piece of a command in an answer: short, and without anything that could end the line. */
export function shown(text: string): string {
  const piece = text.slice(0, 20).replace(/[^\x20-\x7e]/g, '?');
  return piece === '' ? 'the end of the command' : `"${piece}"`;
}
