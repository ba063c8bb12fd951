/**
 * The conditions drill: starts a stopped cluster on slow links or a starved machine, and checks that it serves and stays
 * stable under a steady load.
 */
import { connect } from 'node:net';
import { systemClock } from '../../runtime/base/clock.ts';
import { domain, makeAddresses } from '../cluster/addresses.ts';
import { ClusterMailMaker } from '../cluster/cluster-mails.ts';
import { readTwice, untilAllSettled } from '../cluster/cluster-reading.ts';
import { inSandbox } from '../cluster/sandbox.ts';
import { SendRecords } from '../cluster/sending.ts';
import { compare } from '../harness/ledger.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { until } from '../harness/wait.ts';
import type { DrillOptions } from '../options.ts';
import type { Conditions } from './conditions-options.ts';
import type { ConditionsResult } from './conditions-report.ts';
import { Environment } from './environment.ts';
import { runOperations } from './operations.ts';
import { sendPaced } from './paced-load.ts';
import { StabilityWatch } from './stability-watch.ts';

const startMsMax = 180_000;

interface Run {
  readonly options: DrillOptions;
  readonly conditions: Conditions;
  readonly cluster: ProcessCluster;
  readonly environment: Environment;
  readonly progress: (line: string) => void;
}

export function runConditionsDrill(
  options: DrillOptions,
  conditions: Conditions,
  progress: (line: string) => void,
): Promise<ConditionsResult> {
  return inSandbox(options, progress, async (directory) => {
    const environment = new Environment(conditions, options.seed, directory);
    const cluster = await ProcessCluster.lay({
      nodes: options.nodes + (conditions.operations ? 1 : 0),
      directory,
      ...environment.network,
      spec: { program: options.program },
    });
    try {
      return await measure({ options, conditions, cluster, environment, progress });
    } finally {
      await cluster.close();
      environment.close();
    }
  });
}

async function measure(run: Run): Promise<ConditionsResult> {
  const { options, conditions, cluster, environment, progress } = run;
  const { nodes, minutes, seed } = options;
  const members = cluster.nodes.slice(0, nodes);
  progress(`forming a cluster of ${nodes} nodes`);
  await cluster.form(nodes);
  const { book } = await makeAddresses(members[0]!, options.recipients);
  const [maker, books] = [new ClusterMailMaker(seed, book, domain), new SendRecords()];

  const { openedAtMs, servedMs } = await coldStart(run, members);
  progress(`all shards served after ${Math.round(servedMs)} ms; sending mail for ${minutes} min, seed ${seed}`);
  const endpoints = members.map(({ id, smtpPort }) => ({ node: id, port: smtpPort }));
  const { rate, messageBytes } = conditions;
  const sending = sendPaced({ endpoints, maker, books, rate, messageBytes, durationMs: minutes * 60_000 });
  const watch = new StabilityWatch();
  const load = await watch.during(sending, members, openedAtMs + conditions.settleSeconds * 1000, progress);
  progress(`${load.accepted} of ${load.sent} messages were accepted at the first try`);

  const spare = cluster.nodes[nodes];
  const isLossy = conditions.lossPercent > 0;
  const operations =
    spare === undefined ? [] : await runOperations({ cluster, members, spare, maker, books, isLossy }, progress);

  progress('lifting the conditions and checking the mailboxes');
  environment.lift(cluster);
  await cluster.waitServed({ through: members });
  await untilAllSettled(members);
  const { mailboxes, differing } = await readTwice(members, [...new Set(book.values())]);
  const mail = compare(books.ledger, mailboxes);
  return { conditions, nodes, minutes, seed, servedMs, load, stability: watch.stability, operations, mail, differing };
}

/** Kills all nodes and starts them under the conditions. `servedMs` counts from when the last one opened its ports. */
async function coldStart(
  { cluster, environment, progress }: Run,
  members: readonly ClusterNode[],
): Promise<{ readonly openedAtMs: number; readonly servedMs: number }> {
  await Promise.all(members.map((node) => node.kill()));
  progress('starting all nodes again under the conditions');
  environment.apply(cluster);
  await Promise.all(members.map((node) => node.spawn()));
  const spawnedAtMs = systemClock.monotonicMs();
  for (const { id, life, smtpPort } of members) {
    // `ready` reports the last log lines of a node that has exited.
    await until(`${id} opens its ports`, () => life.exit !== undefined || isListening(smtpPort), startMsMax);
  }
  const openedAtMs = systemClock.monotonicMs();
  progress(`all ports open after ${Math.round(openedAtMs - spawnedAtMs)} ms`);
  for (const { life } of members) await life.ready(startMsMax);
  await cluster.waitServed({ through: members, timeoutMs: startMsMax, everyMs: 250 });
  return { openedAtMs, servedMs: systemClock.monotonicMs() - openedAtMs };
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port }, () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });
}
