/**
 * Separates uuencoded files from the plain text around them.
 *
 * Only a complete block, from `begin` to `end`, becomes a file. Anything else stays text, and so do blocks beyond `filesMax`.
 * It never throws, and time is linear in the input.
 */
import { bufferOf, decodeText } from '../../charsets.ts';
import type { Entity } from '../write-entity.ts';
import { entityBytes, fileLeaf, filesMax, grouped, textLeaf } from './entities.ts';

const beginLine = /^begin [0-7]{3,6} ([^\r\n]{1,998})\r?\n/m;

/** Decodes a part whose transfer encoding is uuencode. Returns null unless it is exactly one block. */
export function uudecode(content: Buffer): Buffer | null {
  const source = content.toString('latin1').trim();
  const begin = beginLine.exec(source);
  const block = begin?.index === 0 ? blockAt(source, begin[0].length) : null;
  return block?.to === source.length ? block.bytes : null;
}

/** Returns null if the text has no file. */
export function unpackUuencoded(bytes: Uint8Array, charset: string | null): Uint8Array | null {
  const source = bufferOf(bytes).toString('latin1');
  const begin = new RegExp(beginLine, 'gm');
  const texts: Uint8Array[] = [];
  const files: Entity[] = [];
  let textFrom = 0;

  for (let found = begin.exec(source); found !== null && files.length < filesMax; found = begin.exec(source)) {
    const block = blockAt(source, begin.lastIndex);
    if (block === null) continue;

    const name = decodeText(Buffer.from(found[1]!, 'latin1'), charset).trim();
    files.push(fileLeaf({ name, bytes: block.bytes }));
    texts.push(bytes.subarray(textFrom, found.index));
    textFrom = block.to;
    begin.lastIndex = block.to;
  }
  if (files.length === 0) return null;

  const text = decodeText(Buffer.concat([...texts, bytes.subarray(textFrom)]), charset);
  return entityBytes(grouped('mixed', text.trim() === '' ? files : [textLeaf('plain', text), ...files]));
}

const digitOf = (line: string, at: number): number => (at < line.length ? (line.charCodeAt(at) - 0x20) & 0x3f : 0);

/** The first character gives the number of bytes. Mail systems drop trailing spaces, and some encoders add a checksum. */
function* dataLines(source: string, from: number): Iterable<{ readonly line: string; readonly to: number }> {
  const pattern = /([ -`]{0,90})\r?\n/y;
  pattern.lastIndex = from;
  for (let found = pattern.exec(source); found !== null; found = pattern.exec(source)) {
    const line = found[1]!.trimEnd();
    if (line.length > 3 + 4 * Math.ceil(digitOf(line, 0) / 3)) return;
    yield { line, to: pattern.lastIndex };
  }
}

/** Lines of zeros shrink to one character when their spaces are dropped. This bounds how much a file may outgrow its text. */
const growthMax = 4;
const shortLinesMax = 100_000;

function blockAt(source: string, from: number): { readonly bytes: Buffer; readonly to: number } | null {
  const end = /end[ \t]*(?:\r?\n|$)/y;
  let size = 0;
  let shortLines = 0;
  end.lastIndex = from;
  for (const { line, to } of dataLines(source, from)) {
    if (line.length < 8 && ++shortLines > shortLinesMax) return null;
    size += digitOf(line, 0);
    end.lastIndex = to;
  }
  if (!end.test(source) || size > growthMax * (end.lastIndex - from)) return null;

  const bytes = Buffer.alloc(size);
  let length = 0;
  for (const { line } of dataLines(source, from)) {
    for (let i = 0, count = digitOf(line, 0); i < count; i++) {
      const at = 1 + i + Math.floor(i / 3);
      const shift = 2 + 2 * (i % 3);
      bytes[length++] = (digitOf(line, at) << shift) | (digitOf(line, at + 1) >> (6 - shift));
    }
  }
  return { bytes, to: end.lastIndex };
}
