/** Minimal files to attach to a message. */
import { deflateRawSync, deflateSync } from 'node:zlib';

export const zipped = (name: string, content: string | Buffer): Buffer => zipOf({ [name]: content });

/** As in a streamed archive, only the central directory has the sizes. */
export function zipOf(files: Readonly<Record<string, string | Buffer>>): Buffer {
  const record = (signature: string, length: number, fields: Record<number, number>): Buffer => {
    const bytes = Buffer.alloc(length);
    bytes.write(signature, 'latin1');
    for (const [at, value] of Object.entries(fields)) bytes.writeUInt32LE(value, Number(at));
    return bytes;
  };
  let entries = Buffer.alloc(0);
  const directory: Buffer[] = [];
  for (const [name, content] of Object.entries(files)) {
    const data = deflateRawSync(content);
    directory.push(
      record('PK\x01\x02', 46, { 10: 8, 20: data.length, 28: name.length, 42: entries.length }),
      Buffer.from(name),
    );
    entries = Buffer.concat([entries, record('PK\x03\x04', 30, { 26: name.length }), Buffer.from(name), data]);
  }
  return Buffer.concat([
    entries,
    ...directory,
    record('PK\x05\x06', 22, { 10: directory.length / 2, 16: entries.length }),
  ]);
}

interface Streams {
  readonly [name: string]: Buffer | Streams;
}

/** A compound file ([MS-CFB]) of four sectors: the two tables, the directory, and 4 KiB for all streams. */
export function compoundOf(root: Streams): Buffer {
  const file = Buffer.alloc(5 * 4_096);
  const sector = (number: number): Buffer => file.subarray((number + 1) * 4_096, (number + 2) * 4_096);
  file.write('d0cf11e0a1b11ae1', 'hex');
  for (const [at, value] of Object.entries({ 30: 12, 44: 1, 48: 2, 60: 1 })) file[Number(at)] = value;
  file.fill(0xff, 4_096, 3 * 4_096);

  let entries = 0;
  let miniSectors = 0;
  const add = (name: string, content: Buffer | Streams, sibling: number): number => {
    const number = entries++;
    const entry = sector(2)
      .subarray(128 * number)
      .fill(0xff, 68, 80);
    entry[64] = entry.write(name, 'utf16le') + 2;
    entry.writeInt32LE(sibling, 68);
    if (Buffer.isBuffer(content)) {
      entry[116] = miniSectors;
      entry.writeUInt32LE(content.copy(sector(3), 64 * miniSectors), 120);
      for (let at = 64; at < content.length; at += 64) sector(1).writeUInt32LE(miniSectors + 1, 4 * miniSectors++);
      miniSectors++;
    } else {
      entry[116] = 3;
      entry.writeInt32LE(
        Object.entries(content).reduce((last, child) => add(...child, last), -1),
        76,
      );
    }
    return number;
  };
  add('Root Entry', root, -1);
  return file;
}

/**
 * A PDF file with one page. It has no cross-reference table, which readers rebuild.
 * @param content operators of a text object, such as `(hello) Tj`
 * @param toUnicode the mappings of the font's CMap
 */
export function pdfOf(content: string, toUnicode = ''): Buffer {
  const stream = (text: string): string => {
    const data = deflateSync(text, { level: 1 }).toString('latin1');
    return `<</Filter/FlateDecode/Length ${data.length}>>\nstream\n${data}\nendstream`;
  };
  const objects = [
    '<</Type/Catalog/Pages 2 0 R>>',
    '<</Type/Pages/Count 1/Kids[3 0 R]>>',
    '<</Type/Page/Parent 2 0 R/MediaBox[0 0 600 800]/Contents 5 0 R/Resources<</Font<</F 4 0 R>>>>>>',
    `<</Type/Font/Subtype/Type1/BaseFont/Helvetica${toUnicode === '' ? '' : '/ToUnicode 6 0 R'}>>`,
    stream(`BT /F 10 Tf 10 700 Td ${content} ET`),
    stream(toUnicode),
  ].map((object, i) => `${i + 1} 0 obj\n${object}\nendobj\n`);
  return Buffer.from(`%PDF-1.4\n${objects.join('')}trailer\n<</Root 1 0 R>>\n%%EOF\n`, 'latin1');
}
