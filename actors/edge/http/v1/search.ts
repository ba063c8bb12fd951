/** Searches the caller's mailbox with a query, with single criteria, or with both. */
import { z } from '@hono/zod-openapi';
import { searchForm } from '../../../user-data/search/fold.ts';
import type { Condition } from '../../../user-data/search/index-types.ts';
import type { SearchFilter } from '../../../user-data/search/mailbox-search.ts';
import type { ApiContext, Caller } from './api-context.ts';
import { connectionLost, noSuchFolder } from './codes.ts';
import { messageSchema, type MailboxReader, readQuery, shown, wholeNumber } from './folders.ts';

/** Each costs a pass over the senders, and more would exclude few further candidates. */
const senderWordsMax = 4;
const notACursor = 'must be the "next" value of a previous page';

const part = (what: string) =>
  z
    .string()
    .min(1)
    .max(998)
    .optional()
    .openapi({ description: `Case-insensitive substring of ${what}` });
const flag = (what: string) => z.string().min(1).max(100).optional().openapi({ description: what, example: '\\Seen' });

export const searchQuery = readQuery
  .extend({
    q: z
      .string()
      .optional()
      .openapi({
        description:
          'A query of words, "phrases", from:, to:, cc:, bcc:, subject:, has:attachment, in:, is:, before:, after:, larger:, ' +
          'smaller:, -, OR and parentheses. With it, messages come newest first and have a snippet',
        example: 'invoice from:bob after:2026/1/5',
      }),
    timeZone: z
      .string()
      .optional()
      .openapi({ description: 'Time zone of the dates in `q`. Default: UTC', example: 'Europe/Berlin' }),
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
      .regex(/^\d{1,10}\.\d{1,10}(\.-?\d{1,13})?$/, notACursor)
      .optional()
      .openapi({ description: 'The `next` value of the previous page' }),
    limit: z.coerce.number().int().min(1).max(500).default(100),
  })
  .refine(({ q, cursor }) => cursor === undefined || cursor.split('.').length === (q === undefined ? 2 : 3), {
    path: ['cursor'],
    message: notACursor,
  });

type Search = z.output<typeof searchQuery>;

const snippetSchema = z
  .object({
    text: z.string().openapi({ description: 'Plain text around the first match. Escape it for use in HTML' }),
    matches: z
      .array(z.object({ from: z.int(), to: z.int() }))
      .readonly()
      .openapi({ description: 'Offsets into `text` in UTF-16 code units; `to` is excluded' }),
  })
  .nullish()
  .openapi({ description: 'Only with `q`. Null if the text cannot be read at the moment' });

export const foundSchema = z
  .object({
    messages: z.array(messageSchema.extend({ folderId: z.int(), snippet: snippetSchema }).openapi('FoundMessage')),
    next: z.string().nullable().openapi({
      description: 'The `cursor` of the next page, which can follow an empty page; null when the search is complete',
    }),
  })
  .openapi('Found');

/** @throws {OperationError} `noSuchFolder`, `badQuery`, `badTimeZone` */
export async function search(
  context: ApiContext,
  { mailbox, options }: MailboxReader,
  request: Search,
  { caller: { facts }, signal }: { readonly caller: Caller; readonly signal: AbortSignal },
): Promise<z.output<typeof foundSchema>> {
  const { q: query = null, cursor = null, folderId, limit, timeZone } = request;
  const folders = await context.core.query(mailbox, { kind: 'folders' }, options);
  if (folderId !== undefined && !folders.some((folder) => folder.folderId === folderId)) throw noSuchFolder();
  const check = (): void => {
    if (signal.aborted) throw connectionLost();
  };
  const { MailboxSearch } = await import('../../../user-data/search/mailbox-search.ts');
  const { hits, next } = await MailboxSearch.of(context).find(
    { mailboxId: facts.mailboxId, folders, options, check },
    { query, filter: filterOf(request), cursor, limit, timeZone, ownAddress: facts.address },
  );
  const messages = hits.map(({ folder, message, snippet }) => ({
    ...shown(message),
    folderId: folder.folderId,
    ...(query === null ? {} : { snippet }),
  }));
  return { messages, next };
}

/** The index has whole seconds, and normalised forms of From and Message-ID. For those it selects candidates, and the row decides. */
function filterOf({
  folderId,
  subject,
  from = '',
  text,
  messageId,
  flag,
  withoutFlag,
  since,
  before,
}: Search): SearchFilter {
  const conditions: Condition[] = [];
  const inField = (field: string, sought: string): Condition => ({ kind: 'header', field, text: sought });
  if (folderId !== undefined) conditions.push({ kind: 'folder', folderIds: [folderId] });
  if (subject !== undefined) conditions.push(inField('subject', subject));
  if (text !== undefined) conditions.push({ kind: 'text', fields: ['content'], text });
  if (flag !== undefined) conditions.push({ kind: 'flag', flag });
  if (withoutFlag !== undefined) conditions.push({ kind: 'not', condition: { kind: 'flag', flag: withoutFlag } });
  const sender = searchForm(from);
  for (const word of sender.match(/[\p{L}\p{N}]+/gu)?.slice(0, senderWordsMax) ?? [])
    conditions.push(inField('from', word));
  // The row has the id without the blanks of a folded line.
  if (messageId !== undefined)
    conditions.push({ kind: 'or', conditions: [inField('message-id', messageId), inField('message-id', ' ')] });
  const sinceMs = since === undefined ? -Infinity : Date.parse(since);
  const beforeMs = before === undefined ? Infinity : Date.parse(before);
  if ((since ?? before) !== undefined)
    conditions.push({
      kind: 'range',
      column: 'arrival',
      min: Math.floor(sinceMs / 1_000),
      max: Math.floor(beforeMs / 1_000),
    });
  return {
    conditions,
    accepts: ({ header, internalDateMs }) =>
      internalDateMs >= sinceMs &&
      internalDateMs < beforeMs &&
      (messageId === undefined || header.messageId === messageId) &&
      searchForm(header.from).includes(sender),
  };
}
