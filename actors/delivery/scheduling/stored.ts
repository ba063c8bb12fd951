/** Reads and writes the calendars of an account by compare-and-set, and finds the account in a meeting. */
import { OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { backoffMs, sleep } from '../../../runtime/base/waiting.ts';
import { type ReadItem, readItem } from '../../mail/calendar/item.ts';
import { partyAt, queriesAtOnceMax, type User } from '../../user-data/collection-access/people.ts';
import {
  type Change,
  type CollectionName,
  type CollectionsAnswers,
  type CollectionsCommand,
  type CollectionType,
  collectionsOf,
  type Memo,
  type Task,
  type Viewer,
} from '../../user-data/collections/protocol.ts';
import type { Version } from './apply.ts';
import { Meeting } from './meeting.ts';
import { attendeesMax, digestOf, type MeetingChange, type SchedulingContext, taskOf } from './message.ts';
import { dispatchesOf } from './plan.ts';
import { maskAt } from '../routing/lookup.ts';

export interface Place {
  /** The id of the mailbox that owns the collection. */
  readonly owner: string;
  readonly viewer: Viewer;
  readonly collection: CollectionName;
  readonly name: string;
}

export interface Target extends Place {
  /** Null requires that the item does not exist, and `*` that it does. */
  readonly ifEtag?: string | null | undefined;
  readonly ifScheduleTag?: string | undefined;
  /** The address of the signed-in user. */
  readonly userAddress?: string | undefined;
  /** Set if no calendar client makes the change, so that SCHEDULE-AGENT does not count. */
  readonly isByServer?: true;
  /** The calendars of colleagues and rooms still follow. */
  readonly sendsNoMail?: boolean;
}

/** What an account remembers about the messages of one sender for one meeting. It outlasts the copy. */
export interface History {
  readonly receipts: readonly string[];
  readonly versions: readonly Version[];
  /** The SEQUENCE at which the owner has cancelled or declined the meeting by removing it. The sender is the organiser. */
  readonly removedSequence?: number | undefined;
  /** The DTSTAMP of the message that has put the copy into the calendar. */
  readonly createdMs?: number | undefined;
  /** The DTSTAMP of the last message, if the sender is the owner. */
  readonly sentMs?: number;
}

export type Copy = CollectionsAnswers['byUid'][number] & { readonly meeting: Meeting };
export type Put = Extract<Change, { kind: 'put' }>;
export type Write = Partial<Omit<Extract<CollectionsCommand, { kind: 'write' }>, 'kind' | 'memo'>> & {
  readonly memo?: Memo | undefined;
};

const defaultCalendar: CollectionName = { type: 'calendar', name: 'default' };
const attemptsMax = 12;
/** A sender's tasks run in order, so only a recall, or a runner that has outlived its claim, needs any but the last. */
const receiptsMax = 16;
const lastWork = new WeakMap<SchedulingContext['core'], Map<string, Promise<unknown>>>();

export const newId = ({ random }: SchedulingContext): string => Buffer.from(random.bytes(12)).toString('hex');

/** @throws {OperationError} with the `refusal` of `readItem` as its code */
export function checkedItem(text: string, type: CollectionType): ReadItem {
  const read = readItem(text, type);
  if ('refusal' in read)
    throw refused(read.refusal, { problem: read.cause, fix: 'correct the item, and save it again.' });
  return read;
}

export async function write(
  { core, options }: SchedulingContext,
  owner: string,
  { memo, ...parts }: Write,
): Promise<void> {
  await core.ask(
    collectionsOf(owner),
    { kind: 'write', viewer: 'owner', changes: [], ...parts, ...(memo && { memo }) },
    options,
  );
}

export async function copiesOf({ core, options }: SchedulingContext, owner: string, uid: string): Promise<Copy[]> {
  const found = await core.query(
    collectionsOf(owner),
    { kind: 'byUid', viewer: 'owner', type: 'calendar', uid },
    options,
  );
  return found.map((each) => ({ ...each, meeting: Meeting.of(each.item.text) }));
}

/** @param id that of a delivery, which for mail is the id of the message and the address that it has reached */
export const receiptOf = (id: string): string => digestOf(id).slice(0, 16);

export const withReceipt = (receipts: readonly string[], id: string): readonly string[] =>
  [...new Set([...receipts, receiptOf(id)])].slice(-receiptsMax);

export async function historyOf(
  { core, options }: SchedulingContext,
  owner: string,
  uid: string,
  sender: string,
): Promise<Memo & { readonly value: History }> {
  const memo = await core.query(collectionsOf(owner), { kind: 'memo', key: digestOf(uid, sender) }, options);
  return { ...memo, value: (memo.value as History | null) ?? { receipts: [], versions: [] } };
}

/** Prefers a meeting to a plain item with the same UID. */
export async function copyOf(context: SchedulingContext, owner: string, uid: string): Promise<Copy | undefined> {
  const copies = await copiesOf(context, owner, uid);
  return copies.find(({ meeting }) => meeting.organiser !== '') ?? copies[0];
}

/** Replaces a copy, or files a new one. @param keepsTag true if only answers or statuses change (RFC 6638 §3.2.10) */
export function putOf(copy: Copy | undefined, { text }: Pick<Meeting, 'text'>, keepsTag: boolean): Put {
  const { etag, facts } = checkedItem(text, 'calendar');
  return {
    kind: 'put',
    collection: copy?.collection ?? defaultCalendar,
    name: copy?.item.name ?? `${digestOf(facts.uid, etag)}.ics`,
    text,
    etag,
    facts,
    scheduleTag: (keepsTag ? copy?.item.scheduleTag : null) ?? etag,
    ifEtag: copy?.item.etag ?? null,
  };
}

export const removalOf = ({ collection, item }: Omit<Copy, 'meeting'>): Change => ({
  kind: 'remove',
  collection,
  name: item.name,
  ifEtag: item.etag,
});

/** Returns no task if the change concerns no one else. */
export function tasksFor(context: SchedulingContext, unstamped: Omit<MeetingChange, 'stampMs'>): Task[] {
  const change = { ...unstamped, stampMs: context.clock.nowMs() };
  return dispatchesOf(change).next().done ? [] : [taskOf(newId(context), change.uid, { kind: 'deliver', change })];
}

/**
 * Repeats `attempt` while another writer gets between its reads and its write. An attempt returns an error to have it thrown at once.
 * Attempts with the same `subject` take turns within a thread, so only other threads cause a repetition.
 */
export async function untilWritten<Result>(
  { core, clock, random }: SchedulingContext,
  subject: string,
  attempt: () => Promise<Result | OperationError>,
): Promise<Result> {
  const repeat = async (): Promise<Result | OperationError> => {
    for (let count = 0; count < attemptsMax; count++) {
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof OperationError) || !['itemChanged', 'stateChanged'].includes(error.code)) throw error;
      }
      if (count > 1) await sleep(clock, (backoffMs(5, count, 500) * random.bytes(1)[0]!) / 255);
    }
    return tryLater('calendarBusy', { problem: 'Too many changes reach this calendar at once.', fix: 'try again.' });
  };

  const waiting = lastWork.get(core) ?? new Map<string, Promise<unknown>>();
  lastWork.set(core, waiting);
  // While a shard is down, each would otherwise wait for the timeouts of all before it.
  const unlessDown = (error: unknown) =>
    error instanceof OperationError && error.transient ? Promise.reject(error) : repeat();
  const work = waiting.get(subject)?.then(repeat, unlessDown) ?? repeat();
  waiting.set(subject, work);

  const result = await work.finally(() => waiting.get(subject) === work && waiting.delete(subject));
  if (result instanceof OperationError) throw result;
  return result;
}

export const isOwnAddress = async (context: SchedulingContext, account: User, address: string): Promise<boolean> =>
  address === account.address ||
  (await partyAt(context, address))?.id === account.accountId ||
  (await maskAt(context, account.mailboxId, address)) !== null;

/** Returns the address by which a meeting invites the account, which can be an alias. */
export async function attendingAddress(
  context: SchedulingContext,
  account: User,
  { attendees }: Meeting,
): Promise<string | undefined> {
  if (attendees.has(account.address)) return account.address;

  const addresses = [...attendees.keys()].slice(0, attendeesMax);
  const owned = await mapBounded(addresses, queriesAtOnceMax, (each) => isOwnAddress(context, account, each));
  return addresses[owned.indexOf(true)];
}

/** Null if the item is no meeting of this account (RFC 6638 §3.1). */
export async function roleIn(
  context: SchedulingContext,
  account: User,
  meeting: Meeting,
): Promise<Pick<MeetingChange, 'role' | 'sender'> | null> {
  if (meeting.organiser === '') return null;
  if (await isOwnAddress(context, account, meeting.organiser)) return { role: 'organiser', sender: meeting.organiser };

  const sender = await attendingAddress(context, account, meeting);
  return sender === undefined ? null : { role: 'attendee', sender };
}
