/** The result of the object storage part of a cluster drill. */
import type { Row } from '../cluster/mail-outcome.ts';

export interface ObjectsResult {
  /** Kills of the S3 server. */
  readonly outages: number;
  /** Objects that were seen in the bucket, and those of them that were gone at the end. */
  readonly uploaded: number;
  readonly removed: number;
  /** Messages that the IMAP client deleted. */
  readonly deleted: number;
  /** Reads during the faults that returned the right bytes, and that failed with a temporary error. */
  readonly reads: number;
  readonly deferredReads: number;
  /** Large messages that were compared byte for byte at the end. */
  readonly readBack: number;
  readonly faults: readonly string[];
}

export function objectRows(result: ObjectsResult): Row[] {
  const { outages, uploaded, removed, deleted, reads, deferredReads, readBack, faults } = result;
  return [
    ['objects', uploaded, `uploaded across ${outages} outages of S3; ${removed} removed after ${deleted} deletions`],
    ['large reads', reads, `during the faults, and ${deferredReads} temporary failures; ${readBack} at the end`],
    ['bad reads', faults.length, 'large messages that were lost, changed, or back after their deletion; must be 0'],
  ];
}
