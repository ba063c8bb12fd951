/**
 * Converts `winmail.dat` into a MIME entity: its body, pictures, files, attached messages and meeting.
 *
 * It never throws. Attached messages nest at most 5 deep, and `filesMax` bounds the parts of all of them together.
 */
import { bufferOf, documentText } from '../../charsets.ts';
import type { EmailAddress } from '../../header-forms.ts';
import { foldedFieldOf, formatAddresses, formatText, formatZonedDate } from '../../header-writer.ts';
import type { Entity } from '../write-entity.ts';
import { expandRtf } from './compressed-rtf.ts';
import { type ContainedFile, entityBytes, fileLeaf, filesMax, grouped, textLeaf } from './entities.ts';
import { oleFile } from './ole-object.ts';
import { authorOf, itemOf, recipientsOf } from './outlook-items.ts';
import { readRtf } from './rtf.ts';
import { ids, newAllowance, type Properties, readTnef, type TnefMessage } from './tnef-reader.ts';

export interface UnpackedTnef {
  readonly entity: Uint8Array;
  /** If false, the entity may lack something, so the container must stay available as a file. */
  readonly isComplete: boolean;
  /** True if a limit was reached, so Outlook may show further files. */
  readonly isCut: boolean;
}

/**
 * Returns null if the bytes are not TNEF, or too damaged to give anything.
 * @param from the author of the enclosing message, whom Outlook often does not repeat in the container
 */
export function unpackTnef(bytes: Uint8Array, from: EmailAddress | null = null): UnpackedTnef | null {
  const converter = new Converter();
  const message = readTnef(bufferOf(bytes), converter.allowance);
  if (message === null) return null;

  const parts = converter.partsOf(message, 0, from);
  const { isComplete } = converter;
  const isCut = converter.allowance.isExceeded || converter.allowance.damaged <= 0;
  if (parts.length === 0 && !isComplete && !isCut) return null;
  return { entity: entityBytes(grouped('mixed', parts)), isComplete, isCut };
}

const depthMax = 5;
/** The texts, multiparts and meeting of an attached message. */
const partsPerMessage = 6;
/** Expanded, for all messages together. */
const rtfBytesMax = 16 * 1024 * 1024;

interface Body {
  readonly plain: string | null;
  readonly html: string | null;
  readonly files: readonly ContainedFile[];
}

class Converter {
  readonly allowance = newAllowance();
  isComplete = true;
  #filesLeft = filesMax;
  #rtfBytesLeft = rtfBytesMax;

  partsOf(message: TnefMessage, depth: number, from: EmailAddress | null = null): readonly Entity[] {
    if (!message.isComplete) this.isComplete = false;

    // [MS-OXOSMIME]: a signed message is its only attachment, complete with a header.
    const signed = message.attachments.length === 1 ? signedEntityOf(message.attachments[0]!) : null;
    const { plain, html, files: bodyFiles } = this.#bodyOf(message);
    if (signed !== null) {
      if (plain !== null || html !== null || bodyFiles.length > 0) this.isComplete = false;
      return [signed];
    }

    const files = [
      ...message.attachments.flatMap((attachment) => (this.#takeRoom() && this.#fileOf(attachment, depth)) || []),
      ...bodyFiles.filter(() => this.#takeRoom()),
    ];

    // The view decides which of these the HTML really shows.
    const isRelated = ({ cid, location }: ContainedFile): boolean => html !== null && Boolean(cid ?? location);
    const versions = plain === null ? [] : [textLeaf('plain', plain)];
    if (html !== null)
      versions.push(grouped('related', [textLeaf('html', html), ...files.filter(isRelated).map(fileLeaf)]));

    const item = itemOf(message, from);
    return [
      ...(versions.length === 0 ? [] : [grouped('alternative', versions)]),
      ...(item === null ? [] : [item]),
      ...files.filter((file) => !isRelated(file)).map(fileLeaf),
    ];
  }

  #takeRoom(): boolean {
    if (this.#filesLeft-- > 0) return true;
    this.allowance.isExceeded = true;
    this.isComplete = false;
    return false;
  }

  #bodyOf({ properties, codePage }: TnefMessage): Body {
    const plain = properties.text(ids.plainBody, Infinity);
    const html = htmlOf(properties);
    const compressed = properties.bytes(ids.rtfBody);
    if (html !== null || compressed === null) return { plain, html, files: [] };

    const bytes = expandRtf(compressed, this.#rtfBytesLeft);
    const rtf = bytes === null ? null : readRtf(bytes, codePage);
    this.#rtfBytesLeft -= bytes?.length ?? 0;
    if (!rtf?.isComplete) this.isComplete = false;
    if (bytes === null || rtf === null) return { plain, html, files: [] };

    const text = rtf.text.trim() === '' ? null : rtf.text;
    if (rtf.isHtml) return { plain, html: text, files: [] };

    const files: ContainedFile[] = rtf.pictures.map((picture) => ({ ...picture, name: null }));
    if (rtf.hasObjects) files.push({ bytes, name: 'message.rtf', type: 'application/rtf' });
    // The plain body may be shortened, or limited to one code page.
    return { plain: rtf.isComplete ? (text ?? plain) : (plain ?? text), html, files };
  }

  #fileOf(attachment: Properties, depth: number): ContainedFile | null {
    const bytes = attachment.bytes(ids.data);
    // A MAPI string ends at its first NUL.
    const names = [ids.fileName, ids.shortFileName, ids.displayName].map(
      (id) => attachment.text(id)?.split('\0', 1)[0],
    );
    const name = names.find(Boolean) ?? null;
    if (bytes === null) {
      this.isComplete = false;
      // A link to a file on a server has only a path.
      const path = attachment.text(ids.linkedPath);
      return path === null ? null : { bytes: Buffer.from(path), name: `${name ?? 'link'}.txt`, type: 'text/plain' };
    }

    if (attachment.is(ids.data, 'object') && depth >= depthMax) this.allowance.isExceeded = true;
    const message = attachment.is(ids.data, 'object') && depth < depthMax ? readTnef(bytes, this.allowance) : null;
    if (message !== null) {
      this.#filesLeft -= partsPerMessage;
      const entity = grouped('mixed', this.partsOf(message, depth + 1));
      const header = headerOf(message, name) + entity.header;
      const title = (message.properties.text(ids.subject) ?? name ?? 'message').replace(/[/\\]/g, '-');
      return { bytes: entityBytes({ ...entity, header }), name: `${title}.eml`, type: 'message/rfc822' };
    }

    return {
      ...(attachment.is(ids.data, 'object') ? oleFile(bytes, name) : { bytes: dataForkOf(attachment, bytes), name }),
      type: attachment.text(ids.mediaType),
      cid: attachment.text(ids.contentId),
      location: attachment.text(ids.contentLocation),
    };
  }
}

/** 1.2.840.113556.3.11.1 */
const macBinary = '2a864886f714030b01';

/** A file from a Mac may be wrapped in MacBinary, whose header of 128 bytes gives its length. */
function dataForkOf(attachment: Properties, bytes: Buffer): Buffer {
  const isWrapped =
    attachment.bytes(ids.encoding)?.toString('hex', 0, 16) === macBinary && bytes.length > 128 && bytes[0] === 0;
  const length = isWrapped ? bytes.readUInt32BE(83) : 0;
  return length > 0 && 128 + length <= bytes.length ? bytes.subarray(128, 128 + length) : bytes;
}

function signedEntityOf(attachment: Properties): Entity | null {
  const bytes = attachment.text(ids.mediaType) === 'multipart/signed' ? attachment.bytes(ids.data) : null;
  const end = bytes?.indexOf('\r\n\r\n') ?? -1;
  if (bytes === null || end < 0) return null;

  // Other fields would join the header of an attached message.
  const header = bytes.toString('latin1', 0, Math.min(end, fieldCharactersMax)).replace(/\r\n(?=[ \t])/g, '');
  const type = /^content-type:[ \t]*multipart\/signed\b.*/im.exec(header)?.[0];
  return type === undefined ? null : { header: `${type}\r\n`, content: [bytes.subarray(end + 4)], is8bit: true };
}

function htmlOf(properties: Properties): string | null {
  if (!properties.is(ids.htmlBody, 'binary')) return properties.text(ids.htmlBody, Infinity);

  const codePage = properties.number(ids.htmlCodePage);
  const html = documentText(properties.bytes(ids.htmlBody)!, codePage === null ? null : `cp${codePage}`, true);
  return /[^\s\0]/.test(html) ? html.replace(/\0$/, '') : null;
}

/** Several such fields still fit into the header that the structure reader takes. */
const fieldCharactersMax = 64 * 1024;

function headerOf(message: TnefMessage, title: string | null): string {
  const { properties } = message;
  const author = authorOf(message);
  const sentAt = properties.time(ids.sentAt);
  const fields = {
    From: author && formatAddresses([author]),
    To: formatAddresses(recipientsOf(message, 'to')),
    Cc: formatAddresses(recipientsOf(message, 'cc')),
    Subject: formatText(properties.text(ids.subject) ?? title ?? ''),
    Date: sentAt && formatZonedDate(sentAt.toISOString()),
    'Message-ID': properties.text(ids.messageId),
    'MIME-Version': '1.0',
  };
  return Object.entries(fields)
    .map(([name, value]) => (value && foldedFieldOf(name, value.slice(0, fieldCharactersMax))) ?? '')
    .join('');
}
