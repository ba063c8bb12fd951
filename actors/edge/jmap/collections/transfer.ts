/** Imports an uploaded file, and exports a collection. The page holds the position, so any node can run the next step. */
import { z } from 'zod';
import { OperationError } from '../../../../runtime/base/errors.ts';
import { scaledToMemory } from '../../../../runtime/base/memory.ts';
import { parseCalendar } from '../../../mail/calendar/content-lines.ts';
import { sourceOf } from '../../../mail/calendar/import/files.ts';
import { calendarEnd, isKnownZone, ItemJoiner } from '../../../mail/calendar/join.ts';
import { importBatch } from '../../../people/calendars/import-meetings.ts';
import { listItems } from '../../../user-data/collection-access/items.ts';
import { displayName, propertyText } from '../../../user-data/collection-access/properties.ts';
import { type FileEntry, runImport } from '../../../user-data/collection-import/run-import.ts';
import { colorProperty } from '../../../user-data/collection-import/store-batch.ts';
import { accountIdOf } from '../accounts.ts';
import { readBlob } from '../blobs.ts';
import { type CollectionContext, requireHandle } from '../calendar/context.ts';
import { type Arguments, idText, JmapError, parseArguments } from '../call.ts';
import { requestMsMax } from '../protocol.ts';
import { collectionRef, requireOwnContent, stepMs } from './manage.ts';
import type { ResultOf } from './shapes.ts';

const remarksMax = 500;
const entriesPerStepMax = 20_000;

const importArguments = collectionRef.extend({
  id: idText.nullable(),
  blobId: idText,
  fileName: z.string().max(1_000),
  replace: z.boolean(),
  dateOrder: z.enum(['dmy', 'mdy']).nullable(),
  timeZone: z.string().max(100).refine(isKnownZone, 'expected a zone such as Europe/Berlin').nullable(),
  organisers: z.array(z.string().max(1_000)).max(100).default([]),
  after: z.int().min(0).nullable(),
});
const exportArguments = collectionRef.extend({ after: idText.nullable(), head: z.string().max(4 * 1024 * 1024) });

/** The accounts for which this thread is reading a file. */
const importing = new Set<string>();

/**
 * Passes on the entries of one step, and notes where the next starts.
 *
 * Each step reads the file from its start, because derived UIDs depend on earlier entries. It then works at least twice as long as
 * that took, within the time of a request.
 */
async function* entriesOfStep(
  { clock, call }: CollectionContext,
  entries: AsyncIterable<FileEntry>,
  from: number,
  reached: { next: number | null; share: number },
): AsyncGenerator<FileEntry> {
  const startMs = clock.monotonicMs();
  let untilMs = Infinity;
  let position = 0;
  for await (const entry of entries) {
    await call.pause();
    const elapsedMs = clock.monotonicMs() - startMs;
    if (elapsedMs >= untilMs || position === from + entriesPerStepMax) {
      reached.next = position;
      return;
    }

    if (entry.kind === 'item') reached.share = entry.share;
    if (position === from) untilMs = Math.max(elapsedMs + stepMs, Math.min(3 * elapsedMs, requestMsMax / 2));
    if (position++ >= from) yield entry;
  }
  reached.share = 1;
}

async function importStep(context: CollectionContext, args: Arguments): ResultOf<'Collection/import'> {
  const { call, user, clock } = context;
  const { id, blobId, fileName, after, ...options } = parseArguments(importArguments, args);
  if (id !== null) await requireOwnContent(context, { type: options.type, id });

  const bytes = await readBlob(call, await call.account(accountIdOf(user.mailboxId)), blobId);
  if (bytes === null) throw new JmapError('blobNotFound', 'The upload has expired. Choose the file again.');

  const inflatedBytesMax = scaledToMemory(64 * 1024 * 1024);
  const source = sourceOf(fileName, bytes, inflatedBytesMax);
  await call.reserve(source.isTree ? bytes.length + inflatedBytesMax : 2 * bytes.length);
  await call.recheck();

  const reached = { next: null, share: 0 };
  const request = { ...options, address: user.address, into: id, dryRun: false };
  const {
    stoppedBy,
    remarks,
    meetings,
    collections: _titles,
    ...counts
  } = await runImport(source, request, {
    clock,
    select: (entries) => entriesOfStep(context, entries, after ?? 0, reached),
    // An id can be longer than the title in a batch.
    store: (batch) =>
      importBatch(context, { mailboxId: user.mailboxId, isByOperator: false }, { ...batch, into: id ?? batch.into }),
  });
  // The text of other errors can name nodes.
  if (stoppedBy !== null && !['overQuota', 'collectionLimit'].includes(stoppedBy.code))
    throw new OperationError(stoppedBy);

  remarks.sort((a, b) => Number(b.kind === 'refused') - Number(a.kind === 'refused'));
  return {
    counts,
    meetings,
    remarks: remarks.slice(0, remarksMax),
    share: reached.share,
    next: stoppedBy === null ? reached.next : null,
    stoppedBy: stoppedBy?.text ?? null,
  };
}

export async function importCollection(context: CollectionContext, args: Arguments): ResultOf<'Collection/import'> {
  const { accountId } = context.user;
  if (importing.has(accountId))
    throw new JmapError('serverUnavailable', 'Another import of yours is running. Try again when it has ended.');

  importing.add(accountId);
  return await importStep(context, args).finally(() => importing.delete(accountId));
}

/** Exports what the user sees, so another's private events have only their time. */
export async function exportCollection(context: CollectionContext, args: Arguments): ResultOf<'Collection/export'> {
  const { type, id, after, head } = parseArguments(exportArguments, args);
  const handle = await requireHandle(context, type, id);
  const { items, next } = await listItems(context, handle, { after, withText: true });
  const texts = items.map(({ text }) => `${text!.trim()}\r\n`);
  if (type === 'addressBook') return { head: '', body: texts.join(''), end: '', count: items.length, next };

  // The previous head has the time zones so far.
  const joiner = new ItemJoiner();
  for (const text of [head + calendarEnd, ...texts]) {
    await context.call.pause();
    const calendar = parseCalendar(text);
    if (calendar !== null) joiner.add(calendar);
  }

  const label = { title: propertyText(handle, displayName), color: propertyText(handle, colorProperty) };
  return { ...joiner.parts(label), end: calendarEnd, count: items.length, next };
}
