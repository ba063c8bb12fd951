/** `npm run sim:counts`: see `--help`. */
import { guardedCounts, guardedLoads, writeBounds } from './bounds.ts';
import { countWork, type Load, type Work } from './count-work.ts';
import { type CountsOptions, parseOptions, usage } from './options.ts';
import { formatReport, formatRoles } from './report.ts';
import type { Counts } from './tally.ts';

async function main(words: readonly string[]): Promise<number> {
  if (words.includes('--help')) {
    process.stdout.write(`${usage}\n`);
    return 0;
  }
  let options: CountsOptions;
  try {
    options = parseOptions(words);
  } catch (error) {
    process.stderr.write(`sim:counts: ${(error as Error).message}\n\n${usage}\n`);
    return 2;
  }
  await (options.updatesBounds ? updateBounds() : report(options));
  return 0;
}

async function report({ loads, showsKinds }: CountsOptions): Promise<void> {
  const byNodes = new Map<number, Work>();
  for (const load of loads) byNodes.set(load.nodes, await count(load));
  process.stdout.write(`${formatReport(byNodes, showsKinds)}\n`);

  const ofThree = loads.find(({ nodes }) => nodes === 3);
  if (ofThree === undefined) return;
  process.stdout.write(`\n${formatRoles(await count({ ...ofThree, hasRoles: true }), showsKinds)}\n`);
}

async function updateBounds(): Promise<void> {
  const byLoad = new Map<string, Counts>();
  for (const [name, load] of guardedLoads) {
    for (const [key, counts] of guardedCounts(name, await count(load))) byLoad.set(key, counts);
  }
  writeBounds(byLoad);
  process.stdout.write('Updated test/sim/counts/bounds.json.\n');
}

function count(load: Load): Promise<Work> {
  return countWork(load, (step) => void process.stderr.write(`sim:counts: ${load.nodes}-node cluster: ${step}\n`));
}

process.exitCode = await main(process.argv.slice(2));
