/**
 * Polls the report of every node, and counts elections and the times when a shard was not served.
 *
 * An election is an increase of a shard's term, so none is missed between two polls. A leadership transfer counts as one.
 */
import { factsOf } from '../../cluster/admin/status/facts.ts';
import type { ClusterReport } from '../../cluster/admin/status/report.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { pause } from '../harness/wait.ts';

const pollMs = 1_000;
const progressMs = 10_000;
/** Stands for all shards of a node that did not answer a poll. */
const noAnswer = -1;

export interface Stability {
  /** From the first report of each shard until the end of the settling time. */
  earlyElections: number;
  lateElections: number;
  /** Polls that a node did not answer, or at which it saw a shard that was not served, as during a leadership transfer. */
  earlyUnservedPolls: number;
  lateUnservedPolls: number;
  mostUnserved: number;
  /** The longest run of polls at which one node saw the same shard unserved. */
  longestOutageMs: number;
}

export class StabilityWatch {
  readonly stability: Stability = {
    earlyElections: 0,
    lateElections: 0,
    earlyUnservedPolls: 0,
    lateUnservedPolls: 0,
    mostUnserved: 0,
    longestOutageMs: 0,
  };
  readonly #terms = new Map<number, number>();
  readonly #unservedSinceMs = new Map<string, ReadonlyMap<number, number>>();

  /** @param report undefined if the node did not answer */
  note(node: string, report: ClusterReport | undefined, nowMs: number, isSettled: boolean): void {
    const { stability } = this;
    const shards = report === undefined ? [] : factsOf(report).shards;
    const unserved =
      report === undefined ? [noAnswer] : shards.filter(({ isServed }) => !isServed).map(({ shard }) => shard);
    const sinceBefore = this.#unservedSinceMs.get(node);
    const since = new Map(unserved.map((shard) => [shard, sinceBefore?.get(shard) ?? nowMs]));
    this.#unservedSinceMs.set(node, since);
    stability.longestOutageMs = Math.max(stability.longestOutageMs, ...[...since.values()].map((ms) => nowMs - ms));
    stability.mostUnserved = Math.max(stability.mostUnserved, unserved.length);
    if (unserved.length > 0) stability[isSettled ? 'lateUnservedPolls' : 'earlyUnservedPolls']++;
    for (const { shard, term } of report?.groups ?? []) {
      const before = this.#terms.get(shard) ?? term;
      this.#terms.set(shard, Math.max(before, term));
      stability[isSettled ? 'lateElections' : 'earlyElections'] += Math.max(0, term - before);
    }
  }

  /** Polls until `work` settles. @param settledAtMs on the monotonic clock */
  async during<Result>(
    work: Promise<Result>,
    nodes: readonly ClusterNode[],
    settledAtMs: number,
    progress: (line: string) => void,
  ): Promise<Result> {
    const done = work.then(() => true);
    let reportedMs = systemClock.monotonicMs();
    do {
      const nowMs = systemClock.monotonicMs();
      const reports = await Promise.all(nodes.map((node) => node.report().catch(() => undefined)));
      for (const [i, { id }] of nodes.entries()) this.note(id, reports[i], nowMs, nowMs >= settledAtMs);
      if (nowMs - reportedMs < progressMs) continue;
      reportedMs = nowMs;
      const { earlyElections, lateElections, mostUnserved } = this.stability;
      progress(`${earlyElections + lateElections} elections; at most ${mostUnserved} shards unserved`);
    } while (!(await Promise.race([done, pause(pollMs).then(() => false)])));
    return work;
  }
}
