/** `ringpost promote`: recovery from permanent loss of quorum. Shows the plan, asks for confirmation and waits for the result. */
import { isStandalone, joinByOptions } from '../../../runtime/base/embedding.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import { clusterPromote, clusterReport } from '../endpoints.ts';
import { wholeNumber } from '../../../runtime/cli/input.ts';
import { confirm } from '../../../runtime/cli/io.ts';
import { startProgress } from '../../../runtime/cli/progress.ts';
import { formatCount, formatPlural, formatTime, safeText } from '../../../runtime/cli/units.ts';
import type { ClusterMap } from '../../membership/metadata/protocol.ts';
import { storingRegions } from '../../membership/metadata/regions.ts';
import { ordinalOf } from '../../mesh/generation.ts';
import { isLacking, type Kept, keptKinds } from '../quorum-recovery/holdings.ts';
import type { PromotedShard, PromotionPlan, PromotionUnderWay } from '../quorum-recovery/plan.ts';
import { promotionSlow } from './codes.ts';
import { factsOf } from '../status/facts.ts';
import { lookMs } from './member-watch.ts';
import { rangesOf } from '../status/format.ts';

/** Its logs are read, and all shards elect themselves. */
const servedMsMax = 120_000;
/** For so long after a promotion, the command is taken for a repetition of the one that ordered it. */
const repeatedMsMax = 3_600_000;

/** What a promotion means for the data of the application. The plan shows these lines. */
export interface PromotionRisks {
  /** Shown if several nodes survive, after the sentence that only the best replica is kept. */
  readonly ofSeveral: readonly string[];
  /** Says what the loss of the latest writes means. */
  readonly ofLag?: readonly string[];
  /** Shown if a shard has no complete replica. */
  readonly ofLoss: readonly string[];
}

const actorRisks: PromotionRisks = {
  ofSeveral: ['If that replica is behind, acknowledged commands are lost, and timers that have fired may fire again.'],
  ofLoss: [
    'The actors of those shards lose their newer rows, timers and notices, and may disagree with the actors of other shards.',
  ],
};

export const promoteRow = (risks = actorRisks): CliRow => ({
  name: 'promote',
  permission: 'cluster.write',
  summary: 'Recover from permanent loss of quorum (may lose data)',
  details:
    'Data that only the lost nodes stored is lost, and those nodes must never start again with their data. Start all surviving nodes ' +
    'and run this on one of them. It first shows, per shard, what remains and what may be missing. It is refused while every shard ' +
    'has a quorum. Each shard continues from its best replica in a new generation of the cluster, which accepts changes and new nodes ' +
    'at once. Surviving standby nodes become voters, and the command reports their recovery point. If the command is interrupted, ' +
    'run it again.',
  options: [
    { flags: '--dry-run', summary: 'show what remains and what may be lost without changing anything' },
    { flags: '--accept-loss <shards>', summary: 'proceed although exactly this many shards have no complete replica' },
    { flags: '--yes', summary: 'do not ask for confirmation' },
  ],
  examples: ['ringpost promote --dry-run', 'ringpost promote --data /var/lib/ringpost'],
  needs: 'node',
  async run(cli, input) {
    const loss = input.option('accept-loss');
    const wish = loss === null ? {} : { lacking: wholeNumber('--accept-loss', loss, 0) };
    const plan = await cli.node.call(clusterPromote, { isDryRun: true, ...wish });
    if ('toGeneration' in plan) {
      if (input.flag('dry-run')) return cli.print(plan, () => `The promotion of ${namesOf(plan)} is in progress.`);
      return finish(cli, plan);
    }
    const promotedMs = await justPromotedMs(cli, plan);
    if (promotedMs !== null) {
      const done = `The promotion of ${namesOf(plan)} finished at ${formatTime(promotedMs)}. Nothing was changed.`;
      if (input.flag('dry-run')) return cli.print({ ...plan, promotedMs }, () => done);
      cli.note(done);
      return finish(cli, { ...plan, toGeneration: plan.generation });
    }
    if (input.flag('dry-run')) return cli.print(plan, () => `${planScreen(plan, risks)}\n${positionsOf(plan)}`);
    const isShown = plan.refusal === null || isRefusedOverLoss(plan, wish.lacking ?? 0);
    if (isShown && !cli.isJson) await cli.io.out(`${cli.advice(planScreen({ ...plan, refusal: null }, risks))}\n`);
    if (plan.refusal !== null) throw new OperationError({ ...plan.refusal, transient: false });
    await requireConsent(cli, plan, input.flag('yes'));
    const ordered = await cli.node.call(clusterPromote, { isDryRun: false, fellows: [...plan.fellows], ...wish });
    const { recoveryPointMs } = 'toGeneration' in ordered ? plan : ordered;
    await finish(cli, { ...plan, toGeneration: plan.generation + 1 }, recoveryPointMs);
  },
});

const namesOf = ({ node, fellows }: Pick<PromotionPlan, 'node' | 'fellows'>): string =>
  safeText([node, ...fellows].join(', '));

/** True if the refusal is about --accept-loss. The operator needs to see the plan to decide on that. */
function isRefusedOverLoss({ refusalReason, shards }: PromotionPlan, accepted: number): boolean {
  // Nodes of the first release send no reason.
  if (refusalReason === undefined) return shards.filter(isLacking).length !== accepted;
  return refusalReason === 'lossNotAccepted' || refusalReason === 'noLoss';
}

/** When the promotion ended that the operator seems to repeat. Null: there was none of late, or the cluster has changed since. */
async function justPromotedMs({ node }: Cli, { refusal, others, shards }: PromotionPlan): Promise<number | null> {
  // Where a node or a shard is missing again, a new promotion is meant, and "done" would be a lie.
  if (refusal === null || others.length > 0 || shards.some(isLacking)) return null;
  const { map, nowMs } = await node.call(clusterReport, {});
  if (map?.promotedMs === undefined) return null;
  const { nodes, promotedMs } = map;
  const hasGrown = nodes.some(({ admittedMs }) => admittedMs > promotedMs);
  return hasGrown || nowMs - promotedMs > repeatedMsMax ? null : promotedMs;
}

async function finish(cli: Cli, promotion: PromotionUnderWay, recoveryPointMs?: number | null): Promise<void> {
  const who = `${namesOf(promotion)} ${promotion.fellows.length === 0 ? 'now runs alone' : 'now run'}`;
  const point = recoveryPointMs === undefined ? {} : { recoveryPointMs };
  const { map, ...served } = await untilServed(cli, promotion);
  await cli.print({ ...served, ...point }, ({ generation, shards }) => {
    return [
      `${who} as generation ${ordinalOf(generation)} of the cluster. ${formatCount(shards)} shards are served.`,
      ...recoveryPointLines(recoveryPointMs),
      isStandalone()
        ? 'To add nodes, run "ringpost token create" here and "ringpost join" on each machine, with an empty data directory and a new name.'
        : `To add nodes, run "ringpost token create" here. On each machine, ${joinByOptions}, with an empty data directory and a new name.`,
    ].join('\n');
  });
  if (map?.durability === 'regions' && storingRegions(map).length < 2) {
    cli.note(
      'Changes are still refused, because copies.durability is regions and only one region stores data. ' +
        'Run "ringpost set copies.durability majority", or add a node in a second region.',
    );
  }
}

function recoveryPointLines(recoveryPointMs: number | null | undefined): string[] {
  if (recoveryPointMs === undefined) return [];
  if (recoveryPointMs === null) return ['Recovery point: unknown. The standby nodes have not confirmed every shard.'];
  return [`Recovery point: ${formatTime(recoveryPointMs)}. Everything acknowledged before that time is kept.`];
}

async function requireConsent({ io }: Cli, { node }: PromotionPlan, isGiven: boolean): Promise<void> {
  if (isGiven) return;
  if (!io.isInTerminal)
    throw wrongUsage(
      'Cannot ask for confirmation without a terminal. Add --yes if the other nodes are permanently lost.',
    );
  const question = `To confirm that the other nodes are permanently lost and will never start again, type the name of this node (${node}):`;
  if (!(await confirm(io, { question, word: node, withoutTerminal: 'refuse' })))
    throw wrongUsage('The promotion was not confirmed. Nothing was changed.');
}

interface Served {
  readonly generation: number;
  readonly shards: number;
  readonly map: ClusterMap | null;
}

/** The node restarts during the promotion, so it is briefly unreachable. */
async function untilServed(cli: Cli, { toGeneration }: PromotionUnderWay): Promise<Served> {
  const { node, clock, io } = cli;
  const progress = startProgress(io, clock, 'shards served', false);
  const endMs = clock.monotonicMs() + servedMsMax;
  while (clock.monotonicMs() < endMs) {
    await sleep(cli.clock, lookMs);
    try {
      const report = await node.call(clusterReport, {});
      const { generation, shardCount } = report;
      const served = generation < toGeneration ? 0 : factsOf(report).sum.served;
      progress.report(served, served / shardCount);
      if (served < shardCount) continue;
      progress.end();
      return { generation, shards: served, map: report.map };
    } catch (error) {
      // Not there yet, or not any more.
      if (!(error instanceof OperationError)) throw error;
    }
  }
  progress.end();
  throw promotionSlow();
}

const keptWords: Readonly<Record<Kept, string>> = {
  all: 'complete',
  led: 'last led by a surviving node; only changes made later by the lost nodes can be missing',
  newest: 'may be missing the newest changes, which only the lost nodes had',
  older: 'no complete replica; would continue from an older state',
  none: 'no usable replica; would start EMPTY',
};

const oneReplicaKept =
  'Only the best replica of each shard is kept, on one disk until it is replicated again. Back up the data directories first.';

/** Positions by shard are many; those that are alike stand in one line, and `--json` has each. */
export function planScreen(plan: PromotionPlan, risks = actorRisks): string {
  const { fellows, generation, others, shards, refusal, standbys = [] } = plan;
  const how = fellows.length === 0 ? 'alone' : 'together';
  const removed = others.map(({ id, isWitness, lostMs, isRunning }) => {
    if (isRunning === true)
      return `  ${id}  STILL RUNNING: restore the link to it instead (see "ringpost cluster status")`;
    const since = lostMs === null ? 'not seen since this node started' : `down since ${formatTime(lostMs)}`;
    return `  ${id}  ${since}${isWitness ? ' (witness)' : ''}`;
  });
  return [
    `${namesOf(plan)} would continue ${how} as generation ${ordinalOf(generation) + 1} of the cluster. These nodes would be removed permanently:`,
    ...removed,
    ...keptKinds.flatMap((kept) => linesOf(shards.filter((shard) => shard.kept === kept))),
    ...(standbys.length === 0 ? [] : [`These standby nodes would become voters: ${standbys.join(', ')}`]),
    ...recoveryPointLines(plan.recoveryPointMs),
    ...(fellows.length === 0 ? [] : [oneReplicaKept, ...risks.ofSeveral]),
    ...(risks.ofLag ?? []),
    ...(shards.some(isLacking) ? risks.ofLoss : []),
    ...(refusal === null ? [] : ['', `! The promotion would be refused: ${refusal.text}`]),
  ]
    .map((line) => safeText(line))
    .join('\n');
}

function linesOf(alike: readonly PromotedShard[]): string[] {
  const [first] = alike;
  if (first === undefined) return [];
  const what = `${formatPlural(alike.length, 'shard')}: ${keptWords[first.kept]}`;
  if (first.kept === 'none') return [`${what}:`, `  ${alike.map(({ shard }) => shard).join(' ')}`];
  const newest = alike.reduce((best, shard) => (shard.newestMs > best.newestMs ? shard : best), first);
  const at = newest.newestMs === 0 ? '' : `; last change ${formatTime(newest.newestMs)}`;
  return [
    `${what} (${rangesOf(alike.map(({ shard }) => shard))})`,
    `  most recently changed: shard ${newest.shard}, entry ${newest.lastIndex} of term ${newest.lastTerm}${at}`,
  ];
}

const positionsInLine = 8;

/** `shard: last entry/its term`, eight in a line. */
function positionsOf({ shards, fellows }: PromotionPlan): string {
  const cells = shards.map(({ shard, node, lastIndex, lastTerm, kept }) => {
    if (kept === 'none') return `${shard}: -`;
    return `${shard}: ${lastIndex}/${lastTerm}${fellows.length === 0 ? '' : ` ${safeText(node)}`}`;
  });
  const width = cells.reduce((widest, { length }) => Math.max(widest, length), 0);
  const lines = Array.from({ length: Math.ceil(cells.length / positionsInLine) }, (_, line) =>
    cells
      .slice(line * positionsInLine, (line + 1) * positionsInLine)
      .map((cell) => cell.padEnd(width))
      .join('  '),
  );
  return [
    '',
    'Last log position of each shard (shard: index/term)',
    ...lines.map((line) => `  ${line.trimEnd()}`),
  ].join('\n');
}
