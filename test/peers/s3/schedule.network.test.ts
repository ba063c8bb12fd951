/** The backup schedule on three real nodes, with a real S3 server. Run it with `npm run test:s3`. */
// Tier: long
import { deepEqual, doesNotMatch, equal, match, notEqual } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startMinio } from '../../../drill/harness/minio.ts';
import type { ClusterNode } from '../../../drill/harness/process-cluster-node.ts';
import { startCluster } from '../../../drill/harness/process-cluster.ts';
import { processTree } from '../../../drill/harness/processes.ts';
import { until } from '../../../drill/harness/wait.ts';
import { formatKeyFile, generateKey } from '../../../runtime/backup/repository/key-file.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import type { BackupOverview } from '../../../runtime/node/backup-port.ts';
import { ann, atEnd, fewShards, tempDir } from '../../support/process-place.ts';

function isJob(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('scheduled-job');
  } catch {
    return false;
  }
}

const jobsOf = (node: ClusterNode): number[] => (node.isRunning ? processTree(node.life.pid).filter(isJob) : []);

const overviewAt = async (node: ClusterNode): Promise<BackupOverview | null> =>
  (await node.report())?.backup?.summary ?? null;

const waitFor = (what: string, isTrue: () => boolean | Promise<boolean>): Promise<number> =>
  until(what, isTrue, 240_000, 250);

void test('the schedule reports a failure, recovers, and survives the loss of the node that runs it', async (t) => {
  const directory = tempDir(t);
  const minio = await startMinio(join(directory, 'minio'));
  atEnd(t, () => minio.kill());
  const cluster = await startCluster({ nodes: 3, shards: fewShards, directory, proxies: false });
  atEnd(t, () => cluster.close());
  const first = cluster.node('n1');
  const set = (name: string, value: string): Promise<unknown> => first.ask(['set', `backup.${name}`, value]);

  const [mailFile, keyFile] = [join(directory, 'mail.mbox'), join(directory, 'backup.key')];
  const body = (): string => randomBytes(200_000).toString('base64').replaceAll(/.{76}/g, '$&\n');
  const messages = Array.from(
    { length: 10 },
    (_, index) => `From a@b Mon Jan  1 00:00:00 2024\nSubject: ${index}\n\n${body()}\n\n`,
  );
  writeFileSync(mailFile, messages.join(''));
  await first.ask(['domain', 'add', 'example.org']);
  await first.ask(['account', 'add', ann]);
  await first.ask(['mailbox', 'import', ann, mailFile]);
  writeFileSync(keyFile, formatKeyFile(generateKey(systemRandom)), { mode: 0o600 });
  deepEqual((await overviewAt(first))?.isScheduled, false);

  for (const [name, value] of Object.entries(minio.options)) await set(`s3.${name}`, value);
  doesNotMatch(JSON.stringify(await first.ask(['settings'])), /a\+secret/);
  await set('keyFile', keyFile);
  // Slow enough that the backup is still running when its node is killed.
  await set('rate', '10K');
  await set('target', 's3://missing/mail');
  await waitFor('the backup fails', async () => (await overviewAt(first))?.failures.length === 1);
  const failing = await cluster.node('n2').cli(['cluster', 'status', '--check']);
  match(failing.stdout.toString(), /the scheduled backup failed on n\d .*s3NoBucket/);
  equal(failing.status, 1);

  await set('target', `s3://${minio.bucket}/mail`);
  await waitFor('the backup has run for a while', async () => ((await overviewAt(first))?.running?.ageMs ?? 0) > 8_000);
  await set('rate', 'none');
  const victim = cluster.node((await overviewAt(first))!.running!.node);
  const [job] = jobsOf(victim);
  deepEqual(cluster.nodes.flatMap(jobsOf), [job]);
  equal(getPriority(job), Math.max(10, getPriority()));
  await victim.kill();
  t.diagnostic(
    `the job of the killed node ended after ${Math.round(await waitFor('the job ends', () => !isJob(job!)))} ms`,
  );

  const survivor = cluster.nodes.find((node) => node !== victim)!;
  const tookMs = await waitFor('another node makes the backup', async () =>
    Boolean((await overviewAt(survivor))?.lastBackup),
  );
  t.diagnostic(`the backup was complete ${Math.round(tookMs)} ms later`);
  // Pruning starts a moment after the verification, and the line names a running job instead of the next backup.
  await waitFor('status shows the verification and the next backup', async () =>
    /backup +last .* ago · verified .* ago · next in 23 h/.test((await survivor.cli(['status'])).stdout.toString()),
  );
  const { backup, problems } = await survivor.ask<{ backup: BackupOverview; problems: { code: string }[] }>(['status']);
  deepEqual(
    problems.filter(({ code }) => code.startsWith('backup')),
    [],
  );
  notEqual(backup.lastBackup?.id, '');
  equal(backup.lastVerify?.id, backup.lastBackup?.id);
  const metrics = await (await fetch(`http://127.0.0.1:${survivor.httpPort}/metrics`)).text();
  match(metrics, /^ringpost_backup_verify_age_seconds\S* \d/m);

  await survivor.ask(['set', 'backup.rate', '10K']);
  await survivor.ask(['set', 'backup.node', survivor.id]);
  await survivor.ask(['set', 'backup.target', join(directory, 'target')]);
  await waitFor(
    'the chosen node runs a backup',
    async () => ((await overviewAt(survivor))?.running?.ageMs ?? 0) > 4_000,
  );
  const running = jobsOf(survivor);
  const stoppingMs = performance.now();
  equal((await survivor.terminate()).code, 0);
  t.diagnostic(`the node and its job stopped in ${Math.round(performance.now() - stoppingMs)} ms`);
  deepEqual(running.map(isJob), [false]);
});
