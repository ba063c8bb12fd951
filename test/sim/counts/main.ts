/** `npm run sim:counts`: see `--help`. */
import { guardedLoads, writeBounds } from './bounds.ts';
import { countWork, type Load, type Work } from './count-work.ts';
import { type CountsOptions, parseOptions, usage } from './options.ts';
import { formatReport } from './report.ts';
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
}

async function updateBounds(): Promise<void> {
  const byLoad = new Map<string, Counts>();
  for (const [name, load] of guardedLoads) byLoad.set(name, (await count(load)).perMessage);
  writeBounds(byLoad);
  process.stdout.write('Updated test/sim/counts/bounds.json.\n');
}

function count(load: Load): Promise<Work> {
  return countWork(load, (step) => void process.stderr.write(`sim:counts: ${load.nodes}-node cluster: ${step}\n`));
}

process.exitCode = await main(process.argv.slice(2));
