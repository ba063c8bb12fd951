/** Exports from real nodes that lose a member or their bucket, read by other programs. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { addAccount } from '../../../drill/harness/process-mailboxes.ts';
import type { RingpostNode } from '../../../drill/harness/process-node.ts';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { until } from '../../../drill/harness/wait.ts';
import { AdminClient } from '../../../runtime/cli/admin-client.ts';
import { say } from '../../actors/admin/admin-world.ts';
import { allEndpoints } from '../../support/endpoints.ts';
import { FakeS3 } from '../../support/fake-s3.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { atEnd, nodeFor, tempDir } from '../../support/process-place.ts';
import { sharedCluster } from './cluster.ts';

const python = (script: string, path: string): string =>
  execFileSync('python3', ['-c', `import sys, glob, mailbox, zipfile\n${script}`, path], { encoding: 'utf8' }).trim();

const checkSums = (cwd: string): unknown => execFileSync('sha256sum', ['--check', '--strict', 'SHA256SUMS'], { cwd });

async function run(node: RingpostNode, ...words: string[]): Promise<string> {
  const { status, err, text } = await say([...words, '--data', node.spec.dataDir]);
  assert.equal(status, 0, err);
  return text;
}

async function fill(node: RingpostNode, directory: string, address: string, texts: readonly string[]): Promise<void> {
  const entries = texts.map((text) => `From a@b Thu Jan  1 00:00:00 2015\nSubject: test\n\n>From ${text}\n\n`);
  writeFileSync(join(directory, 'in.mbox'), entries.join(''));
  await addAccount(node, address);
  await run(node, 'mailbox', 'import', address, join(directory, 'in.mbox'));
}

void test('an export is complete across a failover', requiresTool('python3'), async (t) => {
  const directory = tempDir(t);
  const cluster = await sharedCluster('export.example');
  const node = cluster.node('n1').life;
  for (const name of ['u1', 'u2', 'u3', 'u4', 'u5', 'u6']) {
    const texts = Array.from({ length: 50 }, (_, at) => `${name} ${at} walrus`);
    await fill(node, directory, `${name}@export.example`, texts);
  }
  await cluster.waitSettled();

  const path = join(directory, 'case');
  const exporting = run(node, 'ediscovery', 'export', path, 'walrus', '--domain', 'export.example', '--format', 'mbox');
  await cluster.node('n2').life.kill();
  assert.match(await exporting, /^Wrote 300 messages .* from 6 mailboxes/);
  checkSums(path);
  assert.equal(python("print(sum(len(mailbox.mbox(f)) for f in glob.glob(sys.argv[1] + '/mail/*')))", path), '300');

  const client = new AdminClient(node.spec.dataDir);
  atEnd(t, () => client.close());
  const download = allEndpoints.find(({ name }) => name === 'ediscovery-download') as Parameters<
    AdminClient['download']
  >[0];
  writeFileSync(
    `${path}.zip`,
    Buffer.concat(await Array.fromAsync(client.download(download, { domains: ['export.example'] }))),
  );
  const unzip = "z = zipfile.ZipFile(sys.argv[1] + '.zip'); z.extractall(sys.argv[1] + '-zip')";
  assert.equal(python(`${unzip}; print(len(z.namelist()), z.comment.decode())`, path), '303 export: complete');
  checkSums(`${path}-zip`);
});

void test('an export reads from object storage, and fails while that is down', onlyInLongRun, async (t) => {
  const [directory, node, bucket] = [tempDir(t), await nodeFor(t), await FakeS3.start(t)];
  await fill(node, directory, 'bob@example.org', ['small', 'heron\n'.repeat(400)]);
  const access = { endpoint: bucket.endpoint, accessKeyId: 'id', secretAccessKey: 'secret' };
  const settings = { ...access, after: 'none', cacheBytes: '0', minBytes: '1K', url: 's3://bucket/tier' };
  for (const [name, value] of Object.entries(settings))
    await node.admin('settings-set', { key: `objects.${name}`, value });
  const status = () => node.admin<{ totals: { objects: number } | null }>('objects-status');
  await until('the large body has moved', async () => (await status())?.totals?.objects === 1, 120_000, 200);
  await node.admin('store-compact-plan');
  assert.match(await run(node, 'ediscovery', 'export', join(directory, 'up')), /^Wrote 2 messages/);
  bucket.close();
  let attempts = 0;
  // The node may drop its copy of the body a little later.
  const isRefused = async (): Promise<boolean> => {
    const path = join(directory, `down${++attempts}`);
    const { status: exit, text, err } = await say(['ediscovery', 'export', path, '--data', node.spec.dataDir]);
    assert.match(text + err, exit === 0 ? /^Wrote 2 messages/ : /--resume[^]*objectStore/);
    assert.deepEqual([existsSync(path), existsSync(`${path}.incomplete`)], [exit === 0, exit !== 0]);
    return exit !== 0;
  };
  await until('the export fails', isRefused, 60_000, 1_000);
});
