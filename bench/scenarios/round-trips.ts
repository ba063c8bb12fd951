/**
 * `round-trips`: the time from MAIL to `250` in the leader region, in round trips between regions.
 *
 * Messages are sent one at a time, and further apart than the listener caches a lookup, so no message profits from an earlier one.
 */
import { systemClock } from '../../runtime/base/clock.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { isReply } from '../../drill/harness/smtp-answers.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { pause } from '../../drill/harness/wait.ts';
import { benchAddress, benchDomain, benchPassword } from '../load/recipients.ts';
import { ringpostVersion } from '../measure/machine.ts';
import { median } from '../measure/medians.ts';
import { clientAddress, enterOwnNamespaces, startNameServer } from '../peers/checking-services.ts';
import { regionLayouts, withRegions } from '../peers/ringpost-regions.ts';
import type { Report } from '../report.ts';
import { BenchUsageError, type Settings } from '../settings.ts';
import { targets } from '../targets.ts';
import type { Scenario } from './scenario.ts';
import { makeDataDir, removeDataDir } from './servers.ts';

interface Case {
  readonly name: string;
  /** The sender, if the first account submits the message. */
  readonly submittedAs?: string;
  /** The round trips that the case needs before its commit. */
  readonly confirmations?: number;
  readonly to: (account: number) => readonly string[];
}

interface Measured {
  readonly name: string;
  readonly tripsMax: number;
  readonly timesMs: readonly number[];
}

const grantedAddress = benchAddress(1);
const remoteAddress = (account: number): string[] => [`u${account}@remote.example`];

const cases: readonly Case[] = [
  { name: 'one mailbox', to: (account) => [benchAddress(account)] },
  { name: 'address with +detail', to: (account) => [benchAddress(account).replace('@', '+lists@')] },
  { name: 'three mailboxes', to: (account) => [0, 1, 2].map((i) => benchAddress(account + i)) },
  { name: 'catch-all', confirmations: 1, to: (account) => [`nobody${account}@${benchDomain}`] },
  { name: 'submission to another domain', submittedAs: benchAddress(0), to: remoteAddress },
  { name: 'submission to a mailbox', submittedAs: benchAddress(0), to: (account) => [benchAddress(account)] },
  { name: 'submission with send-as', submittedAs: grantedAddress, to: remoteAddress },
];

const gapMs = 1_100;
/** It has no SPF or DMARC record, so that no check is settled early. */
const inboundSender = 'sender@unlisted.example';

export const roundTrips: Scenario = {
  what: 'round trips between regions from MAIL to 250; --nodes 3: three regions, --nodes 5: two and a witness',
  defaults: { sessions: [1], sizesKib: [10], modes: ['one-per-connection'], mails: 10, nodes: [3] },
  async run(settings, progress) {
    const layout = regionLayouts.get(settings.nodes[0] ?? 0);
    if (layout === undefined) throw new BenchUsageError('round-trips takes --nodes 3 or --nodes 5.');
    enterOwnNamespaces();
    const directory = makeDataDir(settings, 'ringpost');
    const nameServer = await startNameServer(directory);
    try {
      progress(`forming ${layout.name}`);
      const { roundTripMs, sets, mails } = settings;
      return await withRegions({ layout, directory, roundTripMs, sets, accounts: mails + 3 }, async (nodes) => {
        await nodes[0]!.ask(['domain', 'set', benchDomain, '--catch-all', benchAddress(2)]);
        await nodes[0]!.ask(['account', 'send-as', benchAddress(0), '--grant', grantedAddress]);
        const measured: Measured[] = [];
        for (const each of cases) {
          progress(each.name);
          const tripsMax = targets.roundTripsMax + (each.confirmations ?? 0);
          measured.push({ name: each.name, tripsMax, timesMs: await measure(settings, nodes, each) });
        }
        return report(settings, layout.name, measured);
      });
    } finally {
      await nameServer.child.kill();
      removeDataDir(settings, directory);
    }
  },
};

async function measure(settings: Settings, nodes: readonly ClusterNode[], sent: Case): Promise<number[]> {
  const sizeBytes = (settings.sizesKib[0] ?? 1) * 1024;
  // The first messages of a node load code.
  for (const node of nodes) await timeMessage(node, sent, 0, sizeBytes);
  const timesMs: number[] = [];
  for (let account = 1; account <= settings.mails; account++) {
    await pause(gapMs);
    timesMs.push(await timeMessage(nodes[account % nodes.length]!, sent, account, sizeBytes));
  }
  return timesMs;
}

/** @throws {Error} if the message is not accepted for every recipient */
async function timeMessage(node: ClusterNode, sent: Case, account: number, sizeBytes: number): Promise<number> {
  const isSubmitted = sent.submittedAs !== undefined;
  const target = isSubmitted ? { port: node.submissionPort } : { port: node.smtpPort, localAddress: clientAddress };
  const client = new SmtpClient(target);
  try {
    await client.hello();
    const from = sent.submittedAs ?? inboundSender;
    if (isSubmitted) {
      const answer = await client.ask(`AUTH PLAIN ${btoa(`\0${benchAddress(0)}\0${benchPassword}`)}`);
      if (!isReply(answer, 235)) throw new Error(`AUTH failed: ${JSON.stringify(answer)}`);
    }
    const to = sent.to(account);
    const header = `From: ${from}\r\nTo: ${to.join(', ')}\r\nMessage-ID: <${systemClock.nowMs()}@bench.example>\r\n\r\n`;
    const bytes = Buffer.from(header + `${'x'.repeat(62)}\r\n`.repeat(sizeBytes / 64));
    const startedMs = systemClock.monotonicMs();
    const { outcome, answer, taken } = await deliver(client, { from, to }, bytes);
    if (outcome !== 'accepted' || taken.length < to.length) {
      throw new Error(`${sent.name} was not accepted: ${JSON.stringify(answer)}`);
    }
    return systemClock.monotonicMs() - startedMs;
  } finally {
    await client.quit();
  }
}

function report({ roundTripMs }: Settings, layout: string, measured: readonly Measured[]): Report {
  const tripsOf = ({ timesMs }: Measured): number => median(timesMs) / roundTripMs;
  return {
    servers: [`ringpost ${ringpostVersion()} in ${layout}`],
    tables: [
      {
        title: `from MAIL to 250, with ${roundTripMs} ms between regions`,
        heads: ['message', 'min ms', 'p50 ms', 'max ms', 'round trips'],
        rows: measured.map((each) => [
          each.name,
          Math.min(...each.timesMs),
          median(each.timesMs),
          Math.max(...each.timesMs),
          tripsOf(each).toFixed(2),
        ]),
      },
    ],
    verdicts: measured.map((each) => ({
      holds: tripsOf(each) <= each.tripsMax,
      text: `${each.name}: ${tripsOf(each).toFixed(2)} round trips (target: at most ${each.tripsMax})`,
    })),
    data: measured,
  };
}
