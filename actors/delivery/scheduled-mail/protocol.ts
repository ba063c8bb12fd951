/**
 * The protocol of the scheduled-mail actor, which holds accepted messages until their time and then passes each to its spool.
 *
 * No queue or mailbox knows of a message before that, so its age, its events and its limits count from the time of sending. The
 * partition follows the spool's key, so that a resend reaches the actor that holds the original.
 */
import { hash } from 'node:crypto';
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';
import type { Holder } from '../addressees.ts';
import type { SpoolCommand } from '../spool/protocol.ts';
import type { WaitingPage, WaitingQuery } from '../waiting-mail.ts';
import type { Suppression } from '../../tracking/suppression/protocol.ts';

export interface ScheduledMessage {
  readonly mailId: string;
  readonly sendAtMs: number;
  readonly acceptedAtMs: number;
  readonly sender: string;
  readonly recipientCount: number;
  readonly sizeBytes: number;
  /** The account that submitted it. An older leader does not name it. */
  readonly accountId?: string;
  /** It is not sent until it is released. */
  readonly isHeld?: true;
}

/** An address that the account must still be allowed to use at the time of sending. It needs the release level 0.3.0. */
export interface BorrowedSender {
  readonly address: string;
  readonly holder: Holder | null;
}

/** `uncancel` brings cancelled messages back as held. It needs the release level 0.3.0. */
export const scheduleActions = ['hold', 'release', 'cancel', 'uncancel'] as const;
export type ScheduleAction = (typeof scheduleActions)[number];

export type ScheduledMailCommand =
  | {
      readonly kind: 'hold';
      readonly sendAtMs: number;
      readonly spoolKey: string;
      readonly accept: SpoolCommand;
      readonly senders?: readonly BorrowedSender[];
    }
  /** Holds one message. Needs the release level 0.3.0. */
  | { readonly kind: 'stop'; readonly mailId: string }
  /** Changes all messages of an account, or counts those that would change. Needs the release level 0.2.0. */
  | {
      readonly kind: 'control';
      readonly action: ScheduleAction;
      readonly accountId: string;
      readonly preview: boolean;
      /** Marks a `hold` as that of a suspension, and limits a `release` to such holds. Needs the level 0.3.0. */
      readonly isPause?: true;
      /** How long `cancel` keeps the messages. 0 also erases those that were cancelled before. Needs the level 0.3.0. */
      readonly keepMs?: number;
      readonly progress?: { readonly after: string; readonly count: number };
    }
  /** Replaces a message that still has this revision, and brings its new bodies. Needs the release level 0.2.0. */
  | { readonly kind: 'revise'; readonly revision: number; readonly accept: SpoolCommand }
  /** Sends a due message that still has this revision, with other copies if it brings them. Needs the release level 0.3.0. */
  | { readonly kind: 'send'; readonly mailId: string; readonly revision: number; readonly accept?: SpoolCommand }
  /** With `submitter`, only a message of that account is cancelled. */
  | { readonly kind: 'cancel'; readonly mailId: string; readonly submitter?: string; readonly keepMs?: number };

/** In the order of sending. */
export type ScheduledMailQuery = {
  readonly kind: 'list';
  readonly after: Pick<ScheduledMessage, 'sendAtMs' | 'mailId'> | null;
  readonly limit: number;
  /** Lists only the messages that wait for `send`. */
  readonly isDue?: true;
};

export interface ScheduledMailAnswers {
  /** For a resend, `mailId` is that of the original, which keeps its time. */
  hold: { readonly mailId: string; readonly resend: boolean };
  /** Null if this partition does not hold the message. */
  cancel: ScheduledMessage | null;
  control: { readonly count: number };
  /** False if the message has left or changed. */
  revise: boolean;
  send: boolean;
  stop: boolean;
  /** Counts the messages that name an account, up to `limit`. Needs the release level 0.3.0. */
  addressedTo: number;
  message: {
    readonly accept: SpoolCommand;
    readonly revision: number;
    readonly senders?: readonly BorrowedSender[];
  } | null;
  list: readonly ScheduledMessage[];
  waiting: WaitingPage;
}

export interface ScheduledMailProtocol {
  command: ScheduledMailCommand;
  query:
    | ScheduledMailQuery
    | WaitingQuery
    | { readonly kind: 'message'; readonly mailId: string }
    | { readonly kind: 'addressedTo'; readonly accountId: string; readonly limit: number };
  /** The answer of one partition of the suppression list to `check`. */
  notice: {
    readonly kind: 'checked';
    readonly mailId: string;
    readonly partition: number;
    readonly entries: readonly Suppression[];
  };
  answers: ScheduledMailAnswers;
}

export const bySendTime = (a: ScheduledMessage, b: ScheduledMessage): number =>
  a.sendAtMs - b.sendAtMs || (a.mailId < b.mailId ? -1 : 1);

export const scheduledMail = defineActor<ScheduledMailProtocol>('scheduled-mail');

/** A partition announces itself this often while a message waits for `send`. */
export const announceEveryMs = 10_000;

/** Stored data depends on this number. */
const partitionCount = 16;

export const schedulePartitions: readonly ActorRef<ScheduledMailProtocol>[] = Array.from(
  { length: partitionCount },
  (_, partition) => scheduledMail.ref(String(partition)),
);

export const scheduleOf = (spoolKey: string): ActorRef<ScheduledMailProtocol> =>
  schedulePartitions[hash('sha256', spoolKey, 'buffer').readUInt8() % partitionCount]!;
