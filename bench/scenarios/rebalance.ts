/**
 * `rebalance`: one more node joins a cluster that holds mail, while other mail comes in at a steady pace.
 *
 * Bytes moved are what came to all nodes over the mesh until copies and leaders were in their places, less what the mails of that
 * time cost, by what they cost before. The ideal is the new node's share of all copies that are there when their shard moves: not a byte
 * more has to move. Shards move one after another, so on average that is half of the mails which come in meanwhile.
 *
 * `--size 100,10` gives the other mail a size of its own: at 100 KiB it brings, while the node joins, more than the cluster held.
 */
import { statfsSync } from 'node:fs';
import { systemClock } from '../../runtime/base/clock.ts';
import { targets } from '../targets.ts';
import { benchAddresses } from '../load/recipients.ts';
import { mustBeClean, spawnLoad } from '../load/spawn.ts';
import type { LoadResult } from '../load/generator.ts';
import { median } from '../measure/medians.ts';
import type { Cell } from '../measure/table.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Report } from '../report.ts';
import type { Settings } from '../settings.ts';
import { lookAtNodes } from './node-costs.ts';
import type { Scenario } from './scenario.ts';
import { serverLabel, withServer } from './servers.ts';

/** Faster than the pace, so that gigabytes are there within minutes. */
const fillSessions = 50;
const copiesMax = 3;
const mib = 2 ** 20;
/** Disk over the bytes of all copies: the files of those who gave a shard away do not shrink. */
const diskShare = 1.4;
/** Other mails that come until the new node has its share, over those that it was filled with. */
const otherShare = 1.7;

type When = 'before' | 'while it joins' | 'afterwards';

export interface Measured {
  readonly nodes: number;
  /** That the average shard holds when it moves, times the shards. */
  readonly heldBytes: number;
  /** Of the other mail. */
  readonly sizeBytes: number;
  readonly perSecond: number;
  /** From the start of the new node until all was in its place. */
  readonly tookMs: number;
  readonly movedBytes: number;
  readonly rounds: readonly { readonly when: When; readonly result: LoadResult }[];
}

export const rebalance: Scenario = {
  what: 'a node joins --nodes that hold --mails for --accounts: bytes moved, and latency of other mail',
  defaults: { sessions: [10], sizesKib: [20], modes: ['open'], seconds: 5, nodes: [3], accounts: 1_000, mails: 5_000 },
  run: (settings, progress) => {
    requireDisk(settings);
    return withServer(settings, 'ringpost', settings.accounts, async (server) =>
      rebalanceReport(server, await measure(settings, server, progress)),
    );
  },
};

/** Of the mails that it is filled with, and of the other ones. */
function sizesOf([heldKib = 20, otherKib = heldKib]: readonly number[]): { fillBytes: number; sizeBytes: number } {
  return { fillBytes: heldKib * 1024, sizeBytes: otherKib * 1024 };
}

/** @throws {Error} a full disk would be told of only after half an hour */
function requireDisk({ root, mails, sizesKib, nodes }: Settings): void {
  const { fillBytes, sizeBytes } = sizesOf(sizesKib);
  const copyBytes = mails * (fillBytes + otherShare * sizeBytes);
  const neededMib = (copyBytes * Math.min(copiesMax, nodes[0] ?? 1) * diskShare) / mib;
  const { bavail, bsize } = statfsSync(root);
  const freeMib = (bavail * bsize) / mib;
  if (freeMib >= neededMib) return;
  const gib = (size: number): string => (size / 1024).toFixed(0);
  throw new Error(
    `${mails} messages need about ${gib(neededMib)} GiB, but ${root} has ${gib(freeMib)} GiB free. Choose another disk with --root, or reduce --mails.`,
  );
}

async function measure(settings: Settings, server: RunningServer, progress: (text: string) => void): Promise<Measured> {
  const { mails, accounts, seconds } = settings;
  const { fillBytes, sizeBytes } = sizesOf(settings.sizesKib);
  const load = (of: RunningServer, options: object): Promise<LoadResult> =>
    spawnLoad({
      host: '127.0.0.1',
      port: of.smtpPort,
      ports: of.nodes?.map(({ smtpPort }) => smtpPort) ?? [of.smtpPort],
      mode: 'open',
      recipients: benchAddresses(accounts),
      pick: 'round-robin',
      sizeBytes,
      warmupSeconds: 0,
      ...options,
    }).then((result) => mustBeClean('ringpost', result));

  progress(`${mails} messages of ${fillBytes / 1024} KiB for ${accounts} mailboxes`);
  const filled = await load(server, { sessions: fillSessions, mails, sizeBytes: fillBytes });
  await server.settle();
  const perSecond = Math.ceil(filled.mailsPerSecond * targets.rebalance.loadShare);
  const pace = { sessions: settings.sessions[0] ?? 10, seconds, perSecond, makesUp: true };
  const rounds: { when: When; result: LoadResult }[] = [];
  const paced = async (when: When, of: RunningServer): Promise<void> => {
    const result = await load(of, pace);
    rounds.push({ when, result });
    progress(`${when}: p99 ${result.latency.p99Ms.toFixed(0)} ms at ${perSecond} msg/s`);
  };

  const bytesAtFirst = await bytesIn(server);
  for (let round = 0; round < settings.rounds; round++) await paced('before', server);
  const bytesBefore = await bytesIn(server);
  const mailBytes = (bytesBefore - bytesAtFirst) / mailsOf(rounds, 'before');

  const joinedMs = systemClock.monotonicMs();
  const grown = await server.grow!();
  const state = { isWhole: false };
  const whole = grown.whole().finally(() => {
    state.isWhole = true;
  });
  // Whoever awaits it hears of a failure.
  whole.catch(() => undefined);
  while (!state.isWhole) await paced('while it joins', grown.server);
  await whole;
  const tookMs = systemClock.monotonicMs() - joinedMs;
  const movedBytes = (await bytesIn(grown.server)) - bytesBefore - mailBytes * mailsOf(rounds, 'while it joins');
  for (let round = 0; round < settings.rounds; round++) await paced('afterwards', grown.server);
  const others = mailsOf(rounds, 'before') + mailsOf(rounds, 'while it joins') / 2;
  const heldBytes = mails * fillBytes + others * sizeBytes;
  return { nodes: server.nodes?.length ?? 1, heldBytes, sizeBytes, perSecond, tookMs, movedBytes, rounds };
}

/** Of all nodes, over the mesh, since each of them started. */
async function bytesIn(server: RunningServer): Promise<number> {
  const { counts } = await lookAtNodes({ nodes: server.nodes ?? [] });
  return counts.reduce((sum, { meshBytesIn }) => sum + meshBytesIn, 0);
}

function mailsOf(rounds: Measured['rounds'], wanted: When): number {
  return rounds.filter(({ when }) => when === wanted).reduce((sum, { result }) => sum + result.mailsAll, 0);
}

export function rebalanceReport(server: Pick<RunningServer, 'name' | 'version'>, measured: Measured): Report {
  const { nodes, heldBytes, sizeBytes, perSecond, tookMs, movedBytes, rounds } = measured;
  const copies = Math.min(copiesMax, nodes);
  const idealBytes = (heldBytes * copies) / (nodes + 1);
  const moved = movedBytes / idealBytes;
  const p99 = (wanted: When): number =>
    median(rounds.filter(({ when }) => when === wanted).map(({ result }) => result.latency.p99Ms));
  const slower = p99('while it joins') / p99('before');
  const { movedRatioMax, p99RatioMax } = targets.rebalance;
  return {
    servers: [serverLabel(server)],
    tables: [
      {
        title: `a node joins ${nodes} that hold ${(heldBytes / mib).toFixed(0)} MiB of mail`,
        heads: ['replicated after s', 'moved MiB', 'ideal MiB', 'moved / ideal'],
        rows: [[tookMs / 1000, movedBytes / mib, idealBytes / mib, moved]],
      },
      {
        title: `other mail meanwhile, ${sizeBytes / 1024} KiB at ${perSecond} msg/s, round by round`,
        heads: ['when', 'msg/s', 'p50 ms', 'p99 ms', 'max ms', 'p99 since due'],
        rows: rounds.map(({ when, result: { mailsPerSecond, latency, sinceDue } }): Cell[] => [
          ...[when, mailsPerSecond, latency.p50Ms, latency.p99Ms, latency.maxMs, sinceDue.p99Ms],
        ]),
      },
    ],
    verdicts: [
      {
        holds: moved <= movedRatioMax,
        text: `bytes moved: ${moved.toFixed(2)} times the share of the new node (target: at most ${movedRatioMax})`,
      },
      {
        holds: slower <= p99RatioMax,
        text:
          `p99 of other mail while it joins: ${p99('while it joins').toFixed(0)} ms, ${slower.toFixed(2)} times the p99 before ` +
          `(medians of the rounds; target: at most ${p99RatioMax})`,
      },
    ],
    data: measured,
  };
}
