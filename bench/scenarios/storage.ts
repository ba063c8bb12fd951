/**
 * `storage-disk` and `storage-cpu`: what encryption and compression save and cost with real mail.
 *
 * Two nodes receive the same messages at the same time, so that noise affects them alike. One of them uses neither.
 */
import { execFile } from 'node:child_process';
import { statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { nodeProgram } from '../../drill/harness/child.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { pause } from '../../drill/harness/wait.ts';
import { systemRandom } from '../../runtime/base/random.ts';
import { formatStoreKey, generateStoreKey } from '../../runtime/store/sealing/store-key.ts';
import { corpusMessages } from '../load/corpus-files.ts';
import { benchAddress } from '../load/recipients.ts';
import { ringpostVersion } from '../measure/machine.ts';
import { median } from '../measure/medians.ts';
import { ringpostProgram } from '../peers/ringpost-cli.ts';
import type { RunningServer } from '../peers/server.ts';
import { stopIndexing } from '../search/indexing.ts';
import type { Settings } from '../settings.ts';
import { targets } from '../targets.ts';
import type { Scenario } from './scenario.ts';
import { costOf, makeDataDir, removeDataDir, withServer } from './servers.ts';

type Pair = readonly [plain: RunningServer, sealed: RunningServer];

const names = ['neither', 'encrypted and compressed'] as const;
const defaults = { sessions: [20], sizesKib: [], modes: ['open'] } as const;
const mailboxes = 10;
/** Covers the checkpoints that follow the last message, because they do the compression. */
const checkpointMs = 2_500;

export const storageDisk: Scenario = {
  what: 'bytes on disk per byte of the mail in --corpus, with and without encryption and compression',
  defaults,
  async run(settings, progress) {
    const messages = corpusMessages(settings.corpus);
    const rows = await withPair(settings, (pair) => {
      progress(`delivering ${messages.length} messages`);
      return Promise.all(pair.map((server) => measureDisk(server, messages, settings)));
    });
    const { ratio, accepted } = rows[1]!;
    const { diskRatioMax } = targets.storage;
    const table = {
      title: `store.lmdb after ${accepted} of ${messages.length} messages were accepted`,
      heads: ['', 'mail B/msg', 'before compaction B/msg', 'compacted B/msg', 'compacted B/B'],
      rows: rows.map((row, at) => [names[at]!, row.mailBytes, row.beforeBytes, row.afterBytes, row.ratio.toFixed(3)]),
    };
    const text = `${ratio.toFixed(2)} bytes on disk per byte of mail (at most ${diskRatioMax})`;
    return { servers: servers(), tables: [table], verdicts: [{ holds: ratio <= diskRatioMax, text }], data: rows };
  },
};

export const storageCpu: Scenario = {
  what: 'CPU per message of --corpus with encryption and compression, against neither',
  defaults,
  async run(settings, progress) {
    const messages = corpusMessages(settings.corpus);
    const rounds: { offUs: number; onUs: number; percent: number }[] = [];
    await withPair(settings, async (pair) => {
      await Promise.all(pair.map(stopIndexing));
      // The rounds divide the corpus evenly, because a repeated body is stored once. The first only warms up the compiler.
      for (let round = 0; round <= settings.rounds; round++) {
        const share = messages.filter((_, at) => at % (settings.rounds + 1) === round);
        const [offUs = 0, onUs = 0] = await Promise.all(pair.map((server) => measureCpuUs(server, share, settings)));
        progress(`round ${round}: ${offUs.toFixed(0)} and ${onUs.toFixed(0)} µs per message`);
        if (round > 0) rounds.push({ offUs, onUs, percent: 100 * (onUs / offUs - 1) });
      }
    });
    const more = median(rounds.map(({ percent }) => percent));
    const { moreCpuPercentMax } = targets.storage;
    const table = {
      title: 'Encryption and compression',
      heads: ['round', 'cpu µs/msg off', 'cpu µs/msg on', 'more %'],
      rows: rounds.map(({ offUs, onUs, percent }, at) => [at + 1, offUs, onUs, percent]),
    };
    const text = `${more.toFixed(1)} % more CPU per message in the median round (at most ${moreCpuPercentMax})`;
    return {
      servers: servers(),
      tables: [table],
      verdicts: [{ holds: more <= moreCpuPercentMax, text }],
      data: rounds,
    };
  },
};

const servers = (): string[] => [`ringpost ${ringpostVersion()}`];

async function withPair<Result>(settings: Settings, use: (pair: Pair) => Promise<Result>): Promise<Result> {
  const directory = makeDataDir(settings, 'ringpost');
  const keyFile = join(directory, 'store.key');
  const withKey = (set: string): Settings => ({ ...settings, sets: [...settings.sets, set] });
  try {
    writeFileSync(keyFile, formatStoreKey(generateStoreKey(systemRandom, keyFile)), { mode: 0o600 });
    return await withServer(withKey('store.compression=false'), 'ringpost', mailboxes, (plain) =>
      withServer(withKey(`store.keyFile=${keyFile}`), 'ringpost', mailboxes, (sealed) => use([plain, sealed])),
    );
  } finally {
    removeDataDir(settings, directory);
  }
}

/** Counts only what was accepted, because real spam includes messages that are rejected. */
async function send({ smtpPort }: RunningServer, messages: readonly Buffer[], { sessions }: Settings) {
  const total = { accepted: 0, bytes: 0 };
  const queue = messages.entries();
  async function session(): Promise<void> {
    let client: SmtpClient | undefined;
    for (const [at, message] of queue) {
      if (client === undefined) await (client = new SmtpClient({ port: smtpPort })).hello('load.example');
      const from = /^Return-Path: <?([\w.+=-]+@[\w.-]+)/im.exec(message.toString('latin1'))?.[1] ?? '';
      const { outcome } = await deliver(client, { from, to: [benchAddress(at % mailboxes)] }, message);
      if (outcome === 'accepted') {
        total.accepted++;
        total.bytes += message.length;
      } else {
        client.hangUp();
        client = undefined;
      }
    }
    await client?.quit();
  }
  await Promise.all(Array.from({ length: sessions[0]! }, session));
  if (total.accepted < 0.99 * messages.length) {
    throw new Error(`Only ${total.accepted} of ${messages.length} messages were accepted.`);
  }
  return total;
}

async function measureDisk(server: RunningServer, messages: readonly Buffer[], settings: Settings) {
  const { accepted, bytes } = await send(server, messages, settings);
  await pause(checkpointMs);
  const directory = dirname(server.socketPath!);
  const storeBytes = (): number => statSync(join(directory, 'store.lmdb')).size;
  const before = storeBytes();
  await promisify(execFile)(nodeProgram(), [ringpostProgram, 'store', 'compact', '--data', directory]);
  const after = storeBytes();
  const [mailBytes, beforeBytes, afterBytes] = [bytes / accepted, before / accepted, after / accepted];
  return { accepted, mailBytes, beforeBytes, afterBytes, ratio: after / bytes };
}

async function measureCpuUs(server: RunningServer, messages: readonly Buffer[], settings: Settings): Promise<number> {
  const beforeMs = costOf(server).cpuMs;
  const { accepted } = await send(server, messages, settings);
  await pause(checkpointMs);
  await server.settle();
  return (1000 * (costOf(server).cpuMs - beforeMs)) / accepted;
}
