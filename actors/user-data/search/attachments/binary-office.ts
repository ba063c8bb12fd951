/**
 * The text of Word and Excel 97 to 2003 files ([MS-DOC], [MS-XLS]), which are streams in a compound file ([MS-CFB]).
 *
 * Offsets are not validated one by one: a read outside a buffer throws, and every loop is bounded by the size of the file.
 */
import { decodeText } from '../../../mail/charsets.ts';
import { type Gap, smallBytesMax, UnreadFile } from '../gaps.ts';

/** Returns a stream of the root storage, or null if there is none of that name. */
type Streams = (name: string) => Buffer | null;

/** @throws if the file is damaged, encrypted, or in an older format */
export function binaryOfficeText(file: Buffer, gaps: Set<Gap>): Iterable<string> {
  const streams = compoundFile(file, gaps);
  const document = streams('worddocument');
  if (document !== null) return wordText(document, streams);
  const workbook = streams('workbook');
  if (workbook === null) throw new UnreadFile(streams('encryptioninfo') === null ? 'unsupportedFile' : 'encryptedFile');
  return excelText(workbook);
}

/** Higher numbers mark the end of a chain, or an unused place. */
const numberMax = 0xff_ff_ff_fa;
const entryBytes = 128;
const miniSectorBytes = 64;
const miniStreamBytesMax = 4_095;

function compoundFile(file: Buffer, gaps: Set<Gap>): Streams {
  const sectorBytes = file.readUInt16LE(30) === 12 ? 4_096 : 512;
  const sectors = file.subarray(sectorBytes);
  const table = allocationTable(file, sectorBytes);
  const read = (first: number): Buffer => chain(sectors, sectorBytes, table, first);
  const directory = read(file.readUInt32LE(48));
  // Only the children of the root count: an embedded document has streams of the same names.
  const children = new Set([directory.readUInt32LE(76)]);
  const entries = new Map<string, Buffer>();
  for (const number of children) {
    if (number > numberMax) continue;
    const entry = directory.subarray(number * entryBytes, (number + 1) * entryBytes);
    entries.set(entry.toString('utf16le', 0, entry.readUInt16LE(64) - 2).toLowerCase(), entry);
    children.add(entry.readUInt32LE(68)).add(entry.readUInt32LE(72));
  }

  // A storage with children holds embedded objects or macros. Word keeps its pictures in the stream Data.
  for (const [name, entry] of entries) {
    if (entry.readUInt32LE(76) <= numberMax) gaps.add('embeddedContent');
    if (name === 'data' && entry.readUInt32LE(120) > smallBytesMax) gaps.add('image');
  }

  return (name) => {
    const entry = entries.get(name);
    if (entry === undefined) return null;
    const [first, size] = [entry.readUInt32LE(116), entry.readUInt32LE(120)];
    if (size > miniStreamBytesMax) return read(first).subarray(0, size);
    const [miniSectors, miniTable] = [read(directory.readUInt32LE(116)), read(file.readUInt32LE(60))];
    return chain(miniSectors, miniSectorBytes, miniTable, first).subarray(0, size);
  };
}

/** The header lists the first 109 sectors of the table. Each further list ends with the sector of the next. */
function allocationTable(file: Buffer, sectorBytes: number): Buffer {
  const sector = (number: number): Buffer => file.subarray((number + 1) * sectorBytes, (number + 2) * sectorBytes);
  const count = Math.min(file.readUInt32LE(44), file.length / sectorBytes);
  const pieces: Buffer[] = [];
  let list: Buffer = Buffer.concat([file.subarray(76, 512), file.subarray(68, 72)]);
  while (pieces.length < count) {
    if (list.length === 4) list = sector(list.readUInt32LE(0));
    pieces.push(sector(list.readUInt32LE(0)));
    list = list.subarray(4);
  }
  return Buffer.concat(pieces);
}

function chain(sectors: Buffer, sectorBytes: number, table: Buffer, first: number): Buffer {
  const pieces: Buffer[] = [];
  for (let number = first; number <= numberMax; number = table.readUInt32LE(4 * number)) {
    if (pieces.length * sectorBytes > sectors.length) throw new Error('a chain of sectors has a loop');
    pieces.push(sectors.subarray(number * sectorBytes, (number + 1) * sectorBytes));
  }
  return Buffer.concat(pieces);
}

/** Offsets and flags in the File Information Block. */
const fib = { version: 2, flags: 10, clx: 0x1a2, word97: 0xc0, isEncrypted: 0x100, usesTable1: 0x200 };
const isCompressed = 2 ** 30;

/** Follows the piece table, which covers the main text, notes, headers and text boxes. */
function* wordText(document: Buffer, streams: Streams): Generator<string> {
  const flags = document.readUInt16LE(fib.flags);
  const table = streams(flags & fib.usesTable1 ? '1table' : '0table');
  if (table === null || flags & fib.isEncrypted || document.readUInt16LE(fib.version) < fib.word97) {
    throw new UnreadFile(flags & fib.isEncrypted ? 'encryptedFile' : 'unsupportedFile');
  }
  let at = document.readUInt32LE(fib.clx);
  // Blocks of formatting precede the piece table.
  while (table[at] === 1) at += 3 + table.readUInt16LE(at + 1);
  if (table[at] !== 2) throw new Error('the document has no piece table');
  const count = (table.readUInt32LE(at + 1) - 4) / 12;
  const pieces = table.subarray(at + 5);
  for (let i = 0; i < count; i++) {
    const length = pieces.readUInt32LE(4 * i + 4) - pieces.readUInt32LE(4 * i);
    const place = pieces.readUInt32LE(4 * (count + 1) + 8 * i + 2);
    const text =
      place & isCompressed
        ? decodeText(document.subarray((place - isCompressed) / 2).subarray(0, length), 'windows-1252')
        : document.toString('utf16le', place, place + 2 * length);
    // Drops the instructions of fields and optional hyphens. 0x1e is a non-breaking hyphen.
    yield text.replace(/\x13[^\x13-\x15]*|[\x14\x15\x1f]/g, '').replaceAll('\x1e', '-');
  }
}

const record = {
  formula: 6,
  filePass: 0x2f,
  continue: 0x3c,
  mulRk: 0xbd,
  sst: 0xfc,
  number: 0x203,
  label: 0x204,
  string: 0x207,
  rk: 0x27e,
};
/** The row, column and format that precede the value of a cell. */
const cellBytes = 6;

function* excelText(workbook: Buffer): Generator<string> {
  for (let at = 0; at + 4 <= workbook.length; ) {
    const type = workbook.readUInt16LE(at);
    const pieces: Buffer[] = [];
    do {
      const from = at + 4;
      at = from + workbook.readUInt16LE(at + 2);
      pieces.push(workbook.subarray(from, at));
    } while (at + 4 <= workbook.length && workbook.readUInt16LE(at) === record.continue);
    for (const value of valuesOf(type, pieces)) yield `${value}\n`;
  }
}

function* valuesOf(type: number, pieces: readonly Buffer[]): Generator<string | number> {
  const data = pieces[0]!;
  if (type === record.filePass) throw new UnreadFile('encryptedFile');
  if (type === record.sst) yield* stringsOf(pieces, 8, data.readUInt32LE(4));
  else if (type === record.label) yield* stringsOf(pieces, cellBytes, 1);
  else if (type === record.string) yield* stringsOf(pieces, 0, 1);
  else if (type === record.rk || type === record.mulRk) {
    for (let at = cellBytes; at + 4 <= data.length; at += 6) yield rkNumber(data.readInt32LE(at));
  } else if (type === record.number || type === record.formula) {
    // A formula with any other kind of result holds a NaN.
    const value = data.readDoubleLE(cellBytes);
    if (!Number.isNaN(value)) yield value;
  }
}

/** Thirty bits are an integer or the start of a double, as bit 1 says. Bit 0 divides by 100. */
function rkNumber(bits: number): number {
  const double = Buffer.alloc(8);
  double.writeInt32BE(bits & ~3);
  return (bits & 2 ? bits >> 2 : double.readDoubleBE()) / (bits & 1 ? 100 : 1);
}

/** The characters of a string may continue in the next record, which then states their width again. */
function* stringsOf(pieces: readonly Buffer[], from: number, count: number): Generator<string> {
  let [piece, at] = [0, from];
  const number = (bytes: number): number => {
    while (at >= pieces[piece]!.length) at -= pieces[piece++]!.length;
    at += bytes;
    return pieces[piece]!.readUIntLE(at - bytes, bytes);
  };
  for (let i = 0; i < count; i++) {
    const [length, flags] = [number(2), number(1)];
    const formatBytes = (flags & 8 ? 4 * number(2) : 0) + (flags & 4 ? number(4) : 0);
    let text = '';
    for (let isWide = flags & 1; ; isWide = number(1) & 1) {
      const bytes = pieces[piece]!.subarray(at, at + ((length - text.length) << isWide));
      text += bytes.toString(isWide ? 'utf16le' : 'latin1');
      at += bytes.length;
      if (text.length === length) break;
    }
    at += formatBytes;
    yield text;
  }
}
