/**
 * Renames the Authentication-Results fields of an inbound message that claim to come from this cluster (RFC 8601 §5).
 *
 * No other byte changes, so a signature breaks only if it covers such a field. Signatures are verified before the change.
 */
import { domainToUnicode } from 'node:url';
import { asUtf8, fieldsNamed, withoutComments } from './header-text.ts';

const fieldName = 'Authentication-Results';
/** As long as `fieldName`, so that it can be written in place. */
const neutralName = 'X-Claimed-Auth-Results';
const plainIdentifier = /^[ \t]*([a-z0-9][a-z0-9.-]*)[ \t]*;/i;
/** An identifier that has not ended by then is padded to hide it. */
const identifierCharactersMax = 512;

export function hasResultsField(header: string): boolean {
  return fieldsNamed(header, fieldName).next().done !== true;
}

/**
 * Returns a changed copy, or null if no field is forged.
 * @param ownNames the host names of all nodes. Null if they are unknown, which renames every field.
 */
export function withoutForgedResults(
  message: Buffer,
  header: string,
  ownNames: readonly string[] | null,
): Uint8Array<ArrayBuffer> | null {
  const spellings = ownNames?.flatMap((name) => [name, domainToUnicode(name) || name]).map(simplified);
  let copy: Buffer<ArrayBuffer> | null = null;
  for (const { at, value } of fieldsNamed(header, fieldName)) {
    if (spellings !== undefined && !bearsName(value, spellings)) continue;
    copy ??= Buffer.from(message);
    copy.write(neutralName, at, 'latin1');
  }
  return copy;
}

function bearsName(value: string, names: readonly string[]): boolean {
  const start = value.slice(0, identifierCharactersMax);
  const plain = plainIdentifier.exec(start)?.[1];
  if (plain !== undefined) return names.includes(simplified(plain));
  // Readers disagree about anything else, so it is enough that one of them could find our name.
  const text = asUtf8(start);
  return [text, withoutComments(text)].some((reading) => {
    const end = reading.indexOf(';');
    if (end < 0 && value.length > start.length) return true;
    const identifier = simplified(end < 0 ? reading : reading.slice(0, end));
    return identifier.includes('=?') || names.some((name) => identifier.includes(name));
  });
}

/** Removes the differences that a reader may ignore: case, quoting, folds, invisible characters and Unicode variants. */
function simplified(text: string): string {
  return text
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll('\u3002', '.')
    .replaceAll(/[\s"\\\p{C}\p{DI}]/gu, '')
    .replace(/\.+$/, '');
}
