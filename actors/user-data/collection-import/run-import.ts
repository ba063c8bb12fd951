/** The loop of an import: reads the files, passes their items on in batches, and collects the report. It does no I/O of its own. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { type ErrorData, OperationError } from '../../../runtime/base/errors.ts';
import { backoffMs, sleep } from '../../../runtime/base/waiting.ts';
import {
  type Entry,
  type ItemEntry,
  type ReadOptions,
  type Remark,
  tooLarge,
} from '../../mail/calendar/import/entries.ts';
import { readEntries, type Source } from '../../mail/calendar/import/files.ts';
import { collectionLimits } from '../collections/protocol.ts';
import type { Batch, MeetingOutcome, Outcome } from './store-batch.ts';

export interface ImportRequest extends ReadOptions, Pick<Batch, 'type' | 'replace' | 'dryRun' | 'organisers'> {
  readonly address: string;
  /** One collection for everything. */
  readonly into: string | null;
}

export type FileEntry = Entry & { readonly file: string };

export interface ImportPorts {
  readonly clock: Pick<Clock, 'after'>;
  /** `importBatch`, or an endpoint that calls it. */
  readonly store: (batch: Batch) => Promise<readonly Outcome[]>;
  /** Chooses the entries of one step, if the import runs in several. */
  readonly select?: (entries: AsyncIterable<FileEntry>) => AsyncIterable<FileEntry>;
  readonly onProgress?: (done: number, share: number) => void;
}

export interface MeetingsReport {
  adopted: number;
  roomsBooked: number;
  /** The organisers that may stand for the account, each with the number of its meetings and the title of one. */
  undecided: (NonNullable<MeetingOutcome['undecided']> & { readonly title: string; count: number })[];
}

export interface ImportReport extends Record<Outcome['kind'], number> {
  readonly collections: string[];
  readonly meetings: MeetingsReport;
  readonly remarks: (Omit<Remark, 'kind'> & { readonly kind: Remark['kind'] | 'kept'; readonly file: string })[];
  /** The error that ended the import early. */
  stoppedBy: ErrorData | null;
}

/** Keeps a turn of the actor short. */
const batchItemsMax = 100;
const titleLengthMax = 200;
/** Waits of 1, 2, 4 and 8 seconds outlast a failover. */
const retriesMax = 4;
const undecidedMax = 100;

async function storeWithRetries({ store, clock }: ImportPorts, batch: Batch): Promise<readonly Outcome[]> {
  for (let retries = 0; ; retries++) {
    try {
      return await store(batch);
    } catch (error) {
      if (retries === retriesMax || !(error instanceof OperationError && error.transient)) throw error;
    }
    await sleep(clock, backoffMs(1_000, retries));
  }
}

function addMeeting(report: MeetingsReport, { isAdopted, roomsBooked = 0, undecided }: MeetingOutcome, title: string) {
  if (isAdopted) report.adopted++;
  report.roomsBooked += roomsBooked;
  if (undecided === undefined) return;

  const known = report.undecided.find(({ organiser }) => organiser === undecided.organiser);
  if (known !== undefined) known.count++;
  else if (report.undecided.length < undecidedMax)
    report.undecided.push({ ...undecided, title: title.slice(0, titleLengthMax), count: 1 });
}

export async function runImport(source: Source, request: ImportRequest, ports: ImportPorts): Promise<ImportReport> {
  const { type, replace, dryRun } = request;
  const report: ImportReport = {
    imported: 0,
    updated: 0,
    unchanged: 0,
    kept: 0,
    refused: 0,
    collections: [],
    meetings: { adopted: 0, roomsBooked: 0, undecided: [] },
    remarks: [],
    stoppedBy: null,
  };
  const addRemark = (remark: ImportReport['remarks'][number]): void => {
    if (remark.kind !== 'note') report[remark.kind]++;
    report.remarks.push({ ...remark, title: remark.title.slice(0, titleLengthMax) });
  };
  const targetOf = ({ collection }: ItemEntry): string =>
    (request.into ?? collection?.title ?? 'default').slice(0, titleLengthMax);

  const waiting: (ItemEntry & { readonly file: string })[] = [];
  let waitingBytes = 0;
  let done = 0;
  const flush = async (): Promise<void> => {
    const items = waiting.splice(0);
    const last = items.at(-1);
    waitingBytes = 0;
    if (last === undefined) return;

    const into = targetOf(last);
    const texts = items.map(({ text }) => text);
    // A single file can be another's public calendar, while an archive has only the user's own.
    const own = new Set(source.isTree ? items.flatMap(({ ownOrganiser }) => ownOrganiser ?? []) : []);
    const organisers = [...(request.organisers ?? []), ...own];
    // The main calendar comes first, and has the meetings that the user also attends.
    report.meetings.undecided = report.meetings.undecided.filter(({ organiser }) => !own.has(`mailto:${organiser}`));

    const outcomes = await storeWithRetries(ports, {
      type,
      into,
      color: last.collection?.color ?? null,
      texts,
      replace,
      dryRun,
      ...(organisers.length > 0 && { organisers }),
    });
    for (const [at, { meeting = {}, ...outcome }] of outcomes.entries()) {
      const { file, line, title } = items[at]!;
      if ('problem' in outcome) addRemark({ ...outcome, file, line, title });
      else report[outcome.kind]++;

      addMeeting(report.meetings, meeting, title);
      for (const problem of meeting.notes ?? []) addRemark({ kind: 'note', file, line, title, problem });
    }
    if (!report.collections.includes(into)) report.collections.push(into);
    done += items.length;
    ports.onProgress?.(done, last.share);
  };

  try {
    const entries = readEntries(source, type, request.address, request);
    for await (const entry of ports.select?.(entries) ?? entries) {
      if (entry.kind !== 'item') {
        addRemark(entry);
        continue;
      }

      const sizeBytes = Buffer.byteLength(entry.text);
      if (sizeBytes > collectionLimits.itemBytes) {
        addRemark({ kind: 'refused', file: entry.file, line: entry.line, title: entry.title, problem: tooLarge });
        continue;
      }

      const isFull = waiting.length === batchItemsMax || waitingBytes + sizeBytes > collectionLimits.itemBytes;
      if (isFull || targetOf(waiting[0] ?? entry) !== targetOf(entry)) await flush();
      waiting.push(entry);
      waitingBytes += sizeBytes;
    }
    await flush();
    ports.onProgress?.(done, 1);
  } catch (error) {
    if (!(error instanceof OperationError) || done === 0) throw error;
    report.stoppedBy = error.data;
  }
  return report;
}
