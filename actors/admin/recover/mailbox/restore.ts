/**
 * Runs `ringpost mailbox restore`: compares a mailbox in a backup with the current one, adds what is missing, and repairs lost objects.
 *
 * It keeps no state. Every run compares again, so a repetition continues an interrupted run.
 */
import { hash } from 'node:crypto';
import type { BackupReader, ObjectDamage, ReadBody } from '../../../../runtime/backup/repository/protocol.ts';
import { refused, OperationError } from '../../../../runtime/base/errors.ts';
import type { Cli } from '../../../../runtime/cli/cli-row.ts';
import type { Input } from '../../../../runtime/cli/input.ts';
import { startProgress } from '../../../../runtime/cli/progress.ts';
import { formatPlural, formatTime, safeText } from '../../../../runtime/cli/units.ts';
import type { Folder, FolderId } from '../../../user-data/mailbox/protocol.ts';
import { sizeOf } from '../../../user-data/mailbox/rows.ts';
import { chosenBackupId, readBackup, timeOf } from '../../../../runtime/backup/commands/chosen-backup.ts';
import { openServerTarget } from '../../store/backup/server-target.ts';
import { noSuchAccount } from '../../../operations/calls/codes.ts';
import { encodeFrameHead } from '../../../mail/message-frames.ts';
import { parseTimeOption } from '../../../../runtime/cli/time-option.ts';
import { withArrivingMail } from '../../../people/recovery/arriving-mail.ts';
import {
  type BackedUpAccount,
  type BackedUpFolder,
  type BackedUpMailbox,
  type BackedUpMessage,
  foldedName,
  readMailbox,
  readMessages,
  type StoredMessage,
} from '../../../people/recovery/backed-up-mailbox.ts';
import { intoOption, isWithin, type LiveMailbox, readLiveMailbox, sendWithRetries } from './live-mailbox.ts';
import { missingMessages } from '../../../people/recovery/missing-messages.ts';
import { RecoveryReport } from './recovery-report.ts';
import { describeAccount, findAccount, recreateAccount, untouchedAccount } from './restore-account.ts';
import { foldersPerCallMax, mailboxRestore, mailboxRestoreFolders, type RestoreHead } from './restore-admin.ts';
import { restoreHoldings } from './restore-holdings.ts';
import { readProtection, type RestoreProtection } from './restore-protection.ts';
import { repairObjects, runJob } from '../../store/objects/object-job.ts';
import { mailboxRepair } from '../../store/objects/objects-admin.ts';
import { describeAffected } from '../../store/local-store/verify-result.ts';
import { restoreCollections } from '../calendars/from-backup.ts';
import { describeRecovered } from '../../../people/calendars/recovered.ts';

const batchBytesMax = 8 * 1024 * 1024;
const batchMessagesMax = 500;

interface Job {
  readonly cli: Cli;
  readonly reader: BackupReader;
  readonly account: BackedUpAccount;
  readonly report: RecoveryReport;
  readonly isDryRun: boolean;
  readonly protection: RestoreProtection;
  /** Returns the folder that receives the messages of a folder of the backup. */
  destination(folderId: FolderId): string;
}

export async function runRestore(cli: Cli, input: Input): Promise<void> {
  const { repository } = await openServerTarget(cli, input);
  const backupId = await chosenBackupId(cli, input, parseTimeOption, () => repository.list());
  const reader = await readBackup(cli, repository, backupId);
  try {
    await restoreFrom(cli, input, reader);
  } finally {
    await reader.close();
  }
}

export async function restoreFrom(cli: Cli, input: Input, reader: BackupReader): Promise<void> {
  const [only, into, isDryRun] = [input.option('folder'), intoOption(input), input.flag('dry-run')];
  const { account, state, isSameMailbox } = await findAccount(
    cli,
    reader,
    input.argument('address'),
    input.flag('same-owner'),
  );
  const { address } = account;
  if (state === 'recreated' && input.flag('existing')) throw noSuchAccount(address);

  const backedUp = await withArrivingMail(reader, account, await readMailbox(reader, account.mailboxId), (text) =>
    cli.note(`warning: ${text}`),
  );
  let live: LiveMailbox = state === 'recreated' ? { folders: [], messages: [] } : await readLiveMailbox(cli, address);
  const selected = selectFolders(backedUp, pairFolders(backedUp, live, isSameMailbox), only);
  const protection = await readProtection(cli, account, selected);
  let outcome = untouchedAccount(state);
  if (state === 'replaced') {
    const terms = {
      address,
      accountId: account.accountId,
      isDryRun,
      showsProgress: false,
      onlyProtects: true,
    } as const;
    outcome = { ...outcome, ...(await restoreHoldings(cli, reader, protection.plan ?? { holdings: [] }, terms)) };
    if (protection.plan === null) {
      protection.warnings.add(
        'The retention policies, OpenPGP keys, masked addresses and other settings of the former account are not restored.',
      );
    }
  }
  if (state === 'recreated') {
    const withoutDefaultFolders = only === null && into === null && backedUp.damage.length === 0;
    outcome = await recreateAccount(cli, reader, account, backedUp, {
      withoutDefaultFolders,
      enables: input.flag('enable'),
      isDryRun,
      showsProgress: input.flag('progress'),
    });
    if (!isDryRun) live = await readLiveMailbox(cli, address);
  }
  // Printed now, because a repetition after an interruption would not report it again.
  if (!cli.isJson)
    for (const line of describeAccount(account, outcome, isDryRun)) await cli.io.out(`${safeText(cli.advice(line))}\n`);

  const current = pairFolders(backedUp, live, isSameMailbox);
  const missing = missingMessages(
    backedUp.messages,
    live.messages,
    (id) => current.get(id)?.folderId,
    (id) => selected.has(id),
  );
  const report = new RecoveryReport(address, isDryRun);
  report.alreadyPresent = backedUp.messages.filter(({ folderId }) => selected.has(folderId)).length - missing.length;
  for (const damage of backedUp.damage) reportDamage(report, 'a part of the list of folders and messages', damage);
  for (const { title, damage } of outcome.holdings) for (const one of damage) reportDamage(report, title, one);
  const destination = (id: FolderId): string => into ?? (current.get(id) ?? backedUp.folders.get(id)!).name;
  const job: Job = { cli, reader, account, report, isDryRun, protection, destination };
  const folders = [...selected].map(([id, { specialUse, isSubscribed }]) => ({
    name: destination(id),
    specialUse,
    isSubscribed,
    ...protection.of(id),
  }));
  const intoFolder =
    into === null || missing.length === 0
      ? []
      : [{ name: into, specialUse: null, isSubscribed: true, ...protection.of(missing[0]!.folderId) }];
  const foldersCreated = await restoreFolders(job, into === null ? folders : intoFolder, live);
  await restoreMessages(job, missing, input.flag('progress'));
  const repaired = live.messages.length === 0 ? 0 : await repairMessages(job, input.flag('progress'));
  const collections =
    (only ?? into) === null ? await restoreItems(job, state === 'recreated', input.flag('progress')) : null;

  const { id } = reader.summary;
  const warnings = [...protection.warnings];
  for (const warning of warnings) cli.note(`warning: ${safeText(warning)}`);
  const result = { ...report.json, backup: id, account: outcome, foldersCreated, repaired, warnings };
  await cli.print({ ...result, ...(collections && { collections }) }, () => {
    const verb = isDryRun ? 'Would create' : 'Created';
    const created = safeText(`${verb} ${formatPlural(foldersCreated.length, 'folder')}: ${foldersCreated.join(', ')}`);
    const lines = [
      `Backup ${id} of ${formatTime(timeOf(reader.summary))}.`,
      ...(foldersCreated.length > 0 ? [created] : []),
      ...(collections === null ? [] : [`Calendars and contacts: ${describeRecovered(collections, isDryRun)}`]),
    ];
    const repairs = `${isDryRun ? 'Would repair' : 'Repaired'} ${formatPlural(repaired, 'message')} whose object was missing or corrupt.`;
    return [...lines, ...report.lines, ...(repaired > 0 ? [repairs] : [])].join('\n');
  });
  report.requireComplete(
    'correct the listed problems and repeat the command. If the backup is damaged, use --backup with another one.',
  );
}

async function restoreItems(
  { cli, reader, account, report, isDryRun }: Job,
  wasRemoved: boolean,
  showsProgress: boolean,
) {
  const recovered = await restoreCollections(cli, reader, {
    ...account,
    isDryRun,
    accountExists: !(isDryRun && wasRemoved),
    showsProgress,
    damaged: (damage) => reportDamage(report, 'a part of the calendars and contacts', damage),
  });
  report.failures.push(...(recovered?.failures ?? []));
  return recovered;
}

/** Maps the folders of the backup to the current ones: by identity, which follows a rename, then by name, then by special use. */
function pairFolders(
  { folders }: BackedUpMailbox,
  live: LiveMailbox,
  isSameMailbox: boolean,
): ReadonlyMap<FolderId, Folder> {
  const byId = new Map(live.folders.map((folder) => [`${folder.folderId} ${folder.uidValidity}`, folder]));
  const byName = new Map(live.folders.map((folder) => [foldedName(folder.name), folder]));
  const pairs = new Map<FolderId, Folder>();
  for (const [id, { name, uidValidity }] of folders) {
    const same = isSameMailbox ? byId.get(`${id} ${uidValidity}`) : undefined;
    const folder = same ?? byName.get(foldedName(name));
    if (folder !== undefined) pairs.set(id, folder);
  }
  for (const [id, { specialUse }] of folders) {
    if (specialUse === null || pairs.has(id)) continue;
    const folder = live.folders.find((each) => each.specialUse === specialUse);
    if (folder !== undefined && ![...pairs.values()].includes(folder)) pairs.set(id, folder);
  }
  return pairs;
}

/** @throws {OperationError} `noSuchFolder` */
function selectFolders(
  { folders, damage }: BackedUpMailbox,
  current: ReadonlyMap<FolderId, Folder>,
  only: string | null,
): ReadonlyMap<FolderId, BackedUpFolder> {
  const selected = [...folders].filter(
    ([id, { name }]) => isWithin(name, only) || isWithin(current.get(id)?.name ?? name, only),
  );
  if (only !== null && selected.length === 0 && damage.length === 0) {
    throw refused('noSuchFolder', {
      problem: `The backup has no folder "${only}" in this mailbox.`,
      fix: `choose one of ${[...folders.values()].map(({ name }) => name).join(', ')}, or another backup with --backup.`,
    });
  }
  return new Map(selected);
}

/** @returns the names of the folders that were created */
async function restoreFolders(
  { cli, account: { address }, report, isDryRun, protection }: Job,
  wanted: readonly (Omit<BackedUpFolder, 'uidValidity' | 'protection'> & ReturnType<RestoreProtection['of']>)[],
  live: LiveMailbox,
): Promise<string[]> {
  // Sorted, so that a parent is created with its own attributes before a subfolder creates it without them.
  const all = wanted.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const existing = new Set(['inbox', ...live.folders.map(({ name }) => foldedName(name))]);
  if (isDryRun) return all.map(({ name }) => name).filter((name) => !existing.has(foldedName(name)));
  const created: string[] = [];
  for (let at = 0; at < all.length; at += foldersPerCallMax) {
    const folders = all.slice(at, at + foldersPerCallMax);
    const outcomes = await sendWithRetries(cli, async () =>
      protection.plain(await cli.node.call(mailboxRestoreFolders, { address, folders })),
    );
    for (const [i, outcome] of outcomes.entries()) {
      const { name } = folders[i]!;
      if (outcome === 'added') created.push(name);
      else if (outcome !== 'present') report.count(outcome, name, 0, `folder ${name}`);
    }
  }
  return created;
}

async function restoreMessages(job: Job, missing: readonly BackedUpMessage[], showsProgress: boolean): Promise<void> {
  const { cli, reader, account, report } = job;
  if (job.isDryRun) {
    for (const { folderId, sizeBytes } of missing) report.count('added', job.destination(folderId), sizeBytes, '');
    return;
  }
  const progress = startProgress(cli.io, cli.clock, 'messages', showsProgress);
  let batch: StoredMessage[] = [];
  let [batchBytes, done] = [0, 0];
  const flush = async (): Promise<void> => {
    await sendBatch(job, batch);
    done += batch.length;
    progress.report(done, done / missing.length);
    [batch, batchBytes] = [[], 0];
  };
  const damaged = (damage: ObjectDamage): void => reportDamage(report, 'a part of the list of messages', damage);
  for await (const message of readMessages(reader, account.mailboxId, missing, damaged)) {
    batch.push(message);
    batchBytes += sizeOf(message.row);
    if (batch.length >= batchMessagesMax || batchBytes >= batchBytesMax) await flush();
  }
  if (batch.length > 0) await flush();
  progress.end();
}

/** Checks the objects of the entire mailbox, and returns the number of messages that got their body back. */
async function repairMessages(
  { cli, reader, account: { address }, report, isDryRun }: Job,
  showsProgress: boolean,
): Promise<number> {
  try {
    const { failures: damaged } = await runJob(cli, {
      job: 'verify',
      scopes: [address],
      expectedBytes: null,
      showsProgress,
    });
    const supply = async (_: string, bytes: Uint8Array): Promise<unknown> =>
      isDryRun || (await cli.node.upload(mailboxRepair, { address }, bytes));
    const repaired = await repairObjects(cli, { reader, damaged, showsProgress, supply });
    const problem = 'its object is missing or corrupt, and no backup at this target has an intact copy';
    for (const { code, affects } of damaged.filter((object) => !repaired.has(object)))
      report.failures.push(...affects.map((each) => ({ what: describeAffected(each), code, problem })));
    return [...repaired].flatMap(({ affects }) => affects).length;
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    // The missing messages are back by now, and the report must still show them.
    if (error.code === 'featureOff')
      cli.note('warning: Mail in object storage is not checked until every node is upgraded.');
    else
      report.failures.push({
        what: 'the check and repair of mail in object storage',
        code: error.code,
        problem: error.data.text,
      });
    return 0;
  }
}

async function sendBatch(job: Job, batch: readonly StoredMessage[]): Promise<void> {
  const { cli, reader, account, report } = job;
  const bodies = new Map<string, ReadBody>();
  for await (const body of reader.readBodies(new Set(batch.map(({ row }) => row.body.hash))))
    bodies.set(body.hash, body);
  const describe = ({ folderId, row }: StoredMessage): string =>
    `"${row.header.subject.slice(0, 80)}" of ${formatTime(row.internalDateMs)} in ${job.destination(folderId)}`;
  const sent: StoredMessage[] = [];
  const frames: Uint8Array[] = [];
  for (const message of batch) {
    const body = bodies.get(message.row.body.hash)!;
    if (body.bytes === null) {
      reportDamage(report, describe(message), body.damage);
      continue;
    }
    sent.push(message);
    frames.push(encodeFrameHead(headOf(job, message), body.bytes.byteLength), body.bytes);
  }
  if (sent.length === 0) return;
  const upload = Buffer.concat(frames);
  const outcomes = await sendWithRetries(cli, async () =>
    job.protection.plain(await cli.node.upload(mailboxRestore, { address: account.address }, upload)),
  );
  for (const [i, message] of sent.entries()) {
    report.count(outcomes[i]!, job.destination(message.folderId), sizeOf(message.row), describe(message));
  }
}

function headOf(job: Job, { folderId, uid, row }: StoredMessage): RestoreHead {
  const { emailId, threadId, mailId, flags, internalDateMs, address, reversePath } = row;
  return {
    folder: job.destination(folderId),
    fingerprint: hash('sha256', `restore ${emailId} ${folderId} ${uid} ${job.destination(folderId)}`, 'base64url'),
    prefix: Buffer.from(row.prefix).toString('base64'),
    emailId,
    threadId,
    mailId,
    flags,
    internalDateMs,
    address,
    reversePath,
    ...job.protection.of(folderId, emailId),
  };
}

function reportDamage(report: RecoveryReport, what: string, { object, problem }: ObjectDamage): void {
  report.failures.push({ what, code: 'backupDamaged', problem: `the backup is damaged (${object}: ${problem})` });
}
