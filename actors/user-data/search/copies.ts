/** Finds the document of a moved or copied message. The indexer and the search engine both use it, so neither reads its body. */
import type { Message, SegmentEntry } from '../mailbox/protocol.ts';
import type { DocumentId } from './index-types.ts';
import type { SegmentReader } from './segment/reader.ts';

/** An email id starts with its time of creation, so new mail lies outside the ranges of the older segments. */
export const createdOf = (emailId: string): string => emailId.slice(0, 10);

/** Copies keep all of these. The email id alone is not enough, because the `restore` command accepts any. */
const identityFrom = (emailId: string, threadId: string, sizeBytes: number, arrivalSeconds: number): string =>
  `${emailId} ${threadId} ${sizeBytes} ${arrivalSeconds}`;

export const identityOf = ({ emailId, threadId, sizeBytes, internalDateMs }: Message): string =>
  identityFrom(emailId, threadId, sizeBytes, Math.floor(internalDateMs / 1_000));

/** The email ids that are sought, each with its `createdOf`. */
type Wanted = Map<string, string>;

export function mayHoldAny({ created }: SegmentEntry, wanted: Wanted): boolean {
  const [min, max] = created ?? ['', ''];
  for (const time of wanted.values()) if (min <= time && time <= max) return true;
  return false;
}

/** Adds the wanted documents of a segment to `found`, by identity, and removes them from `wanted`. */
export async function takeDocuments(
  reader: SegmentReader,
  wanted: Wanted,
  found: Map<string, DocumentId>,
): Promise<void> {
  const emailIds = await reader.strings('emailId');
  const positions = [...emailIds.keys()].filter((at) => wanted.has(emailIds[at]!));
  if (positions.length === 0) return;
  const [threadIds, sizes, arrivals] = await Promise.all([
    reader.strings('threadId'),
    reader.numbers('size'),
    reader.numbers('arrival'),
  ]);
  for (const at of positions) {
    found.set(identityFrom(emailIds[at]!, threadIds[at]!, sizes[at]!, arrivals[at]!), reader.ids[at]!);
    wanted.delete(emailIds[at]!);
  }
}
