/** Formats the counts as tables, with one column for each cluster size or role. */
import { type Cell, formatTable } from '../../../bench/measure/table.ts';
import type { Work } from './count-work.ts';
import { type CountName, countNames, type Counts } from './tally.ts';

/** Smaller parts are left over from subtracting the idle work. */
const shownMin = 0.005;

export function formatReport(byNodes: ReadonlyMap<number, Work>, showsKinds: boolean): string {
  const heads = [...byNodes.keys()].map((nodes) => (nodes === 1 ? '1 node' : `${nodes} nodes`));
  const works = [...byNodes.values()];
  const perMessage = works.map((work) => work.perMessage);
  const idle = works.map((work) => work.idlePerNodeSecond);
  const ratio = (title: string, count: CountName, per: CountName): Cell[] => [
    title,
    ...perMessage.map((counts) => (counts.get(count) ?? 0) / (counts.get(per) ?? 0)),
  ];
  const batching = [
    ratio('entries per commit', 'log entries', 'journal syncs'),
    ratio('mesh messages per frame', 'mesh messages', 'frames'),
    ['messages per node and second', ...works.map((work) => work.messagesPerNodeSecond)],
  ];
  return [
    formatTable(['per message, all nodes', ...heads], rowsOf(perMessage, showsKinds)),
    formatTable(['batching', ...heads], batching),
    formatTable(['idle, per node and second', ...heads], rowsOf(idle, showsKinds)),
  ].join('\n\n');
}

export function formatRoles({ byRole }: Work, showsKinds: boolean): string {
  return formatTable(['per message, 3 nodes', ...byRole.keys()], rowsOf([...byRole.values()], showsKinds));
}

function rowsOf(columns: readonly Counts[], showsKinds: boolean): Cell[][] {
  const keys = [...new Set(columns.flatMap((counts) => [...counts.keys()]))].sort();
  const row = (title: string, key: string): Cell[][] => {
    const values = columns.map((counts) => counts.get(key) ?? 0);
    return values.some((value) => Math.abs(value) >= shownMin) ? [[title, ...values]] : [];
  };
  return countNames.flatMap((name) => {
    const prefix = `${name}: `;
    const parts = showsKinds ? keys.filter((key) => key.startsWith(prefix)) : [];
    return [...row(name, name), ...parts.flatMap((key) => row(`  ${key.slice(prefix.length)}`, key))];
  });
}
