/**
 * Makes the rooms of an imported or recovered meeting show the truth. The answers in such a meeting are from another time or server.
 *
 * It asks each room as an invitation would, but sends no message. A repetition replaces the earlier booking.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import {
  answerIn,
  asShared,
  attendeeOf,
  isCancelled,
  Meeting,
  unanswered,
  withAnswer,
} from '../../delivery/scheduling/meeting.ts';
import { attendeesMax, type SchedulingContext } from '../../delivery/scheduling/message.ts';
import { decideBooking } from '../../delivery/scheduling/rooms.ts';
import { copyOf, putOf, removalOf, untilWritten, write } from '../../delivery/scheduling/stored.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import type { Room } from '../../directory/collection-directory/protocol.ts';
import {
  accountAt,
  isSameDomain,
  queriesAtOnceMax,
  roomOf,
  type User,
} from '../../user-data/collection-access/people.ts';

export interface Attendant {
  readonly address: string;
  readonly account: User;
  readonly room: Room | null;
}

export interface RoomsResult {
  readonly meeting: Meeting;
  /** The addresses of the rooms that hold all dates. */
  readonly booked: readonly string[];
  readonly declined: readonly { readonly address: string; readonly reason: string }[];
}

interface Request {
  readonly meeting: Meeting;
  /** The version whose answers say on which dates a room was wanted. */
  readonly source: Meeting;
  /** A room's own import can hold the meeting under this organiser. */
  readonly formerOrganiser?: string | undefined;
  readonly isDryRun: boolean;
}

/** Books for one account. It remembers the addresses that it has looked up, so use it for one request. */
export class RoomBooker {
  readonly #context: SchedulingContext;
  readonly #owner: AccountFacts;
  readonly #known = new Map<string, Promise<Attendant | null>>();

  constructor(context: SchedulingContext, owner: AccountFacts) {
    this.#context = context;
    this.#owner = owner;
  }

  /** Returns the people and rooms of this server that attend. */
  async attendantsOf({ attendees }: Meeting): Promise<Attendant[]> {
    const find = async (address: string): Promise<Attendant | null> => {
      const account = await accountAt(this.#context, address);
      return account && { address, account, room: await roomOf(this.#context, account) };
    };

    const found = await mapBounded([...attendees.keys()].slice(0, attendeesMax), queriesAtOnceMax, (address) => {
      if (!this.#known.has(address)) this.#known.set(address, find(address));
      return this.#known.get(address)!;
    });
    return found.filter((each) => each !== null);
  }

  /** Shows each room as unanswered that does not hold the meeting. */
  async withoutLostRooms(meeting: Meeting): Promise<Meeting> {
    let checked = meeting;
    for (const { address, account, room } of await this.attendantsOf(meeting))
      if (room !== null && (await copyOf(this.#context, account.mailboxId, meeting.uid)) === undefined)
        checked = withoutAcceptance(checked, address);
    return checked;
  }

  async book(request: Request): Promise<RoomsResult> {
    let { meeting } = request;
    const booked: string[] = [];
    const declined: RoomsResult['declined'][number][] = [];
    for (const { address, account, room } of await this.attendantsOf(meeting)) {
      const wanted = room && wantedOf(request, address);
      if (room === null || wanted === null || wanted.isEmpty) continue;

      const { answers, reason } = await this.#ask({ address, account, room }, wanted, request);
      const parts = new Map(meeting.parts);
      for (const [key, part] of answers.parts)
        parts.set(key, withAnswer(meeting.at(key) ?? part, address, answerIn(part, address)));
      meeting = meeting.withParts(parts.values());

      if (reason === undefined) booked.push(address);
      else declined.push({ address, reason });
    }
    return { meeting, booked, declined };
  }

  async #ask(
    { address, account, room }: Attendant & { readonly room: Room },
    wanted: Meeting,
    { formerOrganiser, isDryRun }: Request,
  ): Promise<{ readonly answers: Meeting; readonly reason: string | undefined }> {
    const context = this.#context;
    const booker = this.#owner;
    const refusal = (reason: string) => ({
      answers: wanted.map((part) => withAnswer(part, address, 'DECLINED')),
      reason,
    });
    if (!isSameDomain(booker, account) && room.bookers === null) return refusal('The room belongs to another domain.');

    const attempt = async () => {
      const copy = await copyOf(context, account.mailboxId, wanted.uid);
      const stored = copy?.meeting ?? Meeting.of(null);
      const isOwn =
        stored.organiserLine !== undefined && [wanted.organiser, formerOrganiser].includes(stored.organiser);
      if (copy !== undefined && !isOwn) return refusal('The room holds this meeting for another organiser.');

      const replaced = copy ? [removalOf(copy)] : [];
      const booking = { account, room, booker, sentBy: undefined, own: address, stored, wanted, replaced };
      const decision = await decideBooking(context, booking);
      const changes = decision.booked.isEmpty ? replaced : [putOf(copy, decision.booked, false)];
      if (!isDryRun && changes.length > 0 && decision.booked.text !== stored.text)
        await write(context, account.mailboxId, { changes, ifState: decision.ifState });
      return decision;
    };

    try {
      return await untilWritten(context, account.mailboxId, attempt);
    } catch (error) {
      if (!(error instanceof OperationError) || error.transient) throw error;
      return refusal("The room's calendar has refused the booking.");
    }
  }
}

export const withoutAcceptance = (meeting: Meeting, address: string): Meeting =>
  meeting.map((part) => (answerIn(part, address) === 'DECLINED' ? part : withAnswer(part, address, unanswered)));

function wantedOf({ meeting, source }: Request, address: string): Meeting {
  const unwanted = [...meeting.parts].filter(
    ([key, part]) =>
      isCancelled(part) || !attendeeOf(part, address) || answerIn(source.at(key), address) === 'DECLINED',
  );
  return meeting.without(unwanted.map(([key]) => key)).map(asShared);
}
