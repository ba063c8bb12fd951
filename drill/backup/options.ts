/** The command line of the backup drill. */
import { parseArgs } from 'node:util';
import { programPath } from '../harness/process-node.ts';

export interface BackupDrillOptions {
  /** Null for a temporary directory, or for the bucket of `minio`. */
  readonly to: string | null;
  readonly minio: boolean;
  readonly seed: number;
  readonly program: string;
  readonly json: boolean;
  readonly keep: boolean;
}

export const backupUsage = `With --backup it backs up three nodes under load, kills one during the backup, destroys all three, and restores the cluster.
Every message accepted before the backup began must be back once, with its UID and flags. It also accepts --seed, --program,
--json and --keep.

  --to TARGET      an empty directory or s3://bucket/prefix (default: a temporary directory); S3 is configured by
                   AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  --minio          start a temporary MinIO server as the target; needs minio on the PATH, or its path in MINIO`;

/** @throws {TypeError} that says what is wrong with the words */
export function parseBackupOptions(words: readonly string[], drawnSeed: number): BackupDrillOptions {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const options = { backup: flag, to: text, minio: flag, seed: text, program: text, json: flag, keep: flag };
  const { values } = parseArgs({ args: [...words], options });
  const {
    to = null,
    minio = false,
    seed = String(drawnSeed),
    program = programPath,
    json = false,
    keep = false,
  } = values;
  if (minio && to !== null) throw new TypeError('--minio cannot be combined with --to.');
  if (!/^\d{1,9}$/.test(seed)) throw new TypeError(`--seed must be an integer of at least 0, not "${seed}".`);
  return { to, minio, seed: Number(seed), program, json, keep };
}
