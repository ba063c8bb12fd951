/** One measurement of `everyday`, which owns its servers and directories. */
import { benchAddress } from '../load/recipients.ts';
import { servers } from '../peers/peers.ts';
import { programOf, ringpostCli } from '../peers/ringpost-cli.ts';
import type { RunningServer, ServerName } from '../peers/server.ts';
import type { Checkout } from '../scaling/measure.ts';
import { makeDataDir, removeDataDir } from '../scenarios/servers.ts';
import type { Settings } from '../settings.ts';

const commandMsMax = 3_600_000;

interface RunOptions {
  readonly settings: Settings;
  /** The last is this one. */
  readonly checkouts: readonly Checkout[];
  readonly progress: (text: string) => void;
}

export interface Run extends RunOptions {
  /** The steps run in reverse order, also after a failure. */
  atEnd(step: () => unknown): void;
  makeDirectory(name: ServerName): string;
  startNode(checkout: Checkout, sets?: readonly string[]): Promise<RunningServer>;
}

export async function withRun<Result>(options: RunOptions, use: (run: Run) => Promise<Result>): Promise<Result> {
  const { settings } = options;
  const endings: (() => unknown)[] = [];
  const run: Run = {
    ...options,
    atEnd: (step) => void endings.unshift(step),
    makeDirectory(name) {
      const directory = makeDataDir(settings, name);
      run.atEnd(() => removeDataDir(settings, directory));
      return directory;
    },
    async startNode({ directory: checkout }, sets = []) {
      const dataDir = run.makeDirectory('ringpost');
      const server = await servers.ringpost({
        dataDir,
        checkout,
        accounts: 1,
        sets: [...sets, ...settings.sets],
        hasImap: true,
      });
      run.atEnd(() => server.stop());
      return server;
    },
  };
  try {
    return await use(run);
  } finally {
    for (const step of endings) await step();
  }
}

export const runAt = ({ directory }: Checkout, dataDir: string, words: readonly string[]): Promise<string> =>
  ringpostCli([...words, '--data', dataDir], commandMsMax, programOf(directory));

/** Indexes now what the node would index later. Returns the number of indexed messages. */
export async function updateIndex(checkout: Checkout, dataDir: string): Promise<number> {
  const output = await runAt(checkout, dataDir, ['mailbox', 'index', benchAddress(0), '--wait', '--json']);
  return (JSON.parse(output) as { readonly indexed: number }).indexed;
}
