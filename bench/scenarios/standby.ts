/**
 * `standby`: the time of a login and of a submission on one voting node, without a standby, with it up, and with it down.
 *
 * The node is idle between two sessions, because other requests would hide a wait that only the next event ends.
 */
import { join } from 'node:path';
import type { StandbyStatus } from '../../cluster/admin/standby/standby-status.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { startCluster, tokenOf } from '../../drill/harness/process-cluster.ts';
import { expectReply } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { pause, until } from '../../drill/harness/wait.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import { benchAddress, benchPassword } from '../load/recipients.ts';
import { ringpostVersion } from '../measure/machine.ts';
import { median } from '../measure/medians.ts';
import { addDomain, importAccounts, setPassword } from '../peers/ringpost-accounts.ts';
import type { Report } from '../report.ts';
import type { Settings } from '../settings.ts';
import { targets } from '../targets.ts';
import type { Scenario } from './scenario.ts';
import { makeDataDir, removeDataDir } from './servers.ts';

const steps = ['login', 'submission'] as const;
type Step = (typeof steps)[number];
type SessionMs = Readonly<Record<Step, number>>;
type Measured = Readonly<Record<'none' | 'up' | 'down', readonly SessionMs[]>>;

/** Longer than the listener caches a lookup. */
const gapMs = 1_100;
const warmUpSessions = 20;
const copyMsMax = 300_000;

export const standby: Scenario = {
  what: 'time of a login and a submission on an idle node: without a standby, with it up, and with it down',
  defaults: { sessions: [1], sizesKib: [10], modes: ['one-per-connection'], mails: 20 },
  async run(settings, progress) {
    const directory = makeDataDir(settings, 'ringpost');
    const sets = ['submission.allowClearAuth=true', ...settings.sets];
    const cluster = await startCluster({ nodes: 2, formed: 1, directory, proxies: false, sets });
    try {
      const [voter, second] = [cluster.node('n1'), cluster.node('n2')];
      const socketPath = join(voter.dir, 'admin.sock');
      await addDomain(socketPath);
      await importAccounts(socketPath, 0, 2);
      await setPassword(socketPath);
      progress('without a standby');
      const none = await measure(settings, voter);
      progress('standby up');
      await second.make(['join', cluster.meshAddress(second, voter), '--token', await tokenOf(voter), '--standby']);
      await second.start();
      const isComplete = async (): Promise<boolean> =>
        (await voter.ask<StandbyStatus>(['standby', 'status'])).isComplete;
      await until('the standby has every shard', isComplete, copyMsMax, 2_000);
      const up = await measure(settings, voter);
      progress('standby down');
      await second.kill();
      return report({ none, up, down: await measure(settings, voter) });
    } finally {
      await cluster.close();
      removeDataDir(settings, directory);
    }
  },
};

async function measure({ mails, sizesKib: [sizeKib = 1] }: Settings, node: ClusterNode): Promise<SessionMs[]> {
  for (let i = 0; i < warmUpSessions; i++) await timeSession(node, sizeKib);
  const sessions: SessionMs[] = [];
  while (sessions.length < mails) {
    await pause(gapMs);
    sessions.push(await timeSession(node, sizeKib));
  }
  return sessions;
}

async function timeSession(node: ClusterNode, sizeKib: number): Promise<SessionMs> {
  const from = benchAddress(0);
  const bytes = Buffer.from(`From: ${from}\r\n\r\n${`${'x'.repeat(62)}\r\n`.repeat(16 * sizeKib)}`);
  const client = new SmtpClient({ port: node.submissionPort });
  try {
    expectReply(await client.hello(), 250);
    const startedMs = systemClock.monotonicMs();
    expectReply(await client.ask(`AUTH PLAIN ${btoa(`\0${from}\0${benchPassword}`)}`), 235);
    const loggedInMs = systemClock.monotonicMs();
    expectReply((await deliver(client, { from, to: [benchAddress(1)] }, bytes)).answer, 250);
    return { login: loggedInMs - startedMs, submission: systemClock.monotonicMs() - loggedInMs };
  } finally {
    await client.quit();
  }
}

function report(measured: Measured): Report {
  const medianMs = (state: keyof Measured, step: Step): number => median(measured[state].map((each) => each[step]));
  const ratio = (state: keyof Measured, step: Step): number => medianMs(state, step) / medianMs('none', step);
  return {
    servers: [`ringpost ${ringpostVersion()}`],
    tables: [
      {
        title: 'medians from AUTH to 235 and from MAIL to 250, and their ratios to those without a standby',
        heads: ['standby', ...steps.flatMap((step) => [`${step} ms`, 'ratio'])],
        rows: (['none', 'up', 'down'] as const).map((state) => [
          state,
          ...steps.flatMap((step) => [medianMs(state, step), ratio(state, step)]),
        ]),
      },
    ],
    verdicts: (['up', 'down'] as const).flatMap((state) =>
      steps.map((step) => ({
        holds: ratio(state, step) <= targets.standbySlowdownMax,
        text: `${step}, standby ${state}: ${ratio(state, step).toFixed(2)} (target: ${targets.standbySlowdownMax} or less)`,
      })),
    ),
    data: measured,
  };
}
