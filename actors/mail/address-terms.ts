/** The terms under which the index of references lists an address (`ActorKind.indexedRows`). They are stored, so they never change. */
import { unescape } from 'node:querystring';
import { domainOfAddress } from './address.ts';

/** Returns the term to search for. @param name an address in any spelling, a domain, or an id */
export function termOf(name: string): string {
  const at = name.lastIndexOf('@');
  if (at < 0) return name;
  const local = name.slice(0, at).replace(/["\\]/g, '');
  return `${local.toLowerCase().normalize('NFC')}@${domainOfAddress(name)}`;
}

/** Returns the address, its domain, and each address of which it could be a subaddress, because a domain can change its separator. */
export function addressTerms(address: string): string[] {
  const term = termOf(address);
  const at = term.lastIndexOf('@');
  const ends = ['-', '+', '=', '_', '#', '.'].map((separator) => term.indexOf(separator, 1));
  const bases = ends.filter((end) => end > 0 && end < at).map((end) => term.slice(0, end) + term.slice(at));
  return [term, term.slice(at + 1), ...bases];
}

/** More than the index keeps of one row, which then matches every search. */
const wordsMax = 500;

/** Returns the words of a text that look like addresses, also in a folder path or a mailto URI. */
export function addressWords(text: string): string[] {
  const words = [...new Set([text, unescape(text)])]
    .flatMap((form) =>
      form
        .replaceAll('\\"', '')
        .toLowerCase()
        .split(/[\s"<>(),;:]/),
    )
    .filter((word) => word.includes('@'))
    // These characters divide a path or a URI, but a local part may have them too.
    .flatMap((word) => [word.replace(/(@[^/?&]*)[^]*/, '$1'), ...word.split(/[?&](?:to|b?cc)=|[/?&]/)]);
  return [...new Set(words.filter((word) => word.includes('@') && word.length <= 320))].slice(0, wordsMax);
}
