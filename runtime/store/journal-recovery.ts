/**
 * What a journal holds that is not in the tree yet, found at start.
 *
 * Promises: a record that was acknowledged and is not whole any more is noticed wherever another one follows: then the node
 * does not start, rather than begin with a shorter memory. A last record that is not whole was never acknowledged: each is
 * durable before the next is begun, and before anybody hears of it. (After a power loss, a rotten last record cannot be told
 * from that; after a crash it can, by what the files say was acknowledged, unless it came amid a write.)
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

export interface FoundRecords {
  /** In order. */
  readonly records: readonly JournalRecord[];
  /** Where the next record may go: all of these stay where they are. */
  readonly part: JournalPart;
  readonly at: number;
  /** The bytes of the last one, which end at `at`; empty when there is none. */
  readonly last: Buffer;
}

/**
 * @param parts the bytes of both files, or the front alone where `nextRecordAt` finds nothing behind it
 * @param applied the last record that is in the tree
 * @returns the records behind it
 * @throws {JournalHoleError}
 */
export function recordsBehind(parts: readonly Buffer[], id: Uint8Array, applied: number): FoundRecords {
  const found: JournalRecord[] = [];
  let end = { sequence: applied, part: 0 as JournalPart, at: firstRecordAt, last: Buffer.alloc(0) as Buffer };
  for (const [part, bytes] of parts.entries()) {
    let at = firstRecordAt;
    while ((at = nextRecordAt(bytes, at, id, applied)) < bytes.length) {
      const record = decodeRecord(bytes, at, id);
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

/** Acknowledged writes are gone. */
export class JournalHoleError extends Error {
  override readonly name = 'JournalHoleError';

  constructor(missing: number) {
    super(`journal record ${missing} was acknowledged but is missing or corrupt`);
  }
}
