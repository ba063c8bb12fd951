/**
 * The types of a message's ENVELOPE and MIME tree (RFC 9051 §7.5.2), with the position of each part.
 *
 * Texts are the unfolded bytes of the message, in Latin-1. Clients decode encoded words themselves, and `text.ts` does so for
 * the server. Positions are offsets in the shared body, without the per-recipient prefix.
 */

/** An address, or a mark: `host` null begins the group `mailbox`, and with `mailbox` null too ends it. */
export interface AddressEntry {
  readonly name: string | null;
  /** The obsolete source route, e.g. `@a,@b` (RFC 5322 §4.4). */
  readonly route?: string;
  readonly mailbox: string | null;
  readonly host: string | null;
}

export interface EnvelopeFields {
  readonly date: string | null;
  readonly subject: string | null;
  readonly from: readonly AddressEntry[];
  /** Those of `from` where the mail has none; so is `replyTo`. */
  readonly sender: readonly AddressEntry[];
  readonly replyTo: readonly AddressEntry[];
  readonly to: readonly AddressEntry[];
  readonly cc: readonly AddressEntry[];
  readonly bcc: readonly AddressEntry[];
  readonly inReplyTo: string | null;
  /** With its brackets. */
  readonly messageId: string | null;
}

export type Parameters = readonly (readonly [name: string, value: string])[];

/** Of a multipart, IMAP tells neither id nor description, encoding and MD5: they are null, and `7bit`. */
export interface Part {
  /** Lower-case, e.g. `text` and `plain`. */
  readonly type: string;
  readonly subtype: string;
  readonly parameters: Parameters;
  readonly id: string | null;
  readonly description: string | null;
  /** Lower-case; `7bit` where none is said. */
  readonly encoding: string;
  readonly md5: string | null;
  readonly disposition: { readonly type: string; readonly parameters: Parameters } | null;
  readonly languages: readonly string[];
  readonly location: string | null;
  /** Where its own header begins, its content, and where that ends: without the line end in front of a boundary. */
  readonly headerFrom: number;
  readonly contentFrom: number;
  readonly contentTo: number;
  /** Line ends in the content; counted for texts and mails only. */
  readonly lines: number;
  /** Of a multipart; none for others. */
  readonly parts: readonly Part[];
  /** Of `message/rfc822` and `message/global`: the mail in it. */
  readonly message: Structure | null;
}

export interface Structure {
  readonly envelope: EnvelopeFields;
  /** The mail as a part: its header is the mail's. */
  readonly root: Part;
}
