/** Changes meetings as the calendar page does. */
import assert from 'node:assert/strict';
import { hourMs } from '../../../../../runtime/base/durations.ts';
import { refused, tryLater } from '../../../../../runtime/base/errors.ts';
import type { JmapUser } from '../../../../support/jmap-user.ts';
import type { Copy } from './caldav.ts';
import { rooms } from './cast.ts';
import type { Change, Draft } from './edits.ts';
import { berlin as timeZone, type Key, keyOf, occurrencesOf, wallOf } from './icalendar.ts';
import type { Mail } from './post.ts';

function timeAt(startMs: number) {
  const [start, end] = [startMs, startMs + hourMs].map((ms) => new Date(wallOf(ms)).toISOString().slice(0, 19));
  return { start, end, timeZone, isAllDay: false };
}

/** Returns an hour on that day of May 2030. */
export const timeOn = (day: number) => timeAt(Date.UTC(2030, 4, day, 8));

/** Turns the error of a method into one that the history records. */
export async function call(user: JmapUser, method: string, args: object): Promise<any> {
  const [response] = await user.request([method, { accountId: user.accountId, ...args }, 'c']);
  const [name, answer] = response!;
  if (name !== 'error') return answer;
  assert.notEqual(answer.type, 'invalidArguments', answer.description);
  throw (answer.type.startsWith('server') ? tryLater : refused)(answer.type, JSON.stringify(answer));
}

/** Returns the events of May 2030. */
export async function eventsOf(user: JmapUser): Promise<any[]> {
  const { list } = await call(user, 'Event/query', { start: '2030-05-01', end: '2030-06-01', timeZone });
  const standing = list.filter(({ isCancelled }: any) => !isCancelled);
  return await Promise.all(
    standing.map(async ({ ref }: any) => (await call(user, 'Event/get', { ref, timeZone })).event),
  );
}

const peopleOf = (addresses: readonly string[]) => addresses.map((email) => ({ email, name: '' }));

export async function createOnPage(user: JmapUser, draft: Draft): Promise<void> {
  const { uid, title, place, startMs, repetition } = draft;
  const fields = {
    title,
    place,
    repetition,
    time: timeAt(startMs),
    guests: peopleOf(draft.guests.filter((each) => !rooms.includes(each))),
    rooms: peopleOf(draft.guests.filter((each) => rooms.includes(each))),
  };
  await call(user, 'Event/set', { action: 'create', collectionId: 'default', uid, fields });
}

/** Returns the date that the user clicks. For the entire meeting, that is the first one without changes of its own, if there is any. */
export function selectionOf({ path, calendar }: Copy, key: Key) {
  const [collectionId, name] = path.split('/');
  const dates = occurrencesOf(calendar);
  const first = dates.find(({ part }) => keyOf(part) === null) ?? dates[0]!;
  return { ref: { collectionId, name, recurrenceId: key ?? first.key }, scope: key === null ? 'all' : 'this' };
}

/** Opens the editor, and saves the fields that `edit` returns. Returns the result of `Event/set`. */
export async function updateOnPage(
  user: JmapUser,
  selection: ReturnType<typeof selectionOf>,
  edit: (shown: any) => object,
): Promise<any> {
  const { event } = await call(user, 'Event/get', { ref: selection.ref, timeZone });
  if (event === null) throw refused('noSuchItem', 'The event is gone.');

  const fields = edit(event);
  const base = Object.fromEntries(Object.keys(fields).map((name) => [name, event[name]]));
  const result = await call(user, 'Event/set', { action: 'update', ...selection, fields, base });
  if (result.conflicts.length > 0) throw refused('conflict', 'Another device has changed the field.');
  return result;
}

/** Returns the result of `Event/set`. The page can put a meeting back only by Undo, and cannot reset a date. */
export async function changeOnPage(user: JmapUser, copy: Copy, change: Change): Promise<any> {
  const selection = selectionOf(copy, change.key);
  const following = { ...selection, scope: 'following' };
  const remove = (what: object) => call(user, 'Event/set', { action: 'remove', ...what });
  switch (change.kind) {
    case 'move':
      return await updateOnPage(user, selection, () => ({ time: timeAt(change.startMs) }));
    case 'write':
      return await updateOnPage(user, selection, () => ({
        [change.field === 'SUMMARY' ? 'title' : 'description']: change.text,
      }));
    case 'invite':
    case 'uninvite':
      return await updateOnPage(user, selection, (shown) => {
        const field = rooms.includes(change.address) ? 'rooms' : 'guests';
        const others = shown[field].filter(({ email }: any) => email !== change.address);
        if (change.kind === 'uninvite' && others.length === shown[field].length)
          throw refused('notListed', 'The editor does not show that guest.');
        return { [field]: change.kind === 'invite' ? [...others, ...peopleOf([change.address])] : others };
      });
    case 'extend':
      return await updateOnPage(user, selection, ({ repetition }) => ({
        repetition: repetition && { ...repetition, count: change.count, until: null },
      }));
    case 'split':
      return await updateOnPage(user, following, () => ({
        title: change.text,
        ...(change.startMs !== change.key && { time: timeAt(change.startMs) }),
      }));
    case 'end':
      return await remove(following);
    case 'putAgain':
      return await call(user, 'Event/set', { action: 'undo', undo: (await remove(selection)).undo });
    default:
      return await remove(selection);
  }
}

/** Presses a button on the invitation card of a message. */
export async function answerOnCard(user: JmapUser, { text }: Mail, answer: string): Promise<void> {
  const { ids } = await call(user, 'Email/query', {});
  const { list } = await call(user, 'Email/get', { ids, properties: ['messageId', 'from', 'bodyStructure'] });
  const shown = list.find(({ messageId }: any) => text.includes(`Message-ID: <${messageId?.[0]}>`));
  if (shown === undefined) throw refused('noSuchMessage', 'A restore has removed the message.');

  const leavesOf = (part: any): any[] => part.subParts?.flatMap(leavesOf) ?? [part];
  const { blobId } = leavesOf(shown.bodyStructure).find(({ type }) => type === 'text/calendar');
  const reply = { name: null, email: user.caller.facts.address, answer };
  const type = 'text/calendar; method=REQUEST';
  const { isFiled, problem } = await call(user, 'Invitation/file', {
    blobId,
    type,
    reply,
    author: shown.from[0].email,
  });
  assert.ok(isFiled, `The calendar does not take an answered invitation: ${problem}`);
}
