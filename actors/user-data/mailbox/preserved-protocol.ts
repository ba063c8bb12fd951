/**
 * Mail that a mailbox preserves out of its owner's sight, under a legal hold or for a minimum time. All of it needs the level 0.2.0,
 * and also works on the mailbox of a removed account.
 */
import type { BodyRef } from '../../../runtime/actor/actor.ts';
import type { HeaderFacts, IncomingMessage } from '../../mail/message.ts';
import type { PackedStructure } from '../../mail/mime/packed.ts';
import type { Discard } from './recovery-protocol.ts';

export interface LegalHold {
  readonly note: string;
  /** The operator who placed it. */
  readonly by: string;
  readonly sinceMs: number;
}

export interface NamedHold extends LegalHold {
  readonly name: string;
}

/**
 * The least time for which mail is kept, by the use of its folder: `INBOX`, a special use such as `\Sent`, or `*` for every folder
 * without an entry. It counts from the delivery, or for mail that a client stored, from its entry into the folder.
 */
export type MinimumsMs = Readonly<Record<string, number>>;

/** A message that enters no folder of a held account. */
export interface HiddenCopy {
  readonly mailboxId: string;
  /** `filtered`: a Sieve script or a rule has discarded, rejected, redirected or edited it. */
  readonly reason: 'sent' | 'forwarded' | 'quarantined' | 'filtered';
  /** Envelope recipients: all of them for sent mail, with Bcc, and otherwise those that led to this mailbox. */
  readonly recipients: readonly string[];
  /** The header lines that go before the body. */
  readonly prefix?: Uint8Array;
  /** Also keeps it as deleted mail, in any mailbox. Older nodes ignore it. */
  readonly discard?: Discard;
}

/** A notice or a command, with the body attached. Only a hold, a minimum or `discard` keeps it, and a repetition adds nothing. */
export interface Preserve {
  readonly kind: 'preserve';
  readonly message: IncomingMessage;
  readonly copy: HiddenCopy;
}

/** Its bytes are `prefix`, then the body. */
export interface PreservedMessage {
  /** For `deleted`, the `contentKey` of `MessageIdentity`: a folder or a kept message may have the same content. */
  readonly id: string;
  readonly reason: 'deleted' | HiddenCopy['reason'];
  readonly preservedMs: number;
  /** The folder that it left. Empty if it was in none. */
  readonly folderName: string;
  /** The use of that folder or of one above it. Sent mail has `\Sent`. */
  readonly specialUse: string | null;
  readonly mailId: string;
  readonly emailId: string;
  readonly flags: readonly string[];
  readonly internalDateMs: number;
  readonly sizeBytes: number;
  readonly prefix: Uint8Array;
  readonly body: BodyRef;
  readonly header: HeaderFacts;
  readonly structure: PackedStructure | null;
  readonly reversePath: string;
  readonly recipients: readonly string[];
}

/** An earlier primary address, or an alias at the removal of the account. */
export interface FormerAddress {
  readonly address: string;
  readonly untilMs: number;
}

export interface Preservation {
  readonly accountId: string;
  /** The address at the last hold, rename or removal. Empty if there was none. */
  readonly address: string;
  readonly formerAddresses?: readonly FormerAddress[];
  /** Of the account. Set by a rename or the removal. */
  readonly createdMs?: number;
  /** The oldest hold, or the one that has just ended. `holdsOf` returns those that are in force. */
  readonly hold: LegalHold | null;
  readonly holds?: readonly NamedHold[];
  /** The last hold has ended. The mailbox acts as if it were held for `keepMs` longer, so that a new hold loses nothing. */
  readonly endedHold?: { readonly atMs: number; readonly keepMs: number };
  readonly minimumsMs: MinimumsMs;
  /** When the account was removed. All its mail that must stay is then preserved, and it has no folders. */
  readonly removedMs: number | null;
  /** Of the preserved mail. */
  readonly messages: number;
  readonly sizeBytes: number;
}

export type PreservedCommand =
  | Preserve
  /** Adds a hold, or replaces the note of the named one. Refused with `noSuchMailbox` or `tooManyHolds`. */
  | {
      readonly kind: 'placeHold';
      readonly address: string;
      /** Needs the level 0.3.0. Null selects the hold with this note, or else a new name. Default: the first given name. */
      readonly name?: string | null;
      /** Null keeps the note, and needs `name`. */
      readonly note: string | null;
      readonly by: string;
    }
  /** Lists the mailbox, so that its old address still finds it. */
  | { readonly kind: 'noteRename'; readonly from: string; readonly to: string; readonly createdMs: number }
  /** Ends these holds, or all. `keepMs` after the last, what no minimum covers is deleted. Both fields need the level 0.3.0. */
  | { readonly kind: 'endHold'; readonly names?: readonly string[]; readonly keepMs?: number }
  /** Replaces all minimums, also for the mail that is already preserved. Writes nothing if they are the same. */
  | { readonly kind: 'setMinimums'; readonly minimumsMs: MinimumsMs };

export type PreservedQuery =
  | { readonly kind: 'preservation' }
  /** In the order of their ids, from `after: ''` on. An empty page is the last. Read folders first, then kept mail, then this. */
  | { readonly kind: 'preservedMessages'; readonly after: string; readonly limit: number }
  /** Counts, in one page of the preserved mail, what the end of the hold would delete now, or else these minimums. */
  | { readonly kind: 'releasable'; readonly after: string; readonly minimumsMs?: MinimumsMs };

export interface PreservedAnswers {
  preserve: Record<string, never>;
  placeHold: { readonly isNew: boolean; readonly name?: string };
  noteRename: Record<string, never>;
  endHold: { readonly wasHeld: boolean };
  setMinimums: Record<string, never>;
  /** Null if the mailbox does not exist. */
  preservation: Preservation | null;
  preservedMessages: readonly PreservedMessage[];
  releasable: { readonly messages: number; readonly sizeBytes: number; readonly next: string | null };
}
