/**
 * Searches the caller's mailbox, first by metadata and then by the text of the remaining candidates.
 *
 * A request examines at most `scannedMax` messages, reads at most `readBytesMax` plus one message, and returns a cursor. Text
 * matches as in IMAP SEARCH.
 */
import { z } from '@hono/zod-openapi';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { type Folder, type Message, messagesBehind } from '../../../user-data/mailbox/protocol.ts';
import { folded, foldedField } from '../../../user-data/search/fold.ts';
import { readText } from '../../../user-data/search/message-text.ts';
import type { ApiContext } from './api-context.ts';
import { noSuchFolder } from './codes.ts';
import { messageSchema, type MailboxReader, readQuery, shown, wholeNumber } from './folders.ts';

/** About 100 ms of work. */
const scannedMax = 10_000;
const pageMax = 500;
/** About a second of work. */
const readBytesMax = 32 * 1024 * 1024;

const part = (what: string) =>
  z
    .string()
    .min(1)
    .max(998)
    .optional()
    .openapi({ description: `Case-insensitive substring of ${what}` });
const flag = (what: string) => z.string().min(1).max(100).optional().openapi({ description: what, example: '\\Seen' });

export const searchQuery = readQuery.extend({
  folderId: wholeNumber.optional().openapi({ description: 'Default: all folders' }),
  subject: part('the subject'),
  from: part('the From field, including names'),
  text: part('the decoded text parts'),
  messageId: z.string().min(1).max(998).optional().openapi({ description: 'Message-ID without angle brackets' }),
  flag: flag('Only messages with this flag'),
  withoutFlag: flag('Only messages without this flag'),
  since: z.iso.datetime({ offset: true }).optional().openapi({ description: 'Received at or after this time' }),
  before: z.iso.datetime({ offset: true }).optional().openapi({ description: 'Received before this time' }),
  cursor: z
    .string()
    .regex(/^\d{1,10}\.\d{1,10}$/, 'must be the "next" value of a previous page')
    .optional()
    .openapi({ description: 'The `next` value of the previous page' }),
  limit: z.coerce.number().int().min(1).max(500).default(100),
});

type Search = z.output<typeof searchQuery>;

export const foundSchema = z
  .object({
    messages: z.array(messageSchema.extend({ folderId: z.int() }).openapi('FoundMessage')),
    next: z.string().nullable().openapi({
      description: 'The `cursor` of the next page, which can follow an empty page; null when the search is complete',
    }),
  })
  .openapi('Found');

/** Folder by folder, oldest first. @throws {OperationError} `noSuchFolder` */
export async function search(
  { core }: ApiContext,
  reader: MailboxReader,
  query: Search,
): Promise<z.output<typeof foundSchema>> {
  const { cursor = '0.0', limit } = query;
  const [fromFolder, fromUid] = cursor.split('.').map(Number) as [number, number];
  const folders = foldersFrom(await core.query(reader.mailbox, { kind: 'folders' }, reader.options), query, fromFolder);
  const isWanted = matcherOf(query);
  const messages: z.output<typeof foundSchema>['messages'] = [];
  const text = query.text === undefined ? null : folded(query.text);
  let [scanned, readBytes] = [0, 0];
  for (const folderId of folders) {
    let afterUid = folderId === fromFolder ? fromUid : 0;
    for (let isMore = true; isMore; ) {
      if (scanned >= scannedMax) return { messages, next: `${folderId}.${afterUid}` };
      const page = await core.query(reader.mailbox, messagesBehind(folderId, afterUid, pageMax), reader.options);
      for (const message of page.messages) {
        afterUid = message.uid;
        if (!isWanted(message)) continue;
        if (text !== null) readBytes += message.sizeBytes;
        if (text === null || (await hasText(core, message, text))) messages.push({ ...shown(message), folderId });
        const isEnough = messages.length === limit || readBytes >= readBytesMax;
        if (isEnough) return { messages, next: `${folderId}.${afterUid}` };
      }
      scanned += page.messages.length;
      isMore = page.isMore;
    }
  }
  return { messages, next: null };
}

async function hasText(core: CoreApi, message: Message, text: string): Promise<boolean> {
  return foldedField((await readText(core, message)).content).includes(text);
}

/** By id, which stays when a folder is renamed between two pages. */
function foldersFrom(all: readonly Folder[], { folderId }: Search, from: number): readonly number[] {
  const ids = all.map((folder) => folder.folderId);
  if (folderId !== undefined && !ids.includes(folderId)) throw noSuchFolder();
  return ids.filter((id) => id >= from && (folderId ?? id) === id).sort((a, b) => a - b);
}

function matcherOf({ subject, from, messageId, flag, withoutFlag, since, before }: Search) {
  const [inSubject, inFrom] = [subject, from].map((text) => (text === undefined ? undefined : folded(text)));
  const [sinceMs, beforeMs] = [since, before].map((time) => (time === undefined ? undefined : Date.parse(time)));
  // RFC 9051 §2.3.2: flags are alike in any case.
  const [has, hasNot] = [flag?.toLowerCase(), withoutFlag?.toLowerCase()];
  return ({ header, flags, internalDateMs }: Message): boolean =>
    (inSubject === undefined || folded(header.subject).includes(inSubject)) &&
    (inFrom === undefined || folded(header.from).includes(inFrom)) &&
    (messageId === undefined || header.messageId === messageId) &&
    (has === undefined || flags.some((one) => one.toLowerCase() === has)) &&
    (hasNot === undefined || !flags.some((one) => one.toLowerCase() === hasNot)) &&
    (sinceMs === undefined || internalDateMs >= sinceMs) &&
    (beforeMs === undefined || internalDateMs < beforeMs);
}
