/** Writes segments (`format.ts`), from documents or from other segments. The same input always gives the same bytes. */
import { invariant } from '../../../../runtime/base/invariant.ts';
import type { Document, DocumentId, Facts, TextField } from '../index-types.ts';
import {
  bufferOf,
  decodeNumbers,
  decodePart,
  decodeStrings,
  decodeTable,
  encodeNumbers,
  encodeStrings,
  numberColumns,
  type Part,
  type PartKind,
  partOf,
  postingsOf,
  readPostings,
  SegmentWriter,
  stringColumns,
  textFields,
} from './format.ts';
import { forEachWord, lineFeed, withIndex, WordList } from './words.ts';

const documentsMax = 4_096;
const memoryBytesMax = 24 * 1024 * 1024;
/** A search decodes and walks a part of postings for one word, so these limits set the cost of a match. */
const partWordsMax = 2_048;
const partBytesMax = 32 * 1024;

/** Reports each pair of a word and a document once. The positions of one word ascend. */
type Postings = (visit: (word: number, position: number) => void) => void;

export class SegmentBuilder {
  readonly #ids: DocumentId[] = [];
  readonly #facts: Facts[] = [];
  readonly #fields = textFields.map((field) => new FieldBuilder(field));
  #factBytes = 0;

  get count(): number {
    return this.#ids.length;
  }

  /** A caller that stops here bounds the memory of the builder, apart from the last document. */
  get isFull(): boolean {
    const memoryBytes = this.#fields.reduce((sum, field) => sum + field.memoryBytes, this.#factBytes);
    return this.count >= documentsMax || memoryBytes >= memoryBytesMax;
  }

  add(id: DocumentId, { numbers, strings, texts }: Document): void {
    invariant(id > (this.#ids.at(-1) ?? 0), 'documents enter a segment in the order of their ids');
    this.#ids.push(id);
    this.#facts.push({ numbers, strings });
    for (const column of stringColumns) this.#factBytes += 2 * (strings[column]?.length ?? 0);
    for (const field of this.#fields) field.add(texts[field.name]);
  }

  finish(): Uint8Array {
    const writer = new SegmentWriter();
    writer.add('ids', encodeNumbers(this.#ids));
    for (const column of numberColumns)
      writer.add(column, encodeNumbers(this.#facts.map(({ numbers }) => numbers[column])));
    for (const column of stringColumns)
      writer.add(column, encodeStrings(this.#facts.map(({ strings }) => strings[column])));
    for (const field of this.#fields) field.write(writer);
    return writer.finish();
  }
}

class FieldBuilder {
  readonly name: TextField;
  readonly #words = new WordList();
  /** For each word, 1 + the position of the last document that has it. */
  #seenIn: Int32Array = new Int32Array(256);
  /** The distinct words of each document, one document after the other. */
  #log: Int32Array = new Int32Array(256);
  #logLength = 0;
  readonly #documentEnds: number[] = [];

  constructor(name: TextField) {
    this.name = name;
  }

  /** An estimate that includes the arrays of `writeField`. */
  get memoryBytes(): number {
    const { count } = this.#words;
    return this.#words.startOf(count) * 2 + count * 32 + this.#logLength * 6;
  }

  add(text: string): void {
    const bytes = Buffer.from(text);
    const stamp = this.#documentEnds.length + 1;
    forEachWord(bytes, (start, end) => {
      const word = this.#words.intern(bytes, start, end);
      this.#seenIn = withIndex(this.#seenIn, word);
      if (this.#seenIn[word] === stamp) return;
      this.#seenIn[word] = stamp;
      this.#log = withIndex(this.#log, this.#logLength);
      this.#log[this.#logLength++] = word;
    });
    this.#documentEnds.push(this.#logLength);
  }

  write(writer: SegmentWriter): void {
    writeField(writer, this.name, this.#words, (visit) => {
      let at = 0;
      for (const [position, end] of this.#documentEnds.entries())
        for (; at < end; at++) visit(this.#log[at]!, position);
    });
  }
}

/** Walks the postings twice, to measure and then to write them, so that no word needs a list of its own. */
function writeField(writer: SegmentWriter, field: TextField, words: WordList, postings: Postings): void {
  const previous = new Int32Array(words.count).fill(-1);
  const cursors = new Int32Array(words.count + 1);
  postings((word, position) => {
    for (let gap = position - previous[word]!; gap > 0; gap >>= 7) cursors[word + 1]!++;
    previous[word] = position;
  });
  for (let word = 0; word < words.count; word++) cursors[word + 1]! += cursors[word]! + 1;
  const plain = Buffer.alloc(cursors[words.count]!);
  previous.fill(-1);
  postings((word, position) => {
    for (let gap = position - previous[word]!; gap > 0; gap >>= 7)
      plain[cursors[word]!++] = gap < 0x80 ? gap : gap | 0x80;
    previous[word] = position;
  });

  writer.add(`${field}.words`, words.bytes);
  for (let next = 1, first = 0, start = 0; next <= words.count; next++) {
    const end = cursors[next - 1]! + 1;
    if (next < words.count && next - first < partWordsMax && end - start < partBytesMax) continue;
    writer.add(`${field}.postings`, plain.subarray(start, end), words.startOf(first));
    first = next;
    start = end;
  }
}

interface MergeInput {
  readonly bytes: Uint8Array;
  readonly table: readonly Part[];
  /** The new position of each document, or -1 if it is dropped. */
  readonly targets: Int32Array;
}

const plainOf = ({ bytes, table }: MergeInput, kind: PartKind): Buffer => decodePart(partOf(table, kind), bytes);

/**
 * Joins segments, and drops the dead documents with every word that only they contain. Memory is proportional to the stored sizes.
 * @param segments in the order of their ids
 * @throws {OperationError} `segmentDamaged`
 */
export function mergeSegments(segments: readonly Uint8Array[], isLive: (id: DocumentId) => boolean): Uint8Array {
  const ids: DocumentId[] = [];
  const inputs = segments.map((bytes): MergeInput => {
    const { table, ids: stored } = openInput(bytes);
    invariant((stored[0] ?? Infinity) > (ids.at(-1) ?? 0), 'segments are merged in the order of their ids');
    return { bytes, table, targets: Int32Array.from(stored, (id) => (isLive(id) ? ids.push(id) - 1 : -1)) };
  });
  return writeMerged(ids, inputs, (all) => (visit) => {
    for (const postings of all) postings(visit);
  });
}

/**
 * Returns the segment with the documents of `patch` in place of its own that have the same ids.
 * @throws {OperationError} `segmentDamaged`
 */
export function replaceDocuments(segment: Uint8Array, patch: Uint8Array): Uint8Array {
  const old = openInput(segment);
  const fresh = openInput(patch);
  const replaced = Int32Array.from(fresh.ids, (id) => old.ids.indexOf(id));
  invariant(!replaced.includes(-1), 'a patch has only documents of its segment');
  const kept = Int32Array.from(old.ids.keys());
  for (const position of replaced) kept[position] = -1;

  const inputs = [
    { ...fresh, targets: replaced },
    { ...old, targets: kept },
  ];
  return writeMerged([...old.ids], inputs, ([few, many]) => interleaved(few!, many!));
}

function openInput(bytes: Uint8Array): Omit<MergeInput, 'targets'> & { readonly ids: Float64Array } {
  const table = decodeTable(bufferOf(bytes), bytes.length);
  return { bytes, table, ids: decodeNumbers(decodePart(partOf(table, 'ids'), bytes)) };
}

/** @param few is held in memory. It reports the words 0, 1, 2 and so on, one after the other. */
function interleaved(few: Postings, many: Postings): Postings {
  let positions: Int32Array = new Int32Array(256);
  const bounds = [0];
  let count = 0;
  few((word, position) => {
    positions = withIndex(positions, count);
    positions[count++] = position;
    bounds[word + 1] = count;
  });

  return (visit) => {
    const cursors = Int32Array.from(bounds).subarray(0, -1);
    const visitBelow = (word: number, limit: number): void => {
      while (cursors[word]! < bounds[word + 1]! && positions[cursors[word]!]! < limit)
        visit(word, positions[cursors[word]!++]!);
    };
    many((word, position) => {
      if (word < cursors.length) visitBelow(word, position);
      visit(word, position);
    });
    for (let word = 0; word < cursors.length; word++) visitBelow(word, Infinity);
  };
}

function writeMerged(
  ids: readonly DocumentId[],
  inputs: readonly MergeInput[],
  combine: (all: readonly Postings[]) => Postings,
): Uint8Array {
  const liveValues = <Value>(kind: PartKind, decode: (plain: Buffer, count: number) => ArrayLike<Value>): Value[] => {
    const values = Array<Value>(ids.length);
    for (const input of inputs) {
      const own = decode(plainOf(input, kind), input.targets.length);
      for (const [at, target] of input.targets.entries()) if (target >= 0) values[target] = own[at]!;
    }
    return values;
  };

  const writer = new SegmentWriter();
  writer.add('ids', encodeNumbers(ids));
  for (const column of numberColumns) writer.add(column, encodeNumbers(liveValues(column, decodeNumbers)));
  for (const column of stringColumns) writer.add(column, encodeStrings(liveValues(column, decodeStrings)));
  for (const field of textFields) {
    const words = new WordList();
    writeField(writer, field, words, combine(inputs.map((input) => adoptWords(input, field, words))));
  }
  return writer.finish();
}

/** Adds the words of the live documents to `words`, and returns their postings with the new numbers and positions. */
function adoptWords(input: MergeInput, field: TextField, words: WordList): Postings {
  const { bytes, table, targets } = input;
  const plain = Buffer.concat(postingsOf(table, field).map((part) => decodePart(part, bytes)));
  const live: Postings = (visit) => {
    let word = 0;
    const visitIfLive = (position: number): void => {
      if (targets[position]! >= 0) visit(word, targets[position]!);
    };
    for (let at = 0; at < plain.length; word++) at = readPostings(plain, at, visitIfLive);
  };

  let numbers: Int32Array = new Int32Array(256);
  live((word) => {
    numbers = withIndex(numbers, word);
    numbers[word] = 1;
  });
  const list = plainOf(input, `${field}.words`);
  for (let word = 0, start = 1, end = 1; end < list.length; end++) {
    if (list[end] !== lineFeed) continue;
    if (numbers[word] === 1) numbers[word] = words.intern(list, start, end);
    word++;
    start = end + 1;
  }
  return (visit) => live((word, position) => visit(numbers[word]!, position));
}
