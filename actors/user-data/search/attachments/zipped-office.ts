/** The text of Office Open XML (docx, xlsx, pptx) and OpenDocument files. Their XML is inflated and parsed as a stream. */
import { createInflateRaw } from 'node:zlib';
import { xmlParser } from '../../../../runtime/xml/reader.ts';
import { zipEntries, type ZipEntry } from '../../../mail/zip.ts';
import { type Gap, smallBytesMax, UnreadFile } from '../gaps.ts';

/** The roles of elements, by their names without a prefix. */
type Roles = ReadonlyMap<string, Role>;

interface Role {
  /** Whether character data within the element is text. `never` also holds for all its descendants. */
  readonly text?: 'yes' | 'never';
  /** The character that the element stands for. A line feed is written at both its ends. */
  readonly character?: string;
}

const roles = (table: Readonly<Record<string, Role>>): Roles =>
  new Map(Object.entries(table).flatMap(([names, role]) => names.split(' ').map((name) => [name, role] as const)));

const openXml = roles({
  't v': { text: 'yes' },
  'p si c comment br cr tab ptab': { character: '\n' },
  noBreakHyphen: { character: '-' },
  // Phonetic hints, the old place of moved text, and the second copy of a text box.
  'rPh moveFrom Fallback': { text: 'never' },
});
const openDocument = roles({
  'p h': { text: 'yes', character: '\n' },
  's tab': { character: ' ' },
  'line-break creator title desc': { character: '\n' },
  'tracked-changes binary-data note-citation ruby-text': { text: 'never' },
});

/** In the order of reading, so that the limit on text cuts the least important part. */
const textEntries: readonly (readonly [RegExp, Roles])[] = [
  [/^(?:word\/document\d*|xl\/sharedStrings|ppt\/slides\/[^/]+)\.xml$/i, openXml],
  [/^word\/(?:header|footer|footnotes|endnotes|comments)\d*\.xml$/i, openXml],
  [/^(?:xl\/worksheets\/[^/]+|xl\/comments[\w/]*|ppt\/notesSlides\/[^/]+)\.xml$/i, openXml],
  [/^content\.xml$/, openDocument],
  // Headers and footers.
  [/^styles\.xml$/, openDocument],
];

const embeddedEntry = /\/(?:embeddings|charts|diagrams)\/.|^ppt\/comments\/.|^Object |afchunk/i;

const entriesMax = 10_000;
const xmlBytesMax = 64 * 2 ** 20;
const depthMax = 256;

function fail(problem: string): never {
  throw new Error(problem);
}

/** @throws if the file is damaged, encrypted, not a document, or expands too far */
export async function* zippedOfficeText(file: Buffer, gaps: Set<Gap>): AsyncGenerator<string> {
  // The styles of spreadsheets and presentations hold only placeholders. The media type is the first, stored entry.
  const hasHeaders = file.subarray(0, 128).includes('opendocument.text');
  const entries = [...zipEntries(file, entriesMax, fail)].filter(({ name }) => hasHeaders || name !== 'styles.xml');
  let xmlBytes = 0;
  for (const [pattern, elements] of textEntries) {
    for (const entry of entries.filter(({ name }) => pattern.test(name.replaceAll('\\', '/')))) {
      const parse = textParser(elements);
      const decoder = new TextDecoder();
      for await (const chunk of chunksOf(entry)) {
        xmlBytes += chunk.length;
        if (xmlBytes > xmlBytesMax) throw new UnreadFile('largeFile');
        yield parse(decoder.decode(chunk, { stream: true }));
      }
      yield parse(null);
    }
  }
  if (xmlBytes === 0) throw new UnreadFile('unsupportedFile');

  if (entries.length >= entriesMax - 1) gaps.add('largeFile');
  if (entries.some(({ name }) => embeddedEntry.test(name))) gaps.add('embeddedContent');
  if (entries.some(isLargeImage)) gaps.add('image');
}

function isLargeImage(entry: ZipEntry): boolean {
  try {
    return /\/media\/|^Pictures\//.test(entry.name) && entry.open().data.length > smallBytesMax;
  } catch {
    // A damaged image must not cost the text.
    return true;
  }
}

function chunksOf(entry: ZipEntry): AsyncIterable<Buffer> | Iterable<Buffer> {
  const { isDeflated, data } = entry.open();
  return isDeflated ? createInflateRaw({ chunkSize: 64 * 1024 }).end(data) : [data];
}

/** Returns a function that takes the next part of the XML, or null at its end, and returns the text in it. */
function textParser(elements: Roles): (xml: string | null) => string {
  const path: { readonly text: Role['text']; readonly isBlock: boolean }[] = [];
  let result = '';
  const write = xmlParser({
    open(name, attributes) {
      if (path.length >= depthMax) fail('the XML is nested too deeply');
      const [role, outer] = [elements.get(name), path.at(-1)?.text];
      // The value of such a cell is the number of a shared string.
      const isHidden = outer === 'never' || (name === 'c' && attributes['t'] === 's');
      const character = isHidden ? '' : (role?.character ?? '');
      path.push({ text: isHidden ? 'never' : (role?.text ?? outer), isBlock: character === '\n' });
      result += character;
    },
    text(text) {
      if (path.at(-1)?.text === 'yes') result += text;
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
    return result.replace(/\n{2,}/g, '\n');
  };
}
