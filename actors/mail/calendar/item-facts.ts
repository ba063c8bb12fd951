/** The facts about an event, task or card that the store needs. */

export type ItemType = 'VEVENT' | 'VTODO' | 'VJOURNAL' | 'VCARD';

/** An open end is infinite. */
export interface TimeRange {
  readonly startMs: number;
  readonly endMs: number;
}

export interface ItemFacts {
  readonly uid: string;
  readonly type: ItemType;
  /** Covers all occurrences, in any zone that a date or floating time can be read in. Null for a card. */
  readonly span: TimeRange | null;
  /** The item is one occurrence that fills `span`, so a query by time need not parse it. */
  readonly isSpanExact: boolean;
  /** Any of its components is PRIVATE or CONFIDENTIAL. */
  readonly isPrivate: boolean;
}

/** The line that marks what is left of an event whose invitation was recalled. Such a deleted item is never recovered. */
export const recalledMark = 'X-RINGPOST-RECALLED';

export const isRecalled = ({ text }: { readonly text: string }): boolean => text.includes(`\n${recalledMark}:`);
