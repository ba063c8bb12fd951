/**
 * Finds line ends 16 bytes at a time, because every incoming byte is scanned for them twice.
 *
 * JavaScript has no SIMD, so the loops are WebAssembly (`line-ends.wat`). Copying the bytes into its memory costs less than
 * scanning them in JavaScript. Without WebAssembly SIMD (x64 before SSE4.1), a slower fallback gives the same results.
 */

/** What `line-ends.wat` compiles to. */
export const compiled = [
  'AGFzbQEAAAABDwJgAn9/AX9gBH9/f38BfwMEAwAAAQUEAQEFBQdBBAZtZW1vcnkCAA5jb3VudExpbmVGZWVkcwAADWZpcnN0T2RkQmxvY2sAARNm',
  'aXJzdE9kZE9yTG9uZ0Jsb2NrAAIKhQIDMwEBfwJAA0AgAEEQaiABSw0BIAIgAP0ABABBCv0P/SP9ZGlqIQIgAEEQaiEADAALCyACC1kBAnsCQANA',
  'IABBEGogAUsNASAA/QAEACECIAD9AAQBIQMgAkEN/Q/9IyADQQr9D/0j/VEgAkEK/Q/9IyADQS79D/0j/U79UP1TDQEgAEEQaiEADAALCyAAC3UC',
  'A3sBfwJAA0AgAEEQaiEHIAcgAUsNASAHIAJODQEgAP0ABAAhBCAA/QAEASEFIARBCv0P/SMhBiAEQQ39D/0jIAVBCv0P/SP9USAGIAVBLv0P/SP9',
  'Tv1Q/VMNASAAIANqIAIgBv1TGyECIAchAAwACwsgAAs=',
].join('');

interface Loops {
  readonly memory: { readonly buffer: ArrayBuffer };
  countLineFeeds(at: number, to: number): number;
  firstOddBlock(at: number, to: number): number;
  firstOddOrLongBlock(at: number, to: number, limit: number, lineBytes: number): number;
}

/** Node has it; its types come with those of browsers only. */
declare const WebAssembly: {
  validate(bytes: Uint8Array): boolean;
  Module: new (bytes: Uint8Array) => object;
  Instance: new (module: object) => { readonly exports: Loops };
};

/** Returns null if this CPU cannot run the module. */
function loadLoops(): Loops | null {
  const bytes = Buffer.from(compiled, 'base64');
  return WebAssembly.validate(bytes) ? new WebAssembly.Instance(new WebAssembly.Module(bytes)).exports : null;
}

const loops = loadLoops();
export const hasSimdLoops: boolean = loops !== null;
const memory = new Uint8Array(loops?.memory.buffer ?? new ArrayBuffer(0));
/** The first part of the memory is for `plainLinesOf` and `plainBytesOf`, the rest for `countLines`. */
export const plainBytesMax: number = 256 * 1024;
const countedBytesMax = memory.length - plainBytesMax;
const blockBytes = 16;
const lineFeed = 0x0a;

/** Number of line feeds in `[from, to)`: the lines of a text, as BODYSTRUCTURE says it. */
export function countLines(raw: Uint8Array, from: number, to: number): number {
  let lines = 0;
  let at = from;
  while (to - at >= blockBytes) {
    if (loops === null) break;
    const bytes = Math.min(countedBytesMax, to - at - ((to - at) % blockBytes));
    memory.set(raw.subarray(at, at + bytes), plainBytesMax);
    lines += loops.countLineFeeds(plainBytesMax, plainBytesMax + bytes);
    at += bytes;
  }
  for (; at < to; at++) if (raw[at] === lineFeed) lines++;
  return lines;
}

/**
 * Steps over lines that end with CRLF, hold no other CR or LF, and do not begin with a dot. It may stop some lines early.
 * @param at right behind a line feed
 * @returns right behind a line feed, from `at` to `to`
 */
export type SkipPlainLines = (at: number, to: number) => number;

/** Of `chunk` from `from` on. Good until the next call, and while the chunk does not change. */
export function plainLinesOf(chunk: Buffer, from: number): SkipPlainLines {
  // Skipping nothing is always correct: the caller then scans each line itself.
  if (loops === null) return (at) => at;
  const end = Math.min(chunk.length, from + plainBytesMax);
  memory.set(chunk.subarray(from, end));
  return (at, to) => {
    const last = Math.min(to, end) - 1;
    if (last - at < blockBytes) return at;
    const odd = from + loops.firstOddBlock(at - 1 - from, last - from);
    return chunk.lastIndexOf(lineFeed, odd) + 1;
  };
}

/**
 * Steps over bytes among which every CR and LF is part of a CRLF, no line begins with a dot, and no line exceeds `lineBytesMax`.
 * It may stop up to 32 bytes early, also within a line or a CRLF.
 * @param at the byte before it is read too
 * @param column the length of the current line before `at`
 */
export type SkipPlainBytes = (at: number, column: number, lineBytesMax: number) => number;

/** Covers `plainBytesMax` bytes of `chunk`, starting at `from`. Valid as long as the result of `plainLinesOf`. */
export function plainBytesOf(chunk: Buffer, from: number): SkipPlainBytes {
  if (loops === null) return (at) => at;
  const end = Math.min(chunk.length, from + plainBytesMax);
  memory.set(chunk.subarray(from, end));
  return (at, column, lineBytesMax) => {
    const lineBytes = Math.min(lineBytesMax, plainBytesMax);
    const limit = at - from + Math.min(lineBytesMax - column, plainBytesMax);
    return from + loops.firstOddOrLongBlock(at - 1 - from, end - 1 - from, limit, lineBytes) + 1;
  };
}
