/**
 * The backup job: locks the target, makes a cut, copies it, and writes the manifest.
 *
 * However it ends, it tries to end the cut and to free the lock. The packs that it finished stay at the target, so the next run
 * continues where this one stopped.
 */
import type { Clock } from '../base/clock.ts';
import { OperationError } from '../base/errors.ts';
import { sleep, backoffMs } from '../base/waiting.ts';
import { type CopyProgress, CutCopier } from './cut-copier.ts';
import { type RetryPolicy, retrying, Throttle } from './pacing.ts';
import type { BackupSummary, BackupWriter, Inventory, Repository } from './repository/protocol.ts';
import { type BackupRow, type BackupSource, type ClusterFacts, renewEveryMs } from './source.ts';

export interface BackupJob {
  readonly source: BackupSource;
  readonly repository: Pick<Repository, 'write'>;
  readonly inventoryOf: (rows: readonly BackupRow[]) => Inventory;
  readonly clock: Clock;
  readonly programVersion: string;
  /** The limit on what is read from the cluster. 0 for none. */
  readonly bytesPerSecond: number;
  /** Waits while another backup reads the cluster or the target is locked, instead of failing with `cutInUse` or `backupLocked`. */
  readonly waits?: boolean;
  readonly isScheduled?: boolean;
  /** Tells the cluster the ID of the backup, and returns whether it has recorded it. */
  readonly record?: (id: string) => Promise<boolean>;
  /** Stops the job, which then throws the reason. */
  readonly signal: AbortSignal;
  onProgress(progress: CopyProgress): void;
  onEvent(event: BackupEvent): void;
}

export type BackupEvent =
  | { readonly kind: 'resuming'; readonly backupId: string }
  | { readonly kind: 'waiting'; readonly error: OperationError }
  | { readonly kind: 'retrying'; readonly error: OperationError }
  | { readonly kind: 'cutNotEnded'; readonly error: OperationError };

/** Long enough for a failover, or for a service manager to restart the node. */
export const retryTimeoutMs = 120_000;
/** A cut that cannot be ended expires, so the operator need not wait for it. */
const endTimeoutMs = 3_000;
const renewAgainMs = 2_000;
const waitMs = { first: 1_000, max: 60_000 };
/** A cluster has one cut at a time, so a target that hangs must not keep it from the backups to other targets. */
export const stalledAfterMs = 30 * 60_000;

/** A backup whose `omitted` is not empty exists, but lacks what the cluster could not supply. */
export async function createBackup(job: BackupJob): Promise<BackupSummary> {
  const retry: RetryPolicy = {
    clock: job.clock,
    signal: job.signal,
    timeoutMs: retryTimeoutMs,
    isRetryable,
    onRetry: (error) => job.onEvent({ kind: 'retrying', error }),
  };
  const cluster = await retrying(retry, () => job.source.facts());
  const writer = await whenFree(job, 'backupLocked', () => job.repository.write(cluster));
  try {
    if (writer.replaces !== null) job.onEvent({ kind: 'resuming', backupId: writer.replaces });
    const isRecorded = await job.record?.(writer.id);
    const { reading, ...copied } = await copyCut(job, cluster, writer, retry);
    const { programVersion, isScheduled } = job;
    // A new kind or row version may have turned on between the first reading and the cut.
    const latest = cluster.application === 'library' ? await retrying(retry, () => job.source.facts()) : cluster;
    return await writer.commit(
      {
        cluster: latest,
        programVersion,
        ...(isScheduled && { isScheduled }),
        ...(isRecorded && { isRecorded }),
        ...copied,
      },
      reading,
    );
  } catch (error) {
    // The first error names the cause. A lock that cannot be removed becomes stale and is taken over.
    await writer.abort().catch(() => undefined);
    throw error;
  }
}

/** A node that is not running may be restarting. */
const isRetryable = ({ code, transient }: OperationError): boolean => transient || code === 'notRunning';

async function copyCut(job: BackupJob, cluster: ClusterFacts, writer: BackupWriter, retry: RetryPolicy) {
  const { source, clock } = job;
  const cutId = writer.id;
  const finished = new AbortController();
  try {
    const startedMs = await beginCut(job, writer, retry);
    const cutMs = clock.nowMs();
    const throttle = new Throttle(clock, job.bytesPerSecond);
    void keepRenewed(job, cutId, throttle, finished.signal);
    const copied = await new CutCopier({
      source,
      writer,
      // Another version may count other topics in its inventory.
      earlier: writer.earlier?.programVersion === job.programVersion ? writer.earlier : null,
      cutId,
      shardCount: cluster.shardCount,
      throttle,
      retry,
      inventoryOf: job.inventoryOf,
      onProgress: (progress) => job.onProgress(progress),
    }).run();
    return { startedMs, cutMs, ...copied };
  } finally {
    finished.abort();
    await endCut(job, cutId);
  }
}

/** Returns the time before which everything is in the cut. */
function beginCut(job: BackupJob, { id, replaces }: BackupWriter, retry: RetryPolicy): Promise<number> {
  return whenFree(job, 'cutInUse', async () => {
    const startedMs = job.clock.nowMs();
    await retrying(retry, () => job.source.begin(id, replaces ?? undefined));
    return startedMs;
  });
}

async function whenFree<Result>(job: BackupJob, busyCode: string, attempt: () => Promise<Result>): Promise<Result> {
  for (let waits = 0; ; waits++) {
    try {
      return await attempt();
    } catch (error) {
      if (job.waits !== true || !(error instanceof OperationError) || error.code !== busyCode) throw error;
      if (waits === 0) job.onEvent({ kind: 'waiting', error });
    }
    await sleep(job.clock, backoffMs(waitMs.first, waits, waitMs.max), job.signal);
  }
}

/** Does not report failures: if the cut expires, the next read fails and names the cause. */
async function keepRenewed(
  { source, clock }: BackupJob,
  cutId: string,
  throttle: Throttle,
  finished: AbortSignal,
): Promise<void> {
  let delayMs = renewEveryMs / 2;
  while (!finished.aborted) {
    try {
      await sleep(clock, delayMs, finished);
      if (throttle.idleMs < stalledAfterMs) await source.renew(cutId);
      delayMs = renewEveryMs / 2;
    } catch {
      delayMs = renewAgainMs;
    }
  }
}

async function endCut(job: BackupJob, cutId: string): Promise<void> {
  // Not the signal of the job: an interrupted job ends its cut too.
  const { signal } = new AbortController();
  try {
    const policy = { clock: job.clock, signal, timeoutMs: endTimeoutMs, isRetryable, onRetry() {} };
    await retrying(policy, () => job.source.end(cutId));
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    job.onEvent({ kind: 'cutNotEnded', error });
  }
}
