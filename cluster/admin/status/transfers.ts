/**
 * The rate at which each node receives snapshots, and the time that it still needs, or why it has stalled.
 *
 * No node knows the size of a shard, so progress is measured in body references. Leaders have counted them for their snapshots, and
 * a receiver's cursor shows how many it has, because they are ordered by hash. Nothing is read from the store.
 */
import type { NodeId } from '../../../runtime/base/ids.ts';
import { formatSize } from '../../../runtime/base/sizes.ts';
import { formatDuration, formatPlural } from '../../../runtime/cli/units.ts';
import type { SnapshotTransfer } from '../../../runtime/node/cluster-port.ts';
import { referenceShareAt } from '../../replication/snapshot/snapshot-parts.ts';
import type { GroupStatus } from '../../replication/status.ts';
import type { ClusterParts } from '../cluster-parts.ts';
import type { ClusterFacts } from './facts.ts';
import { nodeProblem, type Problem } from './problem.ts';
import type { TransferReport } from './report.ts';

type TransferFacts = Pick<ClusterFacts, 'report' | 'shards' | 'connectivity'>;
type Stall = NonNullable<SnapshotTransfer['stalledBy']>;

/** Longer than a failover. */
const explainedStallMs = 5_000;
/** Several times the longest wait before a request is repeated. */
const unexplainedStallMs = 60_000;
const notBegun: TransferReport = {
  bytesPerSecond: 0,
  referencesPerSecond: 0,
  installing: [],
  owed: [],
  bytesPerReference: 0,
};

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
  const idle = installing.length === 0 && bytesPerSecond === 0 ? {} : { idleMs: Math.round(parts.copying.idleMs) };
  return { bytesPerSecond, referencesPerSecond, installing, owed, bytesPerReference, ...idle };
}

export function transfersOf(facts: TransferFacts): SnapshotTransfer[] {
  const { surveys = [] } = facts.report;
  const reports = surveys.flatMap(({ health }) => health?.transfer ?? []);
  return surveys.flatMap(({ node, health }): SnapshotTransfer[] => {
    const { bytesPerSecond, referencesPerSecond, installing, idleMs } = health?.transfer ?? notBegun;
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

    const shardsLeft = seconds.size;
    const cause = obstacleOf(node, [...seconds.keys()], facts);
    // The idle time is missing on an older node, and before the first snapshot. A node may also just wait for its turn.
    const silentMs = idleMs ?? (bytesPerSecond === 0 && referencesPerSecond === 0 ? Infinity : 0);
    const isOverdue = installing.length > 0 && (idleMs ?? 0) >= unexplainedStallMs;
    const isStalled = cause === null ? isOverdue : silentMs >= explainedStallMs;
    if (isStalled) return [{ node, shardsLeft, bytesPerSecond: 0, secondsLeft: null, stalledBy: cause ?? 'unknown' }];
    if (health?.transfer === undefined) return [];

    // 0 means that only rows are left, and no node knows their size.
    const known = [...seconds.values()].filter(Number.isFinite);
    const total = (known.reduce((sum, each) => sum + each, 0) / known.length) * shardsLeft;
    const secondsLeft = total > 0 ? Math.ceil(total) : null;
    return [{ node, shardsLeft, bytesPerSecond: Math.round(bytesPerSecond), secondsLeft, stalledBy: null }];
  });
}

function obstacleOf(
  node: NodeId,
  waiting: readonly number[],
  { report, shards, connectivity }: TransferFacts,
): Stall | null {
  const problems = report.surveys?.find((each) => each.node === node)?.health?.problems ?? [];
  if (problems.some(({ code }) => code === 'lowSpace' || code === 'diskFull')) return 'lowSpace';

  const leaders = shards.filter(({ shard }) => waiting.includes(shard)).map(({ leader }) => leader);
  if (leaders.length === 0 || leaders.some((leader) => leader !== null && !connectivity.isCut(leader, node)))
    return null;
  return leaders.includes(null) ? 'noLeader' : 'linkDown';
}

function stallOf(node: string, stall: Stall): { readonly why: string; readonly fix: string } {
  switch (stall) {
    case 'lowSpace':
      return { why: `${node} is low on disk space`, fix: `free up space on ${node}, or enlarge its disk` };
    case 'linkDown':
      return { why: `${node} has no link to the sending node`, fix: 'restore that link' };
    case 'noLeader':
      return { why: 'the shards have no leader to send them', fix: 'restore the quorum of those shards' };
    case 'unknown':
      return {
        why: 'nothing has arrived for a minute or more',
        fix: `check the logs and the disks of ${node} and the leaders`,
      };
  }
}

export function transferLines(facts: TransferFacts): string[] {
  return transfersOf(facts).map(({ node, shardsLeft, bytesPerSecond, secondsLeft, stalledBy }) => {
    const shards = `${formatPlural(shardsLeft, 'shard')} to go`;
    if (stalledBy !== null) return `${node} receives nothing · ${shards} · stalled: ${stallOf(node, stalledBy).why}`;

    const left = secondsLeft === null ? 'time left unknown' : `about ${formatDuration(1_000 * secondsLeft)} left`;
    return `${node} receives ${formatSize(bytesPerSecond)}/s · ${shards} · ${left}`;
  });
}

export function transferProblems(facts: TransferFacts): Problem[] {
  return transfersOf(facts).flatMap(({ node, shardsLeft, stalledBy }) => {
    if (stalledBy === null) return [];
    const { why, fix } = stallOf(node, stalledBy);
    const text = `the transfer of ${formatPlural(shardsLeft, 'shard')} to ${node} has stalled: ${why}`;
    return [nodeProblem('transferStalled', node as NodeId, text, `${fix}; the transfer then continues by itself`)];
  });
}
