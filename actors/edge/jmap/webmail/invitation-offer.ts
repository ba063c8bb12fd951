/**
 * The changes of the calendar that a message asks for, but that only the user can decide. `Invitation/status` offers one, and
 * `Invitation/apply` makes it. Both compare the message with the calendar as it is then, so a repeated call changes nothing.
 */
import { z } from 'zod';
import { refused } from '../../../../runtime/base/errors.ts';
import { applyMessage } from '../../../delivery/scheduling/apply.ts';
import {
  addressOf,
  answerIn,
  isCancelled,
  type Key,
  type Meeting,
  mapPeople,
  sequenceOf,
  withLine,
} from '../../../delivery/scheduling/meeting.ts';
import { exceptionsMax } from '../../../delivery/scheduling/message.ts';
import { proposeTime } from '../../../delivery/scheduling/propose.ts';
import { receive } from '../../../delivery/scheduling/receive.ts';
import { runTasks } from '../../../delivery/scheduling/run-tasks.ts';
import {
  attendingAddress,
  type Copy,
  copyOf,
  historyOf,
  isOwnAddress,
  newId,
} from '../../../delivery/scheduling/stored.ts';
import { firstOf, textOf } from '../../../mail/calendar/content-lines.ts';
import { newProperty, serialise, withValue } from '../../../mail/calendar/edit.ts';
import { isCalendarAddress } from '../../../mail/calendar/invitation.ts';
import { changesFuture } from '../../../mail/calendar/occurrences.ts';
import { keyOf } from '../../../mail/calendar/series.ts';
import { partyAt } from '../../../user-data/collection-access/people.ts';
import type { CollectionContext } from '../calendar/context.ts';
import { guestsIn, personIn, shownAnswer } from '../calendar/event-fields.ts';
import { proposalArguments, setEvent } from '../calendar/event-set.ts';
import { eventTimeOf, proposedSpan } from '../calendar/event-times.ts';
import { occurrenceIn } from '../calendar/series-edit.ts';
import type { EventChange, EventRef, Person } from '../calendar/shapes.ts';
import { type Arguments, parseArguments } from '../call.ts';
import { type Mailed, mailedArguments, readMailed, shownOccurrence } from './mailed-meeting.ts';

type Change =
  /** A COUNTER. Only an `open` one can be applied. */
  | { readonly kind: 'proposal'; readonly state: 'open' | 'taken' | 'outdated' | 'notFromGuest' }
  /** A REPLY in the name of a guest, which that guest did not provably send. */
  | { readonly kind: 'answer'; readonly guest: Person }
  /** A REPLY of a person who is not listed. It can instead be recorded for one of `guests`. */
  | { readonly kind: 'newGuest'; readonly person: Person; readonly guests: readonly Person[] }
  /** A CANCEL for an event that the calendar still has. */
  | { readonly kind: 'removal' }
  /** A REQUEST for an event that has another time. An answer moves it, unless the invitation is outdated. */
  | { readonly kind: 'newTime' }
  /** A REQUEST for an event that has another organiser. `Invitation/file` takes it with `takesOver`. */
  | { readonly kind: 'newOrganiser'; readonly former: Person };

/** The sender chooses the title in the message, so `title` names the stored event that would change. */
export type Offer = Change & { readonly title: string };

interface Case extends Mailed {
  readonly context: CollectionContext;
  readonly copy: Copy;
}

interface Decision {
  readonly offer: Change;
  /** @param guest the listed guest for whom an answer counts */
  readonly apply?: (guest: string | undefined) => Promise<EventChange>;
}

const titleLengthMax = 200;

const address = z.string().refine(isCalendarAddress, 'must be an email address');
const applyArguments = mailedArguments.extend({ guest: address.optional() });
const proposeArguments = mailedArguments.extend({ ...proposalArguments.shape, email: address });

const normalised = (email: string): string => addressOf(newProperty('ATTENDEE', email));

const refOf = ({ collection, item }: Copy, recurrenceId: Key): EventRef => ({
  collectionId: collection.name,
  name: item.name,
  recurrenceId,
});

function forProposal({ context, copy, message, author }: Case): Decision {
  const stored = copy.meeting;
  const { series } = stored;
  const [key, part] = [...stored.align(message)][0]!;
  const current = stored.at(key) && occurrenceIn(stored, key);
  const start = message.series.startOf(part);
  const decided = (state: (Change & { kind: 'proposal' })['state']): Decision => ({
    offer: { kind: 'proposal', state },
  });
  if (!stored.attendees.has(normalised(author))) return decided('notFromGuest');
  if (!current || isCancelled(current.component) || start === null) return decided('outdated');

  const end = message.series.after(start, message.series.lengthOf(part, start));
  const given = eventTimeOf({ start, end, component: part });
  const base = eventTimeOf(current);
  // The series keeps the organiser's zone, whichever the guest has written.
  const inZone = { start: series.aligned(start, current.start), end: series.aligned(end, current.start) };
  const time = given.isAllDay || base.isAllDay ? given : eventTimeOf(inZone);
  if (time.start === base.start && time.end === base.end) return decided('taken');

  // Organisers also raise SEQUENCE without moving the meeting, so the time that the guest has seen counts first.
  const seen = message.series.read(firstOf(part, 'X-MS-OLK-ORIGINALSTART'));
  const hasMoved = seen
    ? keyOf(series.aligned(seen, current.start)) !== keyOf(current.start)
    : sequenceOf(part) < sequenceOf(current.component);
  if (hasMoved || keyOf(end) < context.clock.nowMs()) return decided('outdated');

  const selection = { ref: refOf(copy, key), scope: key === null ? 'all' : changesFuture(part) ? 'following' : 'this' };
  return {
    ...decided('open'),
    apply: () => setEvent(context, { action: 'update', ...selection, fields: { time }, base: { time: base } }),
  };
}

/** Returns the reply as `guest` would have sent it. */
const asReplyOf = (message: Meeting, replier: string, guest: string): Meeting =>
  message.map((part) =>
    mapPeople(part, 'ATTENDEE', (line, each) => (each === replier ? withValue(line, `mailto:${guest}`) : null)),
  );

/** False for a reply that is recorded, or that a later reply or a move has outdated. */
async function changesAnswer({ context, copy }: Case, reply: Meeting, guest: string): Promise<boolean> {
  const stored = copy.meeting;
  const { versions } = (await historyOf(context, context.user.mailboxId, stored.uid, guest)).value;
  const arrival = { method: 'REPLY', message: reply, sender: guest, own: stored.organiser, isDirect: false } as const;
  const applied = applyMessage(stored, versions, arrival);
  if (typeof applied === 'string') return false;

  return [...applied.meeting.parts].some(([key, part]) => answerIn(part, guest) !== answerIn(stored.at(key), guest));
}

/** The user's click stands in for the authentication of the reply. */
async function record({ context }: Case, reply: Meeting, sender: string): Promise<void> {
  const { user } = context;
  await context.call.recheck();
  const { queues } = await receive(context, user, {
    id: newId(context),
    message: { method: 'REPLY', sender, text: serialise(withLine(reply.calendar, 'METHOD', 'REPLY')) },
    isDirect: false,
    mayCreate: false,
    isQuiet: true,
  });
  for (const queue of queues) await runTasks(context, user.mailboxId, queue);
}

async function forReply(given: Case): Promise<Decision | null> {
  const { context, copy, message, author } = given;
  const stored = copy.meeting;
  const [key, answered] = [...stored.align(message)][0]!;
  const part = stored.at(key);
  // Some programs list all guests in a reply.
  const lines = [...message.attendees.values()].filter((each) => addressOf(each) !== stored.organiser);
  const line = message.attendees.get(normalised(author)) ?? (lines.length === 1 ? lines[0] : undefined);
  if (!line || shownAnswer(line) === 'none' || !part || isCancelled(part)) return null;

  const person = personIn(line);
  const recordFor = async (guest: string): Promise<EventChange> => {
    const reply = asReplyOf(message, person.email, guest);
    if (!(await changesAnswer(given, reply, guest)))
      throw refused('invitationOutdated', {
        problem: `${guest} is not a guest, or has this answer or a later one, or the meeting has moved since.`,
        fix: 'open the meeting to see its answers.',
      });

    await record(given, reply, guest);
    return { ref: refOf(copy, key), undo: null, conflicts: [] };
  };
  if (stored.attendees.has(person.email)) {
    const isNew = await changesAnswer(given, asReplyOf(message, person.email, person.email), person.email);
    return isNew ? { offer: { kind: 'answer', guest: person }, apply: () => recordFor(person.email) } : null;
  }
  if (await isOwnAddress(context, context.user, person.email)) return null;

  const guests = guestsIn(part, stored.organiser, false).map(({ name, email }) => ({ name, email }));
  const add = async (): Promise<EventChange> => {
    const change = await setEvent(context, {
      action: 'update',
      ref: refOf(copy, key),
      scope: key === null ? 'all' : 'this',
      fields: { guests: [person] },
      base: { guests: [] },
      // A person who has answered the current version needs no invitation.
      sendsNoMail: sequenceOf(answered) >= sequenceOf(part),
    });
    await record(given, asReplyOf(message, person.email, person.email), person.email);
    return { ...change, told: { notified: change.told?.notified ?? [], untold: [] } };
  };
  return {
    offer: { kind: 'newGuest', person, guests },
    apply: (guest) => (guest === undefined ? add() : recordFor(normalised(guest))),
  };
}

function forCancellation({ context, copy, message }: Case): Decision | null {
  const stored = copy.meeting;
  const found = [...stored.align(message)].find(([key, cancel]) => {
    const part = key === null ? [...stored.parts.values()][0] : stored.at(key);
    // The organiser can have invited the user again since. Some services cancel with a lower SEQUENCE, so that alone proves nothing.
    const isReplaced =
      part && sequenceOf(part) > sequenceOf(cancel) && textOf(part, 'DTSTAMP') >= textOf(cancel, 'DTSTAMP');
    return part && !isCancelled(part) && !isReplaced;
  });
  if (found === undefined) return null;

  const [key, cancel] = found;
  const scope = key === null ? 'all' : changesFuture(cancel) ? 'following' : 'this';
  return {
    offer: { kind: 'removal' },
    apply: () => setEvent(context, { action: 'remove', ref: refOf(copy, key), scope, sendsNoMail: true }),
  };
}

async function forRequest({ context, copy, message }: Case): Promise<Decision | null> {
  const stored = copy.meeting;
  if (stored.organiser !== message.organiser) {
    // The meeting of an account here changes hands only on this server.
    const isOutside = (await partyAt(context, stored.organiser)) === null;
    return isOutside ? { offer: { kind: 'newOrganiser', former: personIn(stored.organiserLine!) } } : null;
  }

  const [key, asked] = [...stored.align(message)][0]!;
  const part = stored.at(key);
  return part && stored.timeOf(part) !== message.timeOf(asked) ? { offer: { kind: 'newTime' } } : null;
}

async function caseOf(context: CollectionContext, mailed: Mailed): Promise<Case | null> {
  const { user } = context;
  const { message } = mailed;
  const isUsable = message.uid !== '' && message.exceptionCount <= exceptionsMax;
  const copy = isUsable ? await copyOf(context, user.mailboxId, message.uid) : undefined;
  return copy?.item.facts.type === 'VEVENT' ? { ...mailed, context, copy } : null;
}

async function decide(given: Case): Promise<Decision | null> {
  const { context, copy, method, message } = given;
  const { organiser } = copy.meeting;
  if (organiser !== '' && (await isOwnAddress(context, context.user, organiser))) {
    if (method === 'COUNTER') return forProposal(given);
    return method === 'REPLY' ? await forReply(given) : null;
  }
  if (method === 'CANCEL') return forCancellation(given);

  return method === 'REQUEST' && organiser !== '' && message.organiser !== '' ? await forRequest(given) : null;
}

export async function offerFor(context: CollectionContext, mailed: Mailed): Promise<Offer | null> {
  const given = await caseOf(context, mailed);
  const decision = given && (await decide(given));
  if (!decision) return null;

  const [part] = given.copy.meeting.parts.values();
  return { ...decision.offer, title: textOf(part!, 'SUMMARY').slice(0, titleLengthMax).toWellFormed() };
}

export async function applyInvitation(context: CollectionContext, given: Arguments): Promise<EventChange> {
  const { guest, ...args } = parseArguments(applyArguments, given);
  const found = await caseOf(context, await readMailed(context, args));
  const decision = found && (await decide(found));
  const change = await decision?.apply?.(guest);
  if (change?.conflicts.length === 0) return change;

  throw refused('invitationOutdated', {
    problem: 'The message asks for no change that your calendar can take now.',
    fix: 'open the event in your calendar.',
  });
}

/** `Invitation/propose`: needs no copy in the calendar. For a series, the proposal is for its next date. */
export async function proposeForInvitation(context: CollectionContext, given: Arguments): Promise<object> {
  const { user: account } = context;
  const { time, comment, email, ...args } = parseArguments(proposeArguments, given);
  const { message: meeting } = await readMailed(context, args);
  const sender = (await attendingAddress(context, account, meeting)) ?? normalised(email);
  const occurrence = shownOccurrence(meeting, context.clock.nowMs(), time.timeZone ?? 'UTC');
  if (!occurrence || meeting.uid === '' || meeting.organiser === '' || !(await isOwnAddress(context, account, sender)))
    throw refused('notInvited', {
      problem: `The file is no invitation that you can answer as ${sender}.`,
      fix: 'write to the organiser.',
    });

  await context.call.recheck();
  const proposed = proposedSpan(meeting.series, occurrence, time);
  await proposeTime(context, { account, sender, meeting, occurrence, proposed, comment });
  return {};
}
