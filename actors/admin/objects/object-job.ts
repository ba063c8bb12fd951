/** Runs `objects verify` or `objects recall` over the shards, with progress. It waits out a failover or a short outage of the store. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { randomText } from '../../../runtime/base/ids.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { Cli } from '../../../runtime/cli/cli-row.ts';
import { startProgress } from '../../../runtime/cli/progress.ts';
import type { ObjectFailure, ObjectStepRequest } from '../../../runtime/node/objects-port.ts';
import { inParallel } from '../../../runtime/objects/tier/parts.ts';
import { recallStep, verifyStep } from './objects-admin.ts';

export interface JobOrder {
  readonly job: 'verify' | 'recall';
  readonly shards: readonly number[];
  readonly expectedBytes: number;
  readonly showsProgress: boolean;
}

export interface JobResult {
  /** The objects that were intact, and the size of their mail. */
  readonly objects: number;
  readonly bytes: number;
  readonly failures: readonly ObjectFailure[];
}

const shardsAtOnce = 2;
const retryDelaysMs = [250, 500, 1_000, 2_000, 4_000, 8_000];
/** These last until the operator acts, so waiting only delays the message. */
const lastingCodes = new Set([
  'objectStoreCredentials',
  'objectStoreNotConfigured',
  'objectStoreNoBucket',
  'objectStoreRefused',
  'notRunning',
]);

export async function withRetries<T>({ clock }: Cli, call: () => Promise<T>): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await call();
    } catch (error) {
      const delayMs = retryDelaysMs[retries];
      const mayPass = error instanceof OperationError && error.transient && !lastingCodes.has(error.code);
      if (!mayPass || delayMs === undefined) throw error;
      await sleep(clock, delayMs);
    }
  }
}

export async function runJob(cli: Cli, { job, shards, expectedBytes, showsProgress }: JobOrder): Promise<JobResult> {
  const run = randomText(cli.random, 16);
  const endpoint = job === 'verify' ? verifyStep : recallStep;
  const progress = startProgress(
    cli.io,
    cli.clock,
    job === 'verify' ? 'objects checked' : 'objects recalled',
    showsProgress,
  );
  const result = { objects: 0, bytes: 0, failures: [] as ObjectFailure[] };
  async function runShard(shard: number): Promise<void> {
    for (let after: string | null = null; ; ) {
      const request: Omit<ObjectStepRequest, 'job'> = { run, shard, after };
      const { step } = await withRetries(cli, () => cli.node.call(endpoint, request));
      // The node has waited for the step, so asking again at once is no busy loop.
      if (step === null) continue;
      result.objects += step.objects;
      result.bytes += step.bytes;
      result.failures.push(...step.failures);
      progress.report(result.objects, Math.min(1, result.bytes / Math.max(1, expectedBytes)));
      if (step.next === null) return;
      after = step.next;
    }
  }
  await inParallel(shards, shardsAtOnce, runShard).finally(() => progress.end());
  return result;
}
