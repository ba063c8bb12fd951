/** The inputs that the parts of the filter share. */
import type { AskOptions, BodyAttachment } from '../../../runtime/actor/actor.ts';
import type { Random } from '../../../runtime/base/random.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Recipient } from '../../mail/message.ts';
import type { CopiedMail, RoutedRecipient } from '../routing/copies.ts';
import type { RecipientRouter } from '../routing/recipient-router.ts';
import type { SendLimiter } from '../routing/send-limiter.ts';

export interface FilteredMail extends CopiedMail {
  readonly bytes: Uint8Array;
  /** True if the reverse-path is known not to be forged: the message was submitted here, or passed SPF. */
  readonly isSenderKnown: boolean;
  readonly smtpUtf8: boolean;
  /** Returns the DKIM lines that the message gets when it leaves the cluster. Absent for mail from other servers. */
  readonly signature?: () => Promise<string>;
  /** Absent for a dry run and for the server's own mail. */
  readonly sendLimiter?: SendLimiter | undefined;
}

/** One message on its way into one mailbox. */
export interface Arrival {
  readonly mail: FilteredMail;
  readonly recipient: Recipient;
  /** The mailboxes whose scripts have sent this message on, in order. */
  readonly through: readonly string[];
  /** The number of redirects and replies in this cluster that led to it. */
  readonly depth: number;
}

/** The state of filtering one accepted message, for all its recipients. */
export interface FilterRun {
  readonly core: CoreApi;
  readonly random: Random;
  readonly options: AskOptions;
  readonly router: RecipientRouter;
  /** The vacation replies, which must be attached to the commit. */
  readonly bodies: BodyAttachment[];
  /** Each redirect as the sending limits allow it. Several plans of a mailbox can have the same one, which counts once. */
  readonly charges: Map<string, Promise<RoutedRecipient>>;
  /** Keeps the commit within the size of one turn. */
  destinationsLeft: number;
}

export const isSpam = ({ recipient }: Arrival): boolean => recipient.folder !== 'INBOX';
