/** `ringpost promote`: most nodes are gone for good, and those that are left go on. */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import { clusterPromote, clusterReport } from '../endpoints.ts';
import { wholeNumber } from '../../../runtime/cli/input.ts';
import { isConfirmed } from '../../../runtime/cli/io.ts';
import { startProgress } from '../../../runtime/cli/progress.ts';
import { formatCount, formatPlural, formatTime, safeText } from '../../../runtime/cli/units.ts';
import { ordinalOf } from '../../mesh/generation.ts';
import { isLacking, type Kept, keptKinds } from '../quorum-recovery/holdings.ts';
import type { PromotedShard, PromotionPlan, PromotionUnderWay } from '../quorum-recovery/plan.ts';
import { promotionSlow } from './codes.ts';
import { factsOf } from '../status/facts.ts';
import { lookMs, pause } from './member-watch.ts';
import { rangesOf } from '../status/problems.ts';

/** Its logs are read, and all shards elect themselves. */
const servedMsMax = 120_000;
/** For so long after a promotion, the command is taken for a repetition of the one that ordered it. */
const repeatedMsMax = 3_600_000;

export const promoteRow: CliRow = {
  name: 'promote',
  permission: 'cluster.write',
  summary: 'Let the nodes that are left go on, where most are gone for good',
  details:
    'Unsafe by nature: what the others accepted without these nodes is lost, and they must never start again with their data. Start all ' +
    'nodes that are left, and run it on one. It says first, shard by shard, what is there and what may be missing, and is refused while ' +
    'every shard has a majority. Each goes on from its best copy, in a new generation of the cluster, which takes mail at once and lets ' +
    'new nodes join. If it is cut off, repeat it.',
  options: [
    { flags: '--dry-run', summary: 'only say what is here and what may be lost' },
    { flags: '--accept-loss <shards>', summary: 'go on although so many shards have no whole copy left' },
    { flags: '--yes', summary: 'do not ask; for scripts' },
  ],
  examples: ['ringpost promote --dry-run', 'ringpost promote --data /var/lib/ringpost'],
  needs: 'node',
  async run(cli, input) {
    const loss = input.option('accept-loss');
    const wish = loss === null ? {} : { lacking: wholeNumber('--accept-loss', loss, 0) };
    const plan = await cli.node.call(clusterPromote, { isDryRun: true, ...wish });
    if ('toGeneration' in plan) {
      if (input.flag('dry-run')) return cli.print(plan, () => `The promotion of ${namesOf(plan)} is under way.`);
      return finish(cli, plan);
    }
    const promotedMs = await justPromotedMs(cli, plan);
    if (promotedMs !== null) {
      const done = `The promotion of ${namesOf(plan)} was done at ${formatTime(promotedMs)}; nothing is changed now.`;
      if (input.flag('dry-run')) return cli.print({ ...plan, promotedMs }, () => done);
      cli.note(done);
      return finish(cli, { ...plan, toGeneration: plan.generation });
    }
    if (input.flag('dry-run')) return cli.print(plan, () => `${planScreen(plan)}\n${positionsOf(plan)}`);
    // Who is asked for that word is shown what it gives up.
    const isShown = plan.refusal === null || plan.refusal.text.includes('--accept-loss');
    if (isShown && !cli.isJson) await cli.io.out(`${planScreen({ ...plan, refusal: null })}\n`);
    if (plan.refusal !== null) throw new OperationError({ ...plan.refusal, transient: false });
    await requireConsent(cli, plan, input.flag('yes'));
    await cli.node.call(clusterPromote, { isDryRun: false, fellows: [...plan.fellows], ...wish });
    await finish(cli, { ...plan, toGeneration: plan.generation + 1 });
  },
};

const namesOf = ({ node, fellows }: Pick<PromotionPlan, 'node' | 'fellows'>): string =>
  safeText([node, ...fellows].join(', '));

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

async function finish(cli: Cli, promotion: PromotionUnderWay): Promise<void> {
  const who = `${namesOf(promotion)} ${promotion.fellows.length === 0 ? 'goes on alone' : 'go on together'}`;
  await cli.print(await untilServed(cli, promotion), ({ generation, shards }) => {
    return [
      `${who}, as generation ${ordinalOf(generation)} of the cluster: ${formatCount(shards)} shards served.`,
      'New nodes: ringpost token create here, ringpost join on the other machines, with empty data directories and new names.',
    ].join('\n');
  });
}

async function requireConsent({ io }: Cli, { node }: PromotionPlan, isGiven: boolean): Promise<void> {
  if (isGiven) return;
  if (!io.isInTerminal) throw wrongUsage('nobody is here to be asked: add --yes if the other nodes are gone for good');
  const question = `Are the others gone for good, and will never start again? Then type the name of this node (${node}):`;
  if (!(await isConfirmed(io, question, node))) throw wrongUsage('nothing was done');
}

interface Served {
  readonly generation: number;
  readonly shards: number;
}

/** The node begins anew meanwhile, and is not there for a moment. */
async function untilServed(cli: Cli, { toGeneration }: PromotionUnderWay): Promise<Served> {
  const { node, clock, io } = cli;
  const progress = startProgress(io, clock, 'shards served', false);
  const endMs = clock.monotonicMs() + servedMsMax;
  while (clock.monotonicMs() < endMs) {
    await pause(cli, lookMs);
    try {
      const report = await node.call(clusterReport, {});
      const { generation, shardCount } = report;
      const served = generation < toGeneration ? 0 : factsOf(report).sum.served;
      progress.report(served, served / shardCount);
      if (served < shardCount) continue;
      progress.end();
      return { generation, shards: served };
    } catch (error) {
      // Not there yet, or not any more.
      if (!(error instanceof OperationError)) throw error;
    }
  }
  progress.end();
  throw promotionSlow();
}

const keptWords = {
  all: 'have all that was accepted',
  led: 'were led here last, and lack only what the others may have accepted since without this node',
  newest: 'may lack the newest: what the others accepted before this node had it, or without it',
  older: 'have no whole copy left, and would go on from an older state',
  none: 'have no whole copy left, and would begin EMPTY',
} as const;

const keptWordsOfSeveral = {
  ...keptWords,
  led: 'were led by one of these nodes last, and lack only what the others may have accepted since without them',
  newest: 'may lack the newest: what the others accepted before these nodes had it, or without them',
} as const;

const risksOfSeveral = [
  'Only the best copy of each shard is kept, on one disk until it is copied again: back up the data directories first.',
  'Where that copy is behind, mail that has gone out already may go out again.',
];

const risksOfLoss = [
  'Mail for a domain, address or mailbox that is lost is refused for good (5xx); lost settings are back at their defaults.',
  'Cure: keep senders from port 25 until you have repeated every ringpost set, domain add, account add and address add.',
  'Remove no account for that: account add finds the mail that is left, unless both its domain and its address are lost.',
];

/** Positions by shard are many; those that are alike stand in one line, and `--json` has each. */
export function planScreen(plan: PromotionPlan): string {
  const { fellows, generation, others, shards, refusal } = plan;
  const [how, words] = fellows.length === 0 ? ['alone', keptWords] : ['together', keptWordsOfSeveral];
  const givenUp = others.map(({ id, isWitness, lostMs }) => {
    const since = lostMs === null ? 'not heard since this node started' : `dead since ${formatTime(lostMs)}`;
    return `  ${id}  ${since}${isWitness ? ' (witness)' : ''}`;
  });
  return [
    `${namesOf(plan)} would go on ${how}, as generation ${ordinalOf(generation) + 1} of the cluster. Given up for ever:`,
    ...givenUp,
    ...keptKinds.flatMap((kept) =>
      linesOf(
        shards.filter((shard) => shard.kept === kept),
        words,
      ),
    ),
    ...(fellows.length === 0 ? [] : risksOfSeveral),
    ...(shards.some(isLacking) ? risksOfLoss : []),
    ...(refusal === null ? [] : ['', `! it is refused: ${refusal.text}`]),
  ]
    .map((line) => safeText(line))
    .join('\n');
}

function linesOf(alike: readonly PromotedShard[], words: Readonly<Record<Kept, string>>): string[] {
  const [first] = alike;
  if (first === undefined) return [];
  const what = `${formatPlural(alike.length, 'shard')} ${words[first.kept]}`;
  if (first.kept === 'none') return [`${what}:`, `  ${alike.map(({ shard }) => shard).join(' ')}`];
  const newest = alike.reduce((best, shard) => (shard.newestMs > best.newestMs ? shard : best), first);
  const at = newest.newestMs === 0 ? '' : `; last change ${formatTime(newest.newestMs)}`;
  return [
    `${what} (${rangesOf(alike.map(({ shard }) => shard))})`,
    `  the furthest is shard ${newest.shard}, at entry ${newest.lastIndex} of term ${newest.lastTerm}${at}`,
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
  return ['', 'Shard: last entry/its term', ...lines.map((line) => `  ${line.trimEnd()}`)].join('\n');
}
