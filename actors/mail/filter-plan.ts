/**
 * What a mailbox's Sieve script has decided for one message. The edge prepares it, and it travels with the message's one commit.
 *
 * Everything in it is ready to store or send, because the turn that applies it (`mailbox/filter/apply.ts`) can do no I/O. That turn
 * has the last word on whatever depends on earlier deliveries.
 */
import type { BodyRef } from '../../runtime/actor/actor.ts';
import type { IncomingMessage, Recipient } from './message.ts';
import type { OutgoingMessage, RemoteRecipient } from './outgoing.ts';

export interface FilterPlan {
  /** Null if only the vacation notice of the account applied. */
  readonly script: string | null;
  readonly stores: readonly PlannedStore[];
  readonly redirects: readonly Onward[];
  readonly reply: PlannedReply | null;
  /** `notifies` is false if the sender's address may be forged, so that a report could be backscatter. */
  readonly rejection: { readonly reason: string; readonly notifies: boolean } | null;
  /** The IDs of `duplicate` tests. */
  readonly marks: readonly (Mark & { readonly restartsPeriod: boolean })[];
  /** Why actions failed. With any of these, the message is kept in the recipient's default folder. */
  readonly problems: readonly string[];
  /** Why a vacation reply was not prepared, for the trace. */
  readonly noReply: string | null;
  /** `sieve.sendsPerDayMax`; 0 if the plan sends nothing. */
  readonly sendsPerDayMax: number;
}

/** The plans of one delivery. They lie side by side, because plans nest and the depth of a command is limited. */
export interface FilterPlans {
  readonly filter: FilterPlan;
  /** Applies instead if another delivery has recorded the mark `key` since the script ran. */
  readonly filterIfDuplicate?: FilterPlan & { readonly key: string };
}

export interface PlannedStore {
  /** Null for the recipient's default folder: INBOX, or Junk for spam. */
  readonly folder: string | null;
  readonly creates: boolean;
  /** Given to the folder if it is created. */
  readonly specialUse: string | null;
  readonly flags: readonly string[];
}

/** Something that the mailbox remembers for a time. */
export interface Mark {
  readonly key: string;
  readonly periodMs: number;
}

/** A message to one address, with everything that the address leads to. It is not sent while its mark is recorded. */
export interface Onward {
  readonly address: string;
  readonly mark: Mark | null;
  readonly local: readonly Recipient[];
  readonly remote: readonly { readonly domain: string; readonly recipients: readonly RemoteRecipient[] }[];
  readonly outgoing: Pick<OutgoingMessage, 'prefix' | 'dsn' | 'smtpUtf8'>;
}

export interface PlannedReply extends Onward {
  readonly message: IncomingMessage;
}

const keep: PlannedStore = { folder: null, creates: false, specialUse: null, flags: [] };
/** The plan that only stores the message in its default folder. */
export const keeping: FilterPlan = {
  script: null,
  stores: [keep],
  redirects: [],
  reply: null,
  rejection: null,
  marks: [],
  problems: [],
  noReply: null,
  sendsPerDayMax: 0,
};

/** Returns the bodies that a notice with this delivery must hold: the message, and every reply that its plans may send. */
export function bodiesOfDelivery(message: IncomingMessage, recipient: Recipient): BodyRef[] {
  if (recipient.filter === undefined && recipient.others === undefined) return [message.body];
  return [...new Map([message.body, ...replyBodies(recipient)].map((body) => [body.hash, body])).values()];
}

function replyBodies({ filter, filterIfDuplicate, others = [] }: Recipient): BodyRef[] {
  const plans = [filter, filterIfDuplicate].filter((plan) => plan !== undefined);
  const replies = plans.flatMap(({ reply }) => reply ?? []);
  const onward = [...plans.flatMap(({ redirects }) => redirects), ...replies].flatMap(({ local }) => local);
  return [...replies.map(({ message }) => message.body), ...[...onward, ...others].flatMap(replyBodies)];
}
