/** A boot record ("mark") as nodes exchange it, and the check for a replaced disk. `../identity/boot-records.ts` writes them. */

export interface Mark {
  /** 1, 2, 3 …: grows with each start, and periodically in between. */
  readonly number: number;
  readonly nonce: string;
}

/**
 * Returns true if a disk that shows `marks` cannot be the disk that once showed `remembered`: it was restored from a backup or
 * replaced. A record too old to be in the list is accepted.
 */
export function contradicts(remembered: Mark, marks: readonly Mark[]): boolean {
  let newest = 0;
  let oldest = Number.POSITIVE_INFINITY;
  for (const { number, nonce } of marks) {
    if (number === remembered.number) return nonce !== remembered.nonce;
    newest = Math.max(newest, number);
    oldest = Math.min(oldest, number);
  }
  // Numbers have no gaps: one that should be in the list and is not was never this disk's.
  return newest < remembered.number || oldest < remembered.number;
}
