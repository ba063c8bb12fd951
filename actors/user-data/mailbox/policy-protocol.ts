/** The retention policy of a mailbox. `actors/operations/retention/` works it out. All of it needs the level 0.2.0. */
import type { MinimumsMs } from './preserved-protocol.ts';

export interface MailboxPolicy {
  /** Grows with each change of any policy. A mailbox ignores a lower one than it has. */
  readonly revision: number;
  /** The age at which mail is deleted, by the use of its folder: `INBOX`, one such as `\Trash`, or `*` for a folder without a use. */
  readonly deleteAfterMs: Readonly<Record<string, number>>;
  readonly minimumsMs: MinimumsMs;
  /** The times that a clock issued while it was behind, and the time from which they count instead. */
  readonly misdated?: readonly [fromMs: number, untilMs: number, countsFromMs: number];
}

/** The place of the last message that was read. */
export type AgeCursor = readonly [folderId: number, uid: number];

/** Adopts the policy. Without `deletion`, it deletes nothing. */
export interface ApplyRetention {
  readonly kind: 'applyRetention';
  readonly policy: MailboxPolicy;
  /** Suspends deletion for this long if the ages change. */
  readonly graceMs?: number;
  /** One turn of deletion. `nowMs` is the time of the sender, and the earlier of the two clocks applies. */
  readonly deletion?: {
    readonly after: AgeCursor | null;
    readonly nowMs: number;
    readonly keepMs: number;
    readonly keptQuotasMax: number;
    readonly keepsTags?: true;
    /** Keeps the mail this long even if `keepMs` is shorter. It needs the level 0.3.0. */
    readonly minimumMs?: number;
  };
}

/** Counts, in one page of the mailbox, what that policy deletes. */
export interface OldMailQuery {
  readonly kind: 'oldMail';
  readonly policy: MailboxPolicy;
  readonly after: AgeCursor | null;
  /** Also counts `laterMessages`, and so reads all mail that has no entry time. */
  readonly isPreview?: true;
}

export interface PolicyAnswers {
  /** `isBlocked`: the mailbox keeps as much deleted mail as `mailbox.keepDeletedQuotas` allows. */
  applyRetention: { readonly deleted: number; readonly isBlocked: boolean; readonly next: AgeCursor | null };
  oldMail: {
    /** True if the mailbox has this policy, a newer one, or does not exist. */
    readonly isApplied: boolean;
    /** True if a turn of deletion would change something in this page. */
    readonly hasWork: boolean;
    /** Set during the `graceMs` of a rename. */
    readonly isWaiting?: true;
    readonly messages: number;
    readonly sizeBytes: number;
    /** Mail without an entry time, and old mail behind it. It is deleted one period after the mailbox's first policy. */
    readonly laterMessages: number;
    readonly next: AgeCursor | null;
  };
}
