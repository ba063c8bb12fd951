/**
 * The contract between the inspection pipeline and its inspectors.
 *
 * An inspector examines mail from clients that are not trusted, in an SMTP worker thread. It opens one set of hooks per
 * connection, and `pipeline.ts` calls them one at a time. An inspector always returns its real verdict: the pipeline decides
 * whether to enforce it.
 */
import type { Envelope, HeaderFacts } from '../../mail/message.ts';
import type { Findings } from './findings.ts';

/** The connection. `heloName` and `tls` change during the session, so read them when they are needed. */
export interface InspectedClient {
  /** Identifies the session in logs. */
  readonly trace: string;
  /** Canonical, and never IPv4-mapped. `0.0.0.0` if a proxy did not name the client. */
  readonly address: string;
  /** Empty before EHLO. */
  readonly heloName: string;
  readonly tls: { readonly protocol: string; readonly cipher: string } | null;
  /** The account that submits the message. Only content filters see such mail. */
  readonly user?: string | undefined;
  /** Set for all submitted mail, also that of a trusted network without an account. */
  readonly isSubmitting?: true;
}

export interface InspectedSender {
  /** As in MAIL FROM. Empty for the null path. */
  readonly reversePath: string;
}

/** A recipient that routing has accepted. */
export interface InspectedRecipient {
  readonly normalised: string;
  readonly mailboxIds: readonly string[];
  /** The mailboxes of accounts that forward without a copy. */
  readonly bypassedMailboxIds?: readonly string[];
  /** Present if it leads to groups, whose members are not known yet. */
  readonly groups?: readonly unknown[];
  /** The hosted addresses to which it leads. Present at the end of data, if domains have lists. */
  readonly reaches?: readonly string[];
}

export interface InspectedMail {
  readonly mailId: string;
  /** The message, including the changes of earlier inspectors. It must not be modified in place, or kept after the hook. */
  readonly bytes: Uint8Array;
  readonly header: HeaderFacts;
  readonly envelope: Envelope;
  readonly recipients: readonly InspectedRecipient[];
}

export interface Step {
  /** Aborted when the deadline of the hook has passed, or the client has disconnected. */
  readonly signal: AbortSignal;
  /** What earlier hooks found out about this connection and this transaction. */
  readonly findings: Findings;
  /** The sum of the spam scores so far. */
  readonly score: number;
  /** True if an earlier inspector has given the verdict `junk`. */
  readonly isJunk?: boolean;
}

/** One observation, for the trace and the metrics. `check` and `result` are metric labels, so both come from a small fixed set. */
export interface Reason {
  /** For example `spf`, `dnsbl` or `bayes`. */
  readonly check: string;
  /** For example `pass`, `fail` or `listed`. */
  readonly result: string;
  /** Added to the spam score of the message. */
  readonly score?: number;
  readonly detail?: string;
}

/** What any verdict can carry. */
interface Observations {
  readonly reasons?: readonly Reason[];
  readonly findings?: Findings;
  /** Header fields to put on top of the message, without the final line end. A field may be folded with CRLF and white space. */
  readonly headerLines?: readonly string[];
  /** Replaces the message for later inspectors and for delivery. Only the `data` hook may return it, and must not keep it. */
  readonly bytes?: Uint8Array<ArrayBuffer>;
}

export type Objection =
  | { readonly kind: 'refuse'; readonly enhanced: `5.${number}.${number}`; readonly text: string }
  | {
      readonly kind: 'tryLater';
      readonly enhanced: `4.${number}.${number}`;
      readonly text: string;
      /** Replies 421 and closes the connection. */
      readonly closes?: boolean;
    };

export type Verdict = Observations &
  (
    | {
        readonly kind: 'accept';
        /** Mailboxes whose owners want this message. Neither its score nor a spam filter sends it to their Junk folders. */
        readonly wantedBy?: readonly string[];
      }
    /** Accepts the message into Junk, whatever its score. */
    | { readonly kind: 'junk' }
    | Objection
  );

/** Null means that the inspector has nothing to say. */
export type HookResult = Verdict | null | Promise<Verdict | null>;

/** What happened to a message that reached the `data` stage. */
export interface Outcome {
  readonly disposition: 'accepted' | 'junk' | 'refused' | 'deferred';
  /** False if objections were only recorded. */
  readonly isEnforced: boolean;
  readonly findings: Findings;
}

export interface Hooks {
  /** Starts when the client connects. An objection is the reply to its MAIL commands. */
  connect?(step: Step): HookResult;
  /** Starts a transaction, and so ends an earlier one that was not completed. */
  mail?(sender: InspectedSender, step: Step): HookResult;
  /** An objection applies to this recipient only. */
  rcpt?(recipient: InspectedRecipient, step: Step): HookResult;
  /** Called instead of `rcpt` for an address that does not exist. An objection replaces the reply. */
  unknownRecipient?(step: Step): HookResult;
  data?(mail: InspectedMail, step: Step): HookResult;
  /** Reports the final decision, after the commit if there was one. A failed commit counts as deferred. It must not block or throw. */
  finished?(outcome: Outcome): void;
  /** The connection has ended. It must not throw. */
  close?(): void;
}

export interface Inspector {
  /** For logs, traces and metrics. */
  readonly name: string;
  /** The deadline of each hook. A hook that throws or misses it defers the message, so a broken inspector lets nothing through. */
  readonly timeoutMs?: number;
  open(client: InspectedClient): Hooks;
  /** Releases what the sessions share, when the worker stops. */
  stop?(): void | Promise<void>;
}
