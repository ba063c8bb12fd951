/** Minimal files to attach to a message. */
import { deflateRawSync, deflateSync } from 'node:zlib';

/** An archive with one entry. As in a streamed one, only the central directory has its size. */
export function zipped(name: string, content: string | Buffer): Buffer {
  const data = deflateRawSync(content);
  const record = (signature: string, length: number, fields: Record<number, number>): Buffer => {
    const bytes = Buffer.alloc(length);
    bytes.write(signature, 'latin1');
    for (const [at, value] of Object.entries(fields)) bytes.writeUInt32LE(value, Number(at));
    return bytes;
  };
  const entry = Buffer.concat([record('PK\x03\x04', 30, { 26: name.length }), Buffer.from(name), data]);
  const directory = [record('PK\x01\x02', 46, { 10: 8, 20: data.length, 28: name.length }), Buffer.from(name)];
  return Buffer.concat([entry, ...directory, record('PK\x05\x06', 22, { 10: 1, 16: entry.length })]);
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
