/** `campaign`: bulk mail from the SES API to a sink, with DKIM, a webhook and a suppression list, beside Postfix with OpenDKIM. */
import type { Batch } from '../campaign/audience.ts';
import { type BatchCost, measureBacklog, measureBatch } from '../campaign/measure.ts';
import { type Receivers, startReceivers } from '../campaign/receivers.ts';
import { type CampaignResult, campaignReport } from '../campaign/report.ts';
import { postfixSender, ringpostSender, type Sender, type SesSender } from '../campaign/senders.ts';
import { outboundDomain } from '../peers/outbound.ts';
import type { RunningServer, ServerName } from '../peers/server.ts';
import { type SigningMilters, startSigningMilters } from '../peers/signing-milters.ts';
import { BenchUsageError, type Settings } from '../settings.ts';
import { alternate } from './round.ts';
import type { Scenario } from './scenario.ts';
import { costOf, makeDataDir, removeDataDir, serverLabel, withServers } from './servers.ts';

interface Stage {
  readonly settings: Settings;
  readonly receivers: Receivers;
  readonly directory: string;
  readonly progress: (text: string) => void;
}

const stepCount = 10;
const countFlags = ['mails', 'messages', 'domains', 'suppressed', 'backlog', 'entries'] as const;

export const campaign: Scenario = {
  what: 'bulk mail through the SES API with DKIM, a webhook and a suppression list; --peer postfix adds OpenDKIM',
  defaults: { sessions: [10], sizesKib: [10], modes: ['open'], mails: 1_000, messages: 10_000, domains: 10 },
  async run(settings, progress) {
    checkFlags(settings);
    const names: ServerName[] = [...(settings.hasRingpost ? (['ringpost'] as const) : []), ...settings.peers];
    const directory = makeDataDir(settings, 'bare');
    const receivers = await startReceivers();
    let milters: SigningMilters = { children: [], postfixSettings: [] };
    try {
      if (names.includes('postfix')) milters = await startSigningMilters(directory);
      const withMilters = (server: RunningServer): RunningServer =>
        server.name === 'postfix'
          ? { ...server, rootPids: [...server.rootPids, ...milters.children.map(({ pid }) => pid)] }
          : server;
      const domains = Array.from({ length: settings.domains }, (_, i) => outboundDomain(i));
      const outbound = {
        routes: new Map(domains.map((domain) => [domain, `127.0.0.1:${receivers.sinkPort}`])),
        settings: ['unsubscribe.url=https://mail.bench.example'],
        signs: true,
      };
      const use = (running: readonly RunningServer[]): Promise<CampaignResult> =>
        measure({ settings, receivers, directory, progress }, running.map(withMilters));
      const further = { outbound, postfixSettings: milters.postfixSettings };
      return campaignReport(await withServers(settings, names, 1, use, further));
    } finally {
      await Promise.all([receivers.close(), ...milters.children.map((child) => child.kill())]);
      removeDataDir(settings, directory);
    }
  },
};

function checkFlags(settings: Settings): void {
  if (settings.peers.some((peer) => peer !== 'postfix'))
    throw new BenchUsageError('campaign takes only --peer postfix.');
  const fraction = countFlags.find((flag) => !Number.isInteger(settings[flag]));
  if (fraction !== undefined) throw new BenchUsageError(`--${fraction} must be an integer, not ${settings[fraction]}.`);
  if (settings.mails < 10 || settings.messages < 10 * stepCount)
    throw new BenchUsageError(`campaign needs --mails of at least 10, and --messages of at least ${10 * stepCount}.`);
}

async function measure(stage: Stage, running: readonly RunningServer[]): Promise<CampaignResult> {
  const { settings, receivers, progress } = stage;
  let nextRecipient = 0;
  const batchOf = (count: number): Batch => {
    nextRecipient += count;
    return { first: nextRecipient - count, count, domains: settings.domains };
  };
  const send = async (sender: Sender, count: number, what: string): Promise<BatchCost> => {
    const cost = await measureBatch(sender, receivers, batchOf(count));
    const figures = `${cost.cpuUsPerMail.toFixed(0)} µs per message, ${cost.mailsPerSecond.toFixed(0)} per second`;
    progress(`${sender.server.name}, ${what}: ${figures}, ${cost.rssAnonMib.toFixed(0)} MiB`);
    return cost;
  };
  const ours = await prepareRingpost(stage, running);
  try {
    const senders = running.map((server) => (server === ours?.server ? ours : postfixSender(server, settings)));
    for (const sender of senders) await send(sender, settings.mails, 'warm-up');
    const rounds = await alternate(
      settings.rounds,
      senders.map((sender) => () => send(sender, settings.mails, 'round')),
    );
    const compared = running.map(({ name }, index) => ({ server: name, rounds: rounds[index] ?? [] }));
    const result = { servers: running.map(serverLabel), compared, steps: [], probes: [] };
    if (ours === undefined) return result;
    const steps: BatchCost[] = [];
    for (let step = 1; step <= stepCount; step++)
      steps.push(await send(ours, Math.floor(settings.messages / stepCount), `part ${step} of ${stepCount}`));
    if (settings.backlog === 0) return { ...result, steps };
    progress(`queueing a backlog of ${settings.backlog} messages`);
    // The backlog has a single domain, so its addresses must be beyond those of the suppression list.
    const backlog = { first: Math.max(nextRecipient, ours.list.end), count: settings.backlog, domains: 1 };
    return { ...result, steps, probes: await measureBacklog(ours, receivers, backlog) };
  } finally {
    ours?.close();
  }
}

async function prepareRingpost(stage: Stage, running: readonly RunningServer[]): Promise<SesSender | undefined> {
  const { settings, receivers, directory, progress } = stage;
  const server = running.find(({ name }) => name === 'ringpost');
  if (server === undefined) return undefined;
  progress(`importing ${settings.suppressed} suppressed addresses`);
  const before = costOf(server);
  const sender = await ringpostSender(server, settings, { directory, webhookUrl: receivers.webhookUrl });
  progress(`ringpost is prepared, after ${((costOf(server).cpuMs - before.cpuMs) / 1000).toFixed(1)} s of its CPU`);
  return sender;
}
