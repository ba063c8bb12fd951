/**
 * Rewrites a UTF-8 header in ASCII, for a server without SMTPUTF8. Pure.
 *
 * Without this, one non-ASCII address in To or Cc would bounce the message for every recipient at such a server.
 * Such an address becomes the name of an empty group, as in RFC 6857 §3.1.8, so readers still see it.
 * Leaves to others: deciding whose mail may be rewritten, and signing it again (`mail-content.ts`).
 */
import { isAscii, isUtf8 } from 'node:buffer';
import { domainToASCII } from 'node:url';
import { addressList } from '../../mail/address-list.ts';
import { headerFields } from '../../mail/header-fields.ts';
import { toEncodedWords } from '../../mail/transfer-encoding.ts';
import { isInternational } from './command-lines.ts';
import { mailboxesOf } from './library.ts';

const recipientFields = /^(?:resent-)?(?:to|cc|bcc)$/;
/** These must keep a usable address. */
const authorFields = /^(?:(?:resent-)?(?:from|sender)|reply-to|disposition-notification-to)$/;
const textFields = /^(?:subject|comments|organization|thread-topic|user-agent|content-description|x-.*)$/;

/** @returns whole header lines, or null when a field has no ASCII form that means the same */
export function asciiHeader(header: Buffer): Buffer | null {
  const lines: Buffer[] = [];
  for (const { name, from, valueFrom, to } of headerFields(header).fields) {
    const field = header.subarray(from, to);
    if (isAscii(field)) {
      lines.push(field);
      continue;
    }
    const text = header.toString('utf8', valueFrom, to).replaceAll('\r\n', '').trim();
    const value = isUtf8(field) ? asciiValue(name, text) : null;
    if (value === null || isInternational(value)) return null;
    lines.push(header.subarray(from, valueFrom), Buffer.from(` ${value}\r\n`));
  }
  return Buffer.concat(lines);
}

function asciiValue(name: string, text: string): string | null {
  // An encoded word that is already there would be shown undecoded.
  if (textFields.test(name)) return text.includes('=?') ? null : words(text);
  if (name === 'received') return text.replace(/\sfor <[^<>]*>/, '');
  if (!recipientFields.test(name) && !authorFields.test(name)) return null;
  const lenient = mailboxesOf(text);
  // The result is signed, so it must name the authors that were checked at submission.
  const checked = authorFields.test(name) ? addressList(text) : null;
  if (checked !== null && checked.join('\n') !== lenient.map(({ address }) => address).join('\n')) return null;
  const mailboxes = lenient.map(({ name: displayName, address }) => {
    const at = address.lastIndexOf('@');
    const domain = address.slice(at + 1);
    const plain = address.slice(0, at + 1) + (isInternational(domain) ? domainToASCII(domain) || domain : domain);
    if (at > 0 && !isInternational(plain)) return `${phrase(displayName)}<${plain}>`;
    return authorFields.test(name) ? null : `${words(`${displayName} ${address}`.trim())} :;`;
  });
  return mailboxes.length === 0 || mailboxes.includes(null) ? null : mailboxes.join(',\r\n ');
}

const words = (text: string): string => toEncodedWords(text).replaceAll(' ', '\r\n ');

function phrase(name: string): string {
  if (name === '') return '';
  if (isInternational(name)) return `${words(name)} `;
  // Atoms, which include encoded words, must stay unquoted.
  return /^[\w !#$%&'*+/=?^`{|}~-]+$/.test(name) ? `${name} ` : `"${name.replace(/["\\]/g, '\\$&')}" `;
}
