/** The cost of indexing mail that a node has stored while its index was off. */
import { dirname } from 'node:path';
import { rssAnonBytesOf } from '../../drill/harness/processes.ts';
import { benchAddress } from '../load/recipients.ts';
import { cpuByThread, cpuSnapshot } from '../measure/thread-cpu.ts';
import { ringpostCli } from '../peers/ringpost-cli.ts';
import type { RunningServer } from '../peers/server.ts';

const commandMsMax = 3_600_000;

export interface IndexingCost {
  readonly cpuUsPerMessage: number;
  readonly coreUsPerMessage: number;
  readonly bytesPerMessage: number;
  readonly peakMib: number;
}

export const runOn = ({ socketPath = '' }: RunningServer, ...words: string[]): Promise<string> =>
  ringpostCli([...words, '--data', dirname(socketPath)], commandMsMax);

/** Turns off the search index and the preparation for JMAP, whose background work would count towards another measurement. */
export async function stopIndexing(server: RunningServer): Promise<void> {
  await runOn(server, 'set', 'search.index', 'off');
  await runOn(server, 'set', 'jmap.enabled', 'false');
}

/** Returns the highest RssAnon of the server's first process while `work` runs. */
export async function peakMibDuring(
  { rootPids: [pid = 0] }: RunningServer,
  work: () => Promise<void>,
): Promise<number> {
  let peakBytes = 0;
  const sample = (): void => void (peakBytes = Math.max(peakBytes, rssAnonBytesOf(pid)));
  const sampler = setInterval(sample, 50);
  await work().finally(() => clearInterval(sampler));
  sample();
  return peakBytes / 2 ** 20;
}

/** Turns the index on, and waits until it covers the first mailbox. */
export async function measureIndexing(server: RunningServer): Promise<IndexingCost> {
  await server.settle();
  const before = cpuSnapshot(server.rootPids);
  let output = '';
  const peakMib = await peakMibDuring(server, async () => {
    await runOn(server, 'set', 'search.index', 'on');
    output = await runOn(server, 'mailbox', 'index', benchAddress(0), '--wait', '--json');
    await server.settle();
  });
  const { messages, indexed, indexBytes } = JSON.parse(output) as Record<'messages' | 'indexed' | 'indexBytes', number>;
  if (indexed !== messages) throw new Error(`Only ${indexed} of ${messages} messages were indexed.`);
  const after = cpuSnapshot(server.rootPids);
  return {
    cpuUsPerMessage: ((after.totalMs - before.totalMs) * 1000) / messages,
    coreUsPerMessage: (cpuByThread(before, after)['core']! * 1000) / messages,
    bytesPerMessage: indexBytes / messages,
    peakMib,
  };
}
