/**
 * The media type and the name of a file whose labels are missing or wrong.
 *
 * No file is ever given a type that a browser would run, such as HTML, SVG, XML or JavaScript.
 */
import { fileNameOf } from './body-lists.ts';
import type { Part } from './structure.ts';

const office = 'application/vnd.openxmlformats-officedocument';
const openDocument = 'application/vnd.oasis.opendocument';

/** The first ending of a type is its usual one. */
const typesByEnding: ReadonlyMap<string, string> = new Map(
  Object.entries({
    pdf: 'application/pdf',
    rtf: 'application/rtf',
    doc: 'application/msword',
    xls: 'application/vnd.ms-excel',
    ppt: 'application/vnd.ms-powerpoint',
    docx: `${office}.wordprocessingml.document`,
    xlsx: `${office}.spreadsheetml.sheet`,
    pptx: `${office}.presentationml.presentation`,
    odt: `${openDocument}.text`,
    ods: `${openDocument}.spreadsheet`,
    odp: `${openDocument}.presentation`,
    zip: 'application/zip',
    gz: 'application/gzip',
    png: 'image/png',
    jpg: 'image/jpeg',
    jpeg: 'image/jpeg',
    jfif: 'image/jpeg',
    gif: 'image/gif',
    webp: 'image/webp',
    avif: 'image/avif',
    bmp: 'image/bmp',
    tif: 'image/tiff',
    tiff: 'image/tiff',
    heic: 'image/heic',
    mp3: 'audio/mpeg',
    m4a: 'audio/mp4',
    wav: 'audio/wav',
    ogg: 'audio/ogg',
    mp4: 'video/mp4',
    mov: 'video/quicktime',
    txt: 'text/plain',
    log: 'text/plain',
    csv: 'text/csv',
    md: 'text/markdown',
    ics: 'text/calendar',
    vcf: 'text/vcard',
    eml: 'message/rfc822',
  }),
);

const endingsByType: ReadonlyMap<string, string> = new Map([
  ...[...typesByEnding].toReversed().map(([ending, type]) => [type, ending] as const),
  ...Object.entries({
    'text/html': 'html',
    'text/xml': 'xml',
    'text/rtf': 'rtf',
    'image/svg+xml': 'svg',
    'message/global': 'eml',
    'application/xml': 'xml',
    'application/json': 'json',
    'application/tar': 'tar',
    'application/7z-compressed': '7z',
    'application/ms-tnef': 'dat',
    'application/pkcs7-mime': 'p7m',
    'application/pkcs7-signature': 'p7s',
    'application/pgp-signature': 'asc',
    'application/pgp-keys': 'asc',
  }),
]);

const activeTypesByEnding: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    htm: ['text/html'],
    html: ['text/html'],
    shtml: ['text/html'],
    xhtml: ['application/xhtml+xml'],
    svg: ['image/svg+xml'],
    xml: ['application/xml', 'text/xml'],
    js: ['text/javascript', 'application/javascript'],
  }),
);

const aliases: ReadonlyMap<string, string> = new Map([
  ['image/jpg', 'image/jpeg'],
  ['image/pjpeg', 'image/jpeg'],
  ['image/x-png', 'image/png'],
  ['image/x-ms-bmp', 'image/bmp'],
  ['application/x-pdf', 'application/pdf'],
  ['application/x-zip-compressed', 'application/zip'],
  ['application/ics', 'text/calendar'],
]);

const signatures: readonly (readonly [pattern: RegExp, type: string])[] = [
  [/^%PDF-/, 'application/pdf'],
  [/^\x89PNG\r\n/, 'image/png'],
  [/^\xff\xd8\xff/, 'image/jpeg'],
  [/^GIF8[79]a/, 'image/gif'],
  [/^RIFF.{4}WEBP/s, 'image/webp'],
  [/^\{\\rtf/, 'application/rtf'],
  [/^x\x9f>"/, 'application/ms-tnef'],
  [/^BEGIN:VCALENDAR/i, 'text/calendar'],
  [/^BEGIN:VCARD/i, 'text/vcard'],
];

export const mediaTypeOf = ({ type, subtype }: Part): string => `${type}/${subtype}`;

/** The lower-case ending of a name, or ''. The last number of "Invoice 1.3.2026" is not an ending. */
export const endingOf = (name: string | null): string =>
  /\.(?!\d+$)([a-z\d-]{1,12})$/i.exec(name ?? '')?.[1]!.toLowerCase() ?? '';

/** True if the type says nothing about the content. */
export const isUntyped = ({ type, subtype }: Part): boolean =>
  type !== 'text' && /^(?:x-)?(?:octet-?stream|binary|unknown|(?:force-)?download|\*)$/.test(subtype);

/** True for a format that every browser shows, and that runs no script. */
export const isPicture = ({ type, subtype }: Part): boolean =>
  type === 'image' && /^(?:png|jpeg|gif|webp|avif|bmp)$/.test(subtype);

/** Returns the type that the name gives, unless the declared one is at least as credible. */
export function typeByName(part: Part): string {
  const declared = aliases.get(mediaTypeOf(part)) ?? mediaTypeOf(part);
  const named = typesByEnding.get(endingOf(fileNameOf(part)));
  if (named === undefined || part.type === 'message') return declared;
  if (isUntyped(part)) return named;
  if (/^(?:image|audio|video)$/.test(part.type)) return named.startsWith('application/') ? named : declared;
  if (part.type !== 'text')
    return named === 'text/plain' || /tnef|pkcs7|pgp|applefile/.test(declared) ? declared : named;

  const isCredible = part.encoding === 'base64' || /^(?:text|message)\//.test(named);
  return part.subtype === 'plain' && isCredible ? named : declared;
}

/** The types that a name suggests and that a browser would run. They are for comparing, never for serving. */
export const activeTypesOf = (name: string): readonly string[] => activeTypesByEnding.get(endingOf(name)) ?? [];

/** @param start the first bytes of the content, one character each */
export const typeBySignature = (start: string): string | undefined =>
  signatures.find(([pattern]) => pattern.test(start))?.[1];

/** Returns the name under which a part is offered. It has an ending if the type has a known one. */
export function offeredNameOf(part: Part): string {
  const name = fileNameOf(part);
  const type = mediaTypeOf(part).replace('/x-', '/');
  const ending = endingsByType.get(type) ?? (part.type === 'text' || part.type === 'message' ? 'txt' : null);
  if (name === null) {
    const stem = ending === 'eml' ? 'message' : ending === 'ics' ? 'invitation' : 'attachment';
    return ending === null ? stem : `${stem}.${ending}`;
  }

  // A text such as "Makefile" needs no ending. A message is often named after its subject, which may end in anything.
  const isComplete = ending === 'eml' ? endingOf(name) === 'eml' : ending === 'txt' || endingOf(name) !== '';
  return ending === null || isComplete ? name : `${name}.${ending}`;
}
