/**
 * The searchable attributes of messages with neighbouring UIDs: dates, sizes, common header fields and n-gram filters.
 *
 * The values of a field are joined into one string, so that searching ten thousand messages takes about twenty steps.
 */
import type { Uid } from '../../../user-data/mailbox/protocol.ts';
import type { AddressEntry, EnvelopeFields } from '../../../mail/mime/structure.ts';
import { fieldText } from '../../../mail/mime/text.ts';
import type { MessageFacts } from '../mirror/selected-folder.ts';
import { folded } from '../../../user-data/search/fold.ts';
import type { NgramFilter } from './ngram-filter.ts';
import { sentDayOf } from '../../../user-data/search/sent-date.ts';

/** Of the texts of one message. */
export interface TextFilters {
  readonly header: NgramFilter;
  readonly content: NgramFilter;
}

/** Header fields that are kept, by their names in lower case. */
const valuesOf: Readonly<Record<string, (envelope: EnvelopeFields) => string | null>> = {
  subject: ({ subject }) => subject,
  from: ({ from }) => listText(from),
  to: ({ to }) => listText(to),
  cc: ({ cc }) => listText(cc),
  bcc: ({ bcc }) => listText(bcc),
  'message-id': ({ messageId }) => messageId,
  'in-reply-to': ({ inReplyTo }) => inReplyTo,
};
const keptFields = Object.keys(valuesOf);

export const isKept = (field: string): boolean => Object.hasOwn(valuesOf, field.toLowerCase());

/** In front of a value that is there, and behind each: no folded text has them. */
const there = '\x01';
const end = '\0';
/** Of a message beside its texts: numbers in arrays. */
const bytesEach = 120;

interface Column {
  text: string;
  /** Where each value ends. */
  readonly ends: number[];
}

export class FactBlock {
  /** About what it takes of the memory. */
  bytes = 0;
  readonly uids: Uid[] = [];
  readonly internalSeconds: number[] = [];
  /** NaN where the mail does not say. */
  readonly sentDays: number[] = [];
  readonly sizes: number[] = [];
  readonly marks: (TextFilters | null)[] = [];
  readonly #columns = new Map<string, Column>(keptFields.map((name) => [name, { text: '', ends: [] }]));

  get lastUid(): Uid {
    return this.uids.at(-1) ?? 0;
  }

  /** In the order of their UIDs; one that is known is passed over. */
  add({ uid, internalDateMs, sizeBytes, header }: MessageFacts, envelope: EnvelopeFields): void {
    if (uid <= this.lastUid) return;
    this.uids.push(uid);
    this.internalSeconds.push(Math.floor(internalDateMs / 1_000));
    this.sentDays.push(sentDayOf(envelope.date));
    this.sizes.push(sizeBytes);
    this.marks.push(null);
    this.bytes += bytesEach;
    for (const [name, column] of this.#columns) {
      const value = valuesOf[name]!(envelope);
      // The envelope drops comments, and in From they often name the sender.
      const raw = name === 'from' && header.from.includes('(') ? `${there}${folded(header.from)}` : '';
      const text = value === null ? end : `${there}${folded(fieldText(value))}${raw}${end}`;
      column.text += text;
      column.ends.push(column.text.length);
      this.bytes += 2 * text.length;
    }
  }

  hasFilters(uid: Uid): boolean {
    return this.marks[this.uids.indexOf(uid)] != null;
  }

  setFilters(uid: Uid, marks: TextFilters): void {
    const at = this.uids.indexOf(uid);
    if (at < 0) return;
    this.marks[at] = marks;
    this.bytes += marks.header.byteLength + marks.content.byteLength;
  }

  /** For each message whether its field contains the term; '' for whether it has one. @param term folded */
  matches(field: string, term: string): readonly boolean[] {
    const { text, ends } = this.#columns.get(field.toLowerCase())!;
    const found = ends.map(() => false);
    const sought = term === '' ? there : term;
    let message = 0;
    for (let at = text.indexOf(sought); at >= 0; at = text.indexOf(sought, ends[message])) {
      while (ends[message]! <= at) message++;
      found[message] = true;
    }
    return found;
  }
}

function listText(list: readonly AddressEntry[]): string | null {
  if (list.length === 0) return null;
  return list.map(entryText).join(', ');
}

/** An address in the form that clients show, so that a user can paste it into a search. */
function entryText({ name, mailbox, host }: AddressEntry): string {
  // A group begins with its name, and has an end without one.
  if (host === null) return mailbox === null ? ';' : `${mailbox}:`;
  const local = /[ "(),:;<>]/.test(mailbox ?? '') ? `"${mailbox}"` : mailbox;
  const address = host === '' ? `<${local}>` : `<${local}@${host}>`;
  if (name === null) return address;
  return /[(),:;<>@]/.test(name) ? `"${name}" ${address}` : `${name} ${address}`;
}
