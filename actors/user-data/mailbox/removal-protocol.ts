/** The part of a mailbox's protocol for the time between its removal and its erasure. All of it needs the level 0.3.0. */
export interface RemovalPeriod {
  readonly address: string;
  readonly removedMs: number;
  readonly erasesAtMs: number;
}

export interface Removal extends RemovalPeriod {
  readonly mailboxId: string;
  readonly accountId: string;
  readonly messages: number;
  readonly usedBytes: number;
  /** True from `revive` until `forgetRemoval`. */
  readonly isRevived: boolean;
}

/** Names a part of what other actors held for the account. The mailbox stores it unread, and erases it with the mail. */
interface SavedPart {
  readonly name: string;
  readonly batch: number;
}

export type RemovalCommand =
  /** Only `savePart` runs on a full disk. */
  | (SavedPart & { readonly kind: 'savePart' | 'saveFurtherPart'; readonly bytes: Uint8Array })
  /** Ends the removal. The mailbox then has no address. Refused with `noSuchMailbox` once its erasure has begun. */
  | { readonly kind: 'revive' }
  /** Drops the saved parts of a revived mailbox, and takes it off the list. */
  | { readonly kind: 'forgetRemoval' };

export type RemovalQuery = { readonly kind: 'removal' } | (SavedPart & { readonly kind: 'savedPart' });

export interface RemovalAnswers {
  savePart: Record<string, never>;
  saveFurtherPart: Record<string, never>;
  revive: Record<string, never>;
  forgetRemoval: Record<string, never>;
  removal: Removal | null;
  savedPart: Uint8Array | null;
}
