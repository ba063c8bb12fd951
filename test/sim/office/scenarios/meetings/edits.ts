/** What a calendar client or an outside service does to its own version of a meeting. Each function changes its argument. */
import { hourMs } from '../../../../../runtime/base/durations.ts';
import { rooms } from './cast.ts';
import {
  addressOf,
  attendeeOf,
  type Component,
  calendarOf,
  copyAt,
  drop,
  instantOf,
  type Key,
  keyOf,
  type Line,
  line,
  linesOf,
  partAt,
  partsOf,
  periodOf,
  put,
  ruledStarts,
  ruleOf,
  sequenceOf,
  setTime,
  timeLine,
  timesOf,
  unanswered,
  utcText,
  valueOf,
  wallOf,
} from './icalendar.ts';

export interface Draft {
  readonly uid: string;
  readonly organiser: string;
  readonly guests: readonly string[];
  readonly title: string;
  readonly place: string;
  readonly startMs: number;
  /** Without a count, it has no end. */
  readonly repetition: { readonly frequency: 'daily' | 'weekly'; readonly count: number | null } | null;
}

/** An organiser's change. A null key stands for the entire meeting. */
export type Change =
  | { readonly kind: 'move'; readonly key: Key; readonly startMs: number }
  | { readonly kind: 'write'; readonly key: Key; readonly field: 'SUMMARY' | 'DESCRIPTION'; readonly text: string }
  | { readonly kind: 'invite' | 'uninvite'; readonly key: Key; readonly address: string }
  | { readonly kind: 'end' | 'deleteDate' | 'resetDate'; readonly key: number }
  | { readonly kind: 'extend'; readonly key: null; readonly count: number }
  /** Gives the following dates a title, and moves them unless `startMs` is their key. */
  | { readonly kind: 'split'; readonly key: number; readonly startMs: number; readonly text: string }
  | { readonly kind: 'cancel' | 'putAgain'; readonly key: null };

export const guestLine = (address: string): Line =>
  line('ATTENDEE', `mailto:${address}`, {
    ...(rooms.includes(address) && { CUTYPE: 'ROOM' }),
    PARTSTAT: unanswered,
    RSVP: 'TRUE',
  });

export function newMeeting({ uid, organiser, guests, title, place, startMs, repetition }: Draft): Component {
  const lines = [
    line('UID', uid),
    line('SEQUENCE', '0'),
    line('SUMMARY', title),
    line('LOCATION', place),
    line('ORGANIZER', `mailto:${organiser}`),
    line('ATTENDEE', `mailto:${organiser}`, { ROLE: 'CHAIR', PARTSTAT: 'ACCEPTED' }),
    ...guests.map(guestLine),
  ];
  const master = { name: 'VEVENT', lines, children: [] };
  setTime(master, startMs, hourMs);
  if (repetition !== null) {
    const { frequency, count } = repetition;
    put(master, line('RRULE', `FREQ=${frequency.toUpperCase()}${count === null ? '' : `;COUNT=${count}`}`));
  }
  return calendarOf([master]);
}

/** Returns all parts for a null key, and otherwise the override, which it adds if necessary. */
export function partsFor(calendar: Component, key: Key): Component[] {
  if (key === null) return partsOf(calendar);
  if (partAt(calendar, key) === undefined) calendar.children.push(copyAt(calendar, key));
  return [partAt(calendar, key)!];
}

function dropOverrides(calendar: Component, isDropped: (key: number) => boolean): void {
  const dropped = partsOf(calendar).filter((part) => keyOf(part) !== null && isDropped(keyOf(part)!));
  calendar.children = calendar.children.filter((each) => !dropped.includes(each));
}

function keepExclusions(master: Component, isKept: (key: number) => boolean): void {
  const kept = timesOf(master, 'EXDATE').filter(isKept);
  drop(master, 'EXDATE');
  master.lines.push(...kept.map((key) => timeLine('EXDATE', key)));
}

export function setCount(master: Component, count: number, form: 'COUNT' | 'UNTIL'): void {
  const lastMs = instantOf(wallOf(timesOf(master, 'DTSTART')[0]!) + (count - 1) * periodOf(master));
  put(master, line('RRULE', `FREQ=${ruleOf(master).FREQ};${form}=${form === 'COUNT' ? count : utcText(lastMs)}`));
}

export const hasEnd = (master: Component): boolean => /COUNT|UNTIL/.test(valueOf(master, 'RRULE'));

/** Discards the changed and deleted dates, as Outlook does. */
function moveSeries(calendar: Component, startMs: number, skipped = 0): void {
  const master = partAt(calendar, null)!;
  const count = ruledStarts(master).length - skipped;
  dropOverrides(calendar, () => true);
  drop(master, 'EXDATE');
  setTime(master, startMs);
  if (hasEnd(master)) setCount(master, count, ruleOf(master).COUNT === undefined ? 'UNTIL' : 'COUNT');
  else if (count > 0) put(master, line('RRULE', `FREQ=${ruleOf(master).FREQ}`));
}

export function deleteDate(calendar: Component, key: number, isByStatus: boolean): void {
  if (isByStatus) return put(partsFor(calendar, key)[0]!, line('STATUS', 'CANCELLED'));

  dropOverrides(calendar, (each) => each === key);
  partAt(calendar, null)?.lines.push(timeLine('EXDATE', key));
}

export function setAnswer(part: Component, address: string, answer: string): void {
  if (attendeeOf(part, address) === undefined) part.lines.push(guestLine(address));
  attendeeOf(part, address)!.parameters['PARTSTAT'] = answer;
}

export function resetAnswers(part: Component): void {
  const organiser = addressOf(linesOf(part, 'ORGANIZER')[0]!);
  for (const each of linesOf(part, 'ATTENDEE'))
    if (addressOf(each) !== organiser) Object.assign(each.parameters, { PARTSTAT: unanswered, RSVP: 'TRUE' });
}

export const highestSequence = (calendar: Component): number => Math.max(...partsOf(calendar).map(sequenceOf));

/** Raises one override, or else all parts, above the highest SEQUENCE so far. */
export function raiseSequence(calendar: Component, key: Key, highest: number): void {
  const own = key === null ? undefined : partAt(calendar, key);
  for (const part of own ? [own] : partsOf(calendar)) put(part, line('SEQUENCE', String(highest + 1)));
}

/** Returns the dates from the key of a split on, as a meeting of their own. */
export function tailOf(
  calendar: Component,
  { key, startMs, text }: Change & { kind: 'split' },
  uid: string,
): Component {
  const tail = structuredClone(calendar);
  const master = partAt(tail, null)!;
  moveSeries(tail, startMs, ruledStarts(master).indexOf(key));
  for (const each of [line('UID', uid), line('SEQUENCE', '0'), line('SUMMARY', text)]) put(master, each);
  resetAnswers(master);
  return tail;
}

/** Leaves SEQUENCE and the answers to the caller. */
export function applyChange(calendar: Component, change: Change, deletesByStatus: boolean): void {
  const master = partAt(calendar, null)!;
  switch (change.kind) {
    case 'move':
      if (change.key === null) return moveSeries(calendar, change.startMs);
      return setTime(partsFor(calendar, change.key)[0]!, change.startMs);
    case 'write': {
      const former = valueOf(master, change.field);
      for (const part of partsFor(calendar, change.key))
        if (change.key !== null || valueOf(part, change.field) === former) put(part, line(change.field, change.text));
      return;
    }
    case 'invite':
      for (const part of partsFor(calendar, change.key))
        if (attendeeOf(part, change.address) === undefined) part.lines.push(guestLine(change.address));
      return;
    case 'uninvite':
      for (const part of partsFor(calendar, change.key))
        part.lines = part.lines.filter((each) => each !== attendeeOf(part, change.address));
      return;
    case 'end':
    case 'split':
      setCount(master, ruledStarts(master).indexOf(change.key), 'UNTIL');
      keepExclusions(master, (key) => key < change.key);
      return dropOverrides(calendar, (key) => key >= change.key);
    case 'extend':
      return setCount(master, change.count, 'COUNT');
    case 'deleteDate':
      return deleteDate(calendar, change.key, deletesByStatus);
    case 'cancel':
    case 'putAgain':
      return;
    case 'resetDate':
      keepExclusions(master, (key) => key !== change.key);
      return dropOverrides(calendar, (key) => key === change.key);
  }
}
