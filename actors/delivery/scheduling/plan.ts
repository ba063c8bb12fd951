/** Decides which messages the change of a meeting causes (RFC 6638 §3.2.1, §3.2.2). Nothing here has side effects. */
import { type Component, firstOf, parameterOf } from '../../mail/calendar/content-lines.ts';
import {
  escaped,
  timeProperty,
  withAdded,
  withoutProperties,
  withParameter,
  withProperty,
} from '../../mail/calendar/edit.ts';
import { changesFuture } from '../../mail/calendar/occurrences.ts';
import type { Task } from '../../user-data/collections/protocol.ts';
import { deletedDatesOf, organisedOf } from './guest-copy.ts';
import {
  answerIn,
  asShared,
  attendeeOf,
  contentNames,
  differsAt,
  having,
  isCancelled,
  isRegular,
  isServerScheduled,
  type Key,
  keysOf,
  Meeting,
  mapPeople,
  sequenceOf,
  unanswered,
  withAnswer,
  withLine,
  withSequence,
} from './meeting.ts';
import type { ItipMessage, MeetingChange, Method, TaskPayload } from './message.ts';

/** The news for recipients who attend the same occurrences. */
export interface Dispatch {
  readonly recipients: readonly string[];
  /** The one message that brings a colleague's calendar up to date. A REQUEST has all that they attend, and a REPLY all answers. */
  readonly direct: ItipMessage;
  /** The messages for mail. Empty if the change is not worth anyone's attention. */
  readonly notices: readonly ItipMessage[];
  readonly isUpdate: boolean;
  /** Set if a guest passes the invitation on. Only the organiser may write to the calendars of colleagues. */
  readonly isForward?: true;
}

/** Outlook reads one occurrence from a message. More than these share one, so that a change causes no flood. */
const separateMessagesMax = 5;
const repliedNames = new Set(
  'UID RECURRENCE-ID SEQUENCE DTSTART DTEND DUE DURATION RRULE SUMMARY CLASS ORGANIZER ATTENDEE'.split(' '),
);

const forwardedNames = new Set([...repliedNames, ...contentNames, 'RDATE', 'EXDATE', 'STATUS']);

const withOnly = (part: Component, names: ReadonlySet<string>): Component => ({
  name: part.name,
  properties: part.properties.filter(({ name }) => names.has(name)),
  components: [],
});

function messageOf(change: MeetingChange, method: Method, meeting: Meeting): ItipMessage {
  const { sender, sentBy } = change;
  const stampMs = change.messageStampMs ?? change.stampMs;
  const sign = (part: Component): Component =>
    mapPeople(part, method === 'REPLY' ? 'ATTENDEE' : 'ORGANIZER', (person) =>
      withParameter(person, 'SENT-BY', `mailto:${sentBy}`),
    );
  return { method, sender, text: (sentBy === undefined ? meeting : meeting.map(sign)).asMessage(method, stampMs) };
}

function separately(change: MeetingChange, method: Method, meeting: Meeting, parts: Component[]): ItipMessage[] {
  const batches = parts.length > separateMessagesMax ? [parts] : parts.map((part) => [part]);
  return batches.map((batch) => messageOf(change, method, meeting.withParts(batch)));
}

function unattended(meeting: Meeting, address: string): Key[] {
  const { master } = meeting.series;
  if (master && isCancelled(master)) return [...meeting.parts.keys()];
  return [...meeting.parts].filter(([, part]) => isCancelled(part) || !attendeeOf(part, address)).map(([key]) => key);
}

/** Evolution leaves the rule of the series in an override, and DAVx5 its own zone in RECURRENCE-ID. Others then show a date twice. */
function asOverride({ series }: Meeting, part: Component, key: Key): Component {
  if (key === null || series.start === null || changesFuture(part)) return part;

  const single = withoutProperties(part, 'RRULE', 'RDATE', 'EXDATE');
  const id = timeProperty('RECURRENCE-ID', series.atKey(series.start, key));
  const zone = parameterOf(firstOf(part, 'RECURRENCE-ID'), 'TZID');
  return zone === '' || zone === parameterOf(id, 'TZID') ? single : withProperty(single, id);
}

/** Returns the occurrences to which an attendee is invited. */
const viewOf = (meeting: Meeting, address: string): Meeting =>
  meeting
    .without(unattended(meeting, address))
    .map((part, key) => asOverride(meeting, part, key))
    .map((part) => asShared(firstOf(part, 'ORGANIZER') ? part : withProperty(part, meeting.organiserLine!)));

/** Leaves out what a client changes on each save, such as when it dismisses an alarm. */
const contentOf = (view: Meeting): string =>
  [...view.parts.values()]
    .flatMap((part) =>
      withoutProperties(part, 'DTSTAMP', 'LAST-MODIFIED', 'TRANSP')
        .properties.map(({ line }) => line)
        .sort(),
    )
    .join('\n');

function dispatchFor(change: MeetingChange, before: Meeting, after: Meeting, recipients: string[]): Dispatch | null {
  const address = recipients[0]!;
  const old = viewOf(before, address);
  const view = viewOf(after, address);
  const isForced = change.forced?.includes(address) === true || !isServerScheduled(before.attendees.get(address));
  if (contentOf(old) === contentOf(view) && (view.isEmpty || !isForced)) return null;

  const cancelled = (key: Key): Component => {
    const part = old.at(key)!;
    // RFC 5546 §3.2.5: the ATTENDEE lines name those for whom it is cancelled.
    const named = mapPeople(part, 'ATTENDEE', (attendee, each) => (recipients.includes(each) ? attendee : null));
    return withSequence(withLine(named, 'STATUS', 'CANCELLED'), sequenceOf(part) + 1);
  };
  const keys = keysOf(old, view);
  const lost = keys.filter((key) => old.at(key) && !view.at(key));
  const cancels = (lost.includes(null) ? [null] : lost).map(cancelled);
  const base = { recipients, isUpdate: !old.isEmpty };
  if (view.isEmpty)
    return {
      ...base,
      direct: messageOf(change, 'CANCEL', old.withParts(cancels)),
      notices: separately(change, 'CANCEL', old, cancels),
    };

  const direct = messageOf(change, 'REQUEST', view);
  if (lost.includes(null)) return { ...base, direct, notices: [...separately(change, 'CANCEL', old, cancels), direct] };

  const changed = keys.filter((key) => view.at(key) && differsAt(old, view, key));
  // A new version of the series does not reset a changed occurrence in all programs.
  const reset = changed
    .filter((key) => old.parts.has(key) && !view.parts.has(key) && !isRegular(old, key))
    .map((key) => view.at(key)!);
  const whole = (): ItipMessage[] => [direct, ...separately(change, 'REQUEST', view, reset)];
  if (changed.some((key) => key === null || old.excluded.has(key))) return { ...base, direct, notices: whole() };

  // A message on request that reports no change is the invitation itself.
  if (isForced && lost.length + changed.length === 0) return { ...base, isUpdate: false, direct, notices: [direct] };

  const updates = isForced
    ? whole()
    : separately(
        change,
        'REQUEST',
        view,
        changed.map((key) => view.at(key)!),
      );
  return { ...base, direct, notices: [...separately(change, 'CANCEL', old, cancels), ...updates] };
}

/** Estimates the work of a change: each set of people who attend the same occurrences gets messages of its own. */
export const variantsOf = (meeting: Meeting): number =>
  meeting.exceptionCount *
  new Set([...meeting.attendees.keys()].map((address) => JSON.stringify(unattended(meeting, address)))).size;

function* fromOrganiser(change: MeetingChange, before: Meeting, after: Meeting): Generator<Dispatch> {
  const invited = before.attendees;
  const audiences = new Map<string, string[]>();
  for (const [address, attendee] of new Map([...invited, ...after.attendees])) {
    if (address === change.sender || address === change.formerOrganiser || !isServerScheduled(attendee)) continue;

    const key = JSON.stringify([
      unattended(before, address),
      unattended(after, address),
      change.forced?.includes(address),
      isServerScheduled(invited.get(address)),
    ]);
    audiences.set(key, [...(audiences.get(key) ?? []), address]);
  }

  for (const recipients of audiences.values()) {
    const dispatch = dispatchFor(change, before, after, recipients);
    if (dispatch !== null) yield dispatch;
  }
}

/** SENT-BY would let the guest speak for the organiser from then on. */
function forwardOf(
  { sentBy: _writer, ...change }: MeetingChange,
  copy: Meeting,
  recipients: readonly string[],
): Dispatch {
  const whole = copy.including(deletedDatesOf(copy).keys());
  const direct = messageOf(
    change,
    'REQUEST',
    viewOf(whole, recipients[0]!).map((part) => withOnly(part, forwardedNames)),
  );
  return { recipients, direct, notices: [direct], isUpdate: false, isForward: true };
}

function* fromAttendee(change: MeetingChange, stored: Meeting, saved: Meeting): Generator<Dispatch> {
  const { sender, comment, forwardedTo = [] } = change;
  const before = organisedOf(stored);
  const after = organisedOf(saved);
  const meeting = after.isEmpty ? before : after;
  const isMailed = isServerScheduled(meeting.organiserLine);
  // An organiser on this server still gets the answers that a client has mailed, because only the copy has all of them.
  if (!isMailed && !/^CLIENT$/i.test(parameterOf(meeting.organiserLine, 'SCHEDULE-AGENT'))) return;
  if (isMailed && forwardedTo.length > 0 && !viewOf(after, forwardedTo[0]!).isEmpty)
    yield forwardOf(change, after, forwardedTo);

  const isForced = change.forced?.includes(meeting.organiser) === true;
  const replies = new Map<Key, Component>();
  const news = new Map<Key, Component>();
  const whole = after.including(deletedDatesOf(after).keys());
  let isWithdrawn = false;
  for (const key of keysOf(before, after)) {
    const old = before.at(key);
    const kept = after.at(key);
    const part = kept ?? old ?? whole.at(key);
    if (part === undefined || !attendeeOf(part, sender) || (isCancelled(old ?? part) && isCancelled(part))) continue;

    // Android removes an occurrence by marking it as cancelled. A cancellation by the organiser has a higher SEQUENCE.
    if (old && isCancelled(part) && sequenceOf(part) > sequenceOf(old)) continue;

    const answer = kept && !isCancelled(kept) ? answerIn(kept, sender) : 'DECLINED';
    const own = mapPeople(withAnswer(part, sender, answer), 'ATTENDEE', (each, address) =>
      address === sender ? having(each, 'RSVP', '') : null,
    );
    const bare = withProperty(withOnly(own, repliedNames), meeting.organiserLine!);
    const reply = comment ? withLine(bare, 'COMMENT', escaped(comment)) : bare;
    const dates = part.properties.filter(({ name }) => name === 'RDATE' || name === 'EXDATE');
    replies.set(key, withAdded(reply, ...dates));

    const former = old || kept ? answerIn(old, sender) : answer;
    const isKnown = answer === former && (!old || before.timeOf(old) === meeting.timeOf(part));
    // The organiser would take a new answer for the series as one for this occurrence too.
    const isException = news.has(null) && answer !== answerIn(after.at(null), sender);
    if (isForced || (answer !== unanswered && (!isKnown || isException))) news.set(key, reply);
    else isWithdrawn ||= answer !== former || (old === undefined && kept !== undefined);
  }
  if (news.size === 0 && !isWithdrawn && !change.restatesAnswers) return;

  // A colleague gets all answers, so the last message leaves both calendars equal.
  const direct = messageOf(change, 'REPLY', meeting.withParts(replies.values()));
  const notices = news.has(null)
    ? [messageOf(change, 'REPLY', meeting.withParts(news.values()))]
    : separately(change, 'REPLY', meeting, [...news.values()]);
  yield {
    recipients: [meeting.organiser, ...(change.copiedTo ? [change.copiedTo] : [])],
    direct,
    notices: isMailed ? notices : [],
    isUpdate: false,
  };
}

/** The people whom changes concern, by whether they get a message. */
export interface Told {
  readonly notified: readonly string[];
  readonly untold: readonly string[];
}

export function toldOf(tasks: readonly Task[]): Told {
  const notified = new Set<string>();
  const untold = new Set<string>();
  for (const payload of tasks.map((task) => task.payload as TaskPayload)) {
    if (payload.kind !== 'deliver') continue;

    const told = payload.change.sendsNoMail ? untold : notified;
    for (const { recipients, notices } of dispatchesOf(payload.change))
      for (const address of notices.length > 0 ? recipients : []) told.add(address);
  }

  return { notified: [...notified], untold: [...untold].filter((each) => !notified.has(each)) };
}

/** Yields the same dispatches in the same order for each attempt. It is lazy, because each can be as large as the meeting. */
export const dispatchesOf = (change: MeetingChange): Generator<Dispatch> =>
  (change.role === 'organiser' ? fromOrganiser : fromAttendee)(
    change,
    Meeting.of(change.before),
    Meeting.of(change.after),
  );
