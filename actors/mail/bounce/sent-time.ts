/** Reads from a report when the message that it returns was sent. Anyone can forge that. Pure, bounded, and never throws. */
import { timeOfId } from '../../../runtime/base/ids.ts';
import { reportParts, valueOf, valuesOf } from './report-parts.ts';
import { isFailureNotice } from './report-signs.ts';

export interface SentTime {
  readonly atMs: number;
  /** True if it is the time of a mail id. Otherwise it is the Date field, and another server may have sent the message. */
  readonly isOfMailId: boolean;
}

const searchedBytesMax = 64 * 1024;
const mailId = / id (0[\da-hjkmnp-tv-z]{25})(?:[ ;]|$)/;
const submission = / with (?:\w*SMTPS?A|HTTPS?) id |\(Ringpost, from /;

export function sentTimeOf(report: Uint8Array, reversePath: string): SentTime | null {
  const parts = reportParts(report);
  // A postmaster can be a person who passes on an old message.
  if (reversePath !== '' && parts.status === null && !isFailureNotice(parts)) return null;

  const { returned } = parts;
  const quoted = valuesOf(returned, 'received');
  const hops = (quoted.length > 0 ? quoted : looseHopsOf(report)).filter((value) => mailId.test(value));
  // A later server can be Ringpost too, and a redirected message keeps the fields of its first delivery.
  const hop = hops.find((value) => submission.test(value)) ?? hops.at(-1);
  if (hop !== undefined) return { atMs: timeOfId(mailId.exec(hop)![1]!), isOfMailId: true };

  const atMs = Date.parse(valueOf(returned, 'resent-date') || valueOf(returned, 'date'));
  return Number.isNaN(atMs) ? null : { atMs, isOfMailId: false };
}

/** Finds the Received fields in a report that indents the quoted header, or has a broken MIME structure. */
function looseHopsOf(report: Uint8Array): string[] {
  const text = Buffer.from(report.subarray(0, searchedBytesMax)).toString('latin1');
  const body = text.slice(text.search(/\n\r?\n|$/)).replaceAll(/[\s>]+/g, ' ');
  return body.match(/ received:[^;]{0,600}/gi) ?? [];
}
