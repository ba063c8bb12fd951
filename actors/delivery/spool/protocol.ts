/**
 * The protocol of the spool actor, which accepts a message for several recipients in one commit.
 *
 * The key is the message's fingerprint, so that a resend reaches the same actor. Without a fingerprint it is the message id.
 */
import { type ActorEvent, type BodyRef, defineActor } from '../../../runtime/actor/actor.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { limits } from '../../../runtime/base/limits.ts';
import type { DsnWishes } from '../../mail/dsn-wishes.ts';
import { bodiesOfDelivery } from '../../mail/filter-plan.ts';
import type { IncomingMessage, Recipient } from '../../mail/message.ts';
import type { Outcome } from '../../mail/outcome.ts';
import type { Outgoing, RemoteRecipient } from '../../mail/outgoing.ts';
import type { PlannedPost } from '../../mail/post.ts';
import type { HiddenCopy } from '../../user-data/mailbox/protocol.ts';
import type { Addressing } from '../addressees.ts';
import { enqueueRecipientsMaxOf } from '../delivery-domain/protocol.ts';
import type { QuarantineNotice, QuarantinePlace, ReleaseFacts } from '../held-mail/protocol.ts';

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

/** One form of a message, with the destinations that get it. */
export interface Branch {
  readonly message: IncomingMessage;
  /** At most one per folder of a mailbox. A sender who is also a recipient appears twice, once for Sent. */
  readonly recipients: readonly Recipient[];
  /** At most one per domain. */
  readonly remote?: readonly RemoteShare[];
  /** For the recipients that lead to groups. Needs the level 0.2.0. */
  readonly post?: PlannedPost;
  /** Required with `remote`. */
  readonly outgoing?: Outgoing;
  /** An archive report, which is a message of its own. Any other branch has the id of the command's message. */
  readonly isReport?: true;
}

/** A recipient that a rule has rejected while others get the message. Its sender is known, and gets a DSN. */
export interface Rejection {
  readonly address: string;
  readonly text: string;
  readonly wishes: DsnWishes;
  /** Replaces 5.7.1 if no rule is the cause. */
  readonly enhanced?: string;
}

/** What rules, the quarantine and legal holds add to a message. All of it needs the level 0.2.0. */
export interface Extras {
  readonly branches?: readonly Branch[];
  readonly held?: readonly QuarantineNotice[];
  /** For accounts under a legal hold, and for the mailboxes that keep it as discarded mail. */
  readonly hidden?: readonly HiddenCopy[];
  readonly rejections?: readonly Rejection[];
  /** For the trace of the message. */
  readonly events?: readonly Pick<ActorEvent, 'kind' | 'detail'>[];
}

/** It must have a destination, a discarded recipient or an `acceptance`. */
export interface SpoolCommand extends Branch, Extras {
  readonly kind: 'accept';
  /** The recipients that get only a trace event, because their addresses discard mail. Needs the level 0.2.0. */
  readonly discarded?: readonly string[];
  /** The message was restored from a backup, so it enters the queues as held. */
  readonly isHeld?: true;
  readonly callMask?: CallPart['mask'];
  /** An earlier commit accepted the message, so the spool only passes it on. Needs the level 0.2.0. */
  readonly isReleased?: true;
  /** With `isReleased`: the tracked recipients that count as delivered now, because no copy has their index. */
  readonly outcomes?: readonly Outcome[];
  /** Present if the message or one of its parcels waits, and has a recipient whose destinations can change meanwhile. */
  readonly addressing?: Addressing;
}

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

/** A trace event that names the mailbox which keeps a message as discarded mail. */
export const keptEventKind = 'kept';

export const spools = defineActor<SpoolProtocol>('spool');

export const branchesOf = (accept: SpoolCommand): readonly Branch[] => [accept, ...(accept.branches ?? [])];

/** Returns the notice that keeps a command in each of the places, one after the other. @param recipients as the client gave them */
export function heldIn(
  [place, ...later]: readonly QuarantinePlace[],
  ready: SpoolCommand,
  {
    contentHash,
    dsn,
    smtpUtf8,
    isSenderKnown,
    sealedFields,
    signature,
  }: Omit<ReleaseFacts, 'sealedFields' | 'signature'> & {
    readonly sealedFields?: readonly string[] | undefined;
    readonly signature?: unknown;
  },
  recipients: readonly string[],
): QuarantineNotice {
  const facts = {
    contentHash,
    dsn,
    smtpUtf8,
    isSenderKnown,
    ...(sealedFields && { sealedFields }),
    ...(typeof signature === 'string' && { signature }),
  };
  const accept: SpoolCommand =
    later.length === 0
      ? ready
      : { kind: 'accept', message: ready.message, recipients: [], held: [heldIn(later, ready, facts, recipients)] };
  return { kind: 'quarantine', ...place!, recipients, parcel: { kind: 'mail', accept, facts } };
}

/** Returns the most notices that the spool sends in one turn, for the command or for one of its quarantined parcels. */
export function noticesOf(accept: SpoolCommand): number {
  const { message, held = [], hidden = [], rejections = [] } = accept;
  const { tracking, reportTo } = message.envelope;
  let count =
    held.length + hidden.length + rejections.length + Number(tracking !== undefined) + Number(reportTo !== undefined);
  for (const {
    message: { envelope },
    recipients,
    remote = [],
    post,
  } of branchesOf(accept)) {
    count += recipients.length + new Set(post?.targets.map(({ isForwarded }) => isForwarded)).size;
    for (const share of remote)
      count += Math.ceil(share.recipients.length / enqueueRecipientsMaxOf(envelope, share.recipients));
  }
  return Math.max(count, ...held.map(({ parcel }) => noticesOf(parcel.accept)));
}

/** The spool cannot refuse a message whose sender has been acknowledged. */
export function checkFitsSpool(accept: SpoolCommand): void {
  if (noticesOf(accept) < limits.turnNoticesMax) return;
  throw refused('tooManyRecipients', {
    problem: `A message can go to at most ${limits.turnNoticesMax} mailboxes and domains.`,
    fix: 'split the recipients across several messages.',
  });
}

/** Returns each body of the command once. Stored tags depend on the order. */
export function bodiesOfAccept(accept: SpoolCommand): BodyRef[] {
  const all = branchesOf(accept).flatMap(({ message, recipients, outgoing, post }) => [
    message.body,
    ...recipients.flatMap((recipient) => bodiesOfDelivery(message, recipient)),
    ...[outgoing, post?.outgoing].flatMap((each) => each?.body ?? []),
  ]);
  all.push(...(accept.held ?? []).flatMap(({ parcel }) => bodiesOfAccept(parcel.accept)));
  all.push(...[accept.addressing?.original.body, accept.addressing?.unrenamed].filter((body) => body !== undefined));
  return [...new Map(all.map((body) => [body.hash, body])).values()];
}
