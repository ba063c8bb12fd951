/** The steps of organisers: on the page, in a CalDAV client, or at an outside service. */
import { dayMs, hourMs, minuteMs } from '../../../../../runtime/base/durations.ts';
import { isUncertain } from '../../scenario.ts';
import type { CalDav, Copy } from './caldav.ts';
import { accounts, isOutside, members, outsideGuest, rooms, team } from './cast.ts';
import { type Client, isMailedByClient, rewritten } from './clients.ts';
import {
  applyChange,
  type Change,
  type Draft,
  hasEnd,
  highestSequence,
  newMeeting,
  partsFor,
  raiseSequence,
  resetAnswers,
  tailOf,
} from './edits.ts';
import {
  addressOf,
  attendeeOf,
  type Component,
  copyAt,
  instantOf,
  keyOf,
  linesOf,
  occurrencesOf,
  partAt,
  partsOf,
  ruledStarts,
  startOf,
  timesOf,
  uidOf,
  wallOf,
} from './icalendar.ts';
import { factsOf, type Letter, updatesFor } from './itip.ts';
import { changeOnPage, createOnPage } from './page.ts';
import { publicText } from './state.ts';
import { notPossible, type Turn } from './turn.ts';

/** Chooses a change that fits the version which the organiser sees. */
export type Chooser = (turn: Turn, calendar: Component) => Change;

/** The minute is the number of the step, so a date never returns to a time by chance. The hours are few, so rooms clash. */
export function drawStart({ dice, number }: Pick<Turn, 'dice' | 'number'>, nearMs: number): number {
  const midnightMs = Math.floor(wallOf(nearMs) / dayMs) * dayMs + dice.pick([0, 0, 1]) * dayMs;
  return instantOf(midnightMs + dice.whole(9, 11) * hourMs + number * minuteMs);
}

function requireDate(turn: Turn, calendar: Component): number {
  const key = turn.drawDate(calendar)?.key;
  if (key == null) throw notPossible('The meeting does not repeat.');
  return key;
}

/** Returns a date that has one before it. */
function requireLaterDate({ dice }: Turn, calendar: Component): number {
  const later = occurrencesOf(calendar).slice(1, 6);
  if (later.length === 0) throw notPossible('The meeting has only one date.');
  return dice.pick(later).key!;
}

const writing = ({ dice, number }: Turn) =>
  ({ kind: 'write', field: dice.pick(['SUMMARY', 'DESCRIPTION'] as const), text: publicText(number) }) as const;

function toggling({ dice, family }: Turn, calendar: Component, key: number | null, among: readonly string[]): Change {
  const isLocal = (address: string): boolean => accounts.includes(address) || address === team;
  const fitting = among.filter((each) => each !== family.organiser && (isLocal(each) || !isOutside(family.organiser)));
  if (fitting.length === 0) throw notPossible('An outside organiser books no rooms.');

  const address = dice.pick(fitting);
  return { kind: attendeeOf(copyAt(calendar, key), address) ? 'uninvite' : 'invite', key, address };
}

export const choosers = {
  move(turn, calendar) {
    const first = occurrencesOf(calendar).find(({ part }) => keyOf(part) === null);
    if (first === undefined) throw notPossible('Each date has changes of its own.');
    return { kind: 'move', key: null, startMs: drawStart(turn, first.startMs) };
  },
  moveDate(turn, calendar) {
    const key = requireDate(turn, calendar);
    return { kind: 'move', key, startMs: drawStart(turn, key) };
  },
  retitle: (turn) => ({ ...writing(turn), key: null }),
  retitleDate: (turn, calendar) => ({ ...writing(turn), key: requireDate(turn, calendar) }),
  changeGuests: (turn, calendar) => toggling(turn, calendar, null, [...members, team, outsideGuest]),
  changeRooms: (turn, calendar) => toggling(turn, calendar, null, rooms),
  changeGuestsOfDate(turn, calendar) {
    const hasGroup = partsOf(calendar).some((part) => attendeeOf(part, team));
    const among = [...(hasGroup ? [] : members), outsideGuest, rooms[0]!];
    return toggling(turn, calendar, requireDate(turn, calendar), among);
  },
  endSeries: (turn, calendar) => ({ kind: 'end', key: requireLaterDate(turn, calendar) }),
  extendSeries({ dice }, calendar) {
    const master = partAt(calendar, null)!;
    if (!hasEnd(master)) throw notPossible('The meeting is no series with an end.');
    return { kind: 'extend', key: null, count: ruledStarts(master).length + dice.whole(1, 2) };
  },
  splitSeries(turn, calendar) {
    const key = requireLaterDate(turn, calendar);
    const startMs = turn.dice.chance(0.5) || partAt(calendar, key) ? key : drawStart(turn, key);
    return { kind: 'split', key, startMs, text: publicText(turn.number) };
  },
  deleteDate: (turn, calendar) => ({ kind: 'deleteDate', key: requireLaterDate(turn, calendar) }),
  resetDate({ dice, client }, calendar) {
    const keys = [
      ...partsOf(calendar).flatMap((part) => keyOf(part) ?? []),
      ...timesOf(partAt(calendar, null)!, 'EXDATE'),
    ];
    if (keys.length === 0 || client === undefined) throw notPossible('No date can be reset.');
    return { kind: 'resetDate', key: dice.pick(keys) };
  },
  cancel: () => ({ kind: 'cancel', key: null }),
  deleteAndPutAgain: () => ({ kind: 'putAgain', key: null }),
} satisfies Record<string, Chooser>;

/** Returns the next version as a client or an outside service makes it, before any rewriting. */
function edited(calendar: Component, change: Change, client: Client | undefined): Component | null {
  if (change.kind === 'cancel') return null;

  const next = structuredClone(calendar);
  const isOnDate = !['end', 'split'].includes(change.kind);
  applyChange(next, change, client?.isAndroid === true);
  // Outlook and outside services keep a reset date as an exception, and mail it with each later change.
  const keepsExceptions = client === undefined || client.countsUploads;
  const reset = change.kind === 'resetDate' && keepsExceptions ? partAt(calendar, change.key) : undefined;
  if (reset && factsOf(reset) !== factsOf(copyAt(next, change.key))) partsFor(next, change.key);
  if (change.kind === 'move' && !client?.isAndroid) partsFor(next, change.key).forEach(resetAnswers);
  if (change.kind === 'write' || change.kind === 'putAgain') return next;

  // The add-on's own count comes on top.
  raiseSequence(next, isOnDate ? change.key : null, highestSequence(calendar) - Number(client?.countsUploads ?? 0));
  if (client?.countsUploads) raiseSequence(next, null, highestSequence(next) - 1);
  return next;
}

/** Returns the mail to the guests for whom the server is told not to send any. An outside organiser mails to all. */
function lettersFor(turn: Turn, before: Component | null, after: Component | null, nowMs: number): Letter[] {
  const { organiser } = turn.family;
  const lines = [before, after]
    .flatMap((each) => (each ? partsOf(each) : []))
    .flatMap((part) => linesOf(part, 'ATTENDEE'));
  const guests = [...new Map(lines.map((each) => [addressOf(each), each]))].filter(
    ([address, line]) => address !== organiser && (isOutside(organiser) || isMailedByClient(line, before, after)),
  );
  return guests.flatMap(([address]) => updatesFor(address, before, after, nowMs));
}

async function saveOutside(turn: Turn, before: Component | null, after: Component | null): Promise<void> {
  const { outsideVersions, post } = turn.state;
  const uid = uidOf((before ?? after)!);
  outsideVersions.set(uid, [...(outsideVersions.get(uid) ?? []), after]);
  await post.send(lettersFor(turn, before, after, turn.think()), turn.dice);
}

function saveInClient(turn: Turn, copy: Copy | null, next: Component | null): Promise<void> {
  const nowMs = turn.think();
  const sent = next && rewritten(turn.client!, next, nowMs);
  const write = (dav: CalDav) => (copy ? dav.replace(copy, sent) : dav.create(`default/${uidOf(sent!)}.ics`, sent!));
  return turn.upload(turn.family.organiser, write, lettersFor(turn, copy?.calendar ?? null, sent, nowMs));
}

export async function create(turn: Turn, draft: Draft): Promise<void> {
  if (isOutside(draft.organiser)) return await saveOutside(turn, null, newMeeting(draft));
  if (turn.client) return await saveInClient(turn, null, newMeeting(draft));
  await turn.onPage(draft.organiser, (user) => createOnPage(user, draft));
}

/** Moves it to the other calendar, as Thunderbird does. The client mails nothing. */
async function putAgain(turn: Turn, copy: Copy): Promise<void> {
  const { organiser } = turn.family;
  const path = `${copy.path.startsWith('default/') ? 'other' : 'default'}/${turn.uid}.ics`;
  const isUntold = lettersFor(turn, copy.calendar, null, 0).length > 0;
  try {
    const sent = rewritten(turn.client!, copy.calendar, turn.think());
    await turn.dav(organiser, async (dav) => {
      await dav.replace(copy, null);
      await dav.create(path, sent);
    });
  } catch (error) {
    if (isUntold && isUncertain(error)) turn.family.lacksClientMail = true;
    throw error;
  }
}

export async function organise(turn: Turn, choose: Chooser): Promise<void> {
  const { family, state, client, dice } = turn;
  const copy = isOutside(family.organiser) ? null : await turn.read(family.organiser);
  const calendar = copy?.calendar ?? state.outsideVersions.get(turn.uid)?.at(-1);
  if (!calendar || occurrencesOf(calendar).length === 0) throw notPossible('The meeting is cancelled.');

  let change = choose(turn, calendar);
  if (copy === null && change.kind === 'putAgain') throw notPossible('An outside organiser has one calendar.');
  if (change.kind === 'invite' && change.address === team) family.hasGroup = true;
  state.organiserActs.push({ ...turn.act, change });
  turn.office.world.note(`${turn.number}. ${turn.uid}: ${JSON.stringify(change)}`);

  if (copy !== null && client === undefined) {
    const { ref } = await turn.onPage(family.organiser, (user) => changeOnPage(user, copy, change));
    if (change.kind === 'split' && !copy.path.endsWith(ref.name)) family.uids.push(ref.name.replace('.ics', ''));
    return;
  }
  if (change.kind === 'putAgain') return await putAgain(turn, copy!);

  // A client moves a series by its first date, even if that one is deleted.
  if (change.kind === 'move' && change.key === null)
    change = { ...change, startMs: drawStart(turn, startOf(partAt(calendar, null)!)) };

  const next = edited(calendar, change, copy === null ? undefined : client);
  const writes = [() => (copy === null ? saveOutside(turn, calendar, next) : saveInClient(turn, copy, next))];
  if (change.kind === 'split') {
    const tail = tailOf(calendar, change, `meeting-${turn.number}`);
    writes.push(async () => {
      await (copy === null ? saveOutside(turn, null, tail) : saveInClient(turn, null, tail));
      family.uids.push(uidOf(tail));
    });
  }
  // A client uploads the halves of a split series in any order.
  for (const write of dice.some(writes, writes.length)) await write();
}
