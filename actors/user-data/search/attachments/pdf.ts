/** The text of a PDF file, read by PDF.js. No script of the file runs, no image is decoded, and nothing is fetched. */
import { getDocument } from 'unpdf/pdfjs';
import { memoryLimitBytes } from '../../../../runtime/base/memory.ts';
import { pressureCollector } from '../../../../runtime/threads/memory-pressure.ts';
import { type Gap, smallBytesMax, UnreadFile } from '../gaps.ts';
import { dehyphenated, unwrapped } from '../wrapped-words.ts';
import type { FileReading } from './file-text.ts';

const streamBytesMax = 32 * 2 ** 20;
/** PDF.js allocates 16 bytes for each character of a line. */
const stringCharactersMax = 2 ** 20;
const collectIfTight = pressureCollector(memoryLimitBytes());

/** PDF.js catches most errors and continues, so a refused allocation is also noted here. */
let isOverLimit = false;

function checkAllocation(size: number, sizeMax: number): void {
  isOverLimit ||= size > sizeMax;
  if (size > sizeMax) throw new RangeError('the file expands too far');
}

/** Thai fonts have shifted forms of these characters in the private use area, from U+F700. */
const shiftedThai =
  '\u0e10\u0e34\u0e35\u0e36\u0e37\u0e48\u0e49\u0e4a\u0e4b\u0e4c\u0e48\u0e49\u0e4a\u0e4b\u0e4c' +
  '\u0e0d\u0e31\u0e4d\u0e47\u0e48\u0e49\u0e4a\u0e4b\u0e4c\u0e38\u0e39\u0e3a';
/** SARA AM is drawn as two glyphs. The second can come out as a control character or an extra SARA AA, after a false space. */
const splitSaraAm = /(\u0e33[\u0e48-\u0e4b]?) ?[\0-\x08\x0e-\x1f\u0e32]/g;

const repairThai = (text: string): string =>
  text.replace(/[\uf700-\uf71a]/g, (form) => shiftedThai[form.charCodeAt(0) - 0xf700]!).replace(splitSaraAm, '$1');

async function hasEmbeddedContent(document: Awaited<ReturnType<typeof getDocument>['promise']>): Promise<boolean> {
  const info = (await document.getMetadata()).info as Readonly<Record<string, unknown>>;
  if (['IsAcroFormPresent', 'IsXFAPresent', 'IsCollectionPresent'].some((name) => info[name] === true)) return true;
  return (await document.getAttachments()) !== null;
}

interface Annotation {
  readonly contentsObj?: { readonly str: string };
  readonly fieldType?: string;
  readonly fieldValue?: unknown;
}

/** Returns the text of a comment, or the entry in a form field. */
function annotationTexts({ contentsObj, fieldType, fieldValue }: Annotation): string[] {
  const values = [contentsObj?.str, fieldType === 'Btn' ? null : fieldValue].flat();
  return values.flatMap((value) => (typeof value === 'string' && value !== '' ? value : []));
}

/** PDF.js asks this class for the predefined CMaps of East Asian fonts, and silently drops the text of a font without its CMap. */
const noFontData = (gaps: Set<Gap>): object =>
  class {
    fetch({ kind }: { readonly kind: string }): Promise<never> {
      if (kind === 'cMapUrl') gaps.add('unknownFont');
      return Promise.reject(new Error('no font data is installed'));
    }
  };

/** Yields page by page. @throws if the file is damaged, needs a password or expands too far */
export async function* pdfText(file: Buffer, { gaps, hasSpareTime }: FileReading): AsyncGenerator<string> {
  isOverLimit = false;
  // A scan can carry a stamp or a page number as text. The dictionary of an image is never compressed.
  const scanCharactersMax = file.length > smallBytesMax && file.includes('/BitsPerComponent') ? 200 : 0;
  const data = new Uint8Array(file.buffer, file.byteOffset, file.length);
  const task = getDocument({
    data,
    verbosity: 0,
    useWasm: false,
    useSystemFonts: false,
    disableFontFace: true,
    BinaryDataFactory: noFontData(gaps),
  });
  // These follow all pages, so that they interrupt no phrase.
  const notes = new Set<string>();
  const otherReadings = new Set<string>();
  try {
    const document = await task.promise;
    for (let number = 1; number <= document.numPages; number++) {
      const page = await document.getPage(number);
      const { items } = await page.getTextContent();
      if (isOverLimit) throw new RangeError('the file expands too far');
      const lines = items.map((item) => ('str' in item ? item.str + (item.hasEOL ? '\n' : '') : ''));
      if (lines.join('').trim().length <= scanCharactersMax) gaps.add('image');
      yield `${dehyphenated(unwrapped(repairThai(lines.join(''))), otherReadings)}\n`;

      const annotations: Annotation[] | null = hasSpareTime() ? await page.getAnnotations().catch(() => null) : null;
      if (annotations === null || isOverLimit) gaps.add('embeddedContent');
      isOverLimit = false;
      for (const note of annotations?.flatMap(annotationTexts) ?? []) notes.add(note);
      page.cleanup();
      collectIfTight();
    }

    for (const text of [...notes, ...otherReadings]) yield `| ${text}\n`;
    if (await hasEmbeddedContent(document).catch(() => true)) gaps.add('embeddedContent');
  } catch (error) {
    if (isOverLimit) throw new UnreadFile('largeFile');
    throw (error as Error).name === 'PasswordException' ? new UnreadFile('encryptedFile') : error;
  } finally {
    await task.destroy();
  }
}

/**
 * Changes globals, so call it only in the extraction thread. PDF.js has no limits of its own. The memory of the thread is checked
 * at intervals, which is too late for the two places where a small file can cause one huge allocation.
 */
export function confinePdfLibrary(): void {
  // Without it, PDF.js inflates in this thread, into a Uint8Array that it doubles as needed.
  Reflect.deleteProperty(globalThis, 'DecompressionStream');
  globalThis.Uint8Array = new Proxy(Uint8Array, {
    construct(target, values, newTarget) {
      if (typeof values[0] === 'number') checkAllocation(values[0], streamBytesMax);
      return Reflect.construct(target, values, newTarget === Uint8Array ? target : newTarget) as object;
    },
  });
  // A font can map one glyph to a long text, and PDF.js joins the glyphs of a line.
  const { join } = Array.prototype;
  Reflect.set(Array.prototype, 'join', function (this: unknown[], separator?: string): string {
    let length = 0;
    for (const item of this) if (typeof item === 'string') length += item.length;
    checkAllocation(length, stringCharactersMax);
    return join.call(this, separator);
  });
  // PDF.js leaves promises unhandled for some damaged files that it can still read.
  process.on('unhandledRejection', () => undefined);
}
