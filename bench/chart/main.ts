/** `node bench/chart/main.ts RESULT.json > FILE.svg` draws a result of `cluster-scaling`. Exit codes: 1 bad input, 2 wrong usage. */
import { readFileSync } from 'node:fs';
import { scalingChart } from './scaling-chart.ts';

const fix = 'Create RESULT.json with: npm run bench -- cluster-scaling --json > RESULT.json';
const [path, ...others] = process.argv.slice(2);
if (path === undefined || path.startsWith('-') || others.length > 0) {
  process.stderr.write(`Usage: node bench/chart/main.ts RESULT.json > FILE.svg\n${fix}\n`);
  process.exit(2);
}
try {
  // Without --silent, npm prints its own lines before the JSON.
  const json = readFileSync(path, 'utf8').replace(/^(?:\s*> .*\n)+/, '');
  process.stdout.write(scalingChart(JSON.parse(json)));
} catch (error) {
  process.stderr.write(`Cannot draw ${path}: ${error instanceof Error ? error.message : String(error)}.\n${fix}\n`);
  process.exitCode = 1;
}
