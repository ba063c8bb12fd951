/**
 * The protocol of the spool actor, which accepts a message for several recipients in one commit.
 *
 * The key is the message's fingerprint, so that a resend reaches the same actor. Without a fingerprint it is the message id.
 */
import { defineActor } from '../../../runtime/actor/actor.ts';
import type { IncomingMessage, Recipient } from '../../mail/message.ts';
import type { Outgoing, RemoteRecipient } from '../../mail/outgoing.ts';
import type { PlannedPost } from '../../mail/post.ts';

/** The recipients of one remote domain. */
export interface RemoteShare {
  /** Key of the delivery domain. */
  readonly domain: string;
  readonly recipients: readonly RemoteRecipient[];
}

/** Some recipients of one `sendmail` call (`receipt.ts`). Needs the release level 0.2.0. */
export interface CallPart {
  /** The key of the spool actor that keeps the receipt. */
  readonly key: string;
  /** A hexadecimal number whose bit N stands for recipient N of the call. */
  readonly mask: string;
}

export type SpoolCommand = {
  readonly kind: 'accept';
  readonly message: IncomingMessage;
  /** At most one per folder of a mailbox. A sender who is also a recipient appears twice, once for Sent. */
  readonly recipients: readonly Recipient[];
  /** At most one per domain. `recipients`, `remote`, `discarded` and `post` must not all be empty. */
  readonly remote?: readonly RemoteShare[];
  /** The recipients that get only a trace event, because their addresses discard mail. Needs the level 0.2.0. */
  readonly discarded?: readonly string[];
  /** For the recipients that lead to groups. Needs the level 0.2.0. */
  readonly post?: PlannedPost;
  /** Required with `remote`. */
  readonly outgoing?: Outgoing;
  /** The message was restored from a backup, so it enters the queues as held. */
  readonly isHeld?: true;
  readonly callMask?: CallPart['mask'];
};

export interface SpoolAnswers {
  /** The accepted recipients, including those that the command adds. */
  receipt: CallPart['mask'];
  /** For a resend, `mailId` is the id under which the message was first accepted. */
  accept: { readonly mailId: string; readonly resend: boolean };
}

export interface SpoolProtocol {
  command: SpoolCommand | { readonly kind: 'receipt'; readonly mask: CallPart['mask'] };
  query: never;
  /** From the scheduled mail, when the time of a message has come. */
  notice: SpoolCommand;
  answers: SpoolAnswers;
}

export const spools = defineActor<SpoolProtocol>('spool');
