/** Reads the events after a cursor. A page is bounded in events and in size. */
import type { View } from '../../../runtime/actor/actor.ts';
import { listOf } from '../../mail/tracking.ts';
import { type EventLogAnswers, type EventLogQuery, type LogBounds, type MailEvent, readEventsMax } from './protocol.ts';
import {
  acceptedRowOf,
  entryKey,
  type EntryRow,
  evictedKey,
  headOf,
  leapEvents,
  outcomesOf,
  senderKey,
} from './rows.ts';

type Read = EventLogQuery & { readonly kind: 'read' };

/** Every event repeats the facts of its message, and the answer must fit into a frame. */
const pageCharactersMax = 1024 * 1024;
const eventCharacters = 500;

export function read(view: View, query: Read): EventLogAnswers['read'] {
  const { trimmedSeq, lastSeq, evictedSeq = 0 } = headOf(view);
  const page = pageOf(view, query, { trimmedSeq, lastSeq });
  const from = Math.max(query.after, trimmedSeq);
  if (evictedSeq <= from) return page;
  if (query.sender !== undefined) {
    return { ...page, trimmedSeq: Math.max(trimmedSeq, view.get<number>(evictedKey(query.sender)) ?? 0) };
  }
  const missing = page.next - from - page.events.length;
  // The numbers that a restore or a recovery has skipped were never events.
  return { ...page, evicted: Math.max(0, missing - Math.round(missing / leapEvents) * leapEvents) };
}

function pageOf(view: View, query: Read, { trimmedSeq, lastSeq }: LogBounds): EventLogAnswers['read'] {
  // A cursor beyond the end is from another log. Starting again repeats events, but waiting would skip them.
  const after = query.after > lastSeq ? 0 : query.after;
  const limit = Math.max(1, Math.min(query.limit, readEventsMax));
  const partition = Number(view.key);
  const events: MailEvent[] = [];
  let characters = 0;
  for (const [rowSeq, row] of rowsAfter(view, after, limit, query.sender)) {
    const { id, atMs, mail } = row;
    // List mail shares its id with the author's message, whose recipients are not the list's to see.
    const isShown = query.withRecipients && listOf(mail.tracking.sender) === null;
    const accepted = isShown ? (row.recipients ? row : acceptedRowOf(view, mail.mailId)) : undefined;
    const [recipients, header] = [accepted?.recipients, query.withHeader ? accepted?.header : undefined];
    const common = { partition, atMs, mail, ...(recipients && { recipients }), ...(header && { header }) };
    const size = eventCharacters + JSON.stringify(common).length;
    const outcomes = outcomesOf(row);
    for (const [at, outcome] of outcomes.entries()) {
      const seq = rowSeq - outcomes.length + 1 + at;
      if (seq <= after) continue;
      events.push({ ...outcome, id: `${id}_${at}`, seq, ...common });
      characters += size;
      if (events.length === limit || characters >= pageCharactersMax) return { events, next: seq, trimmedSeq, lastSeq };
    }
  }
  return { events, next: lastSeq, trimmedSeq, lastSeq };
}

/** Each row has at least one event after the cursor, so `limit` rows fill a page. */
function* rowsAfter(view: View, after: number, limit: number, sender?: string): Iterable<readonly [number, EntryRow]> {
  if (sender === undefined) {
    for (const { key, value } of view.range<EntryRow>({ prefix: ['e'], from: entryKey(after), limit })) {
      yield [Number(key[1]), value];
    }
    return;
  }
  for (const { key } of view.range({ prefix: ['s', sender], from: senderKey(sender, after), limit })) {
    const seq = Number(key[2]);
    yield [seq, view.get<EntryRow>(entryKey(seq))!];
  }
}
