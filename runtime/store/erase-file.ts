/**
 * Overwrites a file that held secrets in clear, after it has lost its name. In this order a crash never leaves a damaged file.
 *
 * A copy-on-write file system or a flash drive may still keep the old blocks.
 */
import { closeSync, constants, fdatasyncSync, fstatSync, fsyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';

const stepBytes = 256 * 1024;

/**
 * Content that is still reachable through a symbolic or hard link is left intact.
 * @param unlink removes or replaces `path`
 */
export function eraseFile(path: string, unlink: () => void = () => rmSync(path, { force: true })): void {
  const file = openToErase(path);
  if (file === undefined) return unlink();
  try {
    unlink();
    const directory = openSync(dirname(path), 'r');
    try {
      fsyncSync(directory);
    } finally {
      closeSync(directory);
    }
    const { size, nlink } = fstatSync(file);
    if (nlink > 0) return;
    const zeros = Buffer.alloc(Math.min(size, stepBytes));
    for (let at = 0; at < size; at += stepBytes) writeSync(file, zeros, 0, Math.min(stepBytes, size - at), at);
    fdatasyncSync(file);
  } catch (error) {
    // A copy-on-write file system needs free space to overwrite, and would keep the old blocks in any case.
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC' || fstatSync(file).nlink > 0) throw error;
  } finally {
    closeSync(file);
  }
}

function openToErase(path: string): number | undefined {
  try {
    return openSync(path, constants.O_WRONLY | constants.O_NOFOLLOW);
  } catch (error) {
    if (['ENOENT', 'ELOOP', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}
