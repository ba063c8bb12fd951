/** What the inbound checks decided about a message, in the form that `ringpost trace` shows. */
import type { Turn } from '../../runtime/actor/actor.ts';

export type InspectionRecord = {
  /** The most severe verdict. If `enforced` is false, it is only what would have happened. */
  readonly verdict: 'accept' | 'junk' | 'defer' | 'refuse';
  readonly enforced: boolean;
  /** The inspector that gave the verdict. Null for `accept`. */
  readonly by: string | null;
  readonly score: number;
  readonly client: string;
  readonly helo: string;
  /** For example `spf pass (example.net); dnsbl listed +3 (bl.example 127.0.0.2)`. */
  readonly reasons: string;
  /** The From address, if it differs from the envelope sender. */
  readonly headerFrom?: string;
  /** Present if the verdict is not `accept`, and neither SPF nor DKIM passed for the From address. */
  readonly authenticated?: false;
};

/** Adds the record to the trace of the message, in the turn that accepts it. */
export function recordInspection(turn: Turn, mailId: string, inspection: InspectionRecord | undefined): void {
  if (inspection !== undefined) turn.record({ subject: mailId, kind: 'checked', detail: inspection });
}
