/**
 * The trace lines that final delivery prepends to a message (RFC 5321 §4.4). Each ends with CRLF.
 *
 * Control characters and brackets are removed from client input, so a client cannot break a line or add a field.
 */
import { isIPv6 } from 'node:net';

export interface Reception {
  /** As in EHLO. */
  readonly heloName: string;
  /** IP address of the client, without brackets. */
  readonly clientAddress: string;
  /** Name that the DNS gives to that address, where it was asked and confirmed. */
  readonly clientHost: string | null;
  /** RFC 3848 and RFC 6531 §4.3: SMTP, ESMTP, ESMTPS, ESMTPSA, UTF8SMTPS, LMTP … */
  readonly protocol: string;
  readonly mailId: string;
  /** As in RCPT TO; null where naming it would tell one recipient of another (RFC 5321 §7.6). */
  readonly recipient: string | null;
  /** e.g. `{ protocol: 'TLSv1.3', cipher: 'TLS_AES_256_GCM_SHA384' }` */
  readonly tls: { readonly protocol: string; readonly cipher: string } | null;
  /** Name of this node. */
  readonly hostname: string;
  readonly nowMs: number;
}

/** @param reversePath without angle brackets; '' is the null path */
export function returnPathLine(reversePath: string): string {
  return `Return-Path: <${inBrackets(reversePath)}>\r\n`;
}

/** RFC 9228. */
export function deliveredToLine(recipient: string): string {
  return `Delivered-To: ${inBrackets(recipient)}\r\n`;
}

export function receivedLine(reception: Reception): string {
  const { tls, recipient } = reception;
  const host = reception.clientHost === null ? '' : `${word(reception.clientHost)} `;
  let lines = `Received: from ${word(reception.heloName)} (${host}${addressLiteralOf(reception.clientAddress)})`;
  if (tls !== null) lines += `\r\n\t(using ${word(tls.protocol)} with cipher ${word(tls.cipher)})`;
  lines += `\r\n\tby ${word(reception.hostname)} with ${word(reception.protocol)} id ${word(reception.mailId)}`;
  if (recipient !== null) lines += `\r\n\tfor <${inBrackets(recipient)}>`;
  return `${lines};\r\n\t${formatDate(reception.nowMs)}\r\n`;
}

export interface LocalReception extends Pick<Reception, 'mailId' | 'recipient' | 'hostname' | 'nowMs'> {
  /** The Unix user that submitted the message, if known. */
  readonly user: { readonly uid: number; readonly name: string | null } | null;
}

/** The Received line for a program on this machine. "from userid" is the wording that Postfix uses. */
export function localReceivedLine({ user, hostname, mailId, recipient, nowMs }: LocalReception): string {
  const name = user?.name == null ? '' : ` ${word(user.name)}`;
  const origin = user === null ? 'an unidentified local user' : `userid ${user.uid}${name}`;
  const lines = [`Received: by ${word(hostname)} (Ringpost, from ${origin})`, `id ${word(mailId)}`];
  if (recipient !== null) lines.push(`for <${inBrackets(recipient)}>`);
  return `${lines.join('\r\n\t')};\r\n\t${formatDate(nowMs)}\r\n`;
}

/** RFC 5322 §3.3, in UTC: `Tue, 03 Nov 2026 14:03:07 +0000`. */
export function formatDate(ms: number): string {
  const second = Math.floor(ms / 1000);
  if (second !== lastSecond) {
    lastDate = new Date(second * 1000).toUTCString().replace('GMT', '+0000');
    lastSecond = second;
  }
  return lastDate;
}

/** Said again for all mails of one second. */
let lastSecond = Number.NaN;
let lastDate = '';

/** RFC 5321 §4.1.3 */
function addressLiteralOf(ip: string): string {
  return ip.includes(':') && isIPv6(ip) ? `[IPv6:${ip}]` : `[${word(ip)}]`;
}

/** One ASCII word that a comment or a clause can hold, at most 255 characters. */
function word(text: string): string {
  if (text.length <= 255 && /^[\w.-]+$/.test(text)) return text;
  const clean = text.replace(/(?:[^!-~]|[()<>\\";,])+/g, '_').slice(0, 255);
  return clean === '' ? 'unknown' : clean;
}

/** More than any accepted address, and less than a header line (RFC 5322 §2.1.1). */
const pathCharactersMax = 960;

/** Quoted local parts may hold spaces and brackets; a control would have been refused by `parseAddress`. */
function inBrackets(path: string): string {
  return path.replace(/\p{Cc}+/gu, '').slice(0, pathCharactersMax);
}
