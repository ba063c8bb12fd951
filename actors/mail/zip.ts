/** Lists the entries of an attached zip archive. The caller inflates them within its own limits. ZIP64 is not supported. */

export interface ZipEntry {
  readonly name: string;
  /** @throws if the entry is damaged, encrypted, or neither stored nor deflated */
  open(): { readonly isDeflated: boolean; readonly data: Buffer };
}

/**
 * Reads the central directory, because the local header of a streamed archive has no sizes (APPNOTE.TXT §4.3.12, §4.3.16).
 * @param errorOf makes the error to throw
 */
export function* zipEntries(
  file: Buffer,
  entriesMax: number,
  errorOf: (problem: string) => Error,
): Generator<ZipEntry> {
  const field = (at: number, bytes: 2 | 4): number => {
    if (at < 0 || at + bytes > file.length) throw errorOf('the zip archive is damaged');
    return file.readUIntLE(at, bytes);
  };
  const open = (at: number): ReturnType<ZipEntry['open']> => {
    const [flags, method, local] = [field(at + 8, 2), field(at + 10, 2), field(at + 42, 4)];
    if ((flags & 1) !== 0 || (method !== 0 && method !== 8)) {
      throw errorOf('the zip archive is encrypted or uses an unsupported compression method');
    }
    const from = local + 30 + field(local + 26, 2) + field(local + 28, 2);
    return { isDeflated: method === 8, data: file.subarray(from, from + field(at + 20, 4)) };
  };
  const end = file.lastIndexOf('PK\x05\x06', undefined, 'latin1');
  if (end < 0) throw errorOf('the zip archive is incomplete');
  let next = field(end + 16, 4);
  for (let left = Math.min(field(end + 10, 2), entriesMax); left > 0; left--) {
    const at = next;
    const nameEnd = at + 46 + field(at + 28, 2);
    yield { name: file.toString('latin1', at + 46, nameEnd), open: () => open(at) };
    next = nameEnd + field(at + 30, 2) + field(at + 32, 2);
  }
}
