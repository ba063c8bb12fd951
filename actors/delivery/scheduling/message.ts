/** The messages of scheduling (RFC 5546), and the stored tasks that carry them. It loads no parser. */
import { createHash } from 'node:crypto';
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import type { WithTlsRequest } from '../../mail/tls-request.ts';
import type { DeliveredMail, Task } from '../../user-data/collections/protocol.ts';
import type { SubmitContext } from '../accept/submit.ts';

export interface SchedulingContext extends SubmitContext {
  readonly options: AskOptions;
  readonly log?: Logger | undefined;
}

export const attendeesMax = 500;
/** The changed, added and excluded occurrences of one meeting. */
export const exceptionsMax = 1_000;

export type Method = 'REQUEST' | 'REPLY' | 'CANCEL' | 'COUNTER';

export interface ItipMessage {
  readonly method: Method;
  /** The normalised address of the organiser, or of the attendee who replies. It has been authenticated. */
  readonly sender: string;
  /** A VCALENDAR with METHOD. */
  readonly text: string;
}

/** The argument of `sendByMail` in `imip/send.ts`. */
export interface OutgoingMail extends Pick<MeetingChange, 'isByOperator' | 'tlsRequest'> {
  /** The same in each attempt. */
  readonly id: string;
  /** The owner of the calendar. */
  readonly account: AccountFacts;
  readonly message: ItipMessage;
  /** True for a REQUEST to people who were invited before. */
  readonly isUpdate: boolean;
  /** The calendar of a colleague already has the change. */
  readonly recipients: readonly { readonly address: string; readonly isColleague: boolean }[];
  /** The people who must not get it as members of a group. */
  readonly leftOut?: readonly string[];
}

/** A change of a meeting in the owner's calendar. The messages are derived from it, because they can be far larger. */
export interface MeetingChange extends WithTlsRequest {
  readonly uid: string;
  readonly role: 'organiser' | 'attendee';
  /** The owner's address in the meeting. */
  readonly sender: string;
  readonly before: string | null;
  readonly after: string | null;
  readonly stampMs: number;
  /** The DTSTAMP of the messages, if `stampMs` is not later than that of earlier ones. */
  readonly messageStampMs?: number;
  /** The people whom a guest has added. */
  readonly forwardedTo?: readonly string[];
  /** Gives an organiser on this server all answers of the guest, even if none has changed. */
  readonly restatesAnswers?: true;
  /** The addresses with SCHEDULE-FORCE-SEND. */
  readonly forced?: readonly string[];
  /** The address of the person who wrote to a shared calendar. */
  readonly sentBy?: string;
  /** The ORGANIZER before a hand-over, or before the owner chose another of their addresses. */
  readonly formerOrganiser?: string;
  /** The account from which an operator has handed it over. Its colleagues have the copies. */
  readonly formerOwner?: Pick<AccountFacts, 'accountId' | 'address'>;
  /** The address of an assistant who gets the message of a reply too. */
  readonly copiedTo?: string;
  /** The COMMENT of a reply. */
  readonly comment?: string;
  readonly sendsNoMail?: boolean;
  /** Lets the mail of a disabled account go out. */
  readonly isByOperator?: true | undefined;
}

/** The task of `assistants.ts`. */
export interface AssistantNotice extends Pick<OutgoingMail, 'message' | 'isUpdate'> {
  readonly kind: 'tellAssistants';
  readonly uid: string;
  readonly isPrivate: boolean;
  /** The calendar that had the meeting before the message. */
  readonly calendarName: string;
  /** Names the message for a recall: the id of its delivery, or `directSourceOf`. */
  readonly source?: string;
}

export type TaskPayload =
  /** Changes the calendars of colleagues, and leaves a `mail` task. */
  | { readonly kind: 'deliver'; readonly change: MeetingChange }
  | { readonly kind: 'mail'; readonly change: MeetingChange; readonly recipients: OutgoingMail['recipients'] }
  /** Shows the answers in the organiser's copy to the colleagues who attend. */
  | { readonly kind: 'shareAnswers'; readonly uid: string }
  | AssistantNotice
  | DeliveredMail;

export const digestOf = (...parts: readonly string[]): string =>
  createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32);

/** The tasks of one kind for one meeting run in order. So mail that waits for a sending limit delays no calendar. */
export const taskOf = (id: string, uid: string, payload: TaskPayload): Task => ({
  id,
  queue: digestOf(payload.kind, uid),
  payload,
});

/** Returns the task in a form that still changes calendars but sends no mail. Returns null if it would send none. */
export function withoutMail(task: Task): Task | null {
  const payload = task.payload as TaskPayload;
  if (payload.kind === 'mail' && payload.recipients.length > 0)
    return { ...task, payload: { ...payload, recipients: [] } };
  if (payload.kind !== 'deliver' || payload.change.sendsNoMail === true) return null;
  return { ...task, payload: { ...payload, change: { ...payload.change, sendsNoMail: true } } };
}
