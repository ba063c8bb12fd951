/**
 * Recognises the documents in which this version would find more than the version that has indexed them. It reads only the index.
 *
 * After a change to the reading of messages, raise `textVersion`, and add the signs of the affected mail here.
 */
import { gapWord, smallBytesMax, versionWord } from './gaps.ts';
import type { TextField } from './index-types.ts';
import type { SegmentReader } from './segment/reader.ts';
import { unspacedStarts } from './wrapped-words.ts';

/** The kept text is enough to bring a document with only `wraps` up to date. */
export type Outdated = 'parts' | 'wraps';

const wholeWords = (list: string): string[] => list.split(/\s+/).map((word) => ` ${word} `);

/** Text in another charset nearly always has one of these if it is read as Windows-1252. */
const garbled = Array.from('ðþ÷¤¦¬ƒ\u2044\ufffd');

/** A term counts if a field has all its words. The field `header` has the media types of all parts, and `attachment` the names. */
const signs: Readonly<Record<TextField, readonly string[]>> = {
  header: [
    ...wholeWords(`pdf msword officedocument opendocument vnd.ms rtf application/ms-tnef pkcs7-mime.p7m pkcs7-mime.smime-type
    application/octet application/download application/unknown application/xml application/json application/csv
    application/ics message/rfc822.base64 text/calendar text/enriched text/richtext delsp=yes
    message/rfc822.quoted-printable message/partial.number`),
    ...garbled,
  ],
  attachment: [
    ...['.doc', '.dot', '.xl', '.pp', '.od', '.fod'],
    ...wholeWords('pdf ott ots otp rtf eml msg mht mhtml csv tsv txt log md ics vcf htm html xml json winmail p7m'),
    gapWord('unknownEncoding'),
  ],
  content: [
    ...wholeWords('begin.600 begin.640 begin.644 begin.660 begin.664 begin.666 begin.700 begin.755 begin.777'),
    // A multipart with a wrong boundary was read as one text.
    ' content-transfer-encoding ',
    ...garbled,
  ],
};

/** Returns the outdated documents by their positions in the segment. */
export async function outdatedDocuments(reader: SegmentReader): Promise<Map<number, Outdated>> {
  const found = new Map<number, Outdated>();
  const current = (await reader.find('attachment', versionWord)).positions;
  if (current.length === reader.ids.length) return found;

  for (const at of await reader.findBytes('content', unspacedStarts)) found.set(at, 'wraps');
  for (const field of Object.keys(signs) as TextField[]) {
    for (const term of signs[field])
      for (const at of (await reader.find(field, term)).positions) found.set(at, 'parts');
  }

  // A photo beside HTML that does not show it is a file.
  const sizes = await reader.numbers('size');
  const hasAttachment = await reader.numbers('hasAttachment');
  for (const at of (await reader.find('header', ' multipart/related image/jp')).positions)
    if (hasAttachment[at] === 0 && sizes[at]! > 2 * smallBytesMax) found.set(at, 'parts');

  for (const at of current) found.delete(at);
  return found;
}
