/** The options before each message of APPEND: `(\Seen) "17-Jul-1996 02:44:25 -0700"` (RFC 9051 §6.3.12, RFC 3502). */
import type { ArgumentReader } from './argument-reader.ts';
import { BadSyntax } from '../../../mail/bad-syntax.ts';

export interface AppendOptions {
  readonly flags: readonly string[];
  readonly internalDateMs: number | null;
  /** RFC 6855 §4: `UTF8 (~{…}…)`. */
  readonly isInParentheses: boolean;
}

/** Reads from the end of the folder name, or of the previous message, up to the literal. @throws {BadSyntax} */
export function parseAppendOptions(reader: ArgumentReader): AppendOptions {
  reader.take(' ');
  const flags = reader.isNext('(') ? reader.flagList() : [];
  reader.take(' ');
  const internalDateMs = reader.isNext('"') ? reader.dateTime() : null;
  reader.take(' ');
  const isInParentheses = !reader.isAtEnd;
  if (isInParentheses) {
    if (reader.keyword() !== 'UTF8') throw new BadSyntax('Expected the message after the flags and date');
    reader.space();
    reader.expect('(');
  }
  reader.end();
  return { flags, internalDateMs, isInParentheses };
}
