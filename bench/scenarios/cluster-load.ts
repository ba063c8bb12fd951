/** The load that the scenarios about a cluster have in common, and what they wait for before it counts. */
import { benchAddresses } from '../load/recipients.ts';
import { mustBeClean, spawnLoad } from '../load/spawn.ts';
import { checkCpuQuota } from '../measure/cgroups.ts';
import type { RunningServer } from '../peers/server.ts';
import { cpuShareMin, type Settings } from '../settings.ts';
import { runRound } from './round.ts';

export function clusterLoad(settings: Settings) {
  return {
    sessions: settings.sessions[0] ?? 50,
    sizeBytes: (settings.sizesKib[0] ?? 10) * 1024,
    mode: settings.modes[0] ?? 'open',
    content: settings.content,
    seconds: settings.seconds,
    warmupSeconds: settings.warmupSeconds,
    recipients: benchAddresses(settings.recipients),
    pick: settings.pick,
  } as const;
}

/**
 * New processes compile what they run, and each node of three sees a third of it: after 5 s a mail cost 2,470 us on three nodes
 * together, after half a minute 1,740.
 */
export const warmSeconds = 20;

export async function warmUp(settings: Settings, server: RunningServer): Promise<void> {
  await runRound(server, { ...clusterLoad(settings), seconds: warmSeconds, warmupSeconds: 0 });
}

/** Messages between two progress lines of a warm-up. */
const warmupStep = 10_000;

/**
 * Sends `--warmup-messages` per node, so that the code of every node is equally warm at any cluster size.
 * @param servers of the same size; they take turns, so that none rests long before its first round
 */
export async function warmUpByCount(
  settings: Settings,
  servers: readonly RunningServer[],
  sessions: number,
  progress: (text: string) => void,
): Promise<void> {
  const total = settings.warmupMessages * (servers[0]?.nodes?.length ?? 1);
  for (let sent = 0; sent < total; sent += warmupStep) {
    progress(`warm-up: ${sent} of ${total} messages`);
    const load = { ...clusterLoad(settings), sessions, mails: Math.min(warmupStep, total - sent) };
    for (const { name, smtpPort: port, nodes } of servers) {
      const ports = nodes?.map(({ smtpPort }) => smtpPort) ?? [port];
      mustBeClean(name, await spawnLoad({ ...load, port, ports }));
    }
  }
  await Promise.all(servers.map((server) => server.settle()));
}

/**
 * Returns the CPU quota of each node in cores, or null for none.
 * @param fittingCores the scenario's choice, used unless `--cpu-share` is given
 */
export function cpuShareOf({ cpuShare }: Pick<Settings, 'cpuShare'>, fittingCores: number): number | null {
  if (cpuShare === 'off') return null;
  return cpuShare === 'auto' ? Math.max(cpuShareMin, Math.floor(fittingCores * 100) / 100) : cpuShare;
}

/** Like `cpuShareOf`, but without permission to set a quota the default becomes none. A quota that was asked for fails instead. */
export async function usableCpuShare(
  settings: Pick<Settings, 'cpuShare'>,
  fittingCores: number,
  progress: (text: string) => void,
  check: (cores: number | null) => Promise<void> = checkCpuQuota,
): Promise<number | null> {
  const cores = cpuShareOf(settings, fittingCores);
  try {
    await check(cores);
    return cores;
  } catch (error) {
    if (settings.cpuShare !== 'auto') throw error;
    progress(`WARNING: measuring without a CPU quota. ${(error as Error).message}`);
    return null;
  }
}

export function formatShare(cores: number | null): string {
  return cores === null ? 'no CPU quota' : `a CPU quota of ${cores} cores per node`;
}
