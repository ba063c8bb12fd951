/**
 * Polls the cluster report until a membership operation is done. The nodes do the work, so polling can be interrupted at any time.
 *
 *     order answered ─> report, again and again ─> what is left of it ─> 0: done
 *                                      └─ of a node that leaves: it goes away, and its directory says so
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { Cli } from '../../../runtime/cli/cli-row.ts';
import { startProgress } from '../../../runtime/cli/progress.ts';
import { safeText } from '../../../runtime/cli/units.ts';
import type { MemberAnswer, MemberOrder } from '../operations/orders.ts';
import { standbyStatusOf } from '../standby/standby-status.ts';
import type { ClusterReport } from '../status/report.ts';
import { transferProblems } from '../status/transfers.ts';
import { leaveUnfinished } from './codes.ts';
import { awayCodes } from './watch.ts';
import { type ClusterFacts, factsOf, isAtGoal, type ShardFact } from '../status/facts.ts';

export const lookMs = 300;
/** On a LAN, transfers and elections take under a second. An operation without progress for this long is stuck. */
const stuckMsMax = 5_000;
/** A report needs a round trip to the other nodes, so its duration tells how much longer to wait on slow links. */
const stuckReadsMax = 10;
/** From when the admin socket closes to the end of the process, which reports over the mesh that it has left. */
const goneMsMax = 45_000;

/** @returns what is left of it: more than 0 only of leaders that nobody takes, and of shards that wait for the dead behind `--force` */
export async function watchOrder(
  cli: Cli,
  order: MemberOrder,
  answer: MemberAnswer,
  read: () => Promise<ClusterReport>,
): Promise<number> {
  const isDrain = order.kind === 'drain';
  const progress = startProgress(cli.io, cli.clock, isDrain ? 'leaders moved' : 'shards done', false);
  let hopedMs = cli.clock.monotonicMs();
  let most = 0;
  let fewest = Number.POSITIVE_INFINITY;
  let slowestReadMs = 0;
  let isWaitExplained = false;
  const stalled = new Set<NodeId>();
  for (;;) {
    const askedMs = cli.clock.monotonicMs();
    const report = await readOrGone(cli, order, read);
    if (report === null) break;
    const facts = factsOf(report);
    const left = leftOf(order, answer, facts);
    most = Math.max(most, left ?? 0);
    if (left !== null) progress.report(most - left, most === 0 ? 1 : (most - left) / most);
    const nowMs = cli.clock.monotonicMs();
    slowestReadMs = Math.max(slowestReadMs, nowMs - askedMs);
    const isProgressing = isDrain ? left !== null && left < fewest : !isStuck(order, facts);
    if (isProgressing) hopedMs = nowMs;
    fewest = Math.min(fewest, left ?? fewest);
    const isOver = nowMs - hopedMs > stuckMsMax + stuckReadsMax * slowestReadMs;
    if (order.kind !== 'leave' && left !== null && (left === 0 || isOver)) {
      progress.end();
      return left;
    }
    const awaited = isDrain || isWaitExplained || left === null ? [] : awaitedNodes(facts);
    if (awaited.length > 0) {
      progress.end();
      cli.note(waitingNote(awaited));
      isWaitExplained = true;
    }
    for (const { nodes, text, cure } of isDrain ? [] : transferProblems(facts)) {
      if (stalled.has(nodes[0]!)) continue;
      stalled.add(nodes[0]!);
      progress.end();
      cli.note(safeText(`Warning: ${text}. Fix: ${cure}.`));
    }
    await sleep(cli.clock, lookMs);
  }
  progress.end();
  return 0;
}

/** Null: this node does not know yet what was ordered. */
function leftOf(order: MemberOrder, { node, mapVersion }: MemberAnswer, facts: ClusterFacts): number | null {
  const { report, members, sum } = facts;
  if (mapVersion !== null && (report.map?.version ?? 0) < mapVersion) return null;
  const own = members.find(({ id }) => id === node);
  if (order.kind === 'drain') return own?.leads ?? 0;
  if (order.kind === 'leave') return own?.replicas ?? 0;
  if (order.kind === 'standby' && order.isStandby) {
    const standby = standbyStatusOf(report).nodes.find(({ id }) => id === order.node);
    // A node that is down receives its shards when it returns. One that has not seen the new map yet reports nothing.
    if (standby?.alive === true) return sum.total - sum.atGoal + (standby.missingShards ?? 1);
  }
  return sum.total - sum.atGoal;
}

/** All that a forced removal has still to do is in shards that nobody leads, or that wait for a node that is dead. */
function isStuck(order: MemberOrder, { shards, members }: ClusterFacts): boolean {
  if (!('isForced' in order && order.isForced) || shards.every(({ isServed }) => isServed)) return false;
  return shards.every((shard) => isAtGoal(shard) || !shard.isServed || deadTargets(shard, members).length > 0);
}

/** Returns the nodes that should receive a replica of the shard, but are down. */
const deadTargets = ({ desired, voters }: ShardFact, members: ClusterFacts['members']): NodeId[] =>
  members
    .filter(({ id, alive }) => !alive && desired?.includes(id) === true && voters?.includes(id) === false)
    .map(({ id }) => id);

/** Returns the failed nodes that all remaining work waits for, or none while some shard can make progress. */
function awaitedNodes({ shards, members }: ClusterFacts): NodeId[] {
  const targets = shards.filter((shard) => !isAtGoal(shard)).map((shard) => deadTargets(shard, members));
  return targets.every(({ length }) => length > 0) ? [...new Set(targets.flat())].sort() : [];
}

const waitingNote = (nodes: readonly NodeId[]): string =>
  `The remaining replicas belong on nodes that are down: ${nodes.join(', ')}. ` +
  'Start those nodes, or interrupt this command and run "ringpost replace" or "ringpost remove" for each.';

/** Null: the node that leaves has gone. */
async function readOrGone(
  cli: Cli,
  { kind }: MemberOrder,
  read: () => Promise<ClusterReport>,
): Promise<ClusterReport | null> {
  try {
    return await read();
  } catch (error) {
    // It stops: whether it had come to the end its directory says.
    if (kind !== 'leave' || !(error instanceof OperationError) || !awayCodes.has(error.code)) throw error;
    for (let waitedMs = 0; waitedMs < goneMsMax; waitedMs += lookMs) {
      if ((await whoLeft(cli)) !== null) return null;
      await sleep(cli.clock, lookMs);
    }
    throw leaveUnfinished(cli.dataDirectory);
  }
}

/** The node whose directory this is, once it has left the cluster. Loaded when it is needed: certificates come along. */
export async function whoLeft({ dataDirectory }: Cli): Promise<string | null> {
  const { readLeft } = await import('../../identity/identity-files.ts');
  return (await readLeft(dataDirectory))?.node ?? null;
}
