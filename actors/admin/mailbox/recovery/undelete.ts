/** Runs `ringpost mailbox undelete`: chooses the kept messages that are missing from the mailbox, and brings them back. */
import { refused } from '../../../../runtime/base/errors.ts';
import { sleep } from '../../../../runtime/base/waiting.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { startProgress } from '../../../../runtime/cli/progress.ts';
import { keepDeletedKey, type KeptId, type KeptMessage } from '../../../user-data/mailbox/protocol.ts';
import { intoOption, isWithin, type LiveMailbox, readLiveMailbox, sendWithRetries } from './live-mailbox.ts';
import { RecoveryReport } from './recovery-report.ts';
import { mailboxKept, mailboxUndelete, undeleteBatchMax } from './retention-admin.ts';
import { parseTimeOption } from '../../time-option.ts';

const sweepPollMs = 200;

export async function runUndelete(cli: Cli, input: Input): Promise<void> {
  const [address, folder, into] = [input.argument('address'), input.option('folder'), intoOption(input)];
  const isDryRun = input.flag('dry-run');
  const kept = await readKept(cli, address, parseSince(input.option('since'), cli.clock.nowMs()));
  const live = await readLiveMailbox(cli, address);
  const names = new Map(live.folders.map(({ folderId, name }) => [folderId, name]));
  const homeOf = ({ id, folderName }: KeptMessage): string => names.get(id[1]) ?? folderName;
  const selected = kept.filter((one) => isWithin(homeOf(one), folder) || isWithin(one.folderName, folder));
  const exists = (wanted: string | null): boolean =>
    wanted !== null && live.folders.some(({ name }) => isWithin(name, wanted));
  // After a run with --into, nothing remains of a deleted folder. Repeating that run is not an error.
  if (folder !== null && selected.length === 0 && !exists(folder) && !exists(into)) {
    throw refused('noSuchFolder', {
      problem: `The folder "${folder}" does not exist, and no deleted mail of it is kept${input.option('since') === null ? '' : ' from that period'}.`,
      fix: `choose one of ${[...new Set([...names.values(), ...kept.map(homeOf)])].join(', ')}.`,
    });
  }
  const missing = missingOf(selected, live);
  const report = new RecoveryReport(address, isDryRun);
  report.alreadyPresent = selected.length - missing.length;
  const progress = startProgress(cli.io, cli.clock, 'messages', input.flag('progress'));
  for (let at = 0; at < missing.length; at += undeleteBatchMax) {
    const batch = missing.slice(at, at + undeleteBatchMax);
    const send = () => cli.node.call(mailboxUndelete, { address, into, ids: batch.map(({ id }) => id) });
    const outcomes = isDryRun ? null : await sendWithRetries(cli, send);
    for (const [i, one] of batch.entries()) {
      report.count(outcomes?.[i] ?? 'added', into ?? homeOf(one), one.sizeBytes, `${one.folderName} UID ${one.id[2]}`);
    }
    progress.report(at + batch.length, (at + batch.length) / missing.length);
  }
  progress.end();
  await cli.print(report.json, () => report.lines.join('\n'));
  report.requireComplete('correct the listed problems and repeat the command; the messages are still kept.');
}

export const parseSince = (text: string | null, nowMs: number): number =>
  text === null ? 0 : parseTimeOption('--since', text, nowMs);

/** Returns the messages deleted since `sinceMs`, oldest deletion first. @throws {OperationError} `retentionOff` */
async function readKept(cli: Cli, address: string, sinceMs: number): Promise<KeptMessage[]> {
  const kept: KeptMessage[] = [];
  for (let after: KeptId = [sinceMs, 0, 0]; ; ) {
    const { keepMs, messages, isDeletingFolder } = await cli.node.call(mailboxKept, { address, after });
    if (keepMs === 0) {
      throw refused('retentionOff', {
        problem: `Deleted mail is not kept, because ${keepDeletedKey} is off.`,
        fix: `run "ringpost set ${keepDeletedKey} 14d" to keep mail that is deleted from now on. For mail that is already deleted, run "ringpost mailbox restore ${address} --from TARGET".`,
      });
    }
    kept.push(...messages);
    if (messages.length > 0) after = messages.at(-1)!.id;
    else if (isDeletingFolder) await sleep(cli.clock, sweepPollMs);
    else return kept;
  }
}

/**
 * A client that moves by COPY and EXPUNGE leaves a kept copy behind at each move. An expunged copy therefore comes back only if it
 * was the last one. Copies that were deleted with their folders all come back.
 * @param kept oldest deletion first
 * @returns in their original order within each folder
 */
function missingOf(kept: readonly KeptMessage[], live: LiveMailbox): KeptMessage[] {
  const present = new Set(live.messages.map(({ emailId }) => emailId));
  const last = new Map(kept.map((one) => [one.emailId, one]));
  return kept
    .filter((one) => !present.has(one.emailId) && (one.withFolder || last.get(one.emailId) === one))
    .sort((a, b) => a.id[1] - b.id[1] || a.id[2] - b.id[2]);
}
