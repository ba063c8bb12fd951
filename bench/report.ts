/** What a scenario found, and how it is shown: tables and verdicts for people, the same as JSON for scripts. */
import type { Machine } from './measure/machine.ts';
import { type Cell, formatTable } from './measure/table.ts';
import type { Settings } from './settings.ts';

export interface ReportTable {
  readonly title: string;
  readonly heads: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
}

/** A comparison of a measurement with its target. */
export interface Verdict {
  readonly holds: boolean;
  readonly text: string;
}

export interface Report {
  /** `name version` of every server that was under load. */
  readonly servers: readonly string[];
  readonly tables: readonly ReportTable[];
  readonly verdicts: readonly Verdict[];
  /** What a table has no room for: every round, in units that the names tell. */
  readonly data: unknown;
}

export function formatReport(machine: Machine, settings: Settings, report: Report): string {
  const parts = [
    `bench ${settings.scenario}  ringpost ${machine.ringpost}  node ${machine.node}`,
    `machine: ${machine.cores} cores ${machine.cpu}, ${machine.memoryGib} GiB, Linux ${machine.kernel}, ${machine.fileSystem}, load before ${machine.loadBefore}`,
    `servers: ${report.servers.join('; ')}`,
    `settings: ${formatSettings(settings)}`,
  ];
  if (machine.fileSystem === 'tmpfs')
    parts.push('WARNING: the data is on tmpfs, where fsync costs nothing. Use --root to choose a disk.');
  for (const table of report.tables) parts.push('', table.title, formatTable(table.heads, table.rows));
  if (report.verdicts.length > 0) parts.push('');
  for (const verdict of report.verdicts) parts.push(`${verdict.holds ? 'met   ' : 'MISSED'}  ${verdict.text}`);
  return `${parts.join('\n')}\n`;
}

export function reportJson(machine: Machine, settings: Settings, report: Report): string {
  return `${JSON.stringify({ machine, settings, ...report }, null, 2)}\n`;
}

/** The other settings do not apply to a running cluster, and their defaults would misdescribe it. */
const targetSettings: ReadonlySet<string> = new Set<keyof Settings>([
  ...(['target', 'to', 'toFile', 'from', 'metrics', 'sessions', 'sizesKib', 'modes', 'pick'] as const),
  ...(['content', 'rounds', 'seconds', 'warmupSeconds', 'warmupMessages'] as const),
]);

function formatSettings(settings: Settings): string {
  return Object.entries(settings)
    .filter(([name]) => name !== 'scenario' && name !== 'json')
    .filter(([name]) => settings.target.length === 0 || targetSettings.has(name))
    .map(([name, value]) => `${name}=${Array.isArray(value) ? value.join(',') || '-' : value}`)
    .join(' ');
}
