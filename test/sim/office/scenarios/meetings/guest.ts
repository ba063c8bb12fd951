/** The steps of guests: on the page, in a CalDAV client, in a mail client, or at an outside service. */
import type { Copy } from './caldav.ts';
import { outsideGuest } from './cast.ts';
import { alarmOf, isMailedByClient, rewritten } from './clients.ts';
import { deleteDate, partsFor, setAnswer } from './edits.ts';
import {
  type Component,
  copyAt,
  drop,
  isCancelled,
  type Key,
  keyOf,
  line,
  occurrencesOf,
  partsOf,
  put,
  uidOf,
  valueOf,
} from './icalendar.ts';
import { calendarFrom, organiserOf, replyTo } from './itip.ts';
import { answerOnCard, call, selectionOf, updateOnPage } from './page.ts';
import type { Mail } from './post.ts';
import { type GuestAct, privateText } from './state.ts';
import { notPossible, type Turn } from './turn.ts';

type Answer = GuestAct['answer'];

const drawAnswer = ({ dice }: Turn) => dice.pick(['ACCEPTED', 'ACCEPTED', 'TENTATIVE', 'DECLINED'] as const);

function record(turn: Turn, guest: string, answer: Answer, seen: Component, key: Key, isFromMail = false): void {
  const meant = occurrencesOf(seen).filter((each) => key === null || each.key === key);
  const starts = new Map(meant.map((each) => [each.key, each.startMs]));
  turn.state.guestActs.push({ ...turn.act, guest, answer, key, starts, isFromMail });
  turn.office.world.note(`${turn.number}. ${turn.uid}: ${guest} ${answer} for ${key}`);
}

export const messagesIn = (mails: readonly Mail[], uid: string): Component[] =>
  mails.flatMap(({ message }) => (message !== null && uidOf(message) === uid ? message : []));

/** Uploads an edit. A client mails the answers for `replies` itself if it uploads SCHEDULE-AGENT=CLIENT. */
function saveInClient(
  turn: Turn,
  guest: string,
  copy: Copy,
  edit: (calendar: Component) => void,
  replies: readonly (readonly [Key, string])[] = [],
): Promise<void> {
  const next = structuredClone(copy.calendar);
  edit(next);
  const nowMs = turn.think();
  const sent = rewritten(turn.client!, next, nowMs);
  const isMailed = isMailedByClient(organiserOf(partsOf(sent)[0]!), copy.calendar, sent);
  const letters = isMailed
    ? replies.map(([key, answer]) => replyTo(copyAt(copy.calendar, key), guest, answer, nowMs))
    : [];
  return turn.upload(guest, (dav) => dav.replace(copy, sent), letters);
}

/** Answers for the series and for each date that has a version or an answer of its own. */
async function answerOutside(turn: Turn, isForDate: boolean): Promise<void> {
  const { post, guestActs, readCounts } = turn.state;
  const arrived = () => messagesIn(post.mailOf(outsideGuest), turn.uid);
  if (arrived().length === 0) await turn.pause();

  // The latest messages can be late.
  const count = Math.max(readCounts.get(turn.uid) ?? 1, arrived().length - turn.dice.pick([0, 0, 0, 1, 2]));
  readCounts.set(turn.uid, count);
  const seen = calendarFrom(arrived().slice(0, count));
  const dates = occurrencesOf(seen);
  if (dates.length === 0) throw notPossible('The outside guest has no such meeting.');

  const key = isForDate ? (turn.drawDate(seen)?.key ?? null) : null;
  const answered = guestActs.filter(({ guest, uid }) => guest === outsideGuest && uid === turn.uid);
  const separate = answered.map((act) => act.key).filter((each) => dates.some((date) => date.key === each));
  const keys = key === null ? [...standingKeys(seen), ...separate] : [key];
  const answer = drawAnswer(turn);
  const nowMs = turn.think();
  record(turn, outsideGuest, answer, seen, key);
  await post.send(
    [...new Set(keys)].map((each) => replyTo(copyAt(seen, each), outsideGuest, answer, nowMs)),
    turn.dice,
  );
}

const standingKeys = (calendar: Component): Key[] =>
  partsOf(calendar)
    .filter((part) => !isCancelled(part))
    .map(keyOf);

export async function answer(turn: Turn, guest: string, isForDate: boolean): Promise<void> {
  if (guest === outsideGuest) return await answerOutside(turn, isForDate);

  const copy = await turn.read(guest);
  const key = isForDate ? (turn.drawDate(copy.calendar)?.key ?? null) : null;
  const given = drawAnswer(turn);
  record(turn, guest, given, copy.calendar, key);
  if (turn.client === undefined) {
    const action = { action: 'answer', ...selectionOf(copy, key), answer: given.toLowerCase() };
    return await turn.onPage(guest, (user) => call(user, 'Event/set', action));
  }

  const edit = (calendar: Component): void => {
    for (const part of partsFor(calendar, key)) if (!isCancelled(part)) setAnswer(part, guest, given);
  };
  const keys = key === null ? standingKeys(copy.calendar) : [key];
  await saveInClient(
    turn,
    guest,
    copy,
    edit,
    keys.map((each) => [each, given]),
  );
}

/** Answers the latest message on the webmail's card, or in Thunderbird, which stores it under a name of its own. */
export async function answerMail(turn: Turn, guest: string): Promise<void> {
  await turn.pause();
  const mail = (await turn.mailbox(guest)).findLast((each) => messagesIn([each], turn.uid).length > 0);
  if (mail === undefined || valueOf(mail.message!, 'METHOD') !== 'REQUEST')
    throw notPossible('There is no invitation.');

  const message = structuredClone(mail.message!);
  const given = drawAnswer(turn);
  const keys = standingKeys(message);
  record(turn, guest, given, message, keys.length === 1 ? (keys[0] as Key) : null, true);
  if (turn.client === undefined) return await turn.onPage(guest, (user) => answerOnCard(user, mail, given));

  drop(message, 'METHOD');
  for (const part of partsOf(message)) setAnswer(part, guest, given);
  const sent = rewritten(turn.client, message, turn.think());
  await turn.upload(guest, (dav) => dav.create(`default/thunderbird-${turn.number}.ics`, sent), []);
}

export async function deleteOwnDate(turn: Turn, guest: string): Promise<void> {
  const copy = await turn.read(guest);
  if (occurrencesOf(copy.calendar).length < 2) throw notPossible('The meeting has only one date.');

  const key = turn.drawDate(copy.calendar)!.key!;
  record(turn, guest, 'deleted', copy.calendar, key);
  if (turn.client === undefined)
    return await turn.onPage(guest, (user) => call(user, 'Event/set', { action: 'remove', ...selectionOf(copy, key) }));

  const edit = (calendar: Component): void => deleteDate(calendar, key, turn.client!.isAndroid === true);
  await saveInClient(turn, guest, copy, edit, [[key, 'DECLINED']]);
}

export async function setAlarm(turn: Turn, guest: string): Promise<void> {
  const copy = await turn.read(guest);
  const key = turn.dice.chance(0.3) ? (turn.drawDate(copy.calendar)?.key ?? null) : null;
  if (turn.client === undefined) {
    const reminders = [{ by: 'notification', minutesBefore: turn.number }];
    return await turn.onPage(guest, (user) => updateOnPage(user, selectionOf(copy, key), () => ({ reminders })));
  }

  await saveInClient(turn, guest, copy, (calendar) => {
    for (const part of partsFor(calendar, key))
      part.children = [alarmOf(`-PT${turn.number}M`, privateText(guest, turn.number))];
  });
}

/** Only a client can do this. The page lets no guest edit these fields. */
export async function addRemark(turn: Turn, guest: string): Promise<void> {
  const copy = await turn.read(guest);
  const key = turn.dice.chance(0.3) ? (turn.drawDate(copy.calendar)?.key ?? null) : null;
  const field = turn.dice.pick(['SUMMARY', 'DESCRIPTION']);
  await saveInClient(turn, guest, copy, (calendar) => {
    for (const part of partsFor(calendar, key))
      put(part, line(field, `${valueOf(part, field)} ${privateText(guest, turn.number)}`.trim()));
  });
}
