/**
 * Brings a recovered meeting into line with its other participants.
 *
 * The organiser's removal has cancelled it, so the guests and rooms are invited again. A guest's removal has declined it, so the answer
 * is sent again. A meeting that vanished without a message, such as with its calendar, returns without one, and only books its rooms.
 */
import { isComing } from '../../delivery/scheduling/hand-over.ts';
import { answerIn, Meeting, withSequence, withServerAgent } from '../../delivery/scheduling/meeting.ts';
import type { SchedulingContext } from '../../delivery/scheduling/message.ts';
import { reviseAsOrganiser } from '../../delivery/scheduling/revise.ts';
import { startTasks } from '../../delivery/scheduling/run-tasks.ts';
import {
  attendingAddress,
  copyOf,
  historyOf,
  putOf,
  roleIn,
  tasksFor,
  untilWritten,
  write,
} from '../../delivery/scheduling/stored.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import type { Task } from '../../user-data/collections/protocol.ts';
import { RoomBooker } from './book-rooms.ts';
import type { FormerItem } from './bring-back.ts';
import { asCancelled, MissedChanges } from './missed-changes.ts';

/** Stores an item, with the tasks in the same turn. */
type Add = (item: FormerItem, tasks: readonly Task[]) => Promise<void>;

/** Stores a version of the meeting, and starts its tasks. */
type Store = (meeting: Meeting, tasks?: readonly Task[]) => Promise<void>;

export interface MeetingRecovery {
  /** Its guests get an invitation. */
  readonly isReinvited?: boolean;
  /** A room has declined it, at least for some dates. */
  readonly lacksRoom?: boolean;
}

/** Recovers into the account of a person. Use it for one request. */
export class MeetingRecoverer {
  readonly #context: SchedulingContext;
  readonly #account: AccountFacts;
  readonly #isDryRun: boolean;
  readonly #booker: RoomBooker;
  readonly #missed: MissedChanges;

  constructor(context: SchedulingContext, account: AccountFacts, isDryRun: boolean, formerAccountId?: string) {
    this.#context = context;
    this.#account = account;
    this.#isDryRun = isDryRun;
    this.#booker = new RoomBooker(context, account);
    this.#missed = new MissedChanges(context, account, this.#booker, formerAccountId);
  }

  /** Takes any item of a calendar. */
  async recover(item: FormerItem, add: Add): Promise<MeetingRecovery> {
    const stored = Meeting.of(/^ORGANIZER[;:]/im.test(item.text) ? item.text : null);
    const store: Store = async (meeting, tasks = []) => {
      if (this.#isDryRun) return;

      const { text, etag, scheduleTag, facts } = meeting === stored ? item : putOf(undefined, meeting, false);
      await add({ ...item, text, etag, scheduleTag, facts }, tasks);
      await startTasks(this.#context, this.#account.mailboxId, tasks);
    };

    const role = isComing(this.#context, stored) ? await roleIn(this.#context, this.#account, stored) : null;
    if (role?.role === 'organiser') return await this.#asOrganiser(stored, item.wasDeletedAlone === true, store);

    // A meeting that has ended since may have been moved to a later time.
    const wasComing = (item.facts.span?.endMs ?? Infinity) >= (item.asOfMs ?? this.#context.clock.nowMs());
    if (stored.organiser === '' || (role === null && !wasComing)) await store(stored);
    else if (!this.#isDryRun) await this.#asGuest(stored, role?.sender, store);
    return {};
  }

  /** Brings a copy up to date that has stayed in the calendar of a removed account. */
  async catchUp(uid: string): Promise<void> {
    const context = this.#context;
    const owner = this.#account.mailboxId;
    const behind = await untilWritten(context, `${owner} ${uid}`, async () => {
      const copy = await copyOf(context, owner, uid);
      if (copy === undefined) return null;
      if (!(await this.#missed.isCancelled(copy.meeting))) return copy.meeting;

      const cancelled = asCancelled(copy.meeting);
      if (cancelled.text !== copy.meeting.text)
        await write(context, owner, { changes: [putOf(copy, cancelled, false)] });
      return null;
    });
    if (behind !== null) await this.#missed.fetch(behind);
  }

  async #asOrganiser(stored: Meeting, wasDeletedAlone: boolean, store: Store): Promise<MeetingRecovery> {
    const context = this.#context;
    const { uid, organiser, sequence } = stored;
    const { removedSequence = -1 } = (await historyOf(context, this.#account.mailboxId, uid, organiser)).value;
    // A client that sends its own cancellations leaves no record.
    if (wasDeletedAlone || removedSequence >= sequence) {
      const own = await attendingAddress(context, this.#account, stored);
      // The cancellation had the next SEQUENCE.
      const next = reviseAsOrganiser(Meeting.of(null), withServerAgent(stored), false, own).map((part) =>
        withSequence(part, Math.max(sequence, removedSequence) + 2),
      );
      const change = { uid, sender: organiser, before: null, after: next.text };
      const tasks = tasksFor(context, {
        ...change,
        role: 'organiser',
        ...(!this.#account.enabled && { isByOperator: true }),
      });
      await store(tasks.length > 0 ? next : stored, tasks);
      return { isReinvited: tasks.length > 0, lacksRoom: await this.#lacksRoom(next) };
    }

    // An offboarding has cancelled it after the backup.
    if (await this.#missed.isCancelledForGuests(stored)) {
      await store(asCancelled(stored));
      return {};
    }

    await store(await this.#booker.withoutLostRooms(stored));
    return { lacksRoom: await this.#bookRooms(stored) };
  }

  /** Returns true if a room declines. */
  async #bookRooms(source: Meeting): Promise<boolean> {
    const context = this.#context;
    const isDryRun = this.#isDryRun;
    const owner = this.#account.mailboxId;
    return await untilWritten(context, `${owner} ${source.uid}`, async () => {
      const copy = await copyOf(context, owner, source.uid);
      const stored = isDryRun ? source : copy?.meeting;
      if (stored === undefined) return false;

      const { meeting, declined } = await this.#booker.book({ meeting: stored, source, isDryRun });
      if (!isDryRun && meeting.text !== stored.text)
        await write(context, owner, { changes: [putOf(copy, meeting, true)] });
      return declined.length > 0;
    });
  }

  /** Reads the answers that the rooms have given to the new invitation. */
  async #lacksRoom(invited: Meeting): Promise<boolean> {
    if (this.#isDryRun) return await this.#bookRooms(invited);

    const rooms = (await this.#booker.attendantsOf(invited)).filter(({ room }) => room !== null);
    const copy = rooms.length === 0 ? undefined : await copyOf(this.#context, this.#account.mailboxId, invited.uid);
    const parts = [...(copy?.meeting.parts.values() ?? [])];
    return rooms.some(({ address }) => parts.some((part) => answerIn(part, address) === 'DECLINED'));
  }

  /** @param own absent if the meeting has ended, or does not list the account */
  async #asGuest(stored: Meeting, own: string | undefined, store: Store): Promise<void> {
    const context = this.#context;
    const { uid, organiser } = stored;
    if (await this.#missed.isCancelled(stored)) return await store(asCancelled(stored));

    if (own === undefined) await store(stored);
    else {
      const { removedSequence } = (await historyOf(context, this.#account.mailboxId, uid, organiser)).value;
      const next = await this.#booker.withoutLostRooms(stored);
      const answer = { uid, role: 'attendee', sender: own, before: null, after: withServerAgent(next).text } as const;
      await store(next, removedSequence === undefined ? [] : tasksFor(context, answer));
    }
    await this.#missed.fetch(stored);
  }
}
