/**
 * Gives the free pages of the C library's heap back to the system (malloc_trim(3)): the only importer of koffi.
 *
 * Why: buffers of mails lie there, between a few things that stay, and by itself glibc gives back the free end alone. A node at rest held
 * 77 MB there, of which it used 24. Node has no call for it.
 */
import { createRequire } from 'node:module';
import type koffi from 'koffi';

let trim: ((padBytes: number) => unknown) | undefined;

/** Of all threads; some milliseconds. Does nothing where the C library is another one. */
export function trimMalloc(): void {
  trim ??= findTrim();
  trim(0);
}

/** Not at the start, which is little else than loading. */
function findTrim(): NonNullable<typeof trim> {
  try {
    const library = createRequire(import.meta.url)('koffi') as typeof koffi;
    return library.load('libc.so.6').func('int malloc_trim(size_t)');
  } catch {
    // musl has no such call, and gives pages back unasked.
    return () => 0;
  }
}
