/**
 * The messages of everyone who schedules by mail: outside people, and clients that upload SCHEDULE-AGENT=CLIENT. They follow RFC 5546,
 * and mail a series without its changed dates, as Google and Outlook do.
 */
import { highestSequence, setAnswer } from './edits.ts';
import {
  addressOf,
  answerIn,
  attendeeOf,
  type Component,
  calendarOf,
  copyAt,
  drop,
  isCancelled,
  type Key,
  keyOf,
  type Line,
  line,
  linesOf,
  type Occurrence,
  occurrencesOf,
  partAt,
  partsOf,
  put,
  ruledStarts,
  sequenceOf,
  startOf,
  timeLine,
  timesOf,
  unanswered,
  utcText,
  valueOf,
  zoneOf,
} from './icalendar.ts';

export interface Letter {
  readonly from: string;
  readonly to: string;
  readonly message: Component;
}

const stampOf = (part: Component): number => timesOf(part, 'DTSTAMP')[0]!;
export const organiserOf = (part: Component): Line => linesOf(part, 'ORGANIZER')[0]!;

function messageOf(method: string, given: Component, nowMs: number): Component {
  const part = structuredClone({ ...given, children: [] });
  put(part, line('DTSTAMP', utcText(nowMs)));
  for (const { parameters } of part.lines) {
    delete parameters['SCHEDULE-AGENT'];
    delete parameters['SCHEDULE-STATUS'];
  }

  const zones = new Set(part.lines.flatMap(({ parameters }) => parameters['TZID'] ?? []));
  const message = calendarOf(
    [part],
    [...zones].map((name) => zoneOf(name)),
  );
  put(message, line('METHOD', method));
  return message;
}

/** Returns what one guest is invited to. */
function viewOf(calendar: Component | null, guest: string): Component {
  const all = structuredClone(calendar === null ? [] : partsOf(calendar));
  const view = calendarOf(
    all.filter((part) => attendeeOf(part, guest) !== undefined && !isCancelled(part)),
    [],
  );
  for (const part of all.filter((each) => !view.children.includes(each)))
    partAt(view, null)?.lines.push(timeLine('EXDATE', keyOf(part)!));
  return view;
}

export const factsOf = (part: Component): string =>
  [startOf(part), ruledStarts(part).length, valueOf(part, 'SUMMARY'), valueOf(part, 'DESCRIPTION')].join();

/** Returns the messages that tell one guest of an organiser's change. Null stands for no meeting. */
export function updatesFor(guest: string, before: Component | null, after: Component | null, nowMs: number): Letter[] {
  const old = viewOf(before, guest);
  const view = viewOf(after, guest);
  const cancel = (key: Key): Component => {
    const part = copyAt(old, key);
    part.lines = part.lines.filter((each) => each.name !== 'ATTENDEE' || addressOf(each) === guest);
    put(part, line('STATUS', 'CANCELLED'));
    put(part, line('SEQUENCE', String(after === null ? highestSequence(before!) + 1 : highestSequence(after))));
    return messageOf('CANCEL', part, nowMs);
  };
  const request = (key: Key): Component => messageOf('REQUEST', copyAt(view, key), nowMs);

  const oldMaster = partAt(old, null);
  const master = partAt(view, null);
  const had = occurrencesOf(old).map(({ key }) => key);
  const has = occurrencesOf(view).map(({ key }) => key);
  const messages: Component[] = [];
  if (oldMaster && !master) messages.push(cancel(null), ...has.map(request));
  else {
    const isSeriesNew = master !== undefined && (!oldMaster || factsOf(master) !== factsOf(oldMaster));
    const isRuledOut = (key: Key): boolean => isSeriesNew && !ruledStarts(master).includes(key!);
    const isBack = (key: Key): boolean => !had.includes(key) && partAt(view, key) === undefined;
    const isChanged = (key: Key): boolean =>
      !had.includes(key) || !partAt(view, key) || factsOf(copyAt(old, key)) !== factsOf(copyAt(view, key));
    const isOverride = (key: Key): boolean => key !== null && (partAt(old, key) ?? partAt(view, key)) !== undefined;

    if (isSeriesNew || has.some(isBack)) messages.push(request(null));
    messages.push(...had.filter((key) => !has.includes(key) && (isOverride(key) || !isRuledOut(key))).map(cancel));
    messages.push(...has.filter((key) => isOverride(key) && isChanged(key)).map(request));
  }
  return messages.map((message) => ({ from: addressOf(organiserOf(partsOf(message)[0]!)), to: guest, message }));
}

/** Returns a guest's answer to one part. It has none of the guest's text. */
export function replyTo(asked: Component, guest: string, answer: string, nowMs: number): Letter {
  const names = new Set(['UID', 'SEQUENCE', 'RECURRENCE-ID', 'DTSTART', 'DTEND', 'DURATION', 'ORGANIZER']);
  const part = { ...asked, lines: asked.lines.filter(({ name }) => names.has(name)) };
  setAnswer(part, guest, answer);
  return { from: guest, to: addressOf(organiserOf(part)), message: messageOf('REPLY', part, nowMs) };
}

/**
 * Returns the calendar of an outside guest who got these messages about one meeting. For each date, the highest SEQUENCE wins, and
 * then the latest DTSTAMP (RFC 5546 §2.1.5), so the order of arrival decides only ties. A series leaves its changed dates as they are.
 */
export function calendarFrom(messages: readonly Component[]): Component {
  const held = new Map<Key, Component>();
  const sequences = new Map<Key, number>();
  const ordered = messages.toSorted((a, b) => stampOf(partsOf(a)[0]!) - stampOf(partsOf(b)[0]!));

  for (const message of structuredClone(ordered)) {
    for (const part of partsOf(message).toSorted((a, b) => Number(keyOf(a)) - Number(keyOf(b)))) {
      const key = keyOf(part);
      if (sequenceOf(part) < (sequences.get(key) ?? 0)) break;
      sequences.set(key, sequenceOf(part));

      if (valueOf(message, 'METHOD') === 'CANCEL') put(part, line('STATUS', 'CANCELLED'));
      if (key === null) {
        const dates = new Set(occurrencesOf(calendarOf([part], [])).map((each) => each.key));
        const former = calendarOf([held.get(null) ?? part], []);
        const isReplaced = ([at, old]: [Key, Component]): boolean =>
          !dates.has(at) ||
          (isCancelled(old) ? sequenceOf(old) <= sequenceOf(part) : factsOf(old) === factsOf(copyAt(former, at)));
        for (const [at] of [...held].filter(isReplaced)) held.delete(at);
        if (isCancelled(part)) held.delete(null);
        else held.set(null, part);
        continue;
      }

      const master = held.get(null);
      if (master !== undefined) {
        const excluded = timesOf(master, 'EXDATE').filter((each) => each !== key);
        drop(master, 'EXDATE');
        master.lines.push(...excluded.map((each) => timeLine('EXDATE', each)));
      }
      held.set(key, part);
    }
  }
  return calendarOf([...held.values()], []);
}

/**
 * Returns the answer that an outside organiser shows for a date. A reply counts unless the time has changed since its SEQUENCE, and
 * one for the date goes before one for the series.
 * @param versions all versions of the meeting, in order
 */
export function answerFrom(
  replies: readonly Component[],
  versions: readonly Component[],
  guest: string,
  { key, startMs }: Occurrence,
): string {
  const startIn = (version: Component, at: Key): number | undefined =>
    at === null ? startOf(partAt(version, null)!) : occurrencesOf(version).find((each) => each.key === at)?.startMs;
  const latestFor = (at: Key): Component | undefined => {
    const current = startIn(versions.at(-1)!, at);
    const since = versions[versions.findLastIndex((version) => startIn(version, at) !== current) + 1]!;
    return replies
      .flatMap(partsOf)
      .filter((part) => keyOf(part) === at && attendeeOf(part, guest) !== undefined)
      .filter((part) => sequenceOf(part) >= sequenceOf(copyAt(since, at)))
      .toSorted((a, b) => stampOf(a) - stampOf(b))
      .at(-1);
  };

  const reply = latestFor(key) ?? (key === startMs ? latestFor(null) : undefined);
  return reply === undefined ? unanswered : answerIn(reply, guest);
}
