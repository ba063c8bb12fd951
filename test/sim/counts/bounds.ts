/** The guarded loads, and the comparison of their counts with those recorded in `bounds.json`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { prepareMove } from './bulk-move.ts';
import type { Load, Work } from './count-work.ts';
import { countNames, type Counts } from './tally.ts';

export type Recorded = Readonly<Record<string, number>>;

const small = { seed: 1, shards: 32, recipients: 50, sessionsPerNode: 30, messagesPerNode: 150, isUncached: false };

export const guardedLoads: ReadonlyMap<string, Load> = new Map([
  ['1 node', { ...small, nodes: 1 }],
  ['3 nodes', { ...small, nodes: 3 }],
  ['3 nodes, by role', { ...small, nodes: 3, hasRoles: true }],
  ['3 nodes, uncached', { ...small, nodes: 3, isUncached: true }],
  ['3 nodes, bulk move', { ...small, nodes: 3, shards: 4, recipients: 1, messagesPerNode: 100, prepare: prepareMove }],
  ['9 nodes', { ...small, nodes: 9 }],
  ['25 nodes', { ...small, nodes: 25, shards: 128, recipients: 150 }],
]);

const path = join(import.meta.dirname, 'bounds.json');
/** Any change to the order of events moves the counts that depend on batching by a few percent. */
const slackShare = 0.05;
/** A count that falls further must be recorded, or it could rise again unnoticed. */
const fallShareMax = 0.15;
/** The slack of counts near zero, such as one more checkpoint write in a run. */
const slackMin = 0.02;

export const updateAdvice =
  'If the change is intended, run "npm run sim:counts -- --update-bounds" and commit test/sim/counts/bounds.json. ' +
  '"npm run sim:counts -- --kinds" shows which rows and messages are counted.';

/** Returns the counts of a load by their names in `bounds.json`: those of each role, or else the sums. */
export function guardedCounts(load: string, { perMessage, byRole }: Work): (readonly [string, Counts])[] {
  return byRole.size === 0 ? [[load, perMessage]] : [...byRole].map(([role, counts]) => [`${load}: ${role}`, counts]);
}

export function readBounds(): Readonly<Record<string, Recorded>> {
  return JSON.parse(readFileSync(path, 'utf8')) as Record<string, Recorded>;
}

export function writeBounds(byLoad: ReadonlyMap<string, Counts>): void {
  const recordOf = (counts: Counts): Recorded =>
    Object.fromEntries(countNames.map((name) => [name, rounded(counts.get(name) ?? 0)]));
  const table = Object.fromEntries([...byLoad].map(([load, counts]) => [load, recordOf(counts)]));
  writeFileSync(path, `${JSON.stringify(table, null, 2)}\n`);
}

/** Returns a line for each count that is outside its bounds. */
export function violations(counts: Counts, recorded: Recorded): string[] {
  return countNames.flatMap((name) => {
    const count = rounded(counts.get(name) ?? 0);
    const usual = recorded[name] ?? 0;
    const max = rounded(usual + Math.max(slackMin, usual * slackShare));
    const min = rounded(usual - Math.max(slackMin, usual * fallShareMax));
    if (count > max) return [`${name}: ${count} per message is above the bound of ${max} (recorded: ${usual}).`];
    if (count < min) return [`${name}: ${count} per message is below the bound of ${min} (recorded: ${usual}).`];
    return [];
  });
}

const rounded = (count: number): number => Number(count.toFixed(count < 100 ? 2 : 0));
