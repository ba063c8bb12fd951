/** `ringpost objects status|verify|recall`. */
import { durationInSymbols } from '../../../runtime/base/durations.ts';
import { type OperationError, refused } from '../../../runtime/base/errors.ts';
import { formatSize } from '../../../runtime/base/sizes.ts';
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import type { Input } from '../../../runtime/cli/input.ts';
import { formatCount, formatPlural, safeText } from '../../../runtime/cli/units.ts';
import { settingsSet } from '../settings/settings.ts';
import type { JobResult } from './object-job.ts';
import { objectsShards, objectsStatus, recallStep, sumOf, totalsText, verifyStep } from './objects-admin.ts';

const progressOption = { flags: '--progress', summary: 'show progress even if standard error is not a terminal' };

const objectsDamaged = (count: number): OperationError =>
  refused('objectsDamaged', {
    problem: `${formatPlural(count, 'object is', 'objects are')} missing or corrupt, so the messages in them cannot be read.`,
    fix: 'put the objects back from an earlier version or a copy of the bucket, or restore the messages from a backup. Then run the command again.',
  });

export const objectsCli: readonly CliRow[] = [
  {
    name: 'objects status',
    permission: objectsStatus.permission,
    summary: objectsStatus.summary,
    details: 'The totals and the problems cover the cluster. The cache is that of this node.',
    examples: ['ringpost objects status', 'ringpost objects status --json'],
    needs: 'node',
    run: showStatus,
  },
  {
    name: 'objects verify',
    permission: verifyStep.permission,
    summary: 'Download every object and check it',
    details:
      'The leader of each shard downloads its objects, decrypts them and compares their hashes. The provider may charge for ' +
      'this traffic. Exits with status 1 if an object is missing or corrupt.',
    options: [progressOption],
    examples: ['ringpost objects verify'],
    needs: 'node',
    run: verify,
  },
  {
    name: 'objects recall',
    permission: recallStep.permission,
    summary: 'Bring all mail back from object storage to the local disks',
    details:
      'First sets objects.url to none, so that nothing is moved again. Every replica needs space for its share of the mail. ' +
      'If the command is interrupted, run it again. The objects are deleted after objects.grace.',
    options: [progressOption],
    examples: ['ringpost objects recall'],
    needs: 'node',
    run: recall,
  },
];

async function showStatus(cli: Cli): Promise<void> {
  await cli.print(await cli.node.call(objectsStatus, {}), (status) => {
    const { url, endpoint, minBytes, afterMs, graceMs, totals, cache, problems } = status;
    if (cache === null && totals?.objects === 0) return 'Object storage is off. Set objects.url to turn it on.';
    const when = afterMs === 0 ? 'at once' : `after ${durationInSymbols(afterMs ?? 0)}`;
    const facts = [
      ['store', url === null ? 'objects.url is not set, so nothing is moved' : safeText(url)],
      ['endpoint', endpoint ?? 'not set'],
      ...(url === null ? [] : [['moves', `messages of ${formatSize(minBytes ?? 0)} or more, ${when}`]]),
      ['stored', totalsText(totals)],
      ...(graceMs === null ? [] : [['grace', durationInSymbols(graceMs)]]),
      ...(cache === null
        ? []
        : [
            [
              'cache',
              `${formatSize(cache.bytes)} of ${formatSize(cache.bytesMax)} · ${formatPlural(cache.hits, 'hit')} · ${formatCount(cache.misses)} missed`,
            ],
          ]),
    ];
    return [
      `Object storage · ${problems.length === 0 ? 'no problems' : formatPlural(problems.length, 'problem')}`,
      ...facts.map(([name = '', value]) => `  ${name.padEnd(10)}${value}`),
      ...problems.flatMap(({ what, cure }) => ['', `! ${safeText(what)}`, `  fix: ${cure}`]),
    ].join('\n');
  });
}

async function verify(cli: Cli, input: Input): Promise<void> {
  const { runJob, withRetries } = await import('./object-job.ts');
  const { shards } = await withRetries(cli, () => cli.node.call(objectsShards, {}));
  const result = await runJob(cli, {
    job: 'verify',
    shards: shards.map(({ shard }) => shard),
    expectedBytes: sumOf(shards).bytes,
    showsProgress: input.flag('progress'),
  });
  await finish(cli, result, 'Verified');
}

async function recall(cli: Cli, input: Input): Promise<void> {
  const { runJob, withRetries } = await import('./object-job.ts');
  const { url, shardCount, shards } = await withRetries(cli, () => cli.node.call(objectsShards, {}));
  if (url !== null) {
    await cli.node.call(settingsSet, { key: 'objects.url', value: null });
    if (!cli.isJson) cli.note(`objects.url is now none (before: ${safeText(url)}), so no more mail is moved.`);
  }
  const result = await runJob(cli, {
    job: 'recall',
    // A shard without objects may be about to commit its first.
    shards: url === null && shards.length === 0 ? [] : Array.from({ length: shardCount }, (_, shard) => shard),
    expectedBytes: sumOf(shards).bytes,
    showsProgress: input.flag('progress'),
  });
  await finish(cli, result, 'Recalled');
}

async function finish(cli: Cli, result: JobResult, verb: string): Promise<void> {
  const { objects, bytes, failures } = result;
  await cli.print(result, () =>
    [
      ...failures.map(
        ({ code, name, sizeBytes }) =>
          `${code === 'objectMissing' ? 'Missing' : 'Corrupt'}: ${name} (${formatSize(sizeBytes)})`,
      ),
      `${verb} ${formatPlural(objects, 'object')} with ${formatSize(bytes)} of mail.`,
    ].join('\n'),
  );
  if (failures.length > 0) throw objectsDamaged(failures.length);
}
