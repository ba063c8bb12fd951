/**
 * The rate at which each node receives snapshots, and the time that it still needs.
 *
 * No node knows the size of a shard, so progress is measured in body references. Leaders have counted them for their snapshots, and
 * a receiver's cursor shows how many it has, because they are ordered by hash. Nothing is read from the store.
 */
import { formatSize } from '../../../runtime/base/sizes.ts';
import { formatDuration, formatPlural } from '../../../runtime/cli/units.ts';
import type { SnapshotTransfer } from '../../../runtime/node/cluster-port.ts';
import { referenceShareAt } from '../../replication/snapshot/snapshot-parts.ts';
import type { GroupStatus } from '../../replication/status.ts';
import type { ClusterParts } from '../cluster-parts.ts';
import type { ClusterReport, TransferReport } from './report.ts';

/** Returns undefined if this node neither receives nor owes a snapshot. */
export function transferReportOf(
  { host, desired }: Pick<ClusterParts, 'host' | 'desired'>,
  groups: readonly GroupStatus[],
): TransferReport | undefined {
  const { parts, store } = host.internals;
  const { counts } = parts.shardBodies;
  const installing = groups
    .filter(({ isInstalling }) => isInstalling)
    .map(({ shard }) => [shard, referenceShareAt(parts.groups[shard]!.mark.installing?.copiedTo ?? null)] as const);
  const owed = groups.flatMap(({ shard, role, leader, followers }) => {
    if (role !== 'leader' || desired === null) return [];
    const { voters, learners, witness } = desired.goal(shard);
    const complete = followers.filter(({ state, isInstalling }) => state !== 'snapshot' && !isInstalling);
    return [...voters, ...learners]
      .filter((node) => node !== leader && node !== witness && !complete.some((each) => each.node === node))
      .map((node) => [shard, node, counts === null ? null : (counts.get(shard) ?? 0)] as const);
  });
  const { bytesPerSecond, referencesPerSecond } = parts.copying.rates;
  if (installing.length === 0 && owed.length === 0 && bytesPerSecond === 0) return undefined;

  const { sizeBytes, reusableBytes } = store.stats();
  const references = [...(counts?.values() ?? [])].reduce((sum, count) => sum + count, 0);
  const bytesPerReference = (sizeBytes - reusableBytes) / Math.max(1, references);
  return { bytesPerSecond, referencesPerSecond, installing, owed, bytesPerReference };
}

export function transfersOf({ surveys = [] }: Pick<ClusterReport, 'surveys'>): SnapshotTransfer[] {
  const reports = surveys.flatMap(({ node, health }) =>
    health?.transfer === undefined ? [] : [{ ...health.transfer, node }],
  );
  return reports.flatMap(({ node, bytesPerSecond, referencesPerSecond, installing }) => {
    const shares = new Map(installing);
    // NaN stands for a shard whose leader has not reported a count.
    const seconds = new Map(installing.map(([shard]) => [shard, Number.NaN]));
    for (const { owed, bytesPerReference } of reports) {
      // The rows of a shard come before its references, and kept bodies bring no bytes, so either rate alone can be near 0.
      const rate = Math.max(referencesPerSecond, bytesPerSecond / bytesPerReference);
      for (const [shard, to, references] of owed) {
        if (to === node) seconds.set(shard, ((references ?? Number.NaN) * (1 - (shares.get(shard) ?? 0))) / rate);
      }
    }
    if (seconds.size === 0) return [];

    const known = [...seconds.values()].filter(Number.isFinite);
    const mean = known.reduce((sum, each) => sum + each, 0) / known.length;
    const secondsLeft = known.length === 0 ? null : Math.ceil(mean * seconds.size);
    return [{ node, shardsLeft: seconds.size, bytesPerSecond: Math.round(bytesPerSecond), secondsLeft }];
  });
}

export function transferLines(report: Pick<ClusterReport, 'surveys'>): string[] {
  return transfersOf(report).map(({ node, shardsLeft, bytesPerSecond, secondsLeft }) => {
    const left = secondsLeft === null ? 'time left unknown' : `about ${formatDuration(1_000 * secondsLeft)} left`;
    return `${node} receives ${formatSize(bytesPerSecond)}/s · ${formatPlural(shardsLeft, 'shard')} to go · ${left}`;
  });
}
