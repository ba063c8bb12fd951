/** The short text that a client shows for a message in its list (RFC 8970). Time is linear in the input. */
import { htmlText } from './html-text.ts';
import type { Part } from './structure.ts';
import { partText } from './text.ts';

/** RFC 8970 §3.3 */
const charactersMax = 200;
const plainBytesMax = 16 * 1024;
/** Style sheets often come before the first word. */
const htmlBytesMax = 128 * 1024;

/** Reads only the beginning of the text. Empty if the message has none. @param read returns a range of the body */
export async function readPreview(
  read: (from: number, to: number) => Promise<Uint8Array>,
  root: Part,
  decoded?: ReadonlyMap<Part, string>,
): Promise<string> {
  for (const part of previewParts(root)) {
    const to = Math.min(part.contentTo, part.contentFrom + (part.subtype === 'html' ? htmlBytesMax : plainBytesMax));
    if (to === part.contentFrom) continue;
    const known = to === part.contentTo ? decoded?.get(part) : undefined;
    const preview = previewOf(known ?? partText(await read(part.contentFrom, to), part), part);
    if (preview !== '') return preview;
  }
  return '';
}

/** The first plain text that is not an attachment, then the first such HTML: the parts to try, in this order. */
function previewParts(root: Part): readonly Part[] {
  const texts = inlineTexts(root);
  return ['plain', 'html'].flatMap((subtype) => texts.find((part) => part.subtype === subtype) ?? []);
}

function inlineTexts(part: Part): readonly Part[] {
  if (part.disposition?.type === 'attachment' || part.subtype === 'encrypted') return [];
  return part.type === 'text' ? [part] : part.parts.flatMap(inlineTexts);
}

/** One line without markup. Quoted text is used only if there is nothing else. @param text the part's decoded content */
function previewOf(text: string, { subtype }: Part): string {
  // The line from the start of a text is the start of its entire line, unless the cut splits a tag's name or a reference.
  for (let length = 4 * charactersMax; ; length *= 4) {
    const end = subtype === 'html' ? text.indexOf('<', length) : length;
    const start = end < 0 ? text : text.slice(0, end);
    const lines = (subtype === 'html' ? htmlText(start) : start).split('\n');
    const unquoted = oneLine(lines.filter((line) => !line.startsWith('>')));
    if (unquoted.length > 2 * charactersMax || start.length === text.length)
      return shortened(unquoted || oneLine(lines));
  }
}

function oneLine(lines: readonly string[]): string {
  // Newsletters pad their first line with invisible characters.
  return lines
    .join(' ')
    .replace(/\u034f|[\u00ad\u200b\ufeff]|(?<!\S)\u200c/g, '')
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim();
}

const firstCharacters = new RegExp(`^[^]{0,${charactersMax}}`, 'u');
const shortened = (line: string): string => firstCharacters.exec(line)![0].trimEnd();
