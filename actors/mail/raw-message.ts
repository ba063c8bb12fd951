/**
 * Reads a submitted `message/rfc822` body.
 *
 * All line ends become CRLF, so that no later server can see the end of DATA inside it. `complete-header.ts` adds missing
 * fields, and callers check the authors.
 */
import { withCrlf } from './crlf.ts';
import { headerFacts } from './header-facts.ts';
import { withoutFilePrefix, withRepairedAuthors } from './header-repair.ts';
import { notAMail } from './refusals.ts';
import { checkSubmittedHeader } from './submitted-header.ts';

export interface RawMessage {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** Without angle brackets; null when it has none. */
  readonly messageId: string | null;
  /** Its header holds raw UTF-8 (RFC 6532). */
  readonly isInternational: boolean;
}

/** @throws {OperationError} `notAMail`, `headerTooLarge`, `notAField` */
export function readRawMessage(given: Uint8Array<ArrayBuffer>): RawMessage {
  const message = withoutFilePrefix(withCrlf(given));
  checkSubmittedHeader(message);
  const bytes = withRepairedAuthors(message, null);
  const { facts, hasHeaderEnd, isInternational } = headerFacts(bytes);
  if (!hasHeaderEnd) throw notAMail();
  return { bytes, messageId: facts.messageId, isInternational };
}
