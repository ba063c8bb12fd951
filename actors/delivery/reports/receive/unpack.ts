/** Expands a gzip or zip file off the thread, and stops at a size limit whatever size the file declares. */
import { promisify } from 'node:util';
import { gunzip, inflateRaw } from 'node:zlib';
import { zipEntries } from '../../../mail/zip.ts';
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

function zipEntry(file: Buffer): { readonly isDeflated: boolean; readonly data: Buffer } {
  for (const entry of zipEntries(file, entriesMax, badReport))
    if (/\.(?:xml|json)$/i.test(entry.name)) return entry.open();
  throw badReport('the zip archive contains no .xml or .json file');
}
