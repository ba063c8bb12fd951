/** The message that carries a report (RFC 9990 "Email", RFC 8460 §5.3). */
import { formatDate } from '../../../mail/received.ts';
import type { DueReport } from '../../report-outbox/protocol.ts';
import { contactOf, reportIdOf, secondsOf, uniqueIdOf } from './identity.ts';

const formats = {
  dmarc: { name: 'DMARC aggregate', container: 'multipart/mixed', media: 'application/gzip', extension: 'xml.gz' },
  tls: {
    name: 'TLS',
    container: 'multipart/report; report-type="tlsrpt"',
    media: 'application/tlsrpt+gzip',
    extension: 'json.gz',
  },
} as const;

export function reportMessage(report: DueReport, gzipped: Buffer, to: string, nowMs: number): Uint8Array<ArrayBuffer> {
  const { type, domain, submitter } = report;
  const { name, container, media, extension } = formats[type];
  const { begin, end } = secondsOf(report);
  const boundary = `=_${uniqueIdOf(report)}`;
  const lines = [
    `From: <${contactOf(report)}>`,
    `To: <${to}>`,
    `Subject: Report Domain: ${domain}`,
    ` Submitter: ${submitter}`,
    ` Report-ID: <${reportIdOf(report)}>`,
    `Date: ${formatDate(nowMs)}`,
    `Message-ID: <${reportIdOf(report)}>`,
    ...(type === 'tls' ? [`TLS-Report-Domain: ${domain}`, `TLS-Report-Submitter: ${submitter}`] : []),
    'Auto-Submitted: auto-generated',
    'MIME-Version: 1.0',
    `Content-Type: ${container};`,
    ` boundary="${boundary}"`,
    '',
    `--${boundary}`,
    'Content-Type: text/plain; charset=us-ascii',
    '',
    `This is a ${name} report from ${submitter} for ${domain}.`,
    `--${boundary}`,
    `Content-Type: ${media}`,
    'Content-Transfer-Encoding: base64',
    'Content-Disposition: attachment;',
    ` filename="${submitter}!${domain}!${begin}!${end}!${uniqueIdOf(report)}.${extension}"`,
    '',
    ...(gzipped.toString('base64').match(/.{1,76}/g) ?? []),
    `--${boundary}--`,
    '',
  ];
  return new TextEncoder().encode(lines.join('\r\n'));
}
