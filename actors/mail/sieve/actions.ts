/** The result of running a Sieve script: plain data, which the caller carries out. */

/**
 * RFC 5293: how the header differed from that of `SieveInput.message` when an action was taken. Actions with no edit between them
 * share one object. `header-edits.ts` applies it.
 */
export interface HeaderEdits {
  /** Complete fields in ASCII, each ending in CRLF, that go before the first field. */
  readonly prepended: string;
  /** The same, after the last field. */
  readonly appended: string;
  /** Complete fields, as ascending byte offsets in `SieveInput.message`. */
  readonly deleted: readonly { readonly from: number; readonly to: number }[];
}

/** `keep`, `fileinto` or the implicit keep. A result has at most one for each target. */
export interface StoreAction {
  readonly kind: 'store';
  /** As the script spells it, in Unicode. `INBOX` for a keep, and for every spelling of that name. */
  readonly folder: string;
  /** RFC 8579: prefer the folder with this attribute, such as `\Junk`; `folder` is the fallback. */
  readonly specialUse: string | null;
  /** RFC 5490 `:create`. */
  readonly create: boolean;
  /** Valid IMAP flags without duplicates. System flags have their usual spelling, such as `\Seen`. */
  readonly flags: readonly string[];
  /** Set if `fileinto` named the folder, which tells `fileinto "INBOX"` from a keep. */
  readonly isFiled?: true;
  /** Absent if the header is unchanged. */
  readonly headerEdits?: HeaderEdits;
}

export interface RedirectAction {
  readonly kind: 'redirect';
  /** A valid address, without display name and angle brackets. */
  readonly address: string;
  /** Absent if the header is unchanged. */
  readonly headerEdits?: HeaderEdits;
}

/** RFC 5429. A result with a rejection has no other action, apart from notifications. */
export interface RejectAction {
  readonly kind: 'reject';
  readonly reason: string;
  /** True for `ereject`. */
  readonly isExtended: boolean;
}

/** RFC 5230. The caller decides whether the message deserves a reply (§4.5, §4.6) and tracks earlier replies. */
export interface VacationAction {
  readonly kind: 'vacation';
  readonly reason: string;
  /** The reason is a MIME entity with its own header. */
  readonly isMime: boolean;
  /** An alternative to `reason`. Only the vacation notice of an account has one. */
  readonly html?: string;
  /** Free of line breaks. */
  readonly subject: string | null;
  /** A valid mailbox, perhaps with a display name. The caller checks that the user may send as it. */
  readonly from: string | null;
  /** Further addresses of the user, without display names. */
  readonly addresses: readonly string[];
  /** The least time between two replies to one sender. Seven days by default; `:seconds` allows 0. */
  readonly periodSeconds: number;
  /** A short digest of `:handle`, or of the arguments before variables are expanded (§4.2). */
  readonly handle: string;
}

/** RFC 5435 with `mailto` (RFC 5436). The caller sends none for an auto-submitted message (§2.7), and applies the forward policy. */
export interface NotifyAction {
  readonly kind: 'notify';
  /** Valid addresses, at least one in `to` or `cc`. A result has each address once, and at most `limits.notified` in all. */
  readonly to: readonly string[];
  readonly cc: readonly string[];
  /** A valid mailbox, perhaps with a display name. The caller checks that the user may send as it. */
  readonly from: string | null;
  /** `:message`, or else the URI's subject, or else that of the message. In Unicode, free of line breaks, perhaps empty. */
  readonly subject: string;
  /** The URI's body, in Unicode. Its other fields are ignored. */
  readonly body: string | null;
  readonly importance: 'high' | 'normal' | 'low';
}

export type SieveAction = StoreAction | RedirectAction | RejectAction | VacationAction | NotifyAction;

/** Where a script can send mail, as far as that is known without running it. */
export interface SendTarget {
  /** `fileinto` counts only for the mailbox of another account. */
  readonly kind: 'redirect' | 'notify' | 'fileinto';
  /** The address, or the string as it is written if it has variables. */
  readonly text: string;
  readonly hasVariables: boolean;
}

/** RFC 7352: an ID that a `duplicate` test looked up. Record it only if the delivery succeeds. */
export interface DuplicateMark {
  /** A short digest of the handle and the ID. */
  readonly key: string;
  readonly periodSeconds: number;
  /** `:last`: restart the period if the key is already recorded. */
  readonly restartsPeriod: boolean;
}

/** Why a script is invalid, or why a run failed. */
export interface SieveProblem {
  /** Counted from 1. */
  readonly line: number;
  /** One line of text, without the line number. */
  readonly cause: string;
}

export interface SieveResult {
  /** Includes the implicit keep. Without a store or a redirect, the message is discarded. */
  readonly actions: readonly SieveAction[];
  readonly duplicateMarks: readonly DuplicateMark[];
  /** After a failure, the only action is a plain keep and there are no marks (RFC 5228 §2.10.6). */
  readonly failure: SieveProblem | null;
}
