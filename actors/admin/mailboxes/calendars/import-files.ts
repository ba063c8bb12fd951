/** Runs `calendar import` and `contacts import`: opens the files, and prints the report. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationError, refused } from '../../../../runtime/base/errors.ts';
import { commandLine } from '../../../../runtime/cli/advice.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import { badFile, wrongUsage } from '../../../../runtime/cli/codes.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { readWhole, sourceName } from '../../../../runtime/cli/lines.ts';
import { startProgress } from '../../../../runtime/cli/progress.ts';
import { formatCount, formatPlural, safeText } from '../../../../runtime/cli/units.ts';
import type { ReadOptions } from '../../../mail/calendar/import/entries.ts';
import { fileBytesMax, type Source, sourceOf } from '../../../mail/calendar/import/files.ts';
import { isKnownZone } from '../../../mail/calendar/join.ts';
import { decoderFor } from '../../../mail/charsets.ts';
import { type ImportReport, runImport } from '../../../user-data/collection-import/run-import.ts';
import type { CollectionType } from '../../../user-data/collections/protocol.ts';
import { collectionImport } from './transfer-admin.ts';

/** Returns the same command with one more `--organiser`. */
type Repeat = (organiser: string) => string;

const advice: Record<keyof ReadOptions, string> = {
  dateOrder: 'Use --date-order dmy or --date-order mdy.',
  timeZone: 'To set one, use --time-zone with --replace.',
  encoding: 'If that is wrong, use --encoding.',
};

function readOptionsOf(input: Input, type: CollectionType): ReadOptions {
  const dateOrder = input.option('date-order')?.toLowerCase() ?? null;
  if (dateOrder !== null && dateOrder !== 'dmy' && dateOrder !== 'mdy')
    throw wrongUsage(`--date-order must be dmy or mdy, not "${dateOrder}".`);

  const timeZone = type === 'calendar' ? input.option('time-zone') : null;
  if (timeZone !== null && !isKnownZone(timeZone))
    throw wrongUsage(`--time-zone must be a zone such as Europe/Berlin, not "${timeZone}".`);

  const encoding = input.option('encoding');
  if (encoding !== null && decoderFor(encoding) === null)
    throw wrongUsage(`--encoding must be a charset such as windows-1252, not "${encoding}".`);
  return { dateOrder, timeZone, encoding };
}

async function openSource({ io }: Cli, path: string): Promise<Source> {
  const facts = path === '-' ? null : await stat(path);
  if (facts?.isDirectory()) {
    const entries = await readdir(path, { recursive: true, withFileTypes: true });
    const names = entries.filter((each) => !each.isDirectory()).map((each) => join(each.parentPath, each.name));
    return { files: names.map((name) => ({ name, read: () => readWhole(name, io, fileBytesMax) })), isTree: true };
  }

  if ((facts?.size ?? 0) > fileBytesMax)
    throw badFile(path, 'it has more than 256 MiB', 'unpack an archive and import its directory, or export in parts.');
  return sourceOf(sourceName(path), await readWhole(path, io, fileBytesMax));
}

function meetingLines({ meetings }: ImportReport, dryRun: boolean, repeat: Repeat): string[] {
  const { adopted, roomsBooked, undecided } = meetings;
  const lines = undecided.flatMap(({ organiser, name, title, count }) => [
    `decide: ${organiser}${name && name !== organiser ? ` (${name})` : ''} is the organiser of ` +
      `${formatPlural(count, 'coming meeting')}, such as "${title}". The account cannot update them for the guests. If they are its own, run:`,
    `  ${repeat(organiser)}`,
  ]);
  if (adopted > 0)
    lines.push(`The account ${dryRun ? 'would be' : 'is now'} the organiser of ${formatPlural(adopted, 'meeting')}.`);
  if (roomsBooked > 0) lines.push(`Rooms ${dryRun ? 'to book' : 'booked'}: ${formatCount(roomsBooked)}.`);
  return lines;
}

function reportText(report: ImportReport, dryRun: boolean, repeat: Repeat): string {
  const lines = report.remarks.map(({ kind, file, line, title, problem, option }) => {
    const place = `${file}${line === null ? '' : `:${line}`}${title && ` "${title}"`}`;
    return `${kind}: ${place}: ${problem}${option === undefined ? '' : ` ${advice[option]}`}`;
  });

  lines.push(...meetingLines(report, dryRun, repeat));

  const counts = (['imported', 'updated', 'unchanged', 'kept', 'refused'] as const).map(
    (kind) => `${formatCount(report[kind])} ${kind}`,
  );
  if (report.collections.some((name) => name !== 'default')) lines.push(`Into: ${report.collections.join(', ')}`);
  lines.push(`${dryRun ? 'Dry run, nothing was changed: ' : ''}${counts.join(', ')}.`);
  if (report.kept > 0) lines.push('To overwrite different versions with those of the file, use --replace.');
  return lines.map((line) => safeText(line)).join('\n');
}

export async function importFiles(cli: Cli, input: Input, type: CollectionType): Promise<void> {
  const address = input.argument('address');
  const path = input.argument('file');
  const dryRun = input.flag('dry-run');
  const request = {
    ...readOptionsOf(input, type),
    address,
    type,
    dryRun,
    into: input.option('into'),
    replace: input.flag('replace'),
    organisers: input.options('organiser'),
  };
  const given = ['into', 'time-zone', 'encoding'].flatMap((name) => (input.option(name) === null ? [] : [name]));
  const repeat: Repeat = (organiser) =>
    commandLine('calendar import', [address, path], {
      ...Object.fromEntries(given.map((name) => [name, input.option(name)!])),
      organiser,
    });
  const source = await openSource(cli, path);

  const progress = startProgress(cli.io, cli.clock, 'entries', input.flag('progress'));
  const { stoppedBy, ...report } = await runImport(source, request, {
    clock: cli.clock,
    store: async (batch) => (await cli.node.call(collectionImport, { address, ...batch })).outcomes,
    onProgress: (done, share) => progress.report(done, share),
  }).finally(() => progress.end());
  await cli.print({ ...report, dryRun }, () => reportText({ ...report, stoppedBy }, dryRun, repeat));

  if (stoppedBy !== null) throw new OperationError(stoppedBy);
  if (report.refused > 0) {
    throw refused('partlyImported', {
      problem: `${formatPlural(report.refused, 'entry or file', 'entries or files')} could not be imported.`,
      fix: 'correct what the report lists, and repeat the command.',
    });
  }
  if (report.collections.length === 0) {
    throw refused('nothingImported', {
      problem: `${sourceName(path)} contains no ${type === 'calendar' ? 'events or tasks' : 'contacts'}.`,
      fix: 'check the path. If the export has several archives, import the others.',
    });
  }
}
