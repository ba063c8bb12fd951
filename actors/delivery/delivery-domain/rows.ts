/**
 * The stored rows of a delivery domain: their keys and values.
 *
 * An item is two rows, one immutable (envelope, recipients, prefix) and one for its state, so that an attempt writes only about
 * a hundred bytes. Each lookup by time has an index row that starts with the time, so finding due items never scans the queue.
 */
import type { KeyPart } from '../../../runtime/store/keys.ts';
import type { OutgoingMessage, RemoteRecipient } from '../../mail/outgoing.ts';
import type {
  CourierId,
  DeliveryPolicy,
  InDoubtEntry,
  ItemId,
  ItemState,
  Priority,
  QueueState,
  Report,
} from './protocol.ts';

export type Key = readonly KeyPart[];
export type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

export const headKey: Key = ['h'];
export const itemKey = (itemId: ItemId): Key => ['i', itemId];
export const stateKey = (itemId: ItemId): Key => ['s', itemId];
/** Queued items, and in-doubt ones that will be tried again, by time. Without shaping all of them are in `d`. */
export const timeIndexes = { transactional: 'd', bulk: 'b' } as const;
/** With shaping, the items that are due, by rank (`flows.ts`). */
export const rankIndexes = { transactional: 'r', bulk: 'q' } as const;
/** The rank of a sender's last due item. */
export const flowKey = (priority: Priority, sender: string): Key => ['k', priority, sender];
/** The queues that wait for this site, by the time since when they wait, and by name (`waitlist.ts`). */
export const waitIndexes = { transactional: 'u', bulk: 'w' } as const;
export const waiterKey = (borrower: string): Key => ['v', borrower];
/** Begun attempts, by the time at which they are in doubt. */
export const attemptKey = (untilMs: number, itemId: ItemId): IndexKey => ['a', untilMs, itemId];
/** Dropped items that can still be undone, by the time of their end. */
export const droppedKey = (untilMs: number, itemId: ItemId): Key => ['x', untilMs, itemId];
export const dialogueKey = (dialogue: string): Key => ['g', dialogue];
export const reportKey = (reportId: string): Key => ['p', reportId];
/** When a report is handed out (again), and by that time. */
export const reportTimesKey = (reportId: string): Key => ['t', reportId];
export const reportDueKey = (dueMs: number, reportId: string): Key => ['e', dueMs, reportId];
/** In order of time, since entry ids are. */
export const ledgerKey = (entryId: string): Key => ['l', entryId];
/** By day, so that expiry is a range from the start. */
export const fingerprintKey = (day: number, fingerprint: string): Key => ['f', day, fingerprint];

/** One a domain. Written by every command, so it is small. */
export interface HeadRow {
  readonly queued: number;
  readonly attempting: number;
  readonly inDoubt: number;
  readonly held: number;
  readonly dropped: number;
  readonly reports: number;
  readonly dialogues: number;
  readonly isPaused: boolean;
  /** When the current pause began. */
  readonly pausedMs?: number;
  /** The latest pauses. They do not count as age. */
  readonly pauses?: readonly (readonly [fromMs: number, toMs: number])[];
  /** Rate limit: when the next attempt would be due if all had come evenly (GCRA's theoretical arrival time). */
  readonly arrivalMs: number;
  /** Attempts in a row that reached no server, and until when none is made. */
  readonly unreached: number;
  readonly unreachedUntilMs: number;
  /** While no server answers: the last mails that were looked at for being too old, and for being late (`age.ts`). */
  readonly oldTo?: ItemId;
  readonly lateTo?: ItemId;
  /** When the next one may be either. Left out: there is none yet. */
  readonly agesMs?: number;
  /** When the check starts from the front again, for a message that is younger than its position says. */
  readonly revisitMs?: number;
  /** When the timer `wake` fires; null: it is not set. */
  readonly wakeMs: number | null;
  /** Announcements since a courier last came. */
  readonly announced: number;
  /** `CourierId.start` of who came last: another may mean that it is gone. Null before the first. */
  readonly courierStart: string | null;
  /** What the courier last said. Null before the first. */
  readonly policy: DeliveryPolicy | null;
  /** A timer that forgets old fingerprints and ledger entries is set. */
  readonly forgets: boolean;
  /** No row of the index of that name is earlier. */
  readonly from: Readonly<Partial<Record<BusyIndex, number>>>;
  /** Queues that wait for a slot or a permit of this one, and asked without a priority. Absent if there are none. */
  readonly waiting?: readonly string[];
  /** No dialogue lapses before this time (`dialogues.ts`). Meaningless while no dialogue is open. */
  readonly lapseMs?: number;
  /** Each dialogue holds only one message, because the servers are slow or messages were fenced. */
  readonly isOneAtATime?: boolean;
  /** The last courier said that the queue's IP pool cannot send. */
  readonly waitsForPool?: true;
  /** The items up to this one count towards the backlog of their accounts (`accounts.ts`). */
  readonly countedTo?: ItemId;
  readonly hasUncounted?: true;
  /** Present once the queue is shaped. */
  readonly flows?: Flows;
  /** Present once a borrower has asked with a priority. */
  readonly waitlist?: Waitlist;
  /** The limit that the last throttling reply set, and when (`slowdown.ts`). */
  readonly slowdown?: { readonly atMs: number; readonly perMinute: number };
  /** The lasting limit after replies about the sender's rate. An older leader keeps it and obeys only `slowdown`. */
  readonly rateCap?: RateCap;
  /** An exponentially decaying count of attempts. */
  readonly recent?: { readonly atMs: number; readonly attempts: number };
}

export interface RateCap {
  readonly perMinute: number;
  /** When it was set, as the earliest and the latest time. They differ after an unconfirmed jump of the clock. */
  readonly setMs: readonly [number, number];
}

/** For each priority: the number of ranked items, and the rank of the item that left last. */
export type Flows = Readonly<Record<Priority, { readonly ready: number; readonly rank: number }>>;

/** The number of waiting queues of each priority, and the queues that were called lately. */
export interface Waitlist extends Readonly<Record<Priority, number>> {
  readonly calls: readonly Call[];
}

export interface WaiterRow {
  readonly priority: Priority;
  readonly sinceMs: number;
}

export interface Call extends WaiterRow {
  readonly borrower: string;
  readonly atMs: number;
}

/** The indexes whose rows are constantly removed from the front. Their keys are the name, a number and an id. */
export type BusyIndex = 'a' | (typeof timeIndexes | typeof rankIndexes | typeof waitIndexes)[Priority];
export type IndexKey = readonly [BusyIndex, number, string];

export const firstHead: HeadRow = {
  queued: 0,
  attempting: 0,
  inDoubt: 0,
  held: 0,
  dropped: 0,
  reports: 0,
  dialogues: 0,
  isPaused: false,
  arrivalMs: 0,
  unreached: 0,
  unreachedUntilMs: 0,
  wakeMs: null,
  announced: 0,
  courierStart: null,
  policy: null,
  forgets: false,
  from: { d: 0, a: 0 },
};

export interface ItemRow {
  readonly message: OutgoingMessage;
  readonly recipients: readonly RemoteRecipient[];
  readonly enqueuedMs: number;
}

export interface AttemptRow {
  readonly id: string;
  readonly dialogue: string;
  readonly begunMs: number;
  readonly untilMs: number;
  /** Absent if an older courier or leader began the attempt. Its final dot may then be sent at any time. */
  readonly dot?: 'unsent' | 'recorded';
}

export interface StateRow {
  readonly state: ItemState;
  readonly attempts: number;
  /** Queued, and in doubt with a second try to come: when; else null. */
  readonly dueMs: number | null;
  /** Of the attempt that runs, or that is in doubt. */
  readonly attempt: AttemptRow | null;
  /** Positions in `ItemRow.recipients` that are not settled; null: all. */
  readonly left: readonly number[] | null;
  readonly lastReply: string | null;
  /**
   * The replies that differ from `lastReply`, by position. They apply only while `attempts` is unchanged, because an older leader
   * replaces `lastReply` without removing them.
   */
  readonly replies?: { readonly attempts: number; readonly others: readonly (readonly [number, string])[] };
  readonly route: string | null;
  readonly isWarned: boolean;
  /** Dropped by an operator: the time of the next step in `endDrops`; `state` is held meanwhile. */
  readonly droppedUntilMs: number | null;
  /** When a dropped item is erased. An older leader ignores this, and erases it at `droppedUntilMs`. */
  readonly keptUntilMs?: number;
  /** When the current hold began. Absent if it began with the item, or under an earlier release. */
  readonly heldMs?: number;
  /** The start of its age, without the time on hold. Default: `enqueuedMs`. */
  readonly ageFromMs?: number;
  /** Replaces that start while it is in the future. Both are kept, because either clock may be the wrong one. */
  readonly repairedMs?: number;
  /** Attempts that were fenced since the last one with a result. */
  readonly fences?: number;
  /** Ids of the latest attempts that ended in doubt and were followed by another. Their results still count. */
  readonly doubted?: readonly string[];
  /** The running attempt may send no further final dot, and the item is held when it ends. */
  readonly isStopping?: boolean;
  /** Only the suspension of its account holds it. */
  readonly isPaused?: boolean;
  /** An operator has released the item, so an earlier hold of its account no longer applies. */
  readonly isReleased?: true;
  /** Both select the index of a waiting item in a shaped queue. `flows.ts` sets them. */
  readonly isBulk?: true;
  readonly rank?: number;
}

export function countedAs({ state, droppedUntilMs }: StateRow): QueueState {
  return droppedUntilMs === null ? state : 'dropped';
}

export interface DialogueRow {
  readonly courier: CourierId;
  /** Its slot is free again then, whatever became of it. */
  readonly untilMs: number;
  /** Mails that it was given and has told nothing of. */
  readonly inHand: number;
  /** How long its courier may be silent, and when that time ends. Absent for a courier that sends no `keepAlive`. */
  readonly silenceMs?: number;
  readonly lapseMs?: number;
  /** When it got its slot. Absent without shaping. */
  readonly openedMs?: number;
}

export type ReportRow = Report;

export interface ReportTimesRow {
  readonly dueMs: number;
  /** How often it was handed out. */
  readonly handed: number;
}
export type LedgerRow = InDoubtEntry;
