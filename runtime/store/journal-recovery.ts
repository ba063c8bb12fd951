/**
 * Finds, at startup, the journal records that are not in the tree yet.
 *
 * If an acknowledged record is missing or corrupt, the node refuses to start instead of silently losing it. Each record is
 * durable before the next one is written, so any gap before the last record is a loss. A damaged last record is treated as an
 * unfinished write, unless a file header says that it was acknowledged. The header is reliable after a process crash, but may
 * be out of date after a power loss.
 */
import type { JournalPart } from './journal-file.ts';
import {
  alignBytes,
  decodeAcknowledged,
  decodeRecord,
  firstRecordAt,
  type JournalRecord,
  nextRecordAt,
} from './journal-record.ts';
import type { DataKeys } from './sealing/frame.ts';

export interface FoundRecords {
  /** In order. */
  readonly records: readonly JournalRecord[];
  /** The file and offset for the next record, chosen so that none of these is overwritten. */
  readonly part: JournalPart;
  readonly at: number;
  /** The bytes of the last record, which end at `at`. Empty if there is none. */
  readonly last: Buffer;
}

/**
 * @param parts the content of both files, or only the header of a file in which `nextRecordAt` finds nothing
 * @param applied the sequence number of the last record that is in the tree
 * @returns the records after it
 * @throws {JournalHoleError}
 */
export function recordsAfter(parts: readonly Buffer[], id: Uint8Array, applied: number, keys?: DataKeys): FoundRecords {
  const found: JournalRecord[] = [];
  let end = { sequence: applied, part: 0 as JournalPart, at: firstRecordAt, last: Buffer.alloc(0) as Buffer };
  for (const [part, bytes] of parts.entries()) {
    let at = firstRecordAt;
    while ((at = nextRecordAt(bytes, at, id, applied)) < bytes.length) {
      const record = decodeRecord(bytes, at, id, keys);
      const from = at;
      at += record?.bytes ?? alignBytes;
      if (record === null) continue;
      found.push(record);
      if (record.sequence <= end.sequence) continue;
      end = { sequence: record.sequence, part: part as JournalPart, at, last: bytes.subarray(from, at) };
    }
  }
  found.sort((a, b) => a.sequence - b.sequence);
  const acknowledged = Math.max(applied, ...parts.map((part) => decodeAcknowledged(part, id)));
  const last = Math.max(acknowledged, found.at(-1)?.sequence ?? 0);
  for (let sequence = applied + 1; sequence <= last; sequence++) {
    if (found[sequence - applied - 1]?.sequence !== sequence) throw new JournalHoleError(sequence);
  }
  return { records: found, part: end.part, at: end.at, last: end.last };
}

/** An acknowledged write was lost. */
export class JournalHoleError extends Error {
  override readonly name = 'JournalHoleError';

  constructor(missing: number) {
    super(`journal record ${missing} was acknowledged but is missing or corrupt`);
  }
}
