/** The target of the backup drill, and the commands that use it. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { nodeProgram } from '../harness/child.ts';
import { startMinio } from '../harness/minio.ts';
import { expectDone, runCommand } from '../harness/process-command.ts';
import type { BackupDrillOptions } from './options.ts';

export interface DrillTarget {
  readonly location: string;
  /** The options that follow `--to` or `--from`, starting with the location. */
  readonly words: readonly string[];
  close(): Promise<void>;
}

export async function openDrillTarget(options: BackupDrillOptions, directory: string): Promise<DrillTarget> {
  const keyFile = join(directory, 'backup.key');
  expectDone(await runCommand(nodeProgram(), [options.program, 'backup', 'keygen', keyFile]), 'backup keygen');
  const key = ['--key-file', keyFile];
  if (!options.minio) {
    const to = options.to ?? join(directory, 'backups');
    // The commands run in the root of the package.
    const location = to.includes('://') ? to : resolve(process.env['INIT_CWD'] ?? '', to);
    return { location, words: [location, ...key], close: () => Promise.resolve() };
  }
  const minio = await startMinio(join(directory, 'minio'));
  const { endpoint, region, accessKey, secretKey } = minio.options;
  const credentials = join(directory, 'credentials');
  const profile = `[default]\naws_access_key_id = ${accessKey}\naws_secret_access_key = ${secretKey}\n`;
  writeFileSync(credentials, profile, { mode: 0o600 });
  const location = `s3://${minio.bucket}/drill`;
  const access = ['--s3-endpoint', endpoint, '--s3-region', region, '--s3-credentials-file', credentials];
  return { location, words: [location, ...key, ...access], close: () => minio.kill() };
}
