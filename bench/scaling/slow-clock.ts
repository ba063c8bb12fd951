/**
 * Emulates machines with one core: a node with a CPU quota of 0.16 cores, and a clock at 0.16 of real speed, has one second of CPU
 * in each of its seconds.
 *
 * Only the nodes are slowed. The benchmark and the load generator keep real time, and their figures are converted.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { findTool } from '../../drill/harness/tools.ts';
import { pause } from '../../drill/harness/wait.ts';
import type { LoadOptions } from '../load/generator.ts';
import { checkCpuQuota } from '../measure/cgroups.ts';
import type { RunningServer } from '../peers/server.ts';
import { cpuShareOf } from '../scenarios/cluster-load.ts';
import { type Round, runRound } from '../scenarios/round.ts';
import { withServer } from '../scenarios/servers.ts';
import { BenchUsageError, type Settings } from '../settings.ts';

/** The wait after each round. Work that a node defers, such as a checkpoint, must count for the round that caused it. */
export const tailMs = 1_500;
/** On a large machine the fitting share is above one core, which would speed the clocks up. */
const defaultSpeedMax = 0.5;

/**
 * Returns the speed of the clocks, which is also the CPU quota.
 * @throws {Error} if this machine cannot run the emulation
 */
export async function usableClockSpeed(settings: Pick<Settings, 'cpuShare'>, fittingCores: number): Promise<number> {
  const speed = cpuShareOf(settings, Math.min(defaultSpeedMax, fittingCores));
  if (speed === null || speed >= 1)
    throw new BenchUsageError(`A slowed clock needs a --cpu-share below 1, not "${settings.cpuShare}".`);
  if (process.env['FAKETIME'] !== undefined)
    throw new Error('The benchmark itself runs under faketime. Fix: start it without faketime.');
  if (findTool('faketime') === null)
    throw new Error('Cannot slow the clock: faketime is not installed. Fix: run "apt-get install faketime".');
  await checkCpuQuota(speed);
  return speed;
}

/** Like `withServer`, with clocks at `speed`. A cluster is formed in real time and then restarted, because timers pace the forming. */
export function withSlowedServer<T>(
  settings: Settings,
  checkout: string,
  speed: number,
  use: (server: RunningServer) => Promise<T>,
): Promise<T> {
  const start = (run: typeof use, wrapper: readonly string[] = []): Promise<T> =>
    withServer(settings, 'ringpost', settings.recipients, run, { checkout, wrapper });
  if (speed === 1) return start(use);
  // A graceful stop would wait for slowed timers.
  const useAndKill: typeof use = async (server) => {
    try {
      return await use(server);
    } finally {
      await server.kill();
    }
  };
  if (settings.nodes[0] === 1) return withClock(speed, (wrapper) => start(useAndKill, wrapper));
  return start(async (server) => {
    await server.kill();
    return withClock(speed, async (wrapper) => {
      await server.restart?.(wrapper);
      return useAndKill(server);
    });
  });
}

/** Processes that have the environment of one running `faketime` share its starting point, so their clocks agree. */
async function withClock<T>(speed: number, use: (wrapper: readonly string[]) => Promise<T>): Promise<T> {
  const script =
    'printf "%s\\t" "LD_PRELOAD=$LD_PRELOAD" "FAKETIME=$FAKETIME" "FAKETIME_SHARED=$FAKETIME_SHARED"; echo; exec cat';
  const holder = spawn('faketime', ['-m', '-f', `+0 x${speed}`, 'sh', '-c', script], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  try {
    const line = await createInterface({ input: holder.stdout })[Symbol.asyncIterator]().next();
    if (line.done === true) throw new Error('Cannot slow the clock: faketime exited.');
    return await use(['env', ...line.value.trim().split('\t')]);
  } finally {
    holder.stdin.destroy();
  }
}

/** Runs a round and its tail. The times in `load` and in the result are those of the nodes' clocks. */
export async function runRoundAt(
  speed: number,
  server: RunningServer,
  load: Omit<LoadOptions, 'host' | 'port'>,
): Promise<Round> {
  const settle = (): Promise<number> =>
    pause(tailMs / speed).then(async () => tailMs / speed + (await server.settle()));
  const round = await runRound(
    { ...server, settle },
    { ...load, seconds: load.seconds / speed, warmupSeconds: load.warmupSeconds / speed },
  );
  const converted = { ...round, mailsPerSecond: round.mailsPerSecond / speed };
  for (const key of ['p50Ms', 'p99Ms', 'maxMs', 'sinceDueP99Ms', 'sinceDueMaxMs', 'settleMs'] as const)
    converted[key] *= speed;
  return converted;
}
