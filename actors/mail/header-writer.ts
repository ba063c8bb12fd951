/**
 * Writes header fields from the forms of JMAP (RFC 8621 §4.1.2), so that `header-forms.ts` reads the same values.
 *
 * No value can end its field or add another: text is encoded, and `fieldOf` refuses any other line break.
 */
import { domainToASCII } from 'node:url';
import { type AddressGroup, type EmailAddress, quoted } from './header-forms.ts';
import { extendedParameter, toEncodedWords } from './transfer-encoding.ts';

/** RFC 5322 §2.1.1 */
const lineBytesMax = 998;
const foldedLineMax = 78;

/** Returns the field with its CRLF, or null if the value has a control character, a line that is not folded, or too long a line. */
export function fieldOf(name: string, value: string): string | null {
  const field = `${name}:${/^\s|^$/.test(value) ? '' : ' '}${value}`;
  const isValid = (line: string, at: number): boolean =>
    !/[^\P{Cc}\t]/u.test(line) && (at === 0 || /^[ \t]+[^ \t]/.test(line)) && Buffer.byteLength(line) <= lineBytesMax;
  return field.isWellFormed() && field.split('\r\n').every(isValid) ? `${field}\r\n` : null;
}

/** As `fieldOf`, for a value in one line. It is folded before spaces. */
export function foldedFieldOf(name: string, value: string): string | null {
  if (/[\r\n]/.test(value)) return null;
  let room = foldedLineMax - name.length - 1;
  const pieces = ` ${value}`.split(/(?<=[^ \t\\])(?= [^ \t])/).map((piece, at) => {
    const isFolded = at > 0 && piece.length > room;
    room = (isFolded ? foldedLineMax : room) - piece.length;
    return isFolded ? `\r\n${piece}` : piece;
  });
  return fieldOf(name, pieces.join(''));
}

const oneLine = (text: string): string => text.toWellFormed().replace(/[^\P{Cc}\t]+/gu, ' ');

const needsEncoding = (text: string): boolean => /[^ -~]|^ | $|  |\\ |[^ ]{200}/.test(text) || text.includes('=?');

export function formatText(given: string): string {
  const text = oneLine(given);
  return needsEncoding(text) ? toEncodedWords(text) : text;
}

function formatPhrase(given: string): string {
  const text = oneLine(given).trim();
  return needsEncoding(text) ? toEncodedWords(text) : quoted(text);
}

const atoms = /^[^\0- "(),:;<>@[\\\]]+$/;

/** The unfinished address of a draft is quoted, so that it stays one address. */
function formatAddress(email: string): string {
  const [, local = email, domain] = /^(.*)@([^\s"(),:;<>@[\\\]]+|\[[\w:.]+\])$/s.exec(email) ?? [];
  const written = atoms.test(local) || /^"(?:[^"\\]|\\.)*"$/.test(local) || email === '' ? local : quoted(local);
  if (domain === undefined) return written;
  // With A-labels, only a local part can need SMTPUTF8.
  return `${written}@${(/[^ -~]/.test(domain) && !/\p{Cc}/u.test(domain) && domainToASCII(domain)) || domain}`;
}

export function formatAddresses(addresses: readonly EmailAddress[]): string {
  const format = ({ name, email }: EmailAddress): string => {
    const address = formatAddress(email.trim());
    if (name?.trim()) return `${formatPhrase(name)} <${address}>`;
    return /^[\w.+-]+@[\w.-]+$/.test(address) ? address : `<${address}>`;
  };
  return addresses.map(format).join(', ');
}

export function formatGroups(groups: readonly AddressGroup[]): string {
  const format = ({ name, addresses }: AddressGroup): string =>
    // RFC 2047 §5: white space separates an encoded word from the colon.
    name === null
      ? formatAddresses(addresses)
      : `${formatPhrase(name).replace(/\?=$/, '?= ')}: ${formatAddresses(addresses)};`;
  return groups
    .map(format)
    .filter((text) => text !== '')
    .join(', ');
}

/** RFC 5322 §3.3, in the zone of the argument. @param date a valid date-time of RFC 3339 */
export function formatZonedDate(date: string): string {
  const zone = date.endsWith('Z') ? '+0000' : date.slice(-6).replace(':', '');
  return new Date(`${date.slice(0, 19)}Z`).toUTCString().replace('GMT', zone);
}

/** Returns a parameter of Content-Type or Content-Disposition, with its semicolon and on a line of its own if it is long. */
export function formatParameter(name: string, given: string): string {
  const value = oneLine(given);
  if (/^[\w.+-]{1,30}$/.test(value)) return `; ${name}=${value}`;
  return /^[ -~]{0,200}$/.test(value) && !value.includes('=?')
    ? `;\r\n ${name}=${quoted(value)}`
    : extendedParameter(name, value);
}
