/**
 * Keeps space beside the store's own reserve (`reserving-store.ts`), so that a node can run and restart on a full disk.
 *
 * A start creates a few small files, such as the admin socket's directory. The spare file is deleted to make room for them.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileSpace, freeBytesAt } from './file-system.ts';
import { journalPaths } from './journal-file.ts';

const spareName = 'spare';
const spareBytes = 256 * 1024;
/** A journal file grows past its prepared size by the record that triggers its checkpoint. */
const journalReserveBytes = 1024 * 1024;
const freeBytesMin = 2 * (spareBytes + 2 * journalReserveBytes);

/** Deletes the spare file if the disk is full. Call it before anything is written to the directory. */
export function releaseSpare(directory: string): void {
  const path = join(directory, spareName);
  if (existsSync(path) && freeBytesAt(directory) < spareBytes) rmSync(path, { force: true });
}

/** Creates the spare file and reserves blocks for the journal, if there is room. */
export function keepSpare(directory: string, journalPath: string): void {
  const path = join(directory, spareName);
  try {
    if (freeBytesAt(directory) < freeBytesMin) return;
    if (!existsSync(path)) writeFileSync(path, Buffer.alloc(spareBytes), { mode: 0o600 });
    for (const journal of journalPaths(journalPath).map(fileSpace)) {
      if (journal.reservedBytes() < journalReserveBytes / 2) journal.reserve(journalReserveBytes);
    }
  } catch {
    // The disk filled up meanwhile, which the space guard reports. The next call tries again.
  }
}
