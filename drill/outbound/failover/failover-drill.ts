/**
 * The outbound failover drill: interrupts nodes of a cluster while they wait for a slow remote server, then counts duplicates.
 * The count is taken only after every queue is empty, so that no retry is still to come.
 */
import { join } from 'node:path';
import { systemClock } from '../../../runtime/base/clock.ts';
import type { DrainProgress } from '../../../runtime/lifecycle/drain-progress.ts';
import { inSandbox } from '../../cluster/sandbox.ts';
import type { ClusterNode } from '../../harness/process-cluster-node.ts';
import { type ProcessCluster, startCluster } from '../../harness/process-cluster.ts';
import { until } from '../../harness/wait.ts';
import { SeededRandom } from '../../seeded-random.ts';
import { readTraces, untilQueuesAreEmpty } from '../outbound-reading.ts';
import { judgeOutbound } from '../outbound-verdict.ts';
import { faults } from './faults.ts';
import type { FailoverOptions } from './options.ts';
import type { FailoverResult } from './report.ts';
import { FailoverTraffic, sender } from './traffic.ts';
import { judgeFailover, type Round } from './verdict.ts';

/** Shorter than a long outage, so that its attempts are in doubt by the time their results arrive. */
const attemptTimeoutMs = 20_000;
const recoveryMsMax = 180_000;

type Progress = (line: string) => void;

export function runFailoverDrill(options: FailoverOptions, progress: Progress): Promise<FailoverResult> {
  return inSandbox(options, progress, async (directory) => {
    progress('forming a cluster of 3 nodes');
    const sets = ['submission.allowClearAuth=true'];
    const cluster = await startCluster({
      nodes: 3,
      directory,
      proxies: true,
      sets,
      spec: { program: options.program },
    });
    const traffic = new FailoverTraffic(cluster.nodes, directory);
    try {
      // The retry of an attempt in doubt must not be due before its node is back.
      const hasOutage = options.faults.some((fault) => fault === 'partition' || fault === 'pause');
      const retryMs = hasOutage ? options.outageMsMax + 10_000 : 5_000;
      await traffic.start(
        { 'queue.attemptTimeout': `${attemptTimeoutMs}ms`, 'queue.retry': `${retryMs}ms` },
        options.seed,
      );
      const rounds = await runRounds(options, cluster, traffic, progress);
      await traffic.finish();
      progress('all messages sent; waiting until every retry is due and done');
      const isSettled = await untilQueuesAreEmpty(cluster.nodes[0]!.life, attemptTimeoutMs + retryMs + recoveryMsMax);
      return { seed: options.seed, ...(await judge(cluster, traffic, rounds, isSettled, directory)) };
    } finally {
      await traffic.end();
      await cluster.close();
    }
  });
}

async function runRounds(
  options: FailoverOptions,
  cluster: ProcessCluster,
  traffic: FailoverTraffic,
  progress: Progress,
): Promise<Round[]> {
  const chance = new SeededRandom(options.seed + 1);
  const rounds: Round[] = [];
  for (let round = 0; round < options.rounds; round++) {
    for (const fault of options.faults) {
      // Most outages are short, because a failover has the most races in its first seconds.
      const outageMs = round === 0 ? options.outageMsMax : 500 + chance.fraction() ** 3 * (options.outageMsMax - 500);
      await traffic.wave(chance.pick(cluster.nodes));
      // The first attempts start after the wave is accepted. The verdict reports a fault that still finds none.
      const isWaiting = async (): Promise<boolean> => (await busiest(cluster.nodes)).unconfirmed > 0;
      await until('a node waits for a reply', isWaiting, attemptTimeoutMs).catch(() => undefined);
      const { victim, unconfirmed } = await busiest(cluster.nodes);
      const atMs = systemClock.monotonicMs();
      rounds.push({ fault, atMs, unconfirmed });
      await faults[fault](victim, cluster, outageMs);
      const seconds = ((systemClock.monotonicMs() - atMs) / 1_000).toFixed(1);
      progress(
        `${fault} ${round + 1}/${options.rounds}: ${victim.id} with ${unconfirmed} unconfirmed, back after ${seconds} s`,
      );
      await cluster.waitServed({ timeoutMs: recoveryMsMax, everyMs: 500 });
      // One fault at a time: the next must not hit messages that this one has delayed.
      const hasCaughtUp = (): boolean =>
        [...traffic.books.ledger.entries].every(
          ({ number, mailboxOf }) =>
            (traffic.books.takenBy.get(number)?.atMs ?? atMs) >= atMs ||
            [...mailboxOf.keys()].every((to) => traffic.arrivalsMs.has(to)),
        );
      // What never arrives is counted as lost at the end.
      await until('the delayed messages arrive', hasCaughtUp, recoveryMsMax).catch(() => undefined);
    }
  }
  return rounds;
}

async function busiest(nodes: readonly ClusterNode[]): Promise<{ victim: ClusterNode; unconfirmed: number }> {
  const counts = await Promise.all(
    nodes.map(async (victim) => {
      const status = await victim.life.admin<DrainProgress>('drain-status').catch(() => undefined);
      return { victim, unconfirmed: status?.unconfirmed ?? 0 };
    }),
  );
  return counts.reduce((most, each) => (each.unconfirmed > most.unconfirmed ? each : most));
}

async function judge(
  cluster: ProcessCluster,
  traffic: FailoverTraffic,
  rounds: readonly Round[],
  isSettled: boolean,
  directory: string,
): Promise<Omit<FailoverResult, 'seed'>> {
  const { books, arrivalsMs, ledgerPath } = traffic;
  const traces = await readTraces(cluster.nodes[0]!.life, ledgerPath, sender, join(directory, 'mbox'));
  const recipients = [...books.ledger.entries].flatMap(({ number, mailboxOf }) =>
    [...mailboxOf.keys()].map((address) => ({
      address,
      acceptedMs: books.takenBy.get(number)?.atMs ?? null,
      arrivalsMs: arrivalsMs.get(address) ?? [],
      isInDoubt: (traces.get(address)?.doubts ?? 0) > 0,
    })),
  );
  const { accepted, lost, faults: mailFaults } = judgeOutbound(books.ledger, traces);
  const verdict = judgeFailover(rounds, recipients);
  const unsettled = isSettled ? [] : ['the queues did not drain, so further duplicates may follow'];
  return {
    ...verdict,
    rounds: rounds.length,
    interrupted: rounds.reduce((sum, { unconfirmed }) => sum + unconfirmed, 0),
    accepted,
    lost,
    inDoubt: recipients.filter(({ isInDoubt }) => isInDoubt).length,
    faults: [...unsettled, ...mailFaults, ...verdict.faults],
  };
}
