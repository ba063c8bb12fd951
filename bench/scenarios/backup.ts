/** `backup`: the speed and memory of `ringpost backup create`, the size of a second backup, and the effect on other mail. */
import { execFile } from 'node:child_process';
import { readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { nodeProgram } from '../../drill/harness/child.ts';
import { processTreeCost } from '../../drill/harness/processes.ts';
import { MailCorpus } from '../load/mail-corpus.ts';
import { benchAddresses } from '../load/recipients.ts';
import { mustBeClean, spawnLoad } from '../load/spawn.ts';
import { median } from '../measure/medians.ts';
import { ringpostCli, ringpostProgram } from '../peers/ringpost-cli.ts';
import { startRingpost } from '../peers/ringpost.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Report } from '../report.ts';
import { stopIndexing } from '../search/indexing.ts';
import type { Settings } from '../settings.ts';
import { targets } from '../targets.ts';
import type { Scenario } from './scenario.ts';
import { costOf, makeDataDir, removeDataDir, serverLabel, syncDisks } from './servers.ts';

const run = promisify(execFile);
const sampleEveryMs = 100;
const foregroundPerSecond = 100;

interface Site {
  readonly settings: Settings;
  readonly server: RunningServer;
  /** Holds `node`, `mail`, `key` and `target`. */
  readonly directory: string;
  /** RssAnon of the node before the first backup. */
  readonly restingMib: number;
}

interface BackupRun {
  readonly seconds: number;
  readonly commandMib: number;
  readonly nodeGrowthMib: number;
  readonly targetBytes: number;
}

interface Measured {
  readonly sizeBytes: number;
  readonly messages: number;
  readonly archives: { readonly seconds: number; readonly targetBytes: number }[];
  readonly full: BackupRun[];
  readonly second: BackupRun;
  readonly p99Ms: { readonly without: number[]; readonly during: number[] };
}

export const backup: Scenario = {
  what: 'a backup of --gigabytes of mail: speed against tar | zstd, memory, and the latency of other mail',
  defaults: { sessions: [10], sizesKib: [10], modes: ['open'], seconds: 8 },
  async run(settings, progress) {
    const directory = makeDataDir(settings, 'ringpost');
    const start = () => startRingpost({ dataDir: directory, accounts: settings.recipients, sets: settings.sets });
    let server = await start();
    try {
      await stopIndexing(server);
      progress(`storing ${settings.gigabytes} GB`);
      const corpus = new MailCorpus(join(directory, 'mail'), settings.recipients);
      await corpus.add(join(directory, 'node'), settings.gigabytes * 1e9);
      await ringpostCli(['backup', 'keygen', join(directory, 'key')]);
      // Memory left over from filling would hide what a backup needs.
      await server.stop();
      server = await start();
      await server.settle();
      const site = { settings, server, directory, restingMib: costOf(server).rssAnonBytes / 2 ** 20 };
      return report(server, await measure(site, corpus, progress));
    } finally {
      await server.stop();
      removeDataDir(settings, directory);
    }
  },
};

async function measure(site: Site, corpus: MailCorpus, progress: (text: string) => void): Promise<Measured> {
  const { rounds } = site.settings;
  const { sizeBytes, messages } = corpus;
  const archives: Measured['archives'] = [];
  const full: BackupRun[] = [];
  for (let round = 1; round <= rounds; round++) {
    progress(`round ${round} of ${rounds}: tar | zstd, then a full backup`);
    emptyTarget(site);
    archives.push(await timeArchive(site));
    full.push(await timeBackup(site));
  }
  progress('a second backup after 1 % new mail');
  await corpus.add(join(site.directory, 'node'), sizeBytes / 100);
  const second = await timeBackup(site);
  progress('foreground latency');
  await foregroundP99Ms(site);
  const p99Ms: Measured['p99Ms'] = { without: [], during: [] };
  for (let round = 1; round <= rounds; round++) {
    emptyTarget(site);
    await syncDisks();
    p99Ms.without.push(await foregroundP99Ms(site));
    p99Ms.during.push(await duringBackups(site, () => foregroundP99Ms(site)));
  }
  return { sizeBytes, messages, archives, full, second, p99Ms };
}

const emptyTarget = ({ directory }: Site): void => rmSync(join(directory, 'target'), { recursive: true, force: true });

async function timeArchive({ directory }: Site): Promise<Measured['archives'][number]> {
  await syncDisks();
  const startedMs = performance.now();
  const script = 'tar -cf - mail | zstd -3 -q -o mail.tar.zst && sync mail.tar.zst';
  await run('bash', ['-o', 'pipefail', '-c', script], { cwd: directory });
  const seconds = (performance.now() - startedMs) / 1000;
  const archive = join(directory, 'mail.tar.zst');
  const targetBytes = statSync(archive).size;
  rmSync(archive);
  return { seconds, targetBytes };
}

function startBackup({ directory }: Site, flags: readonly string[]) {
  const words = ['backup', 'create', '--data', 'node', '--to', 'target', '--key-file', 'key', ...flags];
  return run(nodeProgram(), [ringpostProgram, ...words], { cwd: directory });
}

async function timeBackup(site: Site): Promise<BackupRun> {
  await syncDisks();
  const startedMs = performance.now();
  const running = startBackup(site, ['--rate', 'none']);
  let [commandMib, nodeGrowthMib] = [0, 0];
  const sampler = setInterval(() => {
    commandMib = Math.max(commandMib, processTreeCost(running.child.pid as number).rssAnonBytes / 2 ** 20);
    nodeGrowthMib = Math.max(nodeGrowthMib, costOf(site.server).rssAnonBytes / 2 ** 20 - site.restingMib);
  }, sampleEveryMs);
  await running.finally(() => clearInterval(sampler));
  const seconds = (performance.now() - startedMs) / 1000;
  const files = readdirSync(join(site.directory, 'target'), { recursive: true, withFileTypes: true });
  const sizes = files.filter((file) => file.isFile()).map((file) => statSync(join(file.parentPath, file.name)).size);
  return { seconds, commandMib, nodeGrowthMib, targetBytes: sizes.reduce((sum, size) => sum + size, 0) };
}

/** Runs full backups at the default rate, one after another, until `work` is done. */
async function duringBackups(site: Site, work: () => Promise<number>): Promise<number> {
  let running = startBackup(site, []);
  let isDone = false;
  const repeat = async (): Promise<void> => {
    for (;;) {
      await running.catch((error: unknown) => {
        if (!isDone) throw error;
      });
      if (isDone) return;
      emptyTarget(site);
      running = startBackup(site, []);
    }
  };
  const working = work().finally(() => {
    isDone = true;
    running.child.kill('SIGTERM');
  });
  const [result] = await Promise.all([working, repeat()]);
  return result;
}

async function foregroundP99Ms({ settings, server }: Site): Promise<number> {
  const result = await spawnLoad({
    port: server.smtpPort,
    sessions: settings.sessions[0] ?? 10,
    sizeBytes: (settings.sizesKib[0] ?? 10) * 1024,
    mode: settings.modes[0] ?? 'open',
    seconds: settings.seconds,
    // No warm-up, so that the start of the backup and its cut are measured too.
    warmupSeconds: 0,
    recipients: benchAddresses(settings.recipients),
    perSecond: foregroundPerSecond,
  });
  return mustBeClean(server.name, result).latency.p99Ms;
}

function report(server: RunningServer, measured: Measured): Report {
  const { sizeBytes, messages, archives, full, second, p99Ms } = measured;
  const aim = targets.backup;
  const archiveSeconds = median(archives.map(({ seconds }) => seconds));
  const fullSeconds = median(full.map(({ seconds }) => seconds));
  const commandMib = Math.max(...full.map((each) => each.commandMib));
  const nodeMib = Math.max(...full.map((each) => each.nodeGrowthMib));
  const fullBytes = full.at(-1)?.targetBytes ?? 0;
  const addedBytes = second.targetBytes - fullBytes;
  const [without, during] = [median(p99Ms.without), median(p99Ms.during)];
  const speedRatio = archiveSeconds / fullSeconds;
  const mb = (bytes: number): string => (bytes / 1e6).toFixed(1);
  const timed = (seconds: number): string[] => [seconds.toFixed(2), mb(sizeBytes / seconds)];
  return {
    servers: [serverLabel(server)],
    tables: [
      {
        title: `${mb(sizeBytes)} MB in ${messages} messages: median times, peak RssAnon`,
        heads: ['', 'seconds', 'MB/s', 'MB written', 'command MiB', 'node +MiB'],
        rows: [
          ['tar | zstd', ...timed(archiveSeconds), mb(archives[0]?.targetBytes ?? 0), '', ''],
          ['full backup', ...timed(fullSeconds), mb(fullBytes), Math.round(commandMib), Math.round(nodeMib)],
          ['after 1 % new mail', second.seconds.toFixed(2), '', mb(addedBytes), Math.round(second.commandMib), ''],
        ],
      },
    ],
    verdicts: [
      {
        holds: speedRatio >= aim.speedRatioMin,
        text: `a full backup has ${speedRatio.toFixed(2)} times the speed of tar | zstd (at least ${aim.speedRatioMin})`,
      },
      {
        holds: commandMib + nodeMib <= aim.extraMibMax,
        text: `the command and the node use ${Math.round(commandMib + nodeMib)} MiB of extra memory (at most ${aim.extraMibMax})`,
      },
      {
        holds: addedBytes / fullBytes <= aim.addedShareMax,
        text: `1 % new mail adds ${((100 * addedBytes) / fullBytes).toFixed(1)} % to the target (at most ${100 * aim.addedShareMax})`,
      },
      {
        holds: during / without <= aim.p99RatioMax,
        text: `foreground p99 is ${during.toFixed(1)} ms during a backup and ${without.toFixed(1)} ms without (at most ${aim.p99RatioMax} times)`,
      },
    ],
    data: measured,
  };
}
