/**
 * Message identifiers as threading compares them (RFC 5256 §3, RFC 5322 §3.6.4).
 *
 * A key is a short digest of an identifier. It has a fixed length and is safe in a row key, whatever the sender wrote.
 */
import { hash } from 'node:crypto';

/** 72 bits in base64url. */
const keyLength = 12;
/** Keys kept per message: the first reference, which names the thread's root, and the nearest ancestors. */
export const referencesMax = 32;

/** Quoting and white space do not distinguish identifiers. @param id without angle brackets */
export const messageIdKey = (id: string): string =>
  hash('sha256', id.replace(/[\s"\\]+/g, ''), 'base64url').slice(0, keyLength);

/** Keys of a message's ancestors, oldest first: those in References, or else the first one in In-Reply-To. */
export function referenceKeysOf(references: string, inReplyTo: string): readonly string[] {
  if (references === '' && inReplyTo === '') return [];
  const listed = idsIn(references);
  const ids = listed.length > 0 ? listed : idsIn(inReplyTo).slice(0, 1);
  if (ids.length > referencesMax) ids.splice(1, ids.length - referencesMax);
  return ids.map(messageIdKey);
}

function idsIn(field: string): string[] {
  const ids = (field.match(/<[^<>]*>/g) ?? []).map((id) => id.slice(1, -1)).filter((id) => id.trim() !== '');
  // Some clients omit the brackets.
  return ids.length === 0 && /^[^\s@<>]+@[^\s@<>]+$/.test(field.trim()) ? [field.trim()] : ids;
}
