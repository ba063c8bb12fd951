/** Turns the path of MAIL or RCPT into the address that is stored and sent on, which is always well-formed. */
import { isIPv4 } from 'node:net';
import { OperationError } from '../../../runtime/base/errors.ts';
import { type Address, conformantAddress, parseSender } from '../../mail/address.ts';
import type { Dialogue } from './dialogue.ts';

export interface EnvelopeAddress {
  /** As the client wrote it, but with a domain, and with quotes where RFC 5321 §4.1.2 requires them. */
  readonly text: string;
  readonly address: Address;
}

/**
 * A path without a domain gets the domain of the account (RFC 6409 §4.2), or else the name of this host.
 * @throws {OperationError} as `parseSender`
 */
export function envelopeAddress({ account, edge }: Dialogue, path: string): EnvelopeAddress {
  const qualified = path.includes('@')
    ? path
    : `${path}@${account === null ? edge.hostname : parseSender(account.facts.address).domain}`;
  const address = parseSender(qualified);
  if (address.normalised === qualified) return { text: qualified, address };
  const text = conformantAddress(qualified, address);
  // The case of the domain is kept: the reverse-path is part of the fingerprint that detects a resend.
  return { text: text.toLowerCase() === qualified.toLowerCase() ? qualified : text, address };
}

/** Returns the reverse-path, '' for the null path, or null if `path` is not an address. */
export function reversePathOf(dialogue: Dialogue, path: string): string | null {
  // Some servers send bounces from this name instead of the null path.
  if (path === '' || (!path.includes('@') && path.toUpperCase() === 'MAILER-DAEMON')) return '';
  try {
    return envelopeAddress(dialogue, path).text;
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return error.code === 'addressLiteral' ? withLiteral(path) : null;
  }
}

/** RFC 5321 §4.1.3: a sender may be known by its IP address only. Nothing is resolved or sent there. */
function withLiteral(path: string): string | null {
  const at = path.lastIndexOf('@');
  const host = path.slice(at + 1);
  if (!/^[\w.:[\]-]{1,255}$/.test(host)) return null;
  const standIn = '@literal.invalid';
  try {
    const local = conformantAddress(path.slice(0, at) + standIn).slice(0, -standIn.length);
    return isIPv4(host) ? `${local}@[${host}]` : `${local}@${host}`;
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}
