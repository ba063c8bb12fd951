/** The text of Office Open XML (docx, xlsx, pptx) and OpenDocument files. Their XML is inflated and parsed as a stream. */
import { buffer } from 'node:stream/consumers';
import { createInflateRaw } from 'node:zlib';
import { xmlParser } from '../../../../runtime/xml/reader.ts';
import { zipEntries, type ZipEntry } from '../../../mail/zip.ts';
import { smallBytesMax, UnreadFile } from '../gaps.ts';
import type { FileReading } from './file-text.ts';

/** The roles of elements, by their names without a prefix. */
type Roles = ReadonlyMap<string, Role>;

interface Role {
  /** Whether character data within the element is text. `never` also holds for all its descendants. */
  readonly text?: 'yes' | 'header' | 'never';
  /** The character that the element stands for. A line feed is written at both its ends. */
  readonly character?: string;
  /** Holds text, which follows all other text so that it interrupts no phrase. */
  readonly attribute?: string;
  /** Marks the shape around it as a prompt, such as "Click to add title". */
  readonly isPlaceholder?: true;
}

const roles = (table: Readonly<Record<string, Role>>): Roles =>
  new Map(Object.entries(table).flatMap(([names, role]) => names.split(' ').map((name) => [name, role] as const)));

const openXml = roles({
  't v': { text: 'yes' },
  'p si c pt comment br cr tab ptab': { character: '\n' },
  'oddHeader oddFooter evenHeader evenFooter firstHeader firstFooter': { text: 'header', character: '\n' },
  sheet: { attribute: 'name' },
  // WordArt and watermarks, and alt texts.
  textpath: { attribute: 'string' },
  'docPr cNvPr': { attribute: 'descr' },
  noBreakHyphen: { character: '-' },
  // Phonetic hints, the old place of moved text, and the second copy of a text box.
  'rPh moveFrom Fallback': { text: 'never' },
});
/** Comments, the points of newer charts, and the cells of Excel 2003 XML have no runs. */
const withBareText: Roles = new Map([...openXml, ...roles({ 'text pt Data': { text: 'yes', character: '\n' } })]);
const slideMaster: Roles = new Map([...openXml, ['ph', { isPlaceholder: true }]]);
const openDocument = roles({
  'p h header-decl footer-decl': { text: 'yes', character: '\n' },
  table: { attribute: 'table:name' },
  's tab': { character: ' ' },
  'line-break creator title desc': { character: '\n' },
  'tracked-changes binary-data note-citation page-number page-count ruby-text': { text: 'never' },
});

/** In the order of reading, so that the limit on text cuts the least important part. */
const textEntries: readonly (readonly [RegExp, Roles])[] = [
  [/^(?:word\/document\d*|xl\/sharedStrings|ppt\/slides\/[^/]+)\.xml$/i, openXml],
  [/^word\/(?:header|footer|footnotes|endnotes|comments)\d*\.xml$/i, openXml],
  [/^(?:xl\/worksheets\/[^/]+|xl\/comments[\w/]*|ppt\/notesSlides\/[^/]+)\.xml$/i, openXml],
  [/^content\.xml$/, openDocument],
];
/** A fault in one of these costs no other text. */
const secondaryEntries: typeof textEntries = [
  [/^xl\/workbook\.xml$|\/(?:drawings\/[^/]+|diagrams\/data[^/]*|chartsheets\/[^/]+)\.xml$/i, openXml],
  [/\/(?:charts\/chart|threadedComments\/)[^/]*\.xml$|^ppt\/comments\/[^/]+\.xml$/i, withBareText],
  [/^ppt\/slide(?:Masters|Layouts)\/[^/]+\.xml$/i, slideMaster],
  // Headers and footers, and embedded charts and documents.
  [/^styles\.xml$|.\/content\.xml$/, openDocument],
];
/** Embedded files, and the content that Word imports when it opens the file (altChunk). */
const fileEntry = /\/embeddings\/[^/]+$|^Object [^/]+$|chunk[^/]*(?<!\.rels)$|\.(?:x?html?|mht(?:ml)?|rtf|txt|docx)$/i;

const entriesMax = 10_000;
const depthMax = 256;

function fail(problem: string): never {
  throw new Error(problem);
}

/** @throws if the file is damaged, encrypted, not a document, or expands too far */
export async function* zippedOfficeText(file: Buffer, reading: FileReading): AsyncGenerator<string> {
  const entries = [...zipEntries(file, entriesMax, fail)];
  const named = (pattern: RegExp): ZipEntry[] => entries.filter(({ name }) => pattern.test(name.replaceAll('\\', '/')));
  if (textEntries.every(([pattern]) => named(pattern).length === 0)) throw new UnreadFile('unsupportedFile');
  if (entries.length >= entriesMax - 1) reading.gaps.add('largeFile');
  if (entries.some(isLargeImage)) reading.gaps.add('image');

  for (const [pattern, elements] of textEntries) {
    for (const entry of named(pattern)) yield* xmlText(entry, elements, reading);
  }
  for (const [pattern, elements] of secondaryEntries) {
    for (const entry of named(pattern)) yield* reading.embedded(() => xmlText(entry, elements, reading));
  }
  for (const entry of named(fileEntry))
    yield* reading.embedded(async () => reading.text(await buffer(chunksOf(entry, reading))));
}

/** Reads a document that is one XML file. It may be cut off. */
export function flatOfficeText(xml: string): string[] {
  const isOpenDocument = xml.includes('<office:document');
  return [textParser(isOpenDocument ? openDocument : withBareText)(xml.trimStart())];
}

/** Removes the codes for position, font, colour and fields from a header or footer of Excel (ECMA-376 Part 1 §18.3.1.46). */
export const withoutHeaderCodes = (text: string): string =>
  text.replace(/&(?:"[^"&]*"|K[\dA-F+-]{6}|\d+|[A-Z&])/g, (code) =>
    code === '&&' ? '&' : /^&[LCR]/.test(code) ? '\n' : '',
  );

async function* xmlText(entry: ZipEntry, elements: Roles, reading: FileReading): AsyncGenerator<string> {
  const parse = textParser(elements);
  const decoder = new TextDecoder();
  for await (const chunk of chunksOf(entry, reading)) yield parse(decoder.decode(chunk, { stream: true }));
  yield parse(null);
}

function isLargeImage(entry: ZipEntry): boolean {
  try {
    return /\/media\/|^Pictures\//.test(entry.name) && entry.open().data.length > smallBytesMax;
  } catch {
    // A damaged image must not cost the text.
    return true;
  }
}

async function* chunksOf(entry: ZipEntry, reading: FileReading): AsyncGenerator<Buffer> {
  const { isDeflated, data } = entry.open();
  const chunks: AsyncIterable<Buffer> | Buffer[] = isDeflated
    ? createInflateRaw({ chunkSize: 64 * 1024 }).end(data)
    : [data];
  for await (const chunk of chunks) {
    reading.expand(chunk.length);
    yield chunk;
  }
}

/** Returns a function that takes the next part of the XML, or null at its end, and returns the text in it. */
function textParser(elements: Roles): (xml: string | null) => string {
  const path: { readonly name: string; text: Role['text']; readonly isBlock: boolean }[] = [];
  const labels = new Set<string>();
  let result = '';
  const write = xmlParser({
    open(name, attributes) {
      if (path.length >= depthMax) fail('the XML is nested too deeply');
      const [role, outer] = [elements.get(name), path.at(-1)?.text];
      // The value of such a cell is the number of a shared string.
      const isShared = name === 'c' && attributes['t'] === 's';
      const isPrompt = attributes['presentation:class'] !== undefined && path.at(-1)?.name === 'master-page';
      const isHidden = outer === 'never' || isShared || isPrompt;
      const shape = role?.isPlaceholder && path.findLast((each) => each.name === 'sp');
      if (shape !== undefined) shape.text = 'never';
      if (role?.attribute !== undefined && !isHidden) labels.add(attributes[role.attribute] ?? '');

      const character = isHidden ? '' : (role?.character ?? '');
      path.push({ name, text: isHidden ? 'never' : (role?.text ?? outer), isBlock: character === '\n' });
      result += character;
    },
    text(text) {
      if (path.at(-1)?.text === 'yes') result += text;
      else if (path.at(-1)?.text === 'header') result += withoutHeaderCodes(text);
    },
    close() {
      if (path.pop()?.isBlock === true) result += '\n';
    },
    malformed: fail,
    doctype: () => fail('the XML has a DTD'),
  });
  return (xml) => {
    result = '';
    write(xml);
    if (xml === null) for (const label of labels) result += `\n${label}\n`;
    return result.replace(/\n{2,}/g, '\n');
  };
}
