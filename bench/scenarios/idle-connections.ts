/**
 * `idle-connections`: what ten thousand SMTP connections that say nothing cost in memory and CPU. `imap-idle`: the same of two thousand
 * programs that wait for news of a mailbox.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { ProcessCost } from '../../drill/harness/processes.ts';
import { pause } from '../../drill/harness/wait.ts';
import { nodeProgram } from '../../drill/harness/child.ts';
import type { RunningServer, ServerName } from '../peers/server.ts';
import type { Report, Verdict } from '../report.ts';
import type { Settings } from '../settings.ts';
import { targets } from '../targets.ts';
import type { Scenario } from './scenario.ts';
import { costOf, serverLabel, withServer } from './servers.ts';

interface Held {
  readonly name: ServerName;
  readonly label: string;
  readonly opened: number;
  readonly lost: number;
  readonly openSeconds: number;
  readonly kibEach: number;
  readonly cpuMsPerSecond: number;
  readonly after: ProcessCost;
}

const entry = fileURLToPath(new URL('../load/idle.ts', import.meta.url));
/** Long enough for a collection of what opening them left behind, and to see what holding costs. */
const holdMs = 10_000;

const defaults = { sessions: [10], sizesKib: [1], modes: ['open'] } as const;

export const idleConnections: Scenario = {
  what: 'memory of --connections idle connections',
  defaults,
  run: (settings, progress) => run(settings, progress, false),
};

export const imapIdle: Scenario = {
  what: 'memory of --connections IMAP sessions in IDLE',
  defaults: { ...defaults, connections: 2_000 },
  run: (settings, progress) => run(settings, progress, true),
};

async function run(settings: Settings, progress: (text: string) => void, isImap: boolean): Promise<Report> {
  const names: ServerName[] = [...(settings.hasRingpost ? (['ringpost'] as const) : []), ...settings.peers];
  // From three quarters of smtp.connectionsMax, idle sessions are closed after 10 s.
  const limit = `smtp.connectionsMax=${Math.max(16_000, Math.ceil(1.5 * settings.connections))}`;
  const raised = { ...settings, sets: [limit, ...settings.sets] };
  const held: Held[] = [];
  for (const name of names) {
    progress(`${settings.connections} connections to ${name}`);
    held.push(await withServer(raised, name, 1, (server) => hold(settings, server, isImap), { hasImap: isImap }));
  }
  return {
    servers: held.map(({ label }) => label),
    tables: [
      {
        title: `after ${holdMs / 1000} s idle${isImap ? '' : `, Ringpost with ${raised.sets.join(' ')}`}`,
        heads: ['server', 'opened', 'lost', 'opened in s', 'KiB each', 'RssAnon MiB', 'cpu ms/s while idle'],
        rows: held.map((h) => [
          ...[h.name, h.opened, h.lost, h.openSeconds, h.kibEach, h.after.rssAnonBytes / 2 ** 20, h.cpuMsPerSecond],
        ]),
      },
    ],
    verdicts: held.filter(({ name }) => name === 'ringpost').map((own) => verdict(settings, own, isImap)),
    data: held,
  };
}

function verdict({ connections }: Settings, { opened, lost, kibEach, after }: Held, isImap: boolean): Verdict {
  const mib = after.rssAnonBytes / 2 ** 20;
  const isSmall = isImap ? mib < targets.rssAnonMibMax : kibEach < targets.idleConnectionKibMax;
  const target = isImap
    ? `less than ${targets.rssAnonMibMax} MiB in total`
    : `less than ${targets.idleConnectionKibMax} each`;
  return {
    holds: opened === connections && lost === 0 && isSmall,
    text: `${opened} idle connections held, ${lost} lost, ${kibEach.toFixed(1)} KiB each, ${mib.toFixed(0)} MiB in total (target: ${connections}, 0, ${target})`,
  };
}

async function hold(settings: Settings, server: RunningServer, isImap: boolean): Promise<Held> {
  await server.settle();
  const before = costOf(server);
  const port = isImap ? server.imapPort : server.smtpPort;
  const options = JSON.stringify({ port, connections: settings.connections, isImap });
  const holder = spawn(nodeProgram(), [entry, options], { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(holder, 'close');
  const lines = createInterface({ input: holder.stdout })[Symbol.asyncIterator]();
  const first = await nextReport(lines);
  const opened = costOf(server);
  await pause(holdMs);
  const after = costOf(server);
  holder.stdin.end();
  const last = await nextReport(lines);
  await ended;
  return {
    name: server.name,
    label: serverLabel(server),
    opened: first.opened,
    lost: last.lost,
    openSeconds: first.seconds,
    kibEach: (after.rssAnonBytes - before.rssAnonBytes) / 1024 / first.opened,
    cpuMsPerSecond: ((after.cpuMs - opened.cpuMs) * 1000) / holdMs,
    after,
  };
}

async function nextReport(lines: AsyncIterator<string>): Promise<{ opened: number; lost: number; seconds: number }> {
  const { value, done } = await lines.next();
  if (done === true) throw new Error('The process that holds the connections exited early.');
  return JSON.parse(value);
}
