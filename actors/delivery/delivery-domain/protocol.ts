/**
 * The protocol of the delivery-domain actor: the outbound queue of one remote domain. Its key is the domain in lower-case
 * A-labels, or `[192.0.2.1]` for an address literal. A busy domain has several queues (`lanes.ts`).
 *
 *     spool, edge -- enqueue --> [queue] <-- begin / finish -- courier -- SMTP --> remote server
 *                                   |            ^ announce: there is something to do
 *                                   +-- reports --> courier writes DSNs, which are ordinary mail
 *
 * A courier requests work with `begin`; the attempts are committed before the response is sent. It commits `recordDot` before each
 * final dot, and reports results with `finish`, which also returns the next messages. If the courier is lost, an attempt without
 * the dot record is fenced and retried at once. One with the record enters the in-doubt ledger when its lease ends or its courier
 * has restarted. A long attempt keeps its dialogue open (`keepAlive`), extends its lease (`renew`) and reports finished
 * recipients before it tries another server (`settle`).
 */
import { type BodyRef, defineActor } from '../../../runtime/actor/actor.ts';
import type { DsnRequest, DsnWishes } from '../../mail/dsn-wishes.ts';
import type { Envelope, IncomingMessage } from '../../mail/message.ts';
import type { OwnerNote } from '../../mail/filter-plan.ts';
import type { OutgoingMessage, RemoteRecipient } from '../../mail/outgoing.ts';
import type { WaitingPage, WaitingQuery } from '../waiting-mail.ts';
import type { WithTlsRequest } from '../../mail/tls-request.ts';

/** One mail for up to `itemRecipientsMax` recipients of the domain: what one SMTP transaction carries. */
export type ItemId = string;
export type ItemState = 'queued' | 'attempting' | 'inDoubt' | 'held';

/** Who does attempts: one start of a courier on a node. */
export interface CourierId {
  readonly node: string;
  /** Differs at every start. */
  readonly start: string;
  /** The courier obeys `Job.needsDotRecord` and sends `keepAlive`. Absent for older couriers. */
  readonly recordsDots?: boolean;
}

/** What holds for the domain now. A handler cannot ask the settings, so whoever asks says it. */
export interface DeliveryPolicy {
  /** Dialogues at a time, cluster-wide. */
  readonly concurrency: number;
  /** Attempts begun in any 60 s; 0: no limit. */
  readonly perMinute: number;
  /** Waits between attempts in ms: the first after the first attempt, the last one repeats. */
  readonly retryMs: readonly number[];
  /** Age at which a mail is given up (RFC 5321 §4.5.4.1). */
  readonly expireMs: number;
  /** Age at which the sender is told of the delay; 0: never. */
  readonly delayWarnMs: number;
  /** The lease of an attempt: without a result or a renewal it is in doubt after this. */
  readonly attemptTimeoutMs: number;
  readonly inDoubt: 'retry' | 'hold' | 'drop';
  /** Name of the addresses to send from; null: the usual one of whichever node sends. */
  readonly source: string | null;
  /** Queues that the domain's mail is spread over, its own among them. */
  readonly lanes: number;
  /** Set once every node supports `sendingAtScale`. The queue may then order its mail by priority and sender (`flows.ts`). */
  readonly isShaped?: true;
  /** Set once all nodes have the release level 0.3.0 (`undeliverable.ts`). */
  readonly keepsUndeliverable?: true;
  /** Throttling replies lower the rate limit (`slowdown.ts`). */
  readonly slowsDown?: true;
  /** A relay limits the messages per second and does not judge a reputation, so its replies set no rate cap. */
  readonly usesRelay?: true;
  /** The provider whose limits the domain shares. It is stored only for operators to see. */
  readonly provider?: string;
}

/** In the order in which they are served. All mail that is not on a bulk stream is `transactional`. */
export const priorities = ['transactional', 'bulk'] as const;
export type Priority = (typeof priorities)[number];
export type DueCounts = Readonly<Record<Priority, number>>;

/** One mail to try, begun and committed. */
export interface Job {
  readonly itemId: ItemId;
  readonly attemptId: string;
  readonly mailId: string;
  readonly body: BodyRef;
  readonly prefix: Uint8Array;
  readonly envelope: Envelope;
  readonly dsn: DsnRequest;
  readonly smtpUtf8: boolean;
  readonly recipients: readonly RemoteRecipient[];
  /** Attempts before this one. */
  readonly attempts: number;
  /** When the mail joined the queue. */
  readonly enqueuedMs: number;
  /** Where it goes in place of the domain's MX or route: `host:port`; null as usual. */
  readonly route: string | null;
  /** Name of the addresses that it is sent from, for whichever courier does it; null: the usual one. */
  readonly source: string | null;
  /**
   * The final dot may be sent only after `recordDot` has agreed, even if a later leader does not know that command.
   * Absent in the jobs of an older leader, which use `confirm`.
   */
  readonly needsDotRecord?: boolean;
  /** Earlier attempts in a row that were fenced. Absent when there were none. */
  readonly fences?: number;
  /** The message must be held if one of these accounts holds the mail that was accepted by that time. */
  readonly holdChecks?: readonly {
    readonly accountId: string;
    readonly acceptedMs: number;
    readonly isForward?: boolean;
  }[];
}

export type AttemptRef = Pick<Job, 'itemId' | 'attemptId'>;

/** A remote server's word about one recipient, or ours in its place (`code` 0: no reply). */
export interface RecipientResult {
  readonly address: string;
  /** `deferred`: try again later; `failed`: never again; `inDoubt`: the dot went out and no answer came. */
  readonly outcome: 'delivered' | 'deferred' | 'failed' | 'inDoubt';
  readonly code: number;
  /** RFC 3463, e.g. `4.4.1`; '' when there is none. */
  readonly enhanced: string;
  /** Cut at 300 characters, without control characters. */
  readonly text: string;
  /** Set if the failure is the reply to MAIL FROM or to the message data, and so not about this recipient. */
  readonly command?: 'mail' | 'data';
  /** Set if a Sieve script rejected the message. Older nodes ignore it. */
  readonly note?: OwnerNote;
}

/** Plan §11: an attempt's result. */
export interface AttemptResult {
  readonly itemId: ItemId;
  readonly attemptId: string;
  /** Those of the job, each once; none: it was not tried (the courier stops), and this counts as no attempt. */
  readonly recipients: readonly RecipientResult[];
  /** Address that it was sent from, where the job named a source; null: the usual one. */
  readonly source: string | null;
  /** Name of the host that was talked to, or tried last; '' when there was none. */
  readonly mx: string;
  readonly ip: string | null;
  readonly tls: { readonly policy: string; readonly outcome: string };
  /** The server took our DSN parameters, and reports success itself (RFC 3461 §5.2.1). */
  readonly dsnPassedOn: boolean;
  /** A server was ready for mail and cut this one off, and not the one before: the domain can be reached. Else left out. */
  readonly hadSession?: boolean;
  readonly tookMs: number;
}

/** Something that the sender must be told. Kept until `reported`. */
export interface Report {
  readonly reportId: string;
  readonly kind: 'failure' | 'delay' | 'success';
  readonly atMs: number;
  readonly mailId: string;
  /** Never a null reverse-path. */
  readonly envelope: Envelope;
  readonly dsn: DsnRequest;
  readonly body: BodyRef;
  readonly arrivedAtMs: number;
  readonly recipients: readonly (RecipientResult & {
    readonly orcpt: string | null;
    readonly mx: string;
    /** When the mail is given up; for `delay`. */
    readonly willRetryUntilMs: number | null;
  })[];
}

/** Answer to a courier: what it may do now. */
export interface Work {
  /** Null: none may be opened, or the one that goes on has no mail in hand and gets none: it is closed. */
  readonly dialogue: string | null;
  readonly jobs: readonly Job[];
  /** At most a page of them; the courier takes care of each and says `reported`. */
  readonly reports: readonly Report[];
  /** Further messages that the queue's own limits would let the courier take now. Present if the policy is shaped. */
  readonly due?: DueCounts;
}

/** Which items an operator means: all that match every field given. */
export interface ItemFilter {
  readonly itemIds?: readonly ItemId[];
  readonly mailId?: string;
  readonly sender?: string;
  /**
   * With it, `hold` also stops a running attempt before its final dot. Needs the release level 0.2.0: an older leader would ignore it
   * and change the mail of all accounts.
   */
  readonly accountId?: string;
  readonly olderThanMs?: number;
  readonly state?: ItemState;
}

export type DeliveryDomainCommand =
  /** From an edge, when this is the mail's only destination. */
  | { readonly kind: 'enqueue'; readonly message: OutgoingMessage; readonly recipients: readonly RemoteRecipient[] }
  /** Opens a dialogue, if one may be opened, with its first mails. */
  | {
      readonly kind: 'begin';
      readonly courier: CourierId;
      readonly policy: DeliveryPolicy;
      readonly mailsMax: number;
      /** How many of them may be bulk mail. Default: all. */
      readonly bulkMax?: number;
      /** No node may send the queue's mail now, because its IP pool is down or has used its allowance. */
      readonly waitsForPool?: true;
    }
  /** Results of a dialogue; `mailsMax` 0 closes it, more asks for further mails over the same connection. */
  | {
      readonly kind: 'finish';
      readonly courier: CourierId;
      readonly policy: DeliveryPolicy;
      readonly dialogue: string;
      readonly results: readonly AttemptResult[];
      readonly mailsMax: number;
      readonly bulkMax?: number;
    }
  /**
   * Extends a dialogue's slot (or a place lent by a site) and its running attempts to `leaseMs` from now.
   * Older leaders refuse this command and `settle` with `unknownCommand`.
   */
  | {
      readonly kind: 'renew';
      readonly dialogue: string;
      readonly attempts: readonly AttemptRef[];
      readonly leaseMs: number;
    }
  /** Records that the final dot is about to be sent. Older leaders refuse this command and `keepAlive` with `unknownCommand`. */
  | ({ readonly kind: 'recordDot' } & AttemptRef)
  /** Reports that the courier of a dialogue (or of a place lent by a site) is still working. */
  | { readonly kind: 'keepAlive'; readonly dialogue: string }
  /** Records the delivered and failed recipients of an attempt that continues for the others. */
  | { readonly kind: 'settle'; readonly result: AttemptResult }
  /**
   * Asked of a site for a queue that shares its limits, before that is asked for mail. `place` null: one more dialogue, if there
   * may be; else the one that goes on, or ends (`mailsMax` 0).
   */
  | {
      readonly kind: 'lend';
      readonly courier: CourierId;
      /** Of the site. */
      readonly policy: DeliveryPolicy;
      /** Key of that queue: it is told when there is room after all. */
      readonly borrower: string;
      readonly place: string | null;
      readonly mailsMax: number;
      /** Permits of before for which there was no mail. */
      readonly unused: number;
      /** The borrower's most urgent due mail (`waitlist.ts`). With `none` it does not wait if refused. Absent without shaping. */
      readonly priority?: Priority | 'none';
      /** A server of the site sent a throttling reply since the last request. */
      readonly isThrottled?: true;
      /** One such reply was about the rate of this sender. An older leader ignores this. */
      readonly isSenderThrottled?: true;
    }
  /** The mail that says so has been accepted by its own queue or mailbox. */
  | { readonly kind: 'reported'; readonly reportIds: readonly string[] }
  | { readonly kind: 'pause' | 'resume' }
  /** Ends a slow-down. Older leaders refuse this command with `unknownCommand`. */
  | { readonly kind: 'unthrottle' }
  /**
   * Operators. `preview` changes nothing and counts. `drop` puts items into the hold window, out of which `undrop`
   * takes them for `dropKeptMs`; then, or with `purge` (level 0.3.0), they are gone. `release` makes held ones due.
   */
  | {
      readonly kind: 'control';
      readonly action: 'retry' | 'hold' | 'release' | 'drop' | 'undrop' | 'reroute' | 'purge';
      readonly filter: ItemFilter;
      readonly preview: boolean;
      /** For `reroute`: `host:port`, or null for back to the domain's own. */
      readonly route?: string | null;
      /** For `undrop`: the item is held instead of due. An older leader ignores this. */
      readonly staysHeld?: boolean;
      /** Marks a `hold` as that of a suspension, and limits a `release` to such holds. Needs the level 0.3.0. */
      readonly isPause?: true;
      readonly progress?: { readonly after: ItemId; readonly count: number };
    };

export interface RecipientsVia {
  /** The `via` of each of `recipients`, or null for a direct one. Absent if all are direct. */
  readonly via?: readonly (string | null)[];
}

export interface OfAccounts {
  /** The accounts that submitted and forwarded the message. Absent if there is none, and from an older leader. */
  readonly accountIds?: readonly string[];
}

export interface QueueItem extends RecipientsVia, OfAccounts, WithTlsRequest {
  readonly itemId: ItemId;
  readonly mailId: string;
  readonly state: ItemState;
  /** In the hold window of a drop: gone at this time; null otherwise. */
  readonly droppedUntilMs: number | null;
  readonly sender: string;
  readonly recipients: readonly string[];
  readonly attempts: number;
  readonly enqueuedAtMs: number;
  /** Null while held or being attempted. */
  readonly nextAttemptAtMs: number | null;
  readonly expiresAtMs: number | null;
  readonly lastReply: string | null;
  /** The last reply of each of `recipients`. Absent if all have `lastReply`. */
  readonly replies?: readonly string[];
  /** Set if the item has or had recipients that came through different domains, so `lastReply` can be about any of them. */
  readonly isMixed?: true;
  /** Set if the item will be held when its running attempt ends. */
  readonly isStopping?: true;
  readonly sizeBytes: number;
}

/** A line of the in-doubt ledger, kept for 30 days. */
export interface InDoubtEntry extends RecipientsVia, OfAccounts {
  readonly entryId: string;
  readonly atMs: number;
  readonly itemId: ItemId;
  readonly mailId: string;
  readonly attemptId: string;
  readonly sender: string;
  readonly recipients: readonly string[];
  readonly begunAtMs: number;
  readonly mx: string | null;
  /** `timeout`: no result came in time; `courierLost`: it ended; `noReply`: the dot went out and the line broke. */
  readonly cause: 'timeout' | 'courierLost' | 'noReply';
  /** What the policy made of it. */
  readonly decided: 'retry' | 'hold' | 'drop';
}

/** As they are counted: an item that was dropped and can still be brought back is of a state of its own. */
export const queueStates = ['queued', 'attempting', 'inDoubt', 'held', 'dropped'] as const;
export type QueueState = (typeof queueStates)[number];

export interface QueueSummary {
  readonly items: number;
  readonly byState: Readonly<Record<ItemState, number>>;
  readonly dropped: number;
  readonly reports: number;
  readonly isPaused: boolean;
  readonly nextDueMs: number | null;
  /** When the oldest mail was enqueued; null: there is none. */
  readonly oldestMs: number | null;
  /**
   * When the oldest mail of each state was enqueued; null: there is none. Where more than `oldestLooksMax` mails of other states
   * are older, the time of the last one looked at: the oldest is not older than that.
   */
  readonly oldestByStateMs: Readonly<Record<QueueState, number | null>>;
}

/** Mails of a queue, the oldest first, that are looked at for the oldest of each state. */
export const oldestLooksMax = 64;

/** The state of the limits of a queue or a site. */
export interface QueueShaping {
  /** Open connections, including those of its borrowers. */
  readonly connections: number;
  /** The limit after throttling replies; null if it is not slowed down. */
  readonly slowedPerMinute: number | null;
  /** When the rate cap ends without further replies. Absent if there is none, and from an older leader. */
  readonly slowedUntilMs?: number;
  readonly due: DueCounts;
  /** Queues that wait for a connection or a permit. */
  readonly waiting: number;
  /** As of the last request of a courier. */
  readonly provider: string | null;
}

export type DeliveryDomainQuery =
  | WaitingQuery
  /** Older leaders do not know this query. */
  | { readonly kind: 'shaping' }
  /** True while the attempt is running. Replaces `recordDot` for a job without `needsDotRecord`. */
  | { readonly kind: 'confirm'; readonly itemId: ItemId; readonly attemptId: string }
  | { readonly kind: 'items'; readonly after: ItemId | null; readonly limit: number }
  | { readonly kind: 'item'; readonly itemId: ItemId }
  | { readonly kind: 'inDoubt'; readonly after: string | null; readonly limit: number }
  | { readonly kind: 'summary' };

export type DeliveryDomainNotice =
  /** From its site: there may be room for a dialogue now. */
  | { readonly kind: 'look' }
  /** From a lane: recipients that it gave up, whose mail is taken when it comes again. `sinceMs`: when it had them. */
  | { readonly kind: 'forget'; readonly fingerprints: readonly string[]; readonly sinceMs: number }
  | {
      readonly kind: 'enqueue';
      readonly message: OutgoingMessage;
      readonly recipients: readonly RemoteRecipient[];
      /** The notice was restored from a backup, so the message is queued as held (`restore.ts`). */
      readonly isHeld?: boolean;
    }
  /**
   * What became of an accepted mail at a mailbox here. To the domain of its reverse-path, since that is where the report
   * will go; it is asked of the same couriers as those of its queue.
   */
  | {
      readonly kind: 'report';
      readonly report: 'failure' | 'success';
      readonly message: IncomingMessage;
      readonly wishes: DsnWishes;
      readonly result: RecipientResult;
    };

export interface DeliveryDomainAnswers {
  /** `mailId` of the first acceptance when all recipients have it already. */
  enqueue: { readonly mailId: string; readonly resend: boolean };
  begin: Work;
  finish: Work;
  /** The attempts that were still running and are now renewed. */
  renew: { readonly attemptIds: readonly string[] };
  /** False: nothing was recorded, and the courier must end the attempt with `finish`. */
  settle: { readonly go: boolean };
  /** False: the attempt was fenced or has ended, and the dot must not be sent. */
  recordDot: { readonly go: boolean };
  /** False: the queue has closed the dialogue, and its attempts without a dot record will be refused. */
  keepAlive: { readonly isOpen: boolean };
  /** `place` null: none, or no longer. */
  lend: { readonly place: string | null; readonly mails: number };
  reported: Record<string, never>;
  pause: { readonly changed: boolean };
  resume: { readonly changed: boolean };
  unthrottle: Record<string, never>;
  control: { readonly count: number };
  confirm: { readonly go: boolean };
  items: { readonly items: readonly QueueItem[]; readonly next: ItemId | null };
  item: QueueItem | null;
  inDoubt: { readonly entries: readonly InDoubtEntry[]; readonly next: string | null };
  summary: QueueSummary;
  shaping: QueueShaping;
  waiting: WaitingPage;
}

export interface DeliveryDomainProtocol {
  command: DeliveryDomainCommand;
  query: DeliveryDomainQuery;
  notice: DeliveryDomainNotice;
  answers: DeliveryDomainAnswers;
}

export const deliveryDomains = defineActor<DeliveryDomainProtocol>('delivery-domain');

/** Topic that the core publishes: the key of a delivery domain in which there is something to do. */
export const deliveryDueTopic = 'deliveryDue';
/** A domain with work that no courier takes says it again, each time after twice as long, up to this. */
export const announceMsMax = 600_000;
/** RFC 5321 §4.5.3.1.8: every server takes as many. A mail for more is several items. */
export const itemRecipientsMax = 100;
/** Recipients that one `enqueue` brings: each costs its turn two reads. A spool brings more in several. */
export const enqueueRecipientsMax = 1_000;
/** Each tracked or forwarded recipient can cost an item or a notice with a copy of the header lines, and all must fit into one turn. */
const trackedEnqueueRecipientsMax = 100;

export const enqueueRecipientsMaxOf = (
  envelope: Envelope,
  recipients: readonly Pick<RemoteRecipient, 'forwarder'>[],
): number =>
  envelope.tracking === undefined && recipients.every(({ forwarder }) => forwarder === undefined)
    ? enqueueRecipientsMax
    : trackedEnqueueRecipientsMax;
