/**
 * Finds parts whose text or file is unreadable as the structure describes it. `containers/damaged.ts` repairs them for the view.
 *
 * The labels rule out most parts. Of the others, the header and one end of the text are read.
 */
import { fileNameOf, leavesOf } from './body-lists.ts';
import { type MessageParts, readContent } from './open-message.ts';
import { parameterOf } from './parameters.ts';
import { latin1Of } from './sections.ts';
import type { Part } from './structure.ts';

export type Damage =
  /** The transfer encoding is uuencode, or misspelt. */
  | 'encoding'
  /** The content has parts, but the header names no boundary or another one. */
  | 'boundary'
  /** A text is labelled base64, but its end is not. */
  | 'base64'
  /** No empty line separates the header from the text. */
  | 'header';

const sampleBytes = 2_048;
/** The view keeps what was read from the start of a text, so up to this size a check costs no further read. */
const shortTextBytes = 32 * 1024;

const isBodyText = (part: Part): boolean =>
  part.type === 'text' && /^(?:plain|html)$/.test(part.subtype) && fileNameOf(part) === null;

/** @param isRoot true if the part's header is that of a message */
export async function damageOf(message: MessageParts, part: Part, isRoot: boolean): Promise<Damage | null> {
  const { encoding, parameters, headerFrom, contentFrom, contentTo } = part;
  if (/^(?:(?:x-)?uue(?:ncoded?)?|base[-_]64|quoted(?:_?printable)?)$/.test(encoding)) return 'encoding';
  if (!isBodyText(part)) return null;

  const read = async (from: number, to: number): Promise<string> => latin1Of(await message.read(from, to));

  // The structure calls a multipart without parts text/plain.
  const mayHaveParts =
    parameterOf(parameters, 'boundary') !== null || (isRoot && parameterOf(parameters, 'charset') === null);
  if (part.subtype === 'plain' && mayHaveParts) {
    const start =
      message.decoded?.get(part) ??
      latin1Of(await readContent(message, part, Math.min(contentTo, contentFrom + shortTextBytes)));
    const hasParts = firstDelimiter(start.slice(0, sampleBytes)) !== null;
    if (hasParts && !/^content-type:\s*text\//im.test(await read(headerFrom, contentFrom))) return 'boundary';
  }

  const mayHoldText = contentFrom === contentTo || (!isRoot && encoding !== 'base64' && !hasUsualHeader(part));
  if (mayHoldText && strayTextAt(await read(headerFrom, contentFrom)) >= 0) return 'header';

  if (encoding !== 'base64') return null;
  const end = await read(contentTo - contentFrom > shortTextBytes ? contentTo - sampleBytes : contentFrom, contentTo);
  return /[^A-Za-z\d+/=\s]|\S \S/.test(end.slice(-sampleBytes)) ? 'base64' : null;
}

/** True if the type, the encoding and the disposition account for the length of the header. */
function hasUsualHeader({ subtype, parameters, encoding, disposition, headerFrom, contentFrom }: Part): boolean {
  let length = `Content-Type: text/${subtype}\r\n\r\n`.length;
  for (const [name, value] of parameters) length += `; ${name}=${value}`.length;
  if (disposition !== null) length += `Content-Disposition: ${disposition.type}\r\n`.length;

  // Each parameter may have quotes and a line of its own.
  const fits = (rest: number): boolean => rest >= 0 && rest <= 4 * parameters.length;
  const rest = contentFrom - headerFrom - length;
  return fits(rest) || fits(rest - `Content-Transfer-Encoding: ${encoding}\r\n`.length);
}

/** Returns the offset of the first line that is not a field and follows the last well-known field, or -1. */
export function strayTextAt(header: string): number {
  const stray = /^(?![\w.-]+[ \t]*:(?!\/\/)|[\w*-]+=|\s|$)/gm;
  for (const { index } of header.matchAll(/^(?:content-[\w-]+|mime-version|message-id|from|subject)[ \t]*:/gim))
    stray.lastIndex = index;
  return stray.exec(header)?.index ?? -1;
}

/** Finds a line that starts a part. After a header field, it belongs to a message that a bounce quotes. */
export function firstDelimiter(text: string): { readonly boundary: string; readonly at: number } | null {
  const found = /^--([ !#-[\]-~]{0,199}[!#-[\]-~]) {0,9}\r?\ncontent-[\w-]+:/im.exec(text);
  if (found === null || /^(?:received|from):/im.test(text.slice(0, found.index))) return null;
  return { boundary: found[1]!, at: found.index };
}

/** True for a blank preamble, or one such as "This is a multi-part message in MIME format." */
export const isMimeNotice = (text: string): boolean =>
  text.length < 1_000 && (text.trim() === '' || /\bmime\b|multi-?part|pgp/i.test(text));

/** Scripts often write their text before the first boundary. Returns it as a part, if the message has no other text. */
export async function preambleOf({ read }: MessageParts, root: Part): Promise<Part | null> {
  const from = root.contentFrom;
  const firstFrom = root.parts[0]!.headerFrom;
  const delimiterBytes = `\r\n--${parameterOf(root.parameters, 'boundary')}\r\n`.length;
  if (root.subtype !== 'mixed' || firstFrom - from <= delimiterBytes || leavesOf(root).some(isBodyText)) return null;

  const sampleFrom = Math.max(from, firstFrom - sampleBytes);
  const sample = latin1Of(await read(sampleFrom, firstFrom));
  const text = sample.slice(0, sample.lastIndexOf('\n--') + 1);
  if (isMimeNotice(text)) return null;

  const labels = { type: 'text', subtype: 'plain', parameters: [], disposition: null, parts: [] };
  return { ...root, ...labels, headerFrom: from, contentTo: sampleFrom + text.length };
}
