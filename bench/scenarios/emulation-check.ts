/** `emulation-check`: compares one node of `cluster-scaling --slow-clock` with a real node on one core, in alternating rounds. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { repositoryRoot } from '../../drill/harness/child.ts';
import { withCpuQuota } from '../measure/cgroups.ts';
import { comparisonTable } from '../measure/comparison.ts';
import { median } from '../measure/medians.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Report } from '../report.ts';
import { runRoundAt, usableClockSpeed, withSlowedServer } from '../scaling/slow-clock.ts';
import { targets } from '../targets.ts';
import { clusterLoad, warmUpByCount } from './cluster-load.ts';
import { machineShare } from './cluster-scaling.ts';
import { alternate, type Round } from './round.ts';
import type { Scenario } from './scenario.ts';
import { serverLabel, withServer } from './servers.ts';

export const emulationCheck: Scenario = {
  what: 'one node with a slowed clock and --cpu-share, against one real node on one core',
  defaults: { sessions: [50], sizesKib: [10], modes: ['open'], seconds: 3, recipients: 1000 },
  async run(settings, progress) {
    const speed = await usableClockSpeed(settings, (availableParallelism() * machineShare) / 9);
    const load = clusterLoad(settings);
    const round = (name: string, server: RunningServer, at: number) => async (): Promise<Round> => {
      const result = await runRoundAt(at, server, load);
      progress(`${name}: ${result.mailsPerSecond.toFixed(0)} messages per second`);
      return result;
    };
    return withServer(settings, 'ringpost', settings.recipients, (real) =>
      withSlowedServer(settings, repositoryRoot, speed, async (slowed) => {
        await warmUpByCount(settings, [real, slowed], load.sessions, progress);
        // Pinned after its start, so that both nodes have the same threads.
        const core = /^Cpus_allowed_list:.*?(\d+)$/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0';
        execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', core, String(real.rootPids[0])]);
        const cases = [round('real', real, 1), round('emulated', slowed, speed)];
        return report(real, speed, await withCpuQuota(slowed.rootPids, speed, () => alternate(settings.rounds, cases)));
      }),
    );
  },
};

function report(server: RunningServer, speed: number, data: readonly (readonly Round[])[]): Report {
  const figures = data.map((rounds) => ({
    'msg/s': rounds.map((round) => round.mailsPerSecond),
    'cpu µs/msg': rounds.map((round) => round.serverCpuUsPerMail),
    'p50 ms': rounds.map((round) => round.p50Ms),
    'entries/commit': rounds.map((round) => round.nodes[0]?.entriesPerCommit ?? Number.NaN),
  }));
  const [real = 0, emulated = 0] = figures.map((each) => median(each['msg/s']));
  const text = `the emulated node takes ${(emulated / real).toFixed(2)} times the messages of the real one (target: 1 ± ${targets.emulationErrorMax})`;
  return {
    servers: [serverLabel(server)],
    tables: [comparisonTable('medians of the rounds', ['one real core', `emulated at ${speed}`], figures, median)],
    verdicts: [{ holds: Math.abs(emulated / real - 1) <= targets.emulationErrorMax, text }],
    data,
  };
}
