/**
 * Compares the bounce parser with Sisimai: `node bench/bounces/main.ts [--half tuning|held-out] [--differences] FOLDER…`.
 *
 * Each folder has one message per file. A file is in the tuning half if the first byte of the SHA-256 of its name is even.
 * Differences are listed for that half only, so that the other one stays a fair test.
 */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { parseReport } from '../../actors/mail/bounce/parse-report.ts';
import type { ParsedReport, ReportedRecipient } from '../../actors/mail/bounce/report.ts';
import { type ReferenceRecipient, referenceResults } from './sisimai.ts';

interface Sample {
  readonly name: string;
  readonly ours: ParsedReport;
  readonly reference: readonly ReferenceRecipient[];
}

interface Pair {
  readonly name: string;
  readonly ours: ReportedRecipient | undefined;
  readonly reference: ReferenceRecipient;
}

const halfOf = (path: string): string =>
  createHash('sha256').update(basename(path)).digest()[0]! % 2 === 0 ? 'tuning' : 'held-out';

function pairsOf({ name, ours, reference }: Sample): Pair[] {
  const recipients = ours.kind === 'bounce' || ours.kind === 'delay' ? ours.recipients : [];
  return reference.map((each) => ({
    name,
    reference: each,
    ours: recipients.find(({ address, originalAddress }) => [address, originalAddress].includes(each.address)),
  }));
}

const isFound = ({ ours }: Pair): boolean => ours !== undefined;
const isHard = ({ ours }: Pair): boolean => ours?.class === 'hard';
const isHardInReference = ({ reference }: Pair): boolean => reference.softbounce === 0;
const agrees = (pair: Pair): boolean => isHard(pair) === isHardInReference(pair);
const isDeliveryReport = ({ ours }: Sample): boolean => ours.kind === 'bounce' || ours.kind === 'delay';
const hasReason = ({ reference }: Sample, ...reasons: string[]): boolean =>
  reference.some(({ reason }) => reasons.includes(reason));

function printShare<T>(title: string, all: readonly T[], test: (each: T) => boolean): void {
  const count = all.filter(test).length;
  const percent = all.length === 0 ? '' : ` (${((100 * count) / all.length).toFixed(1)} %)`;
  console.log(`${title}: ${count} of ${all.length}${percent}`);
}

function report(samples: readonly Sample[], listsDifferences: boolean): void {
  const bounces = samples.filter(
    (each) =>
      each.reference.length > 0 &&
      !each.name.startsWith('rfc3834-') &&
      !hasReason(each, 'vacation', 'feedback', 'delivered'),
  );
  const pairs = bounces.flatMap(pairsOf);
  const found = pairs.filter(isFound);
  // The file names of sisimai/set-of-emails are a second source of labels.
  const autoReplies = samples.filter((each) => hasReason(each, 'vacation') || each.name.startsWith('rfc3834-'));
  const others = samples.filter(
    (each) => hasReason(each, 'feedback', 'delivered') || each.name.startsWith('is-not-bounce'),
  );
  const feedback = samples.filter((each) => hasReason(each, 'feedback'));
  printShare('messages that Sisimai reads as bounces', samples, (each) => bounces.includes(each));
  printShare('bounces with every recipient found', bounces, (each) => pairsOf(each).every(isFound));
  printShare('hard or not hard agrees, of recipients found', found, agrees);
  printShare('  hard only here', found, (each) => isHard(each) && !agrees(each));
  printShare('  hard only in Sisimai', found, (each) => !isHard(each) && !agrees(each));
  const disputed = Map.groupBy(
    found.filter((each) => !agrees(each)),
    ({ reference }) => reference.reason,
  );
  console.log(`  by Sisimai's reason: ${[...disputed].map(([reason, each]) => `${reason} ${each.length}`).join(', ')}`);
  printShare('found and agrees, of all recipients', pairs, (each) => isFound(each) && agrees(each));
  printShare('automatic replies taken for bounces', autoReplies, isDeliveryReport);
  printShare('feedback, success reports and ordinary mail taken for bounces', others, isDeliveryReport);
  printShare('feedback reports read as complaints', feedback, ({ ours }) => ours.kind === 'complaint');
  if (autoReplies.some(isDeliveryReport)) process.exitCode = 1;
  if (!listsDifferences) return;
  for (const { name, ours, reference } of pairs.filter((each) => !isFound(each) || !agrees(each))) {
    const ourVerdict =
      ours === undefined ? 'not found' : `${ours.class} ${ours.reason} [${ours.enhanced}] ${ours.text}`;
    console.log(`${name} ${reference.address}: Sisimai ${reference.reason}, here ${ourVerdict}`);
  }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { half: { type: 'string', default: 'tuning' }, differences: { type: 'boolean', default: false } },
});
const paths = positionals
  .flatMap((folder) => readdirSync(folder, { withFileTypes: true }))
  .filter((entry) => entry.isFile() && halfOf(entry.name) === values.half)
  .map((entry) => join(entry.parentPath, entry.name))
  .sort();
if (paths.length === 0 || (values.differences && values.half !== 'tuning')) {
  console.error('Usage: node bench/bounces/main.ts [--half tuning|held-out] [--differences] FOLDER…');
  console.error(
    'Each folder has one message per file. --differences works only for the tuning half. Needs libsisimai-perl.',
  );
  process.exit(2);
}
const references = referenceResults(paths);
const samples = paths.map((path, i) => ({
  name: basename(path),
  ours: parseReport(readFileSync(path)),
  reference: references[i]!,
}));
report(samples, values.differences);
