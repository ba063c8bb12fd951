/** `failover`: the time from SIGKILL of a node until the mailboxes that it led accept mail, idle and under full load. */
import { inTurn, Probe } from '../../drill/cluster/failover.ts';
import { SendRecords } from '../../drill/cluster/sending.ts';
import { allFinished, pause } from '../../drill/harness/wait.ts';
import type { DrillMail } from '../../drill/mails.ts';
import { defaultSender, runLoad } from '../load/generator.ts';
import { comparisonTable } from '../measure/comparison.ts';
import { median } from '../measure/medians.ts';
import type { RunningServer, ServerNode } from '../peers/server.ts';
import { checkoutsOf } from '../scaling/checkouts.ts';
import { BenchUsageError, type Settings } from '../settings.ts';
import { clusterLoad, warmUpByCount } from './cluster-load.ts';
import type { Scenario } from './scenario.ts';
import { withSimultaneousServers } from './servers.ts';

const probesMax = 20;

export const failover: Scenario = {
  what: 'time from kill -9 of a node until its mailboxes accept mail, idle and under load, with --compare',
  defaults: {
    ...{ sessions: [50], sizesKib: [10], modes: ['open'], content: 'realistic' },
    ...{ nodes: [3], rounds: 10, seconds: 4, recipients: 1000, warmupMessages: 1000 },
  },
  run(settings, progress) {
    const [nodes = 3] = settings.nodes;
    if (nodes < 3) throw new BenchUsageError(`--nodes must be at least 3 for a failover, not ${nodes}.`);
    const checkouts = checkoutsOf(settings.compare);
    const versions = checkouts.map(({ version }) => version);
    const each = checkouts.map(({ directory }) => ({ checkout: directory }));
    progress(`starting ${versions.join(' and ')}`);
    return withSimultaneousServers(settings, settings.recipients, each, async (servers) => {
      await warmUpByCount(settings, servers, clusterLoad(settings).sessions * nodes, progress);
      const data = versions.map((): Record<string, number[]> => ({}));
      for (let kill = 0; kill < 2 * settings.rounds; kill++) {
        if (kill > 0) await allFinished(servers.map(recover));
        const state = kill % 2 === 0 ? 'idle' : 'under load';
        const round = Math.floor(kill / 2);
        const sides = [...data.entries()];
        for (const [at, figures] of round % 2 === 0 ? sides : sides.reverse()) {
          const times = await timeFailover(settings, servers[at] as RunningServer, kill % nodes, state !== 'idle');
          (figures[`${state}, median mailbox`] ??= []).push(median(times));
          (figures[`${state}, last mailbox`] ??= []).push(Math.max(...times));
          progress(
            `${versions[at]}: round ${round + 1} of ${settings.rounds}, ${state}: ${Math.max(...times).toFixed(0)} ms`,
          );
        }
      }
      const tables = [comparisonTable('ms from SIGKILL to 250, medians of the rounds', versions, data, median)];
      return { servers: versions.map((version) => `ringpost ${version}`), tables, verdicts: [], data };
    });
  },
};

async function recover(server: RunningServer): Promise<void> {
  await server.restart?.();
  await server.settle();
}

/** Returns the milliseconds of each probe. The load goes to the surviving nodes, and lasts until all probes are accepted. */
async function timeFailover(
  settings: Settings,
  server: RunningServer,
  victimAt: number,
  isLoaded: boolean,
): Promise<number[]> {
  const { nodes = [] } = server;
  const victim = nodes[victimAt] as ServerNode;
  const survivors = nodes
    .filter((node) => node !== victim)
    .map(({ name, smtpPort }) => ({ node: name, port: smtpPort }));
  const led = ((await server.mailboxes?.()) ?? []).filter(({ leader }) => leader === victim.name).slice(0, probesMax);
  if (led.length === 0) throw new Error(`${victim.name} leads no mailbox. Fix: raise --recipients.`);
  const books = new SendRecords();
  const probes = led.map(
    ({ address }, at) => new Probe({ endpoint: inTurn(() => survivors, at), mail: probeMail(at, address), books }),
  );
  await Promise.all(probes.map((probe) => probe.prepare()));
  const stop = new AbortController();
  const base = clusterLoad(settings);
  const load = {
    ...{ ...base, host: '127.0.0.1', port: 0, ports: survivors.map(({ port }) => port) },
    ...{ sessions: base.sessions * nodes.length, seconds: 7200, toleratesFailures: true, signal: stop.signal },
  };
  const loading = isLoaded ? runLoad(load) : null;
  await pause(isLoaded ? settings.seconds * 1000 : 1000);
  const [, results] = await Promise.all([victim.kill?.(), Promise.all(probes.map((probe) => probe.run()))]).finally(
    () => stop.abort(),
  );
  const loaded = await loading;
  if (loaded?.mailsAll === 0)
    throw new Error(`The cluster accepted none of the load: ${loaded.failureTexts.join(' | ')}`);
  const failed = results.find(({ isServed, wrong }) => !isServed || wrong.length > 0);
  if (failed !== undefined)
    throw new Error(`A message was rejected after ${victim.name} was killed: ${failed.wrong[0] ?? failed.told.at(-1)}`);
  await server.settle();
  return results.map(({ ms }) => ms);
}

function probeMail(number: number, address: string): DrillMail {
  const messageId = `<${crypto.randomUUID()}@load.example>`;
  const bytes = Buffer.from(
    `Message-ID: ${messageId}\r\nFrom: <${defaultSender}>\r\nTo: <${address}>\r\n\r\nProbe\r\n`,
  );
  return { number, messageId, from: defaultSender, to: [address], mailboxOf: new Map([[address, address]]), bytes };
}
