/**
 * Returns the free pages of the C heap to the system with malloc_trim(3).
 *
 * Message buffers are allocated there between long-lived blocks, and glibc on its own releases only the free end of the heap.
 * Node has no API for the call. README.md has the saving.
 *
 * If koffi or the function is unavailable, trimming does nothing and an idle node keeps more memory.
 */
import { createRequire } from 'node:module';
import type koffi from 'koffi';

let trim: ((padBytes: number) => unknown) | undefined;

/** Trims the heap of the entire process, which takes a few milliseconds. */
export function trimMalloc(): void {
  trim ??= findTrim();
  trim(0);
}

/** Loads koffi on first use, so that it does not slow down the start. */
function findTrim(): NonNullable<typeof trim> {
  try {
    const library = createRequire(import.meta.url)('koffi') as typeof koffi;
    return library.load('libc.so.6').func('int malloc_trim(size_t)');
  } catch {
    // koffi does not load, or the C library is not glibc. musl releases pages on its own.
    return () => 0;
  }
}
