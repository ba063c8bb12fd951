/** Expands a gzip or zip file off the thread, and stops at a size limit whatever size the file declares. */
import { promisify } from 'node:util';
import { gunzip, inflateRaw } from 'node:zlib';
import { badReport } from './parsed-report.ts';

/** Returns any other file as it is. Of a zip archive, it returns the first report. @throws {OperationError} `badReport` */
export async function unpack(file: Buffer, bytesMax: number): Promise<Buffer> {
  if (file[0] === 0x1f && file[1] === 0x8b) return await expand(gunzip, withoutLineEnds(file), bytesMax);
  if (file.toString('latin1', 0, 4) !== 'PK\x03\x04') return file;
  const { isDeflated, data } = zipEntry(file);
  return isDeflated ? await expand(inflateRaw, data, bytesMax) : data;
}

/** Some reporters add a line end. The last byte of gzip data is the highest of its size, which is far lower within our limit. */
function withoutLineEnds(file: Buffer): Buffer {
  return file.subarray(0, file.findLastIndex((byte) => byte !== 0x0d && byte !== 0x0a) + 1);
}

async function expand(method: typeof gunzip, data: Buffer, bytesMax: number): Promise<Buffer> {
  try {
    return await promisify(method)(data, { maxOutputLength: bytesMax });
  } catch (error) {
    const isTooLarge = (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE';
    throw badReport(isTooLarge ? `it expands to more than ${bytesMax} bytes` : 'its compressed data is damaged');
  }
}

const entriesMax = 16;

/** Reads the central directory, because the local header of a streamed archive has no sizes (APPNOTE.TXT §4.3.12, §4.3.16). */
function zipEntry(file: Buffer): { readonly isDeflated: boolean; readonly data: Buffer } {
  const field = (at: number, bytes: 2 | 4): number => {
    if (at < 0 || at + bytes > file.length) throw badReport('the zip archive is damaged');
    return file.readUIntLE(at, bytes);
  };
  const end = file.lastIndexOf('PK\x05\x06', undefined, 'latin1');
  if (end < 0) throw badReport('the zip archive is incomplete');
  let at = field(end + 16, 4);
  for (let left = Math.min(field(end + 10, 2), entriesMax); left > 0; left--) {
    const nameEnd = at + 46 + field(at + 28, 2);
    if (/\.(?:xml|json)$/i.test(file.toString('latin1', at + 46, nameEnd))) {
      const [flags, method, local] = [field(at + 8, 2), field(at + 10, 2), field(at + 42, 4)];
      if ((flags & 1) !== 0 || (method !== 0 && method !== 8)) {
        throw badReport('the zip archive is encrypted or uses an unsupported compression method');
      }
      const from = local + 30 + field(local + 26, 2) + field(local + 28, 2);
      return { isDeflated: method === 8, data: file.subarray(from, from + field(at + 20, 4)) };
    }
    at = nameEnd + field(at + 30, 2) + field(at + 32, 2);
  }
  throw badReport('the zip archive contains no .xml or .json file');
}
