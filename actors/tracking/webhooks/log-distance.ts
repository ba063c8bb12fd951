/** Counts the entries between two positions in a partition of the event log. A restore or recovery adds 2^32, which is not counted. */
export const entriesBetween = (fromSeq: number, toSeq: number): number => Math.max(0, (toSeq - fromSeq) | 0);
