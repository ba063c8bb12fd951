/**
 * Sizes caches and buffers from the memory that the node may use (`limits.memoryBytes`).
 *
 * Only the start of a real node sets the limit. Commands, tests and the simulator get the full sizes on every machine.
 */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

const sharedName = 'ringpost.memoryBytes';
/** The code and heaps of a working node. Caches get a part of the rest. */
const baseBytes = 256 * 2 ** 20;
const fullSizeBytes = 2 * 2 ** 30;
const scaleMin = 1 / 8;

/** Call this before the first thread starts, because threads inherit it. */
export function setMemoryLimit(bytes: number): void {
  setEnvironmentData(sharedName, bytes);
}

export const memoryLimitBytes = (): number =>
  (getEnvironmentData(sharedName) as number | undefined) ?? Number.POSITIVE_INFINITY;

/** Returns `fullSize` from 2 GiB on, and a seventh of it with 512 MiB. Modules may load before the limit is set, so call it on use. */
export function scaledToMemory(fullSize: number): number {
  const scale = (memoryLimitBytes() - baseBytes) / (fullSizeBytes - baseBytes);
  return Math.ceil(fullSize * Math.min(1, Math.max(scaleMin, scale)));
}

/**
 * Frees a buffer that has no other user, and leaves it empty. A view of a part of a buffer is left alone. A buffer that survives a
 * minor collection is otherwise freed only by a major one.
 */
export function freeBytes({ buffer, byteLength }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && byteLength > 0 && buffer.byteLength === byteLength) buffer.transfer(0);
}

const passedBytesMax = 8 * 2 ** 20;
let passedBytes = 0;

/**
 * Counts buffers that this thread uses only briefly, and frees them with a minor collection, which takes about a millisecond. Large
 * buffers add little to the heap, so V8 would wait, and the C heap keeps the size that it has once reached.
 */
export function countPassingBytes(bytes: number): void {
  passedBytes += bytes;
  if (passedBytes < passedBytesMax) return;
  passedBytes = 0;
  globalThis.gc?.({ type: 'minor', execution: 'sync' });
}

/** Frees a buffer that `countPassingBytes` has counted, so that it brings no collection closer. See `freeBytes`. */
export function freePassingBytes(bytes: Uint8Array): void {
  const { byteLength } = bytes;
  freeBytes(bytes);
  passedBytes = Math.max(0, passedBytes - (byteLength - bytes.byteLength));
}
