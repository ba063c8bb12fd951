/** Measures workflow steps on one node, and on Restate's server if `RESTATE` names the directory in which npm has installed it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ActorProgram } from '../../drill/harness/actor-cluster.ts';
import { Child, settleByCpu } from '../../drill/harness/child.ts';
import type { LatencySummary } from '../../drill/harness/histogram.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { processTreeCost, totalCost } from '../../drill/harness/processes.ts';
import { median } from '../measure/medians.ts';
import type { Cell } from '../measure/table.ts';
import type { ReportTable } from '../report.ts';
import { alternate } from '../scenarios/round.ts';
import type { Settings } from '../settings.ts';
import type { RestateServiceOptions } from './restate-service.ts';
import type { RunLoad } from './workflow-runs.ts';

export type Processes = { kill(): Promise<void> }[];

interface Engine {
  readonly name: string;
  /** Runs the workflow's code and the callers. */
  readonly program: ActorProgram;
  readonly pids: readonly number[];
}

type Round = readonly [stepsPerSecond: number, p50Ms: number, p99Ms: number, cpuUsPerStep: number];

const steps = 10;

export async function measureWorkflowSteps(
  settings: Settings,
  directory: string,
  started: Processes,
  progress: (text: string) => void,
): Promise<ReportTable> {
  const program = new ActorProgram(new URL('./workflow-node.ts', import.meta.url), { data: join(directory, 'n1') });
  started.push(program);
  await program.start();
  const engines: Engine[] = [{ name: 'ringpost', program, pids: [program.pid] }];
  const restate = process.env['RESTATE'];
  if (restate === undefined) progress('measuring workflows without Restate, because RESTATE is not set');
  else engines.push(await startRestate(restate, directory, started));

  const rows: Cell[][] = [];
  for (const callers of settings.sessions) {
    progress(`workflows, callers: ${callers}`);
    for (const engine of engines) await runRound(engine, { callers, steps, seconds: settings.warmupSeconds });
    const cases = engines.map((engine) => () => runRound(engine, { callers, steps, seconds: settings.seconds }));
    for (const [at, rounds] of (await alternate(settings.rounds, cases)).entries()) {
      const figures = rounds[0]!.map((_, field) => median(rounds.map((round) => round[field]!)));
      rows.push([callers, engines[at]!.name, ...figures]);
    }
  }
  return {
    title: `workflows of ${steps} steps on one node, medians of the rounds`,
    heads: ['callers', 'engine', 'steps/s', 'run p50 ms', 'run p99 ms', 'cpu µs/step'],
    rows,
  };
}

/** Restate syncs its log before it acknowledges, by default. */
async function startRestate(installed: string, directory: string, started: Processes): Promise<Engine> {
  const newAddress = async (): Promise<string> => `127.0.0.1:${await steadyPort()}`;
  const [fabric, ingress, admin] = [await newAddress(), await newAddress(), await newAddress()];
  const config = join(directory, 'restate.toml');
  const lines = [
    ...[`base-dir = ${JSON.stringify(join(directory, 'restate'))}`, 'disable-telemetry = true', 'log-filter = "warn"'],
    ...['listen-mode = "tcp"', `bind-address = "${fabric}"`, `advertised-address = "http://${fabric}"`],
    ...['[ingress]', `bind-address = "${ingress}"`, '[admin]', `bind-address = "${admin}"`],
  ];
  writeFileSync(config, lines.join('\n'));

  const binary = join(installed, `node_modules/@restatedev/restate-server-linux-${process.arch}/bin/restate-server`);
  const server = new Child(binary, ['--config-file', config], join(directory, 'restate.log'));
  started.push(server);
  const isReady = (): Promise<boolean> =>
    fetch(`http://${ingress}/restate/health`).then(
      ({ ok }) => ok,
      () => false,
    );
  await server.ready('Restate has started', isReady, 60_000);

  const urls = { ingressUrl: `http://${ingress}`, adminUrl: `http://${admin}` };
  const options: RestateServiceOptions = { directory: installed, port: await steadyPort(), ...urls };
  const program = new ActorProgram(new URL('./restate-service.ts', import.meta.url), options);
  started.push(program);
  await program.start();
  return { name: 'restate', program, pids: [server.pid, program.pid] };
}

async function runRound({ program, pids }: Engine, load: RunLoad): Promise<Round> {
  const cpuMs = (): number => totalCost(pids.map(processTreeCost)).cpuMs;
  const before = { cpuMs: cpuMs(), ms: performance.now() };
  const { count, p50Ms, p99Ms } = await program.call<LatencySummary>(load);
  const seconds = (performance.now() - before.ms) / 1000;
  await settleByCpu(pids);
  return [(count * steps) / seconds, p50Ms, p99Ms, ((cpuMs() - before.cpuMs) * 1000) / (count * steps)];
}
